package avro

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/avrobin"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

// unionName is the name of the struct that represents a union of several types.
const unionName = "io.confluent.connect.avro.Union"

// isUnion reports whether s represents a union that Avro can express. Enums and fixed types become
// strings and bytes in Connect, and a union may not repeat an unnamed type.
func isUnion(s *sdk.Schema) bool {
	if s.Name != unionName || len(s.Fields) == 0 {
		return false
	}
	var kinds []string
	for _, f := range s.Fields {
		_, base := original(f.Schema)
		kind := cmp.Or(base, primitives[f.Schema.Type], f.Schema.Type.String())
		if kind != "struct" && kind != "fixed" && slices.Contains(kinds, kind) || f.Schema.Name == unionName {
			return false
		}
		kinds = append(kinds, kind)
	}
	return true
}

// union returns the branches for a schema for which isUnion is true.
func (w *schemaWriter) union(s *sdk.Schema, path string, depth int) (any, error) {
	var branches []any
	if s.Optional {
		branches = append(branches, "null")
	}
	for _, f := range s.Fields {
		t, err := w.bare(f.Schema, path+"_"+Name(f.Name), depth+1)
		if err != nil {
			return nil, err
		}
		branches = append(branches, t)
	}
	return branches, nil
}

// appendUnion encodes a value with the branch that matches it best and accepts it.
func (e Encoder) appendUnion(to []byte, t *schema.AvroType, s *sdk.Schema, value any) ([]byte, error) {
	chosen := ""
	if v, ok := value.(*sdk.Struct); ok && v.Schema.Name == unionName && !slices.ContainsFunc(t.Branches, holdsUnion) {
		at := slices.IndexFunc(v.Values, func(v any) bool { return v != nil })
		if at < 0 {
			value = nil
		} else if slices.ContainsFunc(v.Values[at+1:], func(v any) bool { return v != nil }) {
			return to, fmt.Errorf("a value of %s has more than one branch", unionName)
		} else {
			chosen, s, value = v.Schema.Fields[at].Name, v.Schema.Fields[at].Schema, v.Values[at]
		}
	}
	if len(t.Branches) == 2 && t.Branches[0].Kind == "null" && value != nil { // only one branch can match
		out, err := e.Append(avrobin.AppendLong(to, 1), t.Branches[1], s, value)
		if err != nil {
			return to, err
		}
		return out, nil
	}
	var last error
	for rank := range otherBranch + 1 {
		for i, b := range t.Branches {
			if (b.Kind == "null") != (value == nil) || rankOf(b, chosen, s, value) != rank {
				continue
			}
			out, err := e.Append(avrobin.AppendLong(to, int64(i)), b, s, value)
			if err == nil {
				return out, nil
			}
			last = err
		}
	}
	if last == nil {
		last = errors.New("the schema does not allow null")
	}
	return to, last
}

// holdsUnion reports whether t is the record that Text writes for a union that Avro cannot express.
func holdsUnion(t *schema.AvroType) bool {
	return t.Kind == "record" && (t.FullName() == unionName || slices.ContainsFunc(t.Props, func(p tree.Member) bool { return p.Value.Text == unionName }))
}

// The ranks of the branches of a union, from the best match down.
const (
	namedBranch   = iota // the value names the branch
	logicalBranch        // the branch has the logical type of the value
	sameBranch           // the branch has the base type of the value
	widerBranch          // the branch is a wider number
	otherBranch          // the value must be converted
)

func rankOf(b *schema.AvroType, chosen string, s *sdk.Schema, value any) int {
	l := logicalOf(b)
	if chosen == cmp.Or(b.Name, b.Kind) || s != nil && b.Kind == "record" && s.Name == b.FullName() {
		return namedBranch
	}
	if preserves(l, s, value) {
		return logicalBranch
	}
	var same, wider string
	switch value.(type) {
	case int8, int16, int32:
		same, wider = "int", "long"
	case int64:
		same, wider = "long", "int" // Append rejects a value that does not fit
	case float32:
		same, wider = "float", "double"
	case float64:
		same = "double"
	case bool:
		same = "boolean"
	case string:
		same, wider = "string", "enum"
	case []byte:
		same, wider = "bytes", "fixed"
	}
	switch {
	case l.Name == "" && b.Kind == same:
		return sameBranch
	case l.Name == "" && b.Kind == wider:
		return widerBranch
	}
	return otherBranch
}
