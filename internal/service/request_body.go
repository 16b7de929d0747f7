package service

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// BodyOption changes how DecodeBody decodes.
type BodyOption int

// The options can be combined with |.
const (
	// KnownMembers rejects a member that the target has no field for.
	KnownMembers BodyOption = 1 << iota
	// ExactNumbers decodes a number into an interface value as a json.Number.
	ExactNumbers
	// FirstValue ignores the text after the first JSON value, as the Java services do.
	FirstValue
)

// DecodeBody decodes the JSON body of a request. Call it once for a request, and authorize the decoded value.
//
// A struct accepts its members in any letter case, and the last one wins. A proxy or a log could read another one.
// DecodeBody therefore rejects an object that names a field of the target twice. In a map, the last of two equal
// keys wins, as in Kafka Connect.
func DecodeBody(data []byte, into any, options BodyOption) error {
	if options&FirstValue == 0 && !json.Valid(data) {
		return json.Unmarshal(data, new(json.RawMessage)) // a *json.SyntaxError
	}
	d := json.NewDecoder(bytes.NewReader(data))
	if options&KnownMembers != 0 {
		d.DisallowUnknownFields()
	}
	if options&ExactNumbers != 0 {
		d.UseNumber()
	}
	err := d.Decode(into)
	target := reflect.TypeOf(into).Elem()
	if err != nil || target.Kind() != reflect.Struct {
		return err
	}
	return checkMembers(data, reflect.VisibleFields(target))
}

// checkMembers rejects a valid JSON object in which two members match the same field.
func checkMembers(data []byte, fields []reflect.StructField) error {
	d := json.NewDecoder(bytes.NewReader(data))
	first, err := d.Token()
	if first != json.Delim('{') {
		return err
	}
	seen := make([]bool, len(fields))
	for d.More() {
		token, err := d.Token()
		if err != nil {
			return err
		}
		name, _ := token.(string)
		i := slices.IndexFunc(fields, func(f reflect.StructField) bool {
			tagged, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			return strings.EqualFold(name, cmp.Or(tagged, f.Name))
		})
		if i >= 0 {
			if seen[i] {
				return fmt.Errorf("the member %q appears more than once", name)
			}
			seen[i] = true
		}
		err = d.Decode(new(skippedValue))
		if err != nil {
			return err
		}
	}
	return nil
}

// skippedValue discards a JSON value without copying it.
type skippedValue struct{}

func (*skippedValue) UnmarshalJSON([]byte) error { return nil }
