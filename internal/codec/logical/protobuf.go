package logical

import (
	"math"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// The field numbers of the option confluent.field_meta, and of its map of parameters.
const (
	fieldMetaNumber = 1088
	paramsNumber    = 2
)

// DeclaredDecimal returns the decimal type that the option confluent.field_meta declares for a
// field of type confluent.type.Decimal. ok is false if the option has no scale.
func DeclaredDecimal(field protoreflect.FieldDescriptor) (t Type, ok bool) {
	if field.Message() == nil || field.Message().FullName() != "confluent.type.Decimal" {
		return t, false
	}
	t = Type{Name: "decimal", Precision: math.MaxInt32}
	parameters := FieldParameters(field)
	if n, err := strconv.ParseInt(parameters["precision"], 10, 32); err == nil && n > 0 {
		t.Precision = int(n)
	}
	if n, err := strconv.ParseInt(parameters["scale"], 10, 32); err == nil {
		t.Scale, ok = int(n), true
	}
	return t, ok
}

// bytesFields returns the values of a length-delimited field of an encoded message.
func bytesFields(message []byte, want protowire.Number) (values [][]byte) {
	for {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return values
		}
		if number == want && kind == protowire.BytesType {
			value, _ := protowire.ConsumeBytes(message[protowire.SizeTag(number):])
			values = append(values, value)
		}
		message = message[size:]
	}
}

// FieldParameters returns the parameters of a field's option confluent.field_meta.
func FieldParameters(field protoreflect.FieldDescriptor) map[string]string {
	options, err := proto.Marshal(field.Options()) // the extension has no generated Go type
	if err != nil {
		return nil
	}
	all := map[string]string{}
	for _, meta := range bytesFields(options, fieldMetaNumber) {
		for _, entry := range bytesFields(meta, paramsNumber) {
			if key, value := bytesFields(entry, 1), bytesFields(entry, 2); len(key) > 0 && len(value) > 0 {
				all[string(key[0])] = string(value[0])
			}
		}
	}
	return all
}
