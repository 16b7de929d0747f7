package serde

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/moldau/moldau/internal/codec/logical"
	"github.com/moldau/moldau/internal/schema/tree"
)

// hasForms reports whether any of the files defines a message that has a form.
func hasForms(files *protoregistry.Files) bool {
	for name := range forms { //det:ok any match gives the same result
		if _, err := files.FindDescriptorByName(name); err == nil {
			return true
		}
	}
	return false
}

// visitor receives the JSON of a message that is the value of a field. It may replace the JSON.
type visitor func(field protoreflect.FieldDescriptor, d protoreflect.MessageDescriptor, v *tree.Value) error

// walk visits the messages within the JSON of a message, innermost first. It prefixes an error with
// the path of the field.
func (f *protobufFormat) walk(d protoreflect.MessageDescriptor, v *tree.Value, path []string, visit visitor) error {
	if d.FullName() == "google.protobuf.Any" {
		url, _ := v.GetString("@type")
		t, err := f.types.FindMessageByURL(url)
		if err != nil {
			return nil // protojson reports the error
		}
		d = t.Descriptor()
	}
	if v.Kind != tree.Object || isWellKnown(d) {
		return nil
	}
	for i := range v.Members {
		m := &v.Members[i]
		field := d.Fields().ByJSONName(m.Name)
		if field == nil {
			field = d.Fields().ByTextName(m.Name)
		}
		if field == nil || field.Message() == nil {
			continue
		}
		if err := f.walkField(field, &m.Value, append(path, m.Name), visit); err != nil {
			return err
		}
	}
	return nil
}

func (f *protobufFormat) walkField(field protoreflect.FieldDescriptor, v *tree.Value, path []string, visit visitor) error {
	d := field.Message()
	if field.IsMap() {
		d = field.MapValue().Message()
	}
	one := func(v *tree.Value, path []string) error {
		if d == nil || v.Kind == tree.Null {
			return nil
		}
		if err := f.walk(d, v, path, visit); err != nil {
			return err
		}
		shown := *v
		if err := visit(field, d, v); err != nil {
			return fmt.Errorf("%s: %s is not a valid %s: %w", strings.Join(path, "."), describe(&shown), d.FullName(), err)
		}
		return nil
	}
	if !field.IsMap() && !field.IsList() {
		return one(v, path)
	}
	for i := range v.Members {
		step := v.Members[i].Name
		if field.IsList() {
			step = strconv.Itoa(i)
		}
		if err := one(&v.Members[i].Value, append(path, step)); err != nil {
			return err
		}
	}
	return nil
}

func isWellKnown(d protoreflect.MessageDescriptor) bool {
	return d.ParentFile().Package() == "google.protobuf"
}

// formOf returns the form of a message type. A schema may define another message with the name of a
// bundled message, so the fields must match too.
func formOf(d protoreflect.MessageDescriptor) (form, bool) {
	f, ok := forms[d.FullName()]
	return f, ok && d.Fields().Len() == len(f.fields) &&
		!slices.ContainsFunc(f.fields, func(name string) bool { return d.Fields().ByJSONName(name) == nil })
}

// display converts the standard JSON mapping of a message to compact JSON with forms.
func (f *protobufFormat) display(d protoreflect.MessageDescriptor, text []byte) ([]byte, error) {
	if f.hasForms {
		if v, err := tree.Parse(string(text)); err == nil { // otherwise the value exceeds a limit of the parser
			err = f.walk(d, v, nil, func(_ protoreflect.FieldDescriptor, d protoreflect.MessageDescriptor, v *tree.Value) error {
				if form, ok := formOf(d); ok && form.check(v) == nil {
					*v = form.format(v)
				}
				return nil
			})
			return []byte(v.String()), err
		}
	}
	// protojson inserts spaces at random to discourage byte comparisons.
	var compact bytes.Buffer
	err := json.Compact(&compact, text)
	return compact.Bytes(), err
}

// standard converts JSON with forms to the standard JSON mapping, and checks the values of the
// bundled types. It returns text unchanged if possible, because protojson reports positions in it.
func (f *protobufFormat) standard(text []byte) ([]byte, error) {
	v, err := tree.Parse(string(text))
	if err != nil {
		return text, nil // protojson reports the error
	}
	changed := false
	err = f.walk(f.writes, v, nil, func(field protoreflect.FieldDescriptor, d protoreflect.MessageDescriptor, v *tree.Value) (err error) {
		form, ok := formOf(d)
		switch {
		case isWellKnown(d):
			changed = fromFields(d, v) || changed
			return f.checkWellKnown(d, v)
		case !ok:
			return nil
		case form.parse != nil && (v.Kind != tree.Object || v.Get("amount") != nil):
			if err := fitDeclared(field, v); err != nil {
				return err
			}
			if *v, err = form.parse(v); err != nil {
				return err
			}
			changed = true
		}
		return form.check(v)
	})
	if changed {
		text = []byte(v.String())
	}
	return text, err
}

// fitDeclared gives a number the scale that its field declares, if any. Confluent's Connect converter
// requires that scale.
func fitDeclared(field protoreflect.FieldDescriptor, v *tree.Value) error {
	t, ok := logical.DeclaredDecimal(field)
	if !ok {
		return nil
	}
	d, err := logical.ParseDecimal(v.Text)
	if err == nil {
		d, err = t.Fit(d)
	}
	if err == nil {
		*v = decimalValue(d.String())
	}
	return err
}

// fromFields converts a wrapper, a Duration or a FieldMask that is given as an object of its fields
// to its standard JSON. Connect represents these types as structs. It reports whether it changed v.
func fromFields(d protoreflect.MessageDescriptor, v *tree.Value) bool {
	if v.Kind != tree.Object || len(v.Members) != d.Fields().Len() {
		return false
	}
	switch value, paths := v.Get("value"), v.Get("paths"); {
	case d.ParentFile().Path() == "google/protobuf/wrappers.proto" && value != nil:
		*v = *value
	case d.Name() == "Duration" && v.Get("seconds") != nil && v.Get("nanos") != nil:
		seconds, err := amount(v, "seconds")
		if err != nil {
			return false
		}
		*v = stringValue(seconds + "s")
	case d.Name() == "FieldMask" && paths != nil && paths.Kind == tree.Array:
		var names []string
		for _, m := range paths.Members {
			words := strings.Split(m.Value.Text, "_")
			for i, word := range words[1:] {
				words[i+1] = strings.ToUpper(word[:min(1, len(word))]) + word[min(1, len(word)):]
			}
			names = append(names, strings.Join(words, ""))
		}
		*v = stringValue(strings.Join(names, ","))
	default:
		return false
	}
	return true
}

// checkWellKnown checks one value of a google.protobuf type, because the errors of protojson do not
// name the field.
func (f *protobufFormat) checkWellKnown(d protoreflect.MessageDescriptor, v *tree.Value) error {
	if v.Kind == tree.Object && d.Name() != "Timestamp" && d.Name() != "Duration" {
		return nil
	}
	err := protojson.UnmarshalOptions{Resolver: f.types}.Unmarshal([]byte(v.String()), dynamicpb.NewMessage(d))
	switch {
	case err == nil:
		return nil
	case d.Name() == "Timestamp":
		return errors.New("use the form 2026-12-24T18:30:00Z, a year from 1 to 9999 and at most 9 digits after the decimal point")
	case d.Name() == "Duration":
		return errors.New("use the form 1.5s, at most 315576000000 seconds and at most 9 digits after the decimal point")
	}
	return errors.New("it has the wrong type or is out of range")
}
