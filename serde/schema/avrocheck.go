package schema

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
)

// checkLinked performs the checks that require all names to be resolved: union branches and
// defaults.
func (p *avroParser) checkLinked(root *AvroType) error {
	seen := make(map[*AvroType]bool)
	var visit func(t *AvroType) error
	visit = func(t *AvroType) error {
		if t.named() {
			if seen[t] {
				return nil
			}
			seen[t] = true
		}
		switch t.Kind {
		case "array":
			return p.within("items", func() error { return visit(t.Items) })
		case "map":
			return p.within("values", func() error { return visit(t.Items) })
		case "union":
			names := make(map[string]bool, len(t.Branches))
			for i, b := range t.Branches {
				switch {
				case b.Kind == "union":
					return p.fail("Nested union: %s", shortened(printAvro(t, nil)))
				case names[b.FullName()]:
					return p.fail("Duplicate in union:%s", b.FullName())
				}
				names[b.FullName()] = true
				if err := p.within(strconv.Itoa(i), func() error { return visit(b) }); err != nil {
					return err
				}
			}
		}
		for i, f := range t.Fields {
			err := p.within("fields/"+strconv.Itoa(i), func() error {
				if err := p.within("type", func() error { return visit(f.Type) }); err != nil {
					return err
				}
				return p.checkDefault(f)
			})
			if err != nil {
				return err
			}
		}
		return nil
	}
	return visit(root)
}

func (p *avroParser) checkDefault(f *AvroField) error {
	if f.Default == nil {
		return nil
	}
	if (f.Type.Kind == "float" || f.Type.Kind == "double") && f.Default.Kind == tree.String {
		number, err := strconv.ParseFloat(strings.TrimSpace(f.Default.Text), 64)
		if err != nil {
			return p.fail("Invalid default for field %s: %s", f.Name, f.Default)
		}
		f.Default = &tree.Value{Kind: tree.Number, Text: tree.FormatDouble(number, 64)}
	}
	if p.strict && !validDefault(f.Type, f.Default, 0) {
		return &Error{
			Reason: fmt.Sprintf("Invalid default for field %s: %s not a %s", f.Name, shortened(f.Default.String()), shortened(printAvro(f.Type, nil))),
			Path:   "/" + strings.Join(p.path, "/"),
		}
	}
	return nil
}

// defaultDepthMax limits the recursion for records whose defaults refer to themselves.
const defaultDepthMax = 1000

func validDefault(t *AvroType, v *tree.Value, depth int) bool {
	if v == nil || depth > defaultDepthMax {
		return false
	}
	integer := v.Kind == tree.Number && tree.IsInteger(v.Text)
	switch t.Kind {
	case "string", "bytes", "enum", "fixed":
		return v.Kind == tree.String
	case "int":
		return integer && tree.Fits(v.Text, 32)
	case "long":
		return integer && tree.Fits(v.Text, 64)
	case "float", "double":
		return v.Kind == tree.Number
	case "boolean":
		return v.Kind == tree.Bool
	case "null":
		return v.Kind == tree.Null
	case "array", "map":
		if t.Kind == "array" && v.Kind != tree.Array || t.Kind == "map" && v.Kind != tree.Object {
			return false
		}
		for i := range v.Members {
			if !validDefault(t.Items, &v.Members[i].Value, depth+1) {
				return false
			}
		}
		return true
	case "union":
		for _, b := range t.Branches {
			if validDefault(b, v, depth+1) {
				return true
			}
		}
		return false
	}
	if v.Kind != tree.Object {
		return false
	}
	for _, f := range t.Fields {
		value := v.Get(f.Name)
		if value == nil {
			value = f.Default
		}
		if !validDefault(f.Type, value, depth+1) {
			return false
		}
	}
	return true
}
