package serde

import (
	"encoding/json"
	"errors"
	"regexp"
	"regexp/syntax"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	// subschemaSteps is the work to apply one subschema to one value, and numberSteps to compare a number.
	subschemaSteps = 48
	numberSteps    = 48
	// subschemaDepthMax limits nested applications of subschemas. References can form cycles.
	subschemaDepthMax = 10 * payloadDepthMax
	// pairwiseItemsMax is the length up to which the library compares all pairs for uniqueItems.
	pairwiseItemsMax = 20
	stepDuration     = 10 * time.Nanosecond
)

var errDynamicReference = errors.New("payload validation supports $dynamicRef and $recursiveRef only if they refer to the root schema")

// jsonMeter estimates the most work that the library can spend on a document. The library cannot be
// interrupted, and alternatives in a recursive schema can take exponential time.
type jsonMeter struct {
	*jsonValidator
	left, depth int
	dynamic     bool // a reference depends on where the validation starts
	err         error
}

// spend reports whether work is left.
func (m *jsonMeter) spend(steps int) bool {
	if m.err == nil {
		m.err = spend(&m.left, steps)
	}
	return m.err == nil
}

// visit applies a subschema. keyword may also be nil, or a keyword's value of another type.
func (m *jsonMeter) visit(keyword, v any) {
	s, _ := keyword.(*jsonschema.Schema)
	if s == nil || !m.spend(subschemaSteps+m.depth) {
		return
	}
	if m.depth > subschemaDepthMax {
		m.err = errTooMuchWork
		return
	}
	m.depth++
	if s.Const != nil {
		m.compare(v, 1)
	}
	if s.Enum != nil {
		m.compare(v, len(s.Enum.Values))
	}
	switch v := v.(type) {
	case map[string]any:
		m.object(s, v)
	case []any:
		m.array(s, v)
	case string:
		m.text(s, v)
	case json.Number:
		m.spend(len(v))
	}
	m.alternatives(s, v)
	m.depth--
}

// alternatives visits the subschemas that apply to the same value.
func (m *jsonMeter) alternatives(s *jsonschema.Schema, v any) {
	for _, list := range [...][]*jsonschema.Schema{{s.Ref, s.Not}, s.AllOf, s.AnyOf, s.OneOf} {
		for _, sub := range list {
			m.visit(sub, v)
		}
	}
	if r := s.RecursiveRef; r != nil {
		m.reference(r, r.RecursiveAnchor, m.root.RecursiveAnchor, v)
	}
	if r := s.DynamicRef; r != nil {
		m.reference(r.Ref, r.Anchor != "" && r.Anchor == r.Ref.DynamicAnchor, r.Anchor == m.root.DynamicAnchor, v)
	}
	if s.If == nil {
		return
	}
	before := m.left
	m.visit(s.If, v)
	switch {
	case !m.spend(before - m.left): // the condition is also evaluated here
	case m.dynamic:
		m.visit(s.Then, v)
		m.visit(s.Else, v)
	case s.If.Validate(v) == nil:
		m.visit(s.Then, v)
	default:
		m.visit(s.Else, v)
	}
}

// reference follows a reference that may be dynamic. The library does not expose other dynamic targets.
func (m *jsonMeter) reference(static *jsonschema.Schema, dynamic, toRoot bool, v any) {
	switch {
	case !dynamic:
		m.visit(static, v)
	case toRoot:
		m.dynamic = true
		m.visit(m.root, v)
	default:
		m.err = errDynamicReference
	}
}

func (m *jsonMeter) object(s *jsonschema.Schema, object map[string]any) {
	m.spend(len(s.Required) + len(s.Dependencies) + len(s.DependentSchemas) + len(s.DependentRequired))
	for name, v := range object { //det:ok a sum
		required, _ := s.Dependencies[name].([]string)
		if !m.spend(4 + len(name)/64 + len(required) + len(s.DependentRequired[name])) {
			return
		}
		sub, named := s.Properties[name]
		m.visit(sub, v)
		for pattern, sub := range s.PatternProperties { //det:ok a sum
			if m.match(pattern, name) && pattern.MatchString(name) {
				named = true
				m.visit(sub, v)
			}
		}
		if !named {
			m.visit(s.AdditionalProperties, v)
			m.visit(s.UnevaluatedProperties, v)
		}
		if s.PropertyNames != nil {
			m.visit(s.PropertyNames, name)
		}
		m.visit(s.Dependencies[name], object)
		m.visit(s.DependentSchemas[name], object)
	}
}

func (m *jsonMeter) array(s *jsonschema.Schema, list []any) {
	tuple, ok := s.Items.([]*jsonschema.Schema)
	if !ok {
		tuple = s.PrefixItems
	}
	for i := 0; i < len(list) && m.spend(2); i++ {
		v := list[i]
		if s.UniqueItems {
			m.compare(v, comparisons(v, len(list)))
		}
		m.visit(s.Contains, v)
		if i < len(tuple) {
			m.visit(tuple[i], v)
			continue
		}
		for _, keyword := range [...]any{s.Items, s.AdditionalItems, s.Items2020, s.UnevaluatedItems} {
			m.visit(keyword, v)
		}
	}
}

// comparisons estimates how often uniqueItems reads an item. The hashes of arrays and objects can collide.
func comparisons(item any, items int) int {
	if items <= pairwiseItemsMax {
		return items / 2
	}
	switch item.(type) {
	case map[string]any, []any:
		return 2 + items/32
	}
	return 2
}

// compare accounts for comparisons of a whole value.
func (m *jsonMeter) compare(v any, times int) {
	if !m.spend(times + 1) {
		return
	}
	switch v := v.(type) {
	case map[string]any:
		for name, member := range v { //det:ok a sum
			m.spend(times * (len(name) / 64))
			m.compare(member, times)
		}
	case []any:
		for _, item := range v {
			m.compare(item, times)
		}
	case string:
		m.spend(times * (len(v) / 64))
	case json.Number:
		m.spend(times * (numberSteps + len(v)))
	case int64:
		m.spend(times * numberSteps)
	}
}

func (m *jsonMeter) text(s *jsonschema.Schema, text string) {
	m.spend(len(text) / 16)
	if s.Format != nil {
		m.spend(len(text))
		if s.Format.Name == "regex" { // the text is compiled
			m.spend(256 * len(text))
		}
	}
	if s.Pattern != nil {
		m.match(s.Pattern, text)
	}
}

// match accounts for a match, and reports whether work is left.
func (m *jsonMeter) match(pattern jsonschema.Regexp, text string) bool {
	if linear, ok := pattern.(*regexp.Regexp); ok {
		return m.spend(8 + len(text)*m.patternSize(linear)/8)
	}
	// Only a trial shows how long a pattern backtracks. The process may be paused during a trial, so
	// the faster of two counts.
	trial := func() time.Duration {
		began := m.clock.Mono()
		pattern.MatchString(text)
		return m.clock.Mono().Sub(began)
	}
	return m.spend(1) && m.spend(int(min(trial(), trial())/stepDuration))
}

func (j *jsonValidator) patternSize(pattern *regexp.Regexp) int {
	if size, known := j.patternSizes.Load(pattern); known {
		return size.(int)
	}
	parsed, _ := syntax.Parse(pattern.String(), syntax.Perl) // both steps have succeeded for this pattern
	program, _ := syntax.Compile(parsed.Simplify())
	j.patternSizes.Store(pattern, len(program.Inst))
	return len(program.Inst)
}
