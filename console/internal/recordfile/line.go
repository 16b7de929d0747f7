package recordfile

import (
	"encoding/base64"
	"errors"
	"fmt"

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
	part := func(p records.Part, data []byte) (*string, string) {
		switch {
		case p.Form == "null":
			return nil, ""
		case p.Form == "binary":
			return nil, p.Text
		case p.Base64 != nil && len(data) == 0: // an import would take the JSON of an empty Protobuf message for its bytes
			return new(""), ""
		case p.Schema != "" && !v.Masked:
			return &p.Text, base64.StdEncoding.EncodeToString(data)
		}
		return &p.Text, ""
	}
	l.Key, l.KeyBase64 = part(v.Key, rec.Key)
	l.Value, l.ValueBase64 = part(v.Value, rec.Value)
	return l
}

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
	for i, h := range l.Headers {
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
