package salesforce

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// The operations of a sink.
const (
	opInsert = "insert"
	opUpdate = "update"
	opUpsert = "upsert"
	opDelete = "delete"
)

// Salesforce stores dates in these years.
const yearMin, yearMax = 1700, 4000

var errUnknownField = errors.New("create the field, grant access to it, or list it in " + ignoreKey)

// row is a sink record on its way to Salesforce.
type row struct {
	record    sdk.Record
	operation string
	// key is the external ID or the record ID. id is the record ID, once it is known.
	key, id string
	fields  map[string]any
	done    bool
	// separate means that a composite request with this row has been rolled back.
	separate bool
	// err is the reason why the record cannot be written.
	err error
}

// parse converts a record that is not an ignored tombstone.
func (s *sink) parse(record sdk.Record) *row {
	r := &row{record: record, operation: opDelete}
	values, isObject := sdk.Plain(record.Value.Value).(map[string]any)
	switch {
	case record.Value.Value == nil && s.Config.Lower(onNullKey) == "fail":
		r.err = errors.New("the record is a tombstone: set " + onNullKey)
	case record.Value.Value != nil && !isObject:
		r.err = errors.New("the value must be a struct or a JSON object: check value.converter")
	case isObject:
		r.operation = s.operation(values)
	}
	if r.err == nil && r.operation != opInsert {
		r.err = s.identify(r, values)
	}
	if r.err == nil && r.operation != opDelete {
		r.err = s.setFields(r, values)
	}
	return r
}

func (s *sink) operation(values map[string]any) string {
	if s.Config.Given(eventKey) {
		return opInsert
	}
	operation, eventType := s.Config.Lower(operationKey), textOf(values[eventTypeField])
	switch {
	case s.Config.Bool(overrideKey):
	case eventType == deleted:
		return opDelete
	case eventType == created, eventType == updated && s.external != nil:
		operation = opInsert
	case eventType == updated:
		operation = opUpdate
	}
	if operation == opInsert && s.external != nil {
		return opUpsert // can be repeated
	}
	return operation
}

// identify sets the row's key from the field Id, the external ID field or the record's key.
func (s *sink) identify(r *row, values map[string]any) error {
	identifier := cmp.Or(s.external, &field{Name: "Id"})
	value := values["Id"]
	for _, name := range sdk.SortedKeys(values) {
		if value == nil && strings.EqualFold(name, identifier.Name) {
			value = values[name]
		}
	}
	if value == nil {
		value = sdk.Plain(r.record.Key.Value)
	}
	if fields, ok := value.(map[string]any); ok && len(fields) == 1 {
		value = fields[sdk.SortedKeys(fields)[0]]
	}
	if value == nil || value == "" {
		return fmt.Errorf("the %s requires the field %s or a key", r.operation, identifier.Name)
	}
	encoded, err := encode(identifier, nil, value)
	if r.key = fmt.Sprint(encoded); err != nil {
		return fmt.Errorf("invalid %s: %w", identifier.Name, err)
	}
	if s.external == nil {
		if r.id = r.key; len(r.id) != 15 && len(r.id) != 18 || checkName("")("x"+r.id) != nil {
			return errors.New("the Id is not a Salesforce record ID: to identify records otherwise, set " + externalKey)
		}
	} else if r.operation == opUpsert {
		r.fields = map[string]any{identifier.Name: encoded}
	}
	return nil
}

func (s *sink) setFields(r *row, values map[string]any) error {
	if r.fields == nil {
		r.fields = map[string]any{}
	}
	r.fields["attributes"] = map[string]string{"type": s.object.Name}
	header, _ := values[headerField].(map[string]any)
	changed := append(textsOf(header["changedFields"]), textsOf(header["nulledFields"])...)
	for _, name := range sdk.SortedKeys(values) {
		f, value := s.object.field(name), values[name]
		switch {
		case s.ignored[strings.ToLower(name)], name == "Id", f != nil && s.external != nil && f.Name == s.external.Name, tabular.IsUnavailable(value):
			continue
		case value == nil && (f == nil || r.operation == opInsert || !f.Updateable || !f.Nillable && f.DefaultedOnCreate):
			continue
		case value == nil && header["changeType"] == "UPDATE" && !slices.Contains(changed, name): // null means unchanged
			continue
		case f == nil:
			return fmt.Errorf("%s has no field %s: %w", s.object.Name, name, errUnknownField)
		case f.Type == "reference" && s.Config.Bool(ignoreReferencesKey):
			continue
		case f.isDenied():
			const format = "the user may not edit %s.%s: grant that permission, or list the field in %s"
			return fmt.Errorf(format, s.object.Name, f.Name, ignoreKey)
		case !(f.Createable && r.operation != opUpdate || f.Updateable && r.operation != opInsert):
			if !s.warned[name] {
				s.warned[name] = true
				s.Logger.Warn("omitting a field that the user cannot write", "object", s.object.Name, "field", name)
			}
			continue
		}
		var from *sdk.Schema
		if schema := r.record.Value.Schema; schema != nil && schema.Field(name) >= 0 {
			from = schema.Fields[schema.Field(name)].Schema
		}
		var err error
		if r.fields[f.Name], err = encode(f, from, value); err != nil {
			return fmt.Errorf("invalid value for the %s field %s: %w", f.Type, f.Name, err)
		}
	}
	return nil
}

// encode converts a value to the JSON form of a field. Salesforce would reject an entire request for
// one value of the wrong type.
func encode(f *field, from *sdk.Schema, value any) (any, error) {
	switch value.(type) {
	case nil:
		return nil, nil
	case map[string]any, []any:
		return nil, errors.New("the value is nested: flatten it with a transform")
	}
	switch to := f.schema(); {
	case to.Name != "":
		return encodeTime(to, from, value)
	case to.Type == sdk.Int32 || to.Type == sdk.Int64:
		if n, ok := decode(to, value); ok {
			return n, nil
		}
		return nil, errors.New("the value is not a whole number in the field's range")
	case to.Type == sdk.Float64:
		text, _ := sdk.Cast(value, sdk.String) // an error leaves no number
		if d, err := sdk.ParseDecimal(textOf(text)); err == nil {
			return json.Number(d.String()), nil
		}
		n, err := strconv.ParseFloat(textOf(text), 64)
		if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
			return nil, errors.New("the value is not a finite number")
		}
		return json.Number(strconv.FormatFloat(n, 'f', -1, 64)), nil
	case f.Type == "base64":
		return value, nil
	default:
		if b, ok := value.([]byte); ok && strings.ToValidUTF8(string(b), "") != string(b) {
			return nil, errors.New("the value is not UTF-8 text")
		}
		return sdk.Cast(value, to.Type)
	}
}

func encodeTime(to, from *sdk.Schema, value any) (any, error) {
	t, ok := value.(time.Time)
	if text, isText := value.(string); isText {
		t, ok = parseTime(to, text)
	} else if !ok {
		unit := sdk.TimeUnit(from)
		if unit == 0 {
			return nil, errors.New("a number is not a time without a unit: use the transform TimestampConverter")
		}
		var err error
		t, err = sdk.TimeAfter(value, unit)
		ok = err == nil
	}
	if t = t.UTC(); !ok || t.Year() < yearMin || t.Year() > yearMax {
		return nil, fmt.Errorf("the value must be in ISO 8601 format or a Connect date or time, in the years %d to %d", yearMin, yearMax)
	}
	switch to.Name {
	case sdk.DateName:
		if !t.Truncate(24 * time.Hour).Equal(t) {
			return nil, errors.New("the value has a time of day: use TimestampConverter with target.type=Date")
		}
		return t.Format(time.DateOnly), nil
	case sdk.TimeName:
		return t.Format("15:04:05.000Z"), nil
	}
	return t.Format("2006-01-02T15:04:05.000Z"), nil
}
