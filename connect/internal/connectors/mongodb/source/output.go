package source

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// The default values of output.schema.key and output.schema.value.
const (
	keySchema   = `{type: "record", name: "keySchema", fields: [{name: "_id", type: "string"}]}`
	maybeText   = `type: ["string", "null"]`
	namespaceOf = `type: "record", fields: [{name: "db", type: "string"}, {name: "coll", ` + maybeText + `}]`
	eventSchema = `{type: "record", name: "ChangeStream", fields: [
		{name: "_id", type: "string"}, {name: "operationType", ` + maybeText + `},
		{name: "fullDocumentBeforeChange", ` + maybeText + `}, {name: "fullDocument", ` + maybeText + `},
		{name: "ns", type: [{name: "ns", ` + namespaceOf + `}, "null"]}, {name: "to", type: [{name: "to", ` + namespaceOf + `}, "null"]},
		{name: "documentKey", ` + maybeText + `},
		{name: "updateDescription", type: [{name: "updateDescription", type: "record", fields: [
			{name: "updatedFields", ` + maybeText + `}, {name: "removedFields", type: [{type: "array", items: "string"}, "null"]},
			{name: "truncatedArrays", type: [{type: "array", items: {name: "truncatedArray", type: "record", fields: [
				{name: "field", type: "string"}, {name: "newSize", type: "int"}]}}, "null"]},
			{name: "disambiguatedPaths", ` + maybeText + `}]}, "null"]},
		{name: "clusterTime", ` + maybeText + `}, {name: "txnNumber", type: ["long", "null"]},
		{name: "lsid", type: [{name: "lsid", type: "record", fields: [{name: "id", type: "string"}, {name: "uid", type: "string"}]}, "null"]}]}`
)

// newOutput returns the function that converts a document to a record's key or value. part is "key" or
// "value".
func newOutput(c *sdk.Config, part, standard string) (func(bson.Doc) (sdk.Data, error), error) {
	var j bson.JSON
	if formatter := c.Lower("output.json.formatter"); strings.HasSuffix(formatter, "extendedjson") {
		j.Mode = bson.Canonical
	} else if strings.HasSuffix(formatter, "simplifiedjson") {
		j.Mode = bson.Simplified
	}
	switch format := c.Lower("output.format." + part); {
	case format == "bson":
		s := sdk.Required(sdk.Bytes)
		return func(d bson.Doc) (sdk.Data, error) { return sdk.Data{Schema: s, Value: []byte(d)}, nil }, nil
	case format == "json":
		s, buffer := sdk.Required(sdk.String), []byte(nil)
		return func(d bson.Doc) (sdk.Data, error) {
			buffer = j.Append(buffer[:0], d.Value())
			return sdk.Data{Schema: s, Value: string(buffer)}, nil
		}, nil
	case part == "value" && c.Bool("output.schema.infer.value"):
		var last *sdk.Schema
		return func(d bson.Doc) (sdk.Data, error) {
			if s := bson.Infer(d); !reflect.DeepEqual(s, last) { // converters cache their work for each *Schema
				last = s
			}
			value, err := j.ToConnect(last, d.Value())
			return sdk.Data{Schema: last, Value: value}, err
		}, nil
	}
	text, err := bson.Parse(cmp.Or(c.Text("output.schema."+part), standard))
	var s *sdk.Schema
	if err == nil {
		s, err = avroTypes{}.convert(text, "")
	}
	return func(d bson.Doc) (sdk.Data, error) {
		value, err := j.ToConnect(s, d.Value())
		return sdk.Data{Schema: s, Value: value}, err
	}, client.Blame("output.schema."+part, err)
}

// avroTypes holds the records that an Avro schema has defined. The registry's parser is not suitable,
// because these schemas use field names with dots to select nested fields.
type avroTypes map[string]*sdk.Schema

func (named avroTypes) convert(v bson.Value, namespace string) (s *sdk.Schema, err error) {
	if v.Type == bson.Array {
		branches := slices.DeleteFunc(v.List(), bson.Of("null").Equal)
		if len(branches) == 0 {
			return nil, errors.New("a union must have a type other than null")
		}
		s, err = named.convert(branches[0], namespace)
		return s.AsOptional(), err
	}
	d, name := v.Doc(), cmp.Or(v.Text(), v.Doc().Get("type").Text())
	switch name {
	case "string", "bytes", "boolean", "float", "double":
		return sdk.Required(sdk.TypeOf(name)), nil
	case "int":
		return sdk.Required(sdk.Int32), nil
	case "long":
		return sdk.Required(sdk.Int64), nil
	case "array":
		s = sdk.Required(sdk.Array)
		s.Elem, err = named.convert(d.Get("items"), namespace)
		return s, err
	case "map":
		s = sdk.Required(sdk.Map)
		s.Elem, err = named.convert(d.Get("values"), namespace)
		return s, err
	case "record":
		return named.record(d, cmp.Or(d.Get("namespace").Text(), namespace))
	}
	if s = cmp.Or(named[name], named[namespace+"."+name]); s == nil {
		return nil, fmt.Errorf("the Avro type %q is not supported: enums, fixed types and recursive records are not available", name)
	}
	return s, nil
}

func (named avroTypes) record(d bson.Doc, namespace string) (*sdk.Schema, error) {
	s := &sdk.Schema{Type: sdk.Object, Name: d.Get("name").Text()}
	if namespace != "" && !strings.Contains(s.Name, ".") {
		s.Name = namespace + "." + s.Name
	}
	for _, field := range d.Get("fields").Docs() {
		inner, err := named.convert(field.Get("type"), namespace)
		if standard := field.Get("default"); err == nil && !standard.Absent() && !inner.Optional {
			withDefault := *inner
			withDefault.Default, err = bson.JSON{}.ToConnect(inner, standard)
			inner = &withDefault
		}
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", field.Get("name").Text(), err)
		}
		s.Fields = append(s.Fields, sdk.Field{Name: field.Get("name").Text(), Schema: inner})
	}
	named[s.Name] = s
	return s, nil
}
