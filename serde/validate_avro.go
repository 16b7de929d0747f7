package serde

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/avrobin"
	"github.com/moldau/moldau/serde/schema"
)

// avroValidator walks Avro's binary encoding without building a value.
type avroValidator struct {
	in   avrobin.Reader
	work *int
}

func validateAvro(root *schema.AvroType, payload []byte, work *int) error {
	if root.Kind == "bytes" { // Confluent's serializers write such a value without its length
		return nil
	}
	v := avroValidator{avrobin.NewReader(payload), work}
	if err := v.value(root, 0); err != nil {
		return err
	}
	return v.in.End()
}

func (v *avroValidator) value(t *schema.AvroType, depth int) error {
	if depth > payloadDepthMax {
		return errTooDeep
	}
	if err := spend(v.work, 1); err != nil {
		return err
	}
	switch t.Kind {
	case "boolean":
		if b := v.in.Fixed(1); b != nil && b[0] > 1 {
			return fmt.Errorf("%d is not a boolean", b[0])
		}
	case "int":
		before := v.in.Len()
		n := v.in.Long()
		if n != int64(int32(n)) {
			return fmt.Errorf("%d is too large for an int", n)
		}
		if v.in.Err() == nil && before-v.in.Len() > binary.MaxVarintLen32 { // Java's decoder rejects it
			return fmt.Errorf("an int has more than %d bytes", binary.MaxVarintLen32)
		}
	case "long":
		v.in.Long()
	case "float":
		v.in.Float()
	case "double":
		v.in.Double()
	case "string":
		v.text()
	case "bytes":
		v.in.Bytes()
	case "fixed":
		v.in.Fixed(t.Size)
	case "enum":
		v.in.Symbol(t, t.Symbols)
	case "union":
		if n, ok := v.in.Branch(len(t.Branches)); ok {
			return v.value(t.Branches[n], depth)
		}
	case "array", "map":
		return v.items(t, depth)
	case "record":
		for _, f := range t.Fields {
			if err := v.value(f.Type, depth+1); err != nil {
				return inField(f.Name, depth, err)
			}
		}
	}
	return v.in.Err()
}

func (v *avroValidator) text() {
	if !utf8.Valid(v.in.Bytes()) {
		v.in.Fail(errNotUTF8)
	}
}

func (v *avroValidator) items(t *schema.AvroType, depth int) (err error) {
	v.in.ExactItems(func() {
		if t.Kind == "map" {
			v.text()
		}
		if err = v.value(t.Items, depth+1); err != nil {
			v.in.Fail(err)
		}
	})
	return cmp.Or(err, v.in.Err()) // err also names the field
}
