package records

import (
	"encoding/base64"
	"slices"
	"unicode/utf8"

	"github.com/moldau/moldau/console/internal/deadletter"
	"github.com/moldau/moldau/console/internal/layout"
)

// shownBytesMax is the size at which a key or value is truncated in search results.
const shownBytesMax = 16 << 10

// View is the JSON form of a record for the console's pages.
type View struct {
	Partition int32       `json:"partition"`
	Offset    int64       `json:"offset"`
	Timestamp int64       `json:"timestamp"`
	Key       Part        `json:"key"`
	Value     Part        `json:"value"`
	Headers   [][2]string `json:"headers,omitempty"`
	// HeaderForms gives the form of each header: text, null or binary (base64). It is nil if all
	// headers are text.
	HeaderForms []string `json:"headerForms,omitempty"`
	// HeaderDisplays has an entry for each header. It is nil unless a header is a binary integer
	// or UUID.
	HeaderDisplays []Display `json:"headerDisplays,omitempty"`
	Size           int       `json:"size"`
	// Transaction is as in Record.
	Transaction string `json:"transaction,omitempty"`
	// Masked is set if a mask has hidden anything. Such a view cannot be used to produce the record
	// again.
	Masked bool `json:"masked,omitempty"`
	// DeadLetter is set if the headers are those of a dead letter.
	DeadLetter bool `json:"deadLetter,omitempty"`
	// SuggestedWindow is the kind of window that an undecoded key may end with.
	SuggestedWindow string `json:"suggestedWindow,omitempty"`
}

// Part is a key, value or header as text.
type Part struct {
	// Form is null, json, text or binary. For binary, Text is base64.
	Form   string `json:"form"`
	Text   string `json:"text"`
	Schema string `json:"schema,omitempty"`
	Error  string `json:"error,omitempty"`
	// Cut is set if Text is truncated.
	Cut bool `json:"cut,omitempty"`
	// Display is the data in the Reader's format. Pages prefer it to Text.
	Display Display `json:"display,omitzero"`
	// Window holds the parts of a windowed key.
	Window *windowedKey `json:"window,omitempty"`
	// Base64 is the original data if Text cannot be encoded again. Only a whole view has it.
	Base64 *string `json:"base64,omitempty"`

	masked bool
}

// View returns the record for display. If whole is true, the key and value are not truncated.
func (r *Record) View(masks Masks, whole bool) View {
	v := View{
		Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Size: r.Size(), Transaction: r.Transaction,
		Key: part(r.Key, r.KeyDecoded(), masks.key(), whole), Value: part(r.Value, r.ValueDecoded(), masks.value(), whole),
	}
	v.Masked = v.Key.masked || v.Value.masked
	v.DeadLetter = deadletter.Is(r.Headers)
	if v.Key.Form == "binary" {
		v.SuggestedWindow = layout.Suggest(r.Key)
	}
	if masks.key() == nil {
		v.Key.show(r.Key, r.KeyDecoded(), r.formats.Key, whole)
	}
	if masks.value() == nil {
		v.Value.show(r.Value, r.ValueDecoded(), r.formats.Value, whole)
	}
	for i, h := range r.Headers {
		form, text := "text", string(h.Value)
		switch {
		case masks.header(h.Key):
			text, v.Masked = masked, true
		case h.Value == nil:
			form = "null"
		case !isText(h.Value):
			form, text = "binary", base64.StdEncoding.EncodeToString(h.Value)
			if shown := Format("").shown(h.Value, nil); shown.Type != "" {
				if v.HeaderDisplays == nil {
					v.HeaderDisplays = make([]Display, len(r.Headers))
				}
				v.HeaderDisplays[i] = shown
			}
		}
		v.Headers, v.HeaderForms = append(v.Headers, [2]string{h.Key, text}), append(v.HeaderForms, form)
	}
	if !slices.ContainsFunc(v.HeaderForms, func(form string) bool { return form != "text" }) {
		v.HeaderForms = nil
	}
	return v
}

// show sets the Display of a part that no mask applies to.
func (p *Part) show(data []byte, d *Decoded, f Format, whole bool) {
	cut := len(data) > shownBytesMax && !whole
	if cut {
		data = data[:shownBytesMax]
	}
	p.Display = f.shown(data, d)
	if p.Display.Type != "" {
		p.Cut = p.Cut || cut
	}
	if p.Display.Type != "" && f != "" {
		p.Error = "" // the first bytes only looked like a schema ID
	}
}

func part(data []byte, d *Decoded, mask [][]string, whole bool) Part {
	p := Part{Schema: d.Schema, Error: d.Error}
	switch {
	case data == nil:
		p.Form = "null"
		return p
	case d.valid() && (d.window == nil || mask == nil): // the paths of masks do not describe a windowed key
		p.Form, p.Text = "json", string(redact(d, mask))
		p.masked = p.Text != string(d.JSON)
		if whole || len(p.Text) <= shownBytesMax {
			p.Window = d.window
		}
		if whole && d.oneWay && !p.masked {
			p.Base64 = new(base64.StdEncoding.EncodeToString(data))
		}
	case mask != nil: // a mask applies but the data cannot be parsed, so hide all of it
		p.Form, p.Text, p.masked = "text", masked, true
		if p.Error != "" {
			p.Error = "the data cannot be decoded" // the cause can quote a masked value
		}
	case isText(data):
		p.Form, p.Text = "text", string(data)
	default:
		p.Form = "binary"
		if len(data) > shownBytesMax && !whole {
			data, p.Cut = data[:shownBytesMax], true
		}
		p.Text = base64.StdEncoding.EncodeToString(data)
		return p
	}
	if len(p.Text) > shownBytesMax && !whole {
		end := shownBytesMax
		for end > 0 && !utf8.RuneStart(p.Text[end]) {
			end--
		}
		p.Text, p.Cut = p.Text[:end], true
		if p.Form == "json" {
			p.Form = "text"
		}
	}
	return p
}

// hasControlBytes reports whether data contains control characters other than line breaks and tabs.
func hasControlBytes(data []byte) bool {
	for _, b := range data {
		if b < ' ' && b != '\n' && b != '\t' && b != '\r' {
			return true
		}
	}
	return false
}
