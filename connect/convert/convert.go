package convert

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// Converter serializes and deserializes keys or values. It is used by one task at a time.
type Converter interface {
	// Read deserializes the bytes of a record. Nil bytes yield a nil value.
	Read(ctx context.Context, topic string, b []byte) (sdk.Data, error)
	// Write serializes a value. A nil result is a tombstone.
	Write(ctx context.Context, topic string, d sdk.Data) ([]byte, error)
}

// Appender is an optional interface for converters that can write into the caller's buffer.
type Appender interface {
	// Append is like Write, but writes into an empty buffer, which may be nil. The caller owns the
	// result.
	Append(buffer []byte, d sdk.Data) ([]byte, error)
}

// Kind describes a type of converter.
type Kind struct {
	Name, Class string
	Keys        []sdk.Key
	NoEffect    []string
	open        func(c *sdk.Config, o Options) (Converter, error)
}

// Options describes how a converter is used.
type Options struct {
	Key    bool         // the converter is for record keys
	Header bool         // the converter is for record headers
	HTTP   *http.Client // used to reach the Schema Registry
	// Registry reaches the worker's own registry, as the worker. It is nil if there is none.
	Registry *http.Client
}

var ignoreUnknownKey = sdk.Key{Name: "ignore.unknown.fields", Type: sdk.Bool, Default: "false",
	Doc: "Whether to drop a field that the schema does not have instead of rejecting the record."}

// Kinds returns all converters.
func Kinds() []Kind {
	out := []Kind{
		{Name: "json", Class: "org.apache.kafka.connect.json.JsonConverter", open: openJSON, NoEffect: []string{"schemas.cache.size"}, Keys: []sdk.Key{
			{Name: "schemas.enable", Type: sdk.Bool, Default: "true", Doc: "Whether each value includes its schema."},
			{Name: "decimal.format", Default: "BASE64", OneOf: []string{"BASE64", "NUMERIC"}, Doc: "How decimals are serialized."},
			{Name: "replace.null.with.default", Type: sdk.Bool, Default: "false", Doc: "Whether to replace null in an optional field with the field's default value."},
			{Name: "schema.content", Doc: "The schema of all values. If it is set, values do not include a schema."},
			ignoreUnknownKey,
		}},
		{Name: "string", Class: "org.apache.kafka.connect.storage.StringConverter", open: openText, Keys: []sdk.Key{
			{Name: "converter.encoding", Default: "UTF-8", OneOf: []string{"UTF-8", "UTF8"}, Doc: "The character encoding of strings."},
		}},
		{Name: "simple", Class: "org.apache.kafka.connect.storage.SimpleHeaderConverter", open: openText},
		{Name: "bytes", Class: "org.apache.kafka.connect.converters.ByteArrayConverter", open: func(*sdk.Config, Options) (Converter, error) { return bytesConverter{sdk.Optional(sdk.Bytes)}, nil }},
		{Name: "avro", Class: "io.confluent.connect.avro.AvroConverter", open: openRegistry(newAvroFormat),
			Keys: append(registryKeys(), ignoreUnknownKey, timeUnitKey), NoEffect: registryNoEffect},
		{Name: "jsonschema", Class: "io.confluent.connect.json.JsonSchemaConverter",
			open: openRegistry(newJSONSchemaFormat),
			Keys: append(registryKeys(), ignoreUnknownKey), NoEffect: registryNoEffect},
		{Name: "protobuf", Class: "io.confluent.connect.protobuf.ProtobufConverter",
			open: openRegistry(newProtobufFormat),
			Keys: append(registryKeys(), uint64Key), NoEffect: registryNoEffect},
		cloudEventsKind(),
	}
	for name, t := range numbers() { //det:ok sorted below
		class := strings.ToUpper(name[:1]) + name[1:] + "Converter"
		out = append(out, Kind{Name: name, Class: "org.apache.kafka.connect.converters." + class, open: func(*sdk.Config, Options) (Converter, error) { return numberConverter{t}, nil }})
	}
	for i := range out {
		out[i].Keys = slices.Concat(out[i].Keys, windowKeys())
	}
	slices.SortFunc(out, func(a, b Kind) int { return strings.Compare(a.Class, b.Class) })
	return out
}

// Find looks up a converter by its Java class name, the simple name of that class, or its short
// name.
func Find(class string) (*Kind, error) {
	kinds, class := Kinds(), strings.TrimSpace(class)
	var names []string
	for i := range kinds {
		k := &kinds[i]
		if k.Name == class || k.Class == class || strings.HasSuffix(k.Class, "."+class) {
			return k, nil
		}
		names = append(names, k.Name)
	}
	return nil, fmt.Errorf("unknown converter %s: available converters are %s", class, strings.Join(names, ", "))
}

// Check validates a converter's configuration. Property names are given without a prefix such as
// "key.converter.".
func (k *Kind) Check(values map[string]string) []sdk.Problem {
	c, wrong := sdk.NewConfig(k.Keys, values)
	wrong = append(wrong, windowProblems(c)...)
	for _, name := range sdk.SortedKeys(values) {
		if !k.knows(name) && !k.IsOthers(name) && name != "converter.type" {
			wrong = append(wrong, sdk.Problem{Key: name, Text: fmt.Sprintf("converter %s does not support the property %s", k.Name, name)})
		}
	}
	return wrong
}

func (k *Kind) knows(name string) bool {
	return slices.Contains(k.NoEffect, name) || slices.ContainsFunc(k.Keys, func(key sdk.Key) bool { return key.Name == name || slices.Contains(key.Also, name) })
}

// IsOthers reports whether a property belongs only to other converters, as schemas.enable does for
// the string converter. Such properties often remain in a configuration after the converter is
// changed. Kafka Connect also ignores them.
func (k *Kind) IsOthers(name string) bool {
	return !k.knows(name) && slices.ContainsFunc(Kinds(), func(other Kind) bool { return other.knows(name) })
}

// New creates a converter.
func New(class string, values map[string]string, o Options) (Converter, error) {
	k, err := Find(class)
	if err != nil {
		return nil, err
	}
	if wrong := k.Check(values); len(wrong) > 0 {
		return nil, fmt.Errorf("%s", wrong[0].Text)
	}
	c, _ := sdk.NewConfig(k.Keys, values)
	inner, err := k.open(c, o)
	switch {
	case err != nil || !c.Given(windowTypeKey):
		return inner, err
	case !o.Key:
		return nil, errors.New("only keys have windows: use key.converter." + windowTypeKey)
	}
	return &windowConverter{inner, c.Number(windowSizeKey), map[*sdk.Schema]*sdk.Schema{}}, nil
}
