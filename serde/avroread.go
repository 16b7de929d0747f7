package serde

import (
	"cmp"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/avrobin"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

// avroDepthMax limits how deeply values may be nested.
const avroDepthMax = 1000

var errShort = avrobin.ErrShort

// avroReader converts Avro's binary encoding to JSON in the format of Java's JsonEncoder, except
// that logical types have their own forms.
type avroReader struct {
	in  avrobin.Reader
	out []byte
	// strict rejects invalid UUIDs and times of day. Stored records may have them.
	strict bool
}

func (r *avroReader) value(t *schema.AvroType, depth int) error {
	if depth > avroDepthMax {
		return fmt.Errorf("a value is nested more than %d levels deep", avroDepthMax)
	}
	switch t.Kind {
	case "null":
		r.out = append(r.out, "null"...)
	case "boolean":
		r.out = strconv.AppendBool(r.out, r.in.Boolean())
	case "int", "long":
		r.long(t, r.in.Long())
	case "float":
		r.out = append(r.out, tree.FormatDouble(float64(r.in.Float()), 32)...)
	case "double":
		r.out = append(r.out, tree.FormatDouble(r.in.Double(), 64)...)
	case "string":
		r.string(t, string(r.in.Bytes()))
	case "bytes":
		r.bytes(t, r.in.Bytes())
	case "fixed":
		r.bytes(t, r.in.Fixed(t.Size))
	case "enum":
		r.out = tree.AppendQuote(r.out, r.in.Symbol(t, t.Symbols))
	case "union":
		return r.union(t, depth)
	case "array", "map":
		return r.items(t, depth)
	case "record":
		return r.record(t, depth)
	}
	return r.in.Err()
}

func (r *avroReader) string(t *schema.AvroType, text string) {
	if r.strict && text != "" && logicalOf(t).Name != "" { // an empty UUID is a zero value or a default
		if _, err := logicalOf(t).ParseBytes(text); err != nil {
			r.in.Fail(fmt.Errorf("%.60q is not a valid uuid: %w", text, err))
		}
	}
	r.out = tree.AppendQuote(r.out, text)
}

func (r *avroReader) long(t *schema.AvroType, n int64) {
	l := logicalOf(t)
	if err := l.CheckLong(n); err != nil && r.strict {
		r.in.Fail(fmt.Errorf("%d is not a valid %s: %w", n, l, err))
	}
	if text, ok := l.FormatLong(n); ok {
		r.out = tree.AppendQuote(r.out, text)
		return
	}
	r.out = strconv.AppendInt(r.out, n, 10)
}

// bytes writes the form of a logical type, or else each byte as the character with the same code
// point.
func (r *avroReader) bytes(t *schema.AvroType, b []byte) {
	l := logicalOf(t)
	if text, ok := l.FormatBytes(b); ok {
		if l.IsDecimal() && decimalValue(text).Kind == tree.Number {
			r.out = append(r.out, text...)
		} else {
			r.out = tree.AppendQuote(r.out, text)
		}
		return
	}
	text := make([]byte, 0, len(b))
	for _, c := range b {
		text = utf8.AppendRune(text, rune(c))
	}
	r.out = tree.AppendQuote(r.out, string(text))
}

func (r *avroReader) union(t *schema.AvroType, depth int) error {
	n, ok := r.in.Branch(len(t.Branches))
	if !ok {
		return r.in.Err()
	}
	branch := t.Branches[n]
	if branch.Kind == "null" {
		return r.value(branch, depth+1)
	}
	r.out = append(tree.AppendQuote(append(r.out, '{'), branch.FullName()), ':')
	err := r.value(branch, depth+1)
	r.out = append(r.out, '}')
	return err
}

// items reads an array or a map.
func (r *avroReader) items(t *schema.AvroType, depth int) (err error) {
	ends := "[]"
	if t.Kind == "map" {
		ends = "{}"
	}
	r.out = append(r.out, ends[0])
	first := true
	r.in.Items(func() {
		if !first {
			r.out = append(r.out, ',')
		}
		first = false
		if t.Kind == "map" {
			r.out = append(tree.AppendQuote(r.out, string(r.in.Bytes())), ':')
		}
		if r.in.Err() != nil {
			return
		}
		if err = r.value(t.Items, depth+1); err != nil {
			r.in.Fail(err)
		}
	})
	r.out = append(r.out, ends[1])
	return cmp.Or(err, r.in.Err()) // err also names the field
}

func (r *avroReader) record(t *schema.AvroType, depth int) error {
	r.out = append(r.out, '{')
	for i, f := range t.Fields {
		if i > 0 {
			r.out = append(r.out, ',')
		}
		r.out = append(tree.AppendQuote(r.out, f.Name), ':')
		if err := r.value(f.Type, depth+1); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	r.out = append(r.out, '}')
	return nil
}
