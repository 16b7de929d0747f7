package convert

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/logical"
)

// scalarMessage describes a bundled Protobuf message that becomes one Connect value instead of a
// struct.
type scalarMessage struct {
	kinds  []protoreflect.Kind // of the fields, which are numbered from 1
	schema func() *sdk.Schema
	value  func(protoreflect.Message) (any, error)
}

const (
	int32Kind   = protoreflect.Int32Kind
	messageKind = protoreflect.MessageKind
)

// scalarMessages lists those messages. A decimal becomes a string unless its field declares a
// scale, because a Connect decimal has one scale for all values.
// Struct, Value and ListValue become JSON text, because they are recursive.
var scalarMessages = map[protoreflect.FullName]scalarMessage{
	timestampMessage:            {[]protoreflect.Kind{protoreflect.Int64Kind, int32Kind}, sdk.TimestampSchema, timestampValue},
	"google.type.Date":          {[]protoreflect.Kind{int32Kind, int32Kind, int32Kind}, sdk.DateSchema, dateValue},
	"google.type.TimeOfDay":     {[]protoreflect.Kind{int32Kind, int32Kind, int32Kind, int32Kind}, sdk.TimeSchema, timeOfDayValue},
	"google.type.Decimal":       {[]protoreflect.Kind{protoreflect.StringKind}, stringSchema, googleDecimalValue},
	"confluent.type.Decimal":    {[]protoreflect.Kind{protoreflect.BytesKind, protoreflect.Uint32Kind, int32Kind}, stringSchema, confluentDecimalValue},
	"google.protobuf.Struct":    {[]protoreflect.Kind{messageKind}, jsonSchema, jsonValue},
	"google.protobuf.ListValue": {[]protoreflect.Kind{messageKind}, jsonSchema, jsonValue},
	"google.protobuf.Value":     {[]protoreflect.Kind{protoreflect.EnumKind}, jsonSchema, jsonValue},
}

// scalarOf looks up a message type. A schema may define another message with the name of a bundled
// message, so the fields must match too.
func scalarOf(d protoreflect.MessageDescriptor) (scalarMessage, bool) {
	scalar, ok := scalarMessages[d.FullName()]
	for i, kind := range scalar.kinds {
		f := d.Fields().ByNumber(protoreflect.FieldNumber(i + 1))
		ok = ok && f != nil && f.Kind() == kind && (kind == messageKind || !f.IsList())
	}
	return scalar, ok
}

func stringSchema() *sdk.Schema { return sdk.Required(sdk.String) }

// jsonName is the name of the schema of strings that hold JSON text.
const jsonName = "io.debezium.data.Json"

func jsonSchema() *sdk.Schema { return &sdk.Schema{Type: sdk.String, Name: jsonName, Version: 1} }

func fieldAt(m protoreflect.Message, number protoreflect.FieldNumber) protoreflect.Value {
	return m.Get(m.Descriptor().Fields().ByNumber(number))
}

func intAt(m protoreflect.Message, number protoreflect.FieldNumber) int {
	return int(fieldAt(m, number).Int())
}

func timestampValue(m protoreflect.Message) (any, error) {
	return time.Unix(fieldAt(m, 1).Int(), fieldAt(m, 2).Int()).UTC(), nil
}

func dateValue(m protoreflect.Message) (any, error) {
	year, month, day := intAt(m, 1), time.Month(intAt(m, 2)), intAt(m, 3)
	at := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	if y, m, d := at.Date(); year == 0 || y != year || m != month || d != day {
		return nil, errors.New("the google.type.Date is partial or invalid, which Connect cannot represent")
	}
	return at, nil
}

func timeOfDayValue(m protoreflect.Message) (any, error) {
	hours, minutes, seconds, nanos := intAt(m, 1), intAt(m, 2), intAt(m, 3), intAt(m, 4)
	at := time.Date(1970, time.January, 1, hours, minutes, seconds, nanos, time.UTC)
	if h, m, s := at.Clock(); h != hours || m != minutes || s != seconds || at.Nanosecond() != nanos {
		return nil, errors.New("the google.type.TimeOfDay is not from 00:00:00 to 23:59:59, which Connect cannot represent")
	}
	return at, nil
}

func googleDecimalValue(m protoreflect.Message) (any, error) {
	return cmp.Or(fieldAt(m, 1).String(), "0"), nil
}

func confluentDecimalValue(m protoreflect.Message) (any, error) {
	d, err := logical.DecimalOf(fieldAt(m, 1).Bytes(), int32(intAt(m, 3)))
	if err != nil {
		return nil, err
	}
	return d.String(), nil
}

// scaledDecimalValue converts a confluent.type.Decimal whose field declares a scale.
func scaledDecimalValue(s *sdk.Schema, m protoreflect.Message) (any, error) {
	scale, _ := s.Scale() // fromField has checked it
	d, err := logical.DecimalOf(fieldAt(m, 1).Bytes(), int32(intAt(m, 3)))
	if err == nil {
		d, err = d.Rescale(scale)
	}
	return sdk.Decimal(d), err
}

func jsonValue(m protoreflect.Message) (any, error) {
	text, err := protojson.Marshal(m.Interface())
	if err != nil {
		return nil, err
	}
	var compact bytes.Buffer // protojson inserts spaces at random
	err = json.Compact(&compact, text)
	return compact.String(), err
}
