package records

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/moldau/moldau/console/internal/layout"
)

// windowedKey is a key that has been split from its window.
type windowedKey struct {
	layout.Bounds
	Key Part `json:"key"`

	inner *Record // has the key without the window
}

// decodeMessage decodes a key or value with the Protobuf type of its topic. It returns nil if there
// is none.
func (r *Record) decodeMessage(isKey bool, data []byte) *Decoded {
	if r.formats.Layout == nil || data == nil {
		return nil
	}
	m := r.formats.Layout.Value
	if isKey {
		m = r.formats.Layout.Key
	}
	if m.In == nil {
		return nil
	}
	text, err := m.In.ToJSON(m.Name, data)
	if err != nil {
		return &Decoded{Error: err.Error()}
	}
	return &Decoded{JSON: text, Schema: m.Name, Protobuf: true, HasJSONName: m.In.HasJSONName, oneWay: true}
}

// decodeWindow decodes a windowed key to an object with the fields key, windowStart and windowEnd. It
// returns nil if the topic has no windows.
func (r *Record) decodeWindow() *Decoded {
	topic := r.formats.Layout
	if topic == nil || r.Key == nil {
		return nil
	}
	w, ok := topic.WindowOf(r.Key)
	if !ok {
		return nil
	}
	rest, bounds, ok := w.Cut(r.Key)
	if !ok {
		return &Decoded{Error: "the key does not end with a " + w.Kind + " window"}
	}
	format := cmp.Or(r.formats.Key, Format(w.KeyFormat))
	inner := &Record{Key: rest, Headers: r.Headers, decoder: r.decoder, formats: Formats{Key: format, Layout: &layout.Topic{Key: topic.Key}}}
	key := part(rest, inner.KeyDecoded(), nil, true)
	key.show(rest, inner.KeyDecoded(), format, true)
	text := []byte(key.Text)
	if key.Form != "json" || key.Display.Type != "" {
		text, _ = json.Marshal(cmp.Or(key.Display.Text, key.Text)) // every string has a JSON form
	}
	text = fmt.Appendf(nil, `{"key":%s,"windowStart":%q`, text, instant(bounds.Start))
	if bounds.End != nil {
		text = fmt.Appendf(text, `,"windowEnd":%q`, instant(*bounds.End))
	}
	return &Decoded{JSON: append(text, '}'), Schema: w.Kind + " window", Error: key.Error, oneWay: true, window: &windowedKey{bounds, key, inner}}
}

func instant(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }

// orInnerKey returns a getter that also tries a windowed key without its window.
func (get getter) orInnerKey() getter {
	return func(r *Record, match func(field) bool) bool {
		w := r.KeyDecoded().window
		if w == nil {
			return get(r, match)
		}
		w.inner.doubt = ""
		if get(w.inner, match) || get(r, match) {
			return true
		}
		r.doubt = cmp.Or(r.doubt, w.inner.doubt)
		return false
	}
}
