package outline

import (
	"cmp"
	"math/big"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

// jsonSampler builds the sample of a JSON Schema.
type jsonSampler struct {
	*sampler
	schema *schema.JSONSchema
}

// value returns a value for all of the given subschemas.
func (g jsonSampler) value(all ...*jsonschema.Schema) (tree.Value, bool) {
	if len(all) == 0 {
		return text(sampleText), g.spend(0)
	}
	if g.open[all[0]] {
		return tree.Value{}, false
	}
	g.open[all[0]] = true
	defer delete(g.open, all[0])
	return g.choose(nil, all)
}

// choose moves the pending subschemas to parts, with their conjuncts and one of their alternatives.
func (g jsonSampler) choose(parts, pending []*jsonschema.Schema) (tree.Value, bool) {
	if len(pending) == 0 {
		return g.merged(parts)
	}
	part := pending[0]
	if !g.spend(len(parts)+len(pending)) || part.Bool != nil && !*part.Bool {
		return tree.Value{}, false
	}
	if slices.Contains(parts, part) {
		return g.choose(parts, pending[1:])
	}
	parts, pending = append(slices.Clip(parts), part), slices.Concat(pending[1:], conjuncts(part))
	alternatives := part.OneOf
	if len(alternatives) == 0 {
		alternatives = part.AnyOf
	}
	if len(alternatives) == 0 {
		return g.choose(parts, pending)
	}
	nullable := false
	for _, alternative := range alternatives {
		v, ok := g.choose(parts, append(slices.Clip(pending), alternative))
		if ok && (v.Kind != tree.Null || !g.rich()) {
			return v, true
		}
		nullable = nullable || ok
	}
	return null(), nullable
}

// merged returns a value that the schema suggests, or else a value of the first type that all parts accept.
func (g jsonSampler) merged(parts []*jsonschema.Schema) (tree.Value, bool) {
	for _, name := range [...]string{"const", "examples", "default", "enum"} {
		for _, part := range parts {
			v := keyword(g.schema, part, name)
			if v != nil && (name == "examples" || name == "enum") {
				if len(v.Members) == 0 {
					continue
				}
				v = &v.Members[0].Value
			}
			if v != nil && (name != "default" || v.Kind != tree.Null) {
				return g.literal(v)
			}
		}
	}
	accepts := func(name string) bool {
		return !slices.ContainsFunc(parts, func(part *jsonschema.Schema) bool {
			types := typesOf(part)
			return types != nil && !slices.Contains(types, name) && (name != "integer" || !slices.Contains(types, "number"))
		})
	}
	v, ok := tree.Value{}, false
	switch {
	case accepts("string"):
		v, ok = g.string(parts)
	case accepts("integer"):
		v, ok = jsonNumber(parts, !accepts("number")), true
	case accepts("boolean"):
		v, ok = boolean(), true
	case accepts("object"):
		v, ok = g.object(parts)
	case accepts("array"):
		v, ok = g.array(parts)
	}
	if !ok {
		return null(), accepts("null")
	}
	return v, g.spend(len(v.Text))
}

func (g jsonSampler) object(parts []*jsonschema.Schema) (tree.Value, bool) {
	var names []string
	required, done := map[string]bool{}, map[string]bool{}
	for _, part := range parts {
		names = slices.Concat(names, propertyNames(g.schema, part), part.Required)
		for _, name := range part.Required {
			required[name] = true
		}
	}
	object := tree.Value{Kind: tree.Object}
	for _, name := range names {
		if done[name] || !required[name] && !g.rich() {
			continue
		}
		done[name] = true
		var all []*jsonschema.Schema
		for _, part := range parts {
			additional, _ := part.AdditionalProperties.(*jsonschema.Schema)
			property := cmp.Or(part.Properties[name], additional)
			if property != nil {
				all = append(all, property)
			}
		}
		v, ok := g.value(all...)
		if ok && g.spend(len(name)) {
			object.Members = append(object.Members, tree.Member{Name: name, Value: v})
		} else if required[name] {
			return tree.Value{}, false
		}
	}
	return object, true
}

func (g jsonSampler) array(parts []*jsonschema.Schema) (tree.Value, bool) {
	least, most, length := 0, sampleBytesMax, 1
	for _, part := range parts {
		first, _ := items(part)
		least, most, length = max(least, *cmp.Or(part.MinItems, &least)), min(most, *cmp.Or(part.MaxItems, &most)), max(length, len(first))
	}
	array := tree.Value{Kind: tree.Array}
	for i := 0; i < least || i < min(length, most) && g.rich(); i++ {
		var all []*jsonschema.Schema
		for _, part := range parts {
			first, item := items(part)
			if i < len(first) {
				item = first[i]
			}
			if item != nil {
				all = append(all, item)
			}
		}
		v, ok := g.value(all...)
		if !ok {
			return array, i >= least
		}
		array.Members = append(array.Members, tree.Member{Value: v})
	}
	return array, true
}

func (g jsonSampler) string(parts []*jsonschema.Schema) (tree.Value, bool) {
	formats := map[string]string{
		"date-time": g.now.Format(time.RFC3339), "date": g.now.Format(time.DateOnly), "time": g.now.Format("15:04:05Z"), "duration": "P1D",
		"email": "name@example.com", "idn-email": "name@example.com", "hostname": "example.com", "ipv4": "192.0.2.1", "ipv6": "2001:db8::1",
		"uri": "https://example.com/", "iri": "https://example.com/", "uuid": sampleUUID, "json-pointer": "/name",
	}
	s := sampleText
	for _, part := range parts {
		s = cmp.Or(formats[keywordText(g.schema, part, "format")], s)
		if part.Pattern != nil && !part.Pattern.MatchString(s) {
			s = g.matching(part.Pattern.String())
		}
	}
	for _, part := range parts {
		length := utf8.RuneCountInString(s)
		if part.MinLength != nil && length < *part.MinLength {
			last, _ := utf8.DecodeLastRuneInString("x" + s) // a pattern usually allows more of the same
			s += strings.Repeat(string(last), min(*part.MinLength-length, sampleBytesMax))
		} else if part.MaxLength != nil && length > *part.MaxLength {
			s = string([]rune(s)[:max(*part.MaxLength, 0)])
		}
	}
	return text(s), true
}

// jsonNumber returns 0 if the parts allow it, and otherwise a number near one of their limits.
func jsonNumber(parts []*jsonschema.Schema, integer bool) tree.Value {
	step := big.NewRat(1, 1)
	var limits []*big.Rat
	for _, part := range parts {
		if part.MultipleOf != nil && part.MultipleOf.Sign() > 0 && (!integer || part.MultipleOf.IsInt()) {
			step = part.MultipleOf
		}
		limits = append(limits, part.Minimum, part.ExclusiveMinimum, part.Maximum, part.ExclusiveMaximum)
	}
	limits = slices.DeleteFunc(limits, func(limit *big.Rat) bool { return limit == nil })
	candidates := []*big.Rat{new(big.Rat)}
	for _, limit := range limits {
		steps := new(big.Rat).Quo(limit, step)
		floor := new(big.Rat).SetInt(new(big.Int).Div(steps.Num(), steps.Denom()))
		floor.Mul(floor, step)
		candidates = append(candidates, floor, new(big.Rat).Add(floor, step), new(big.Rat).Sub(floor, step))
	}
	if len(limits) > 1 && !integer {
		sum := new(big.Rat).Add(limits[0], limits[1])
		candidates = append(candidates, sum.Quo(sum, big.NewRat(2, 1)))
	}
	n := candidates[max(slices.IndexFunc(candidates, func(n *big.Rat) bool { return withinLimits(parts, n) }), 0)]
	digits, _ := n.FloatPrec() // the limits are decimal numbers, so the result is exact
	return number(n.FloatString(digits))
}

func withinLimits(parts []*jsonschema.Schema, n *big.Rat) bool {
	return !slices.ContainsFunc(parts, func(p *jsonschema.Schema) bool {
		return p.Minimum != nil && n.Cmp(p.Minimum) < 0 || p.ExclusiveMinimum != nil && n.Cmp(p.ExclusiveMinimum) <= 0 ||
			p.Maximum != nil && n.Cmp(p.Maximum) > 0 || p.ExclusiveMaximum != nil && n.Cmp(p.ExclusiveMaximum) >= 0
	})
}
