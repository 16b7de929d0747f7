package iceberg

import (
	"errors"
	"fmt"
	"math"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// convertForTopic is like convert, for a value with a schema. It never interprets a value as another type, because the
// string 007 is not the number 7. As in Avro and Protobuf, a string and its bytes in UTF-8 are the same value.
func (t *dataType) convertForTopic(d sdk.Data) ([]byte, error) {
	if isNestedSchema(d.Schema) && t.kind == kindString {
		return sdk.JSON{}.Append(nil, d)
	} else if isNestedSchema(d.Schema) {
		return nil, t.misfit(errors.New("the field is nested or a union"))
	}
	from := topicPrimitiveOf(d.Schema)
	switch {
	case isMarkerSchema(d.Schema):
		d = sdk.Data{Value: true}
	case from.kind == kindString && t.kind == kindBinary:
		if text, isText := d.Value.(string); isText {
			return append([]byte{}, text...), nil
		}
	case from.kind == kindBinary && t.kind == kindString:
		b, _ := d.Value.([]byte)
		if !utf8.Valid(b) {
			return nil, t.misfit(errors.New("the bytes are not text"))
		}
		return append([]byte{}, b...), nil
	}
	if !t.admits(&from) {
		return nil, t.misfit(fmt.Errorf("the field has the type %s", from.String()))
	}
	value, err := t.convert(d)
	switch {
	case err == nil:
		return value, nil
	case from.kind != t.kind || from.scale != t.scale:
		return nil, t.misfit(err)
	case t.hasDate() && signOfInfinity(d.Value) != 0:
		value, err = t.convert(t.round(sdk.Data{Value: timeLimits[max(signOfInfinity(d.Value), 0)]}))
	case (t.hasDate() || t.kind == kindTime) && errors.Is(err, tabular.ErrInexact): // Iceberg has only microseconds
		value, err = t.convert(t.round(d))
	}
	if err != nil {
		return nil, fmt.Errorf("type %s: %w", t, err)
	}
	return value, nil
}

// nests reports whether a nested type is of the same kind as a schema, if there is one.
func (t *dataType) nests(s *sdk.Schema) bool {
	switch {
	case s == nil:
		return true
	case t.kind == kindList:
		return s.Type == sdk.Array
	case t.kind == kindMap:
		return s.Type == sdk.Map
	}
	return s.Type == sdk.Object
}

// admits reports whether a column may receive the values of a type, if it can hold them exactly.
func (t *dataType) admits(from *dataType) bool {
	isRelated := (from.isNumber() && t.isNumber()) || (from.kind == kindDate && t.hasDate())
	return from.kind == t.kind || t.kind == kindString || isRelated
}

func (t *dataType) isNumber() bool {
	return t.kind == kindInt || t.kind == kindLong || t.kind == kindDecimal || t.isFloat()
}

// misfit returns the error for a field whose type has changed.
func (t *dataType) misfit(cause error) error {
	return fmt.Errorf("%w, and the column's type %s cannot change: give the field a new name, or run 'moldau "+
		"table drop', which loads the topic again with a type for both", cause, t)
}

// timeLimits holds the first and the last time that all readers can represent. They stand for the infinities.
var timeLimits = [2]time.Time{{}, time.Date(9999, time.December, 31, 23, 59, 59, 999_999_000, time.UTC)}

// signOfInfinity recognizes the infinite dates and timestamps of a captured PostgreSQL table. It returns 0 for any
// other value.
func signOfInfinity(value any) int {
	const positiveNumber, negativeNumber, yearsMin = 9223372036825200000, -9223372036832400000, 1_000_000
	at, isTime := value.(time.Time)
	switch {
	case value == "infinity", value == int32(math.MaxInt32), value == int64(positiveNumber),
		isTime && at.Year() > yearsMin:
		return 1
	case value == "-infinity", value == int32(math.MinInt32), value == int64(negativeNumber),
		isTime && at.Year() < -yearsMin:
		return -1
	}
	return 0
}

// isMarkerSchema reports whether a schema is a struct without fields, such as google.protobuf.Empty. Parquet has no
// such type, so its column is true where the struct is present.
func isMarkerSchema(s *sdk.Schema) bool {
	return s != nil && s.Type == sdk.Object && len(s.Fields) == 0
}

func isNestedSchema(s *sdk.Schema) bool {
	isStruct := s.Type == sdk.Object && s.Name != tabular.VariableDecimal && !isMarkerSchema(s)
	return isStruct || s.Type == sdk.Array || s.Type == sdk.Map
}

func topicPrimitiveOf(s *sdk.Schema) dataType {
	if isMarkerSchema(s) {
		return dataType{kind: kindBoolean}
	}
	return primitiveOf(s)
}
