package transform

import (
	"fmt"

	"github.com/moldau/moldau/connect/sdk"
)

// layoutsMax is the maximum number of schemas that a transform caches. The cache is cleared when it
// is full.
const layoutsMax = 1000

// layout describes how the structs of one schema are transformed.
type layout struct {
	schema *sdk.Schema
	from   []int // index of the old field for each new field, or -1
}

// layouts caches the layout of each schema.
type layouts struct {
	known map[*sdk.Schema]*layout
	make  func(s *sdk.Schema) (*layout, error)
}

func newLayouts(make_ func(s *sdk.Schema) (*layout, error)) *layouts {
	return &layouts{known: map[*sdk.Schema]*layout{}, make: make_}
}

func (l *layouts) of(s *sdk.Schema) (*layout, error) {
	if known := l.known[s]; known != nil {
		return known, nil
	}
	out, err := l.make(s)
	if err != nil {
		return nil, err
	}
	if len(l.known) >= layoutsMax {
		clear(l.known)
	}
	l.known[s] = out
	return out, nil
}

// apply copies a struct's values into the new order.
func (l *layout) apply(v *sdk.Struct) *sdk.Struct {
	out := sdk.NewStruct(l.schema)
	for i, from := range l.from {
		if from >= 0 {
			out.Values[i] = v.Values[from]
		}
	}
	return out
}

// withoutFields returns a copy of a struct schema without its fields and default.
func withoutFields(s *sdk.Schema) *sdk.Schema {
	out := *s
	out.Fields = nil
	out.Default = nil
	return &out
}

func typeError(what string, value any) error {
	return fmt.Errorf("the transform requires %s, not a value of type %T", what, value)
}

// field returns the value and schema of a field in a struct or map. Null in an optional field stays
// null.
func field(d sdk.Data, name string) (sdk.Data, bool) { return fieldOrDefault(d, name, false) }

// fieldOrDefault is like field. If replace is set, the default also replaces null in an optional
// field.
func fieldOrDefault(d sdk.Data, name string, replace bool) (sdk.Data, bool) {
	switch v := d.Value.(type) {
	case *sdk.Struct:
		i := v.Schema.Field(name)
		if i < 0 {
			return sdk.Data{}, false
		}
		s := v.Schema.Fields[i].Schema
		if s.Optional && !replace {
			return sdk.Data{Schema: s, Value: v.Values[i]}, true
		}
		return sdk.Data{Schema: s, Value: v.Get(name)}, true
	case map[string]any:
		value, ok := v[name]
		return sdk.Data{Value: value}, ok
	}
	return sdk.Data{}, false
}

// clone copies a map, so that other references to the record's data are not affected.
func clone(m map[string]any) map[string]any {
	out := make(map[string]any, len(m)+1)
	for name, value := range m { //det:ok the result is a map
		out[name] = value
	}
	return out
}
