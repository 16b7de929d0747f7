package salesforce

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/avro"

	"github.com/moldau/moldau/connect/sdk"
)

// format is the Avro schema of events.
type format struct {
	schema *avro.Schema
	root   *avro.SchemaNode
	// objects holds the descriptions that were read for this schema, by name.
	objects map[string]*object
}

// flatten returns the values of a change event by flat field name. diffs lists the fields whose
// values are differences from their former text.
func (f *format) flatten(o *object, body map[string]any) (values map[string]any, diffs []string, err error) {
	values = make(map[string]any, len(body))
	for _, name := range sdk.SortedKeys(body) {
		parts, compound := body[name].(map[string]any)
		if !compound {
			values[name] = body[name]
		} else if name != headerField {
			for _, part := range sdk.SortedKeys(parts) {
				values[o.component(name, part)] = parts[part]
			}
		}
	}
	raw, header := body[headerField].(map[string]any), sdk.NewStruct(o.schema.Fields[o.index[headerField]].Schema)
	for i, field := range header.Schema.Fields {
		if header.Values[i] = raw[field.Name]; field.Schema.Type == sdk.Int64 && raw[field.Name] != nil {
			header.Values[i], _ = integer(raw[field.Name])
		}
	}
	for _, list := range []string{"changedFields", "nulledFields"} {
		names, err := f.fieldNames(o, body, textsOf(raw[list]))
		if err != nil {
			return nil, nil, err
		}
		elements := make([]any, len(names))
		for i, name := range names {
			elements[i] = name
		}
		header.Set(list, elements)
	}
	values[headerField] = header
	diffs, err = f.fieldNames(o, body, textsOf(raw["diffFields"]))
	return values, diffs, err
}

// fieldNames expands the bitmaps of a change event's header. Bit n of 0x… selects field n of the
// event. In P-0x…, the bits select components of the compound field at position P.
func (f *format) fieldNames(o *object, body map[string]any, bitmaps []string) (names []string, err error) {
	for _, bitmap := range bitmaps {
		parent, digits, found := strings.Cut(bitmap, "0x")
		bits, ok := new(big.Int).SetString(digits, 16)
		fields, compound := f.root.Fields, ""
		if parent != "" {
			i, err := strconv.Atoi(strings.TrimSuffix(parent, "-"))
			if ok = ok && err == nil && i >= 0 && i < len(fields); ok {
				fields, compound = components(&fields[i].Type), fields[i].Name
			}
		}
		if !found || !ok || bits.BitLen() > len(fields) {
			return nil, fmt.Errorf("the field bitmap %.100q does not match the schema of %s", bitmap, f.root.Name)
		}
		for i := range bits.BitLen() {
			if bits.Bit(i) == 0 {
				continue
			}
			name, parts := fields[i].Name, components(&fields[i].Type)
			_, plain := body[name].(string) // an account's name is compound only for a person
			switch {
			case compound != "":
				names = append(names, o.component(compound, name))
			case parts == nil || plain:
				names = append(names, name)
			case !slices.ContainsFunc(bitmaps, func(b string) bool { return strings.HasPrefix(b, strconv.Itoa(i)+"-") }):
				for _, part := range parts {
					names = append(names, o.component(name, part.Name))
				}
			}
		}
	}
	return names, nil
}

// components returns the fields of a record type, which may be a branch of a union.
func components(node *avro.SchemaNode) []avro.SchemaField {
	for i := range node.Branches {
		if fields := node.Branches[i].Fields; len(fields) > 0 {
			return fields
		}
	}
	if len(node.Fields) > 0 {
		return node.Fields
	}
	return nil
}

// component returns the flat name of a component of a compound field: FirstName for Name.FirstName,
// BillingCity for BillingAddress.City, and Site__Latitude__s for Site__c.Latitude.
func (o *object) component(compound, part string) string {
	if prefix, custom := strings.CutSuffix(compound, "__c"); custom {
		return prefix + "__" + part + "__s"
	}
	if f := o.field(part); compound == "Name" || f != nil && f.CompoundFieldName == compound {
		return part
	}
	return strings.TrimSuffix(compound, "Address") + part
}
