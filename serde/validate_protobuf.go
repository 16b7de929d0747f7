package serde

import (
	"fmt"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// protobufFieldSteps is the work for one field.
const protobufFieldSteps = 4

// validate walks the wire format without building a message. Like Protobuf's parsers, it accepts unknown
// fields. It rejects a known field with the wrong wire type, which those parsers would silently skip.
func (f *protobufFormat) validate(payload []byte, work *int) error {
	if len(payload) > 0 && payload[0] == 0 { // the first message
		return validateMessage(f.writes, payload[1:], 0, work)
	}
	d, b, err := f.read(payload)
	if err != nil {
		return err
	}
	return validateMessage(d, b, 0, work)
}

func validateMessage(d protoreflect.MessageDescriptor, b []byte, depth int, work *int) error {
	if depth >= payloadDepthMax {
		return errTooDeep
	}
	fields, required := d.Fields(), d.RequiredNumbers()
	var present map[protowire.Number]bool
	if required.Len() > 0 {
		present = map[protowire.Number]bool{}
	}
	for len(b) > 0 {
		number, wire, tagLen := protowire.ConsumeTag(b)
		if tagLen < 0 || !number.IsValid() {
			return fmt.Errorf("message %s has an invalid field tag", d.Name())
		}
		n := protowire.ConsumeFieldValue(number, wire, b[tagLen:])
		if n < 0 {
			return fmt.Errorf("field %d of message %s is truncated or malformed", number, d.Name())
		}
		if err := spend(work, protobufFieldSteps); err != nil {
			return err
		}
		if field := fields.ByNumber(number); field != nil {
			if err := validateField(field, wire, b[tagLen:tagLen+n], depth, work); err != nil {
				return inField(string(field.Name()), depth, err)
			}
			if present != nil {
				present[number] = true
			}
		}
		b = b[tagLen+n:]
	}
	for i := range required.Len() {
		if !present[required.Get(i)] {
			return fmt.Errorf("the required field %s is missing", fields.ByNumber(required.Get(i)).Name())
		}
	}
	return nil
}

// validateField checks a value that is well formed for its wire type.
func validateField(field protoreflect.FieldDescriptor, wire protowire.Type, b []byte, depth int, work *int) error {
	kind := field.Kind()
	if wire == protowire.BytesType {
		b, _ = protowire.ConsumeBytes(b)
	}
	switch want := wireType(kind); {
	case wire != want && wire == protowire.BytesType && field.IsList() && kind != protoreflect.GroupKind: // packed
		for len(b) > 0 {
			n := protowire.ConsumeFieldValue(field.Number(), want, b)
			if n < 0 {
				return errShort
			}
			b = b[n:]
		}
	case wire != want:
		return fmt.Errorf("wire type %d is not valid for the type %s", wire, kind)
	case kind == protoreflect.StringKind && field.Syntax() == protoreflect.Proto3 && !utf8.Valid(b):
		return errNotUTF8
	case kind == protoreflect.MessageKind:
		return validateMessage(field.Message(), b, depth+1, work)
	case kind == protoreflect.GroupKind:
		if err := spend(work, len(b)); err != nil { // each level has searched for its end
			return err
		}
		b, _ = protowire.ConsumeGroup(field.Number(), b)
		return validateMessage(field.Message(), b, depth+1, work)
	}
	return nil
}

func wireType(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}
