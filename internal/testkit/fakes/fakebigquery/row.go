package fakebigquery

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

// describe parses a self-contained proto2 descriptor, and compares it with a table's schema.
func describe(encoded []byte, schema []field) (protoreflect.MessageDescriptor, *status) {
	d := &descriptorpb.DescriptorProto{}
	_ = proto.Unmarshal(encoded, d) // NewFile rejects an incomplete descriptor
	file, err := protodesc.NewFile(&descriptorpb.FileDescriptorProto{Name: proto.String("row.proto"), MessageType: []*descriptorpb.DescriptorProto{d}}, nil)
	if err != nil {
		return nil, &status{code: invalidArgument, text: "Invalid proto schema: " + err.Error()}
	}
	pseudo := []field{{Name: "_CHANGE_TYPE", Type: "STRING"}, {Name: "_CHANGE_SEQUENCE_NUMBER", Type: "STRING"}}
	return file.Messages().Get(0), compare(file.Messages().Get(0), slices.Concat(schema, pseudo))
}

func compare(d protoreflect.MessageDescriptor, schema []field) *status {
	kinds := map[string]string{"BOOLEAN": "bool", "INTEGER": "int64", "TIMESTAMP": "int64", "DATE": "int32", "FLOAT": "double", "BYTES": "bytes", "RECORD": "message"}
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		at := find(schema, string(f.Name()))
		if at < 0 {
			return &status{invalidArgument, extraFields, fmt.Sprintf("Input schema has more fields than BigQuery schema, extra fields: '%s'", f.Name())}
		}
		want, ok := kinds[schema[at].Type]
		if !ok {
			want = "string"
		}
		if f.Kind().String() != want || f.IsList() != (schema[at].Mode == "REPEATED") {
			return &status{code: invalidArgument, text: fmt.Sprintf("The proto field mismatched with BigQuery field at %s", f.FullName())}
		}
		if f.Message() != nil {
			if failed := compare(f.Message(), schema[at].Fields); failed != nil {
				return failed
			}
		}
	}
	return nil
}

var (
	sequencePattern = regexp.MustCompile(`^[0-9A-Fa-f]{1,16}(/[0-9A-Fa-f]{1,16}){0,3}$`)
	// literals holds the patterns of the types that are sent as strings.
	literals = map[string]*regexp.Regexp{
		"NUMERIC": regexp.MustCompile(`^-?\d{1,29}(\.\d{1,9})?$`), "BIGNUMERIC": regexp.MustCompile(`^-?\d{1,38}(\.\d{1,38})?$`),
		"TIME": regexp.MustCompile(`^([01]\d|2[0-3]):\d\d:\d\d(\.\d{1,6})?$`), "DATETIME": regexp.MustCompile(`^\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d{1,6})?$`),
		"GEOGRAPHY": regexp.MustCompile(`^(POINT|LINESTRING|POLYGON)\(.*\)$`),
	}
)

// row decodes a row. changes reports whether the stream accepts upserts and deletes.
func (c *connection) row(encoded []byte, changes bool) (r row, err error) {
	m := dynamicpb.NewMessage(c.descriptor)
	if err := proto.Unmarshal(encoded, m); err != nil || len(m.GetUnknown()) > 0 {
		return r, errors.New("the row does not match its descriptor")
	}
	pseudo := func(name protoreflect.Name) string {
		if f := c.descriptor.Fields().ByName(name); f != nil {
			return m.Get(f).String()
		}
		return ""
	}
	r = row{fakes.Row{}, pseudo("_CHANGE_TYPE"), pseudo("_CHANGE_SEQUENCE_NUMBER")}
	if r.change != "" && (!changes || r.change != "UPSERT" && r.change != "DELETE") || r.sequence != "" && !sequencePattern.MatchString(r.sequence) {
		return r, errors.New("the given value is not a valid CHANGE_TYPE or CHANGE_SEQUENCE_NUMBER in this mode")
	}
	parts := strings.Split(r.sequence, "/")
	for i := range parts {
		parts[i] = fmt.Sprintf("%016s", strings.ToUpper(parts[i]))
	}
	r.sequence = strings.Join(parts, "/")
	values, err := record(m, c.schema, c.defaults)
	for name, value := range values { //det:ok builds a map
		text, ok := value.(string)
		if !ok {
			b, _ := json.Marshal(value)
			text = string(b)
		}
		r.values[name] = text
	}
	return r, err
}

func record(m protoreflect.Message, schema []field, defaults map[string]bool) (values fakes.Object, err error) {
	values = fakes.Object{}
	for _, column := range schema {
		switch f := m.Descriptor().Fields().ByName(protoreflect.Name(column.Name)); {
		case column.Default != "" && (f == nil || !m.Has(f) && defaults[column.Name]):
			values[column.Name] = strings.Trim(column.Default, "'")
		case (f == nil || !m.Has(f)) && column.Mode == "REQUIRED":
			err = errors.New("missing required field " + column.Name)
		case f == nil || !m.Has(f):
		case f.IsList():
			list := make([]any, m.Get(f).List().Len())
			for i := 0; i < len(list) && err == nil; i++ {
				list[i], err = convert(column, m.Get(f).List().Get(i))
			}
			values[column.Name] = list
		default:
			values[column.Name], err = convert(column, m.Get(f))
		}
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

func convert(column field, v protoreflect.Value) (any, error) {
	text, valid := v.String(), true
	switch column.Type {
	case "RECORD":
		return record(v.Message(), column.Fields, nil)
	case "BYTES":
		text = base64.StdEncoding.EncodeToString(v.Bytes())
	case "DATE":
		text, valid = time.Unix(v.Int()*86400, 0).UTC().Format(time.DateOnly), v.Int() >= -719162 && v.Int() <= 2932896
	case "TIMESTAMP":
		at := time.UnixMicro(v.Int()).UTC()
		text, valid = at.Format(time.RFC3339Nano), at.Year() >= 1 && at.Year() <= 9999
	case "JSON":
		valid = json.Valid([]byte(text))
	}
	if pattern := literals[column.Type]; !valid || !utf8.ValidString(text) || pattern != nil && !pattern.MatchString(text) {
		return nil, fmt.Errorf("invalid %s value in field %s", column.Type, column.Name)
	}
	return text, nil
}
