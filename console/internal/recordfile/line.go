package recordfile

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/records"
)

// Line is the JSON form of a record. Binary data is stored in the Base64 fields. A key or value
// that was decoded with a schema has both fields: the text is for reading, and the bytes take
// precedence. A key or value with neither field is null.
type Line struct {
	Partition   *int32      `json:"partition,omitempty"`
	Offset      *int64      `json:"offset,omitempty"`
	Timestamp   *int64      `json:"timestamp,omitempty"`
	Key         *string     `json:"key"`
	KeyBase64   string      `json:"keyBase64,omitempty"`
	Value       *string     `json:"value"`
	ValueBase64 string      `json:"valueBase64,omitempty"`
	Headers     [][2]string `json:"headers,omitempty"`
	HeaderForms []string    `json:"headerForms,omitempty"` // as in records.View
	Masked      bool        `json:"masked,omitempty"`
	Transaction string      `json:"transaction,omitempty"` // as in records.Record
	// HeaderNameForms gives the form of each header's name: text or binary (base64). It is nil if all are text.
	HeaderNameForms []string `json:"headerNameForms,omitempty"`
}

// Entry is a record read from a file.
type Entry struct {
	*kgo.Record
	// Line is the line on which the record starts, counting from 1.
	Line int
	// KeyBytes and ValueBytes are set if the file contained the raw bytes, which must not be
	// serialized with a schema again.
	KeyBytes, ValueBytes bool
	// KeyDecoded and ValueDecoded are set if the file contained only the JSON that was decoded with
	// a schema.
	KeyDecoded, ValueDecoded bool
}

var errMasked = errors.New("this message was exported with masked fields, so it cannot be produced again")

// lineOf converts a record to a Line and applies the masks.
func lineOf(rec *records.Record, masks records.Masks) Line {
	v := rec.View(masks, true)
	l := Line{Partition: &v.Partition, Offset: &v.Offset, Timestamp: &v.Timestamp, Headers: v.Headers, HeaderForms: v.HeaderForms, Masked: v.Masked, Transaction: v.Transaction}
	l.Key, l.KeyBase64 = exported(v.Key, rec.Key, v.Masked)
	l.Value, l.ValueBase64 = exported(v.Value, rec.Value, v.Masked)
	if !slices.ContainsFunc(l.Headers, func(h [2]string) bool { return !utf8.ValidString(h[0]) }) {
		return l
	}
	for i, h := range l.Headers {
		form := "text"
		if !utf8.ValidString(h[0]) {
			form = "binary"
			l.Headers[i][0] = toBase64(h[0])
		}
		l.HeaderNameForms = append(l.HeaderNameForms, form)
	}
	return l
}

// exported returns the text of a key or value, and its bytes in base64 if the text does not restore them.
func exported(p records.Part, data []byte, masked bool) (text *string, base string) {
	switch {
	case p.Form == "null":
		return nil, ""
	case p.Form == "binary":
		return nil, p.Text
	case masked:
		return new(strings.ToValidUTF8(p.Text, "\ufffd")), ""
	case len(data) == 0: // an import would take the JSON of an empty Protobuf message for its bytes
		return new(""), ""
	case !utf8.ValidString(p.Text): // JSON in another encoding
		return nil, base64.StdEncoding.EncodeToString(data)
	case p.Schema != "":
		return &p.Text, base64.StdEncoding.EncodeToString(data)
	}
	return &p.Text, ""
}

func toBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// Entry converts the line to a record.
func (l *Line) Entry() (e Entry, err error) {
	if l.Masked {
		return e, errMasked
	}
	if l.Transaction != "" {
		return e, fmt.Errorf("this message was exported from an %s transaction: remove the message, or remove its transaction mark to produce it", l.Transaction)
	}
	e = Entry{Record: &kgo.Record{}, KeyBytes: l.KeyBase64 != "", ValueBytes: l.ValueBase64 != ""}
	if e.Key, err = bytesOf(l.Key, l.KeyBase64); err != nil {
		return e, fmt.Errorf("the key is not valid base64: %w", err)
	}
	if e.Value, err = bytesOf(l.Value, l.ValueBase64); err != nil {
		return e, fmt.Errorf("the value is not valid base64: %w", err)
	}
	if len(l.HeaderForms) > 0 && len(l.HeaderForms) != len(l.Headers) {
		return e, fmt.Errorf("there are %d headers but %d headerForms", len(l.Headers), len(l.HeaderForms))
	}
	if len(l.HeaderNameForms) > 0 && len(l.HeaderNameForms) != len(l.Headers) {
		return e, fmt.Errorf("there are %d headers but %d headerNameForms", len(l.Headers), len(l.HeaderNameForms))
	}
	for i, h := range l.Headers {
		if len(l.HeaderNameForms) > 0 && l.HeaderNameForms[i] == "binary" {
			name, err := base64.StdEncoding.DecodeString(h[0])
			if err != nil {
				return e, fmt.Errorf("the name of header %d is not valid base64: %w", i+1, err)
			}
			h[0] = string(name)
		}
		value := []byte(h[1])
		switch {
		case len(l.HeaderForms) == 0:
		case l.HeaderForms[i] == "null":
			value = nil
		case l.HeaderForms[i] == "binary":
			if value, err = base64.StdEncoding.DecodeString(h[1]); err != nil {
				return e, fmt.Errorf("header %q is not valid base64: %w", h[0], err)
			}
		}
		e.Headers = append(e.Headers, kgo.RecordHeader{Key: h[0], Value: value})
	}
	return e, nil
}

func bytesOf(text *string, base string) ([]byte, error) {
	switch {
	case base != "":
		return base64.StdEncoding.DecodeString(base)
	case text != nil:
		return []byte(*text), nil
	}
	return nil, nil
}
