package transform

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// step transforms a record. It returns false if the record is dropped.
type step func(r *sdk.Record) (bool, error)

// part selects the key or the value that a transform operates on.
type part func(r *sdk.Record) *sdk.Data

func keyOf(r *sdk.Record) *sdk.Data   { return &r.Key }
func valueOf(r *sdk.Record) *sdk.Data { return &r.Value }

// Kind describes a type of transform or predicate.
type Kind struct {
	Class string
	// Parts is true if the class has $Key and $Value variants.
	Parts bool
	Keys  []sdk.Key
	// open creates a step. of is nil if Parts is false.
	open func(c *sdk.Config, of part) (step, error)
}

func find(kinds []Kind, class, what string) (*Kind, part, error) {
	name, side, _ := strings.Cut(strings.TrimSpace(class), "$")
	for i := range kinds {
		k := &kinds[i]
		if k.Class != name && !strings.HasSuffix(k.Class, "."+name) {
			continue
		}
		switch {
		case !k.Parts && side == "":
			return k, nil, nil
		case k.Parts && side == "Key":
			return k, keyOf, nil
		case k.Parts && side == "Value":
			return k, valueOf, nil
		}
		return nil, nil, fmt.Errorf("unknown %s %s: use %s$Key or %s$Value", what, class, name, name)
	}
	return nil, nil, fmt.Errorf("unknown %s %s", what, class)
}

// link is a step in a chain.
type link struct {
	alias string
	step  step
	when  step // the predicate; nil means always
	not   bool
}

// Chain applies a sequence of transforms to records. It is not safe for concurrent use.
type Chain struct{ links []link }

// IsEmpty reports whether the chain has no transforms.
func (c *Chain) IsEmpty() bool { return len(c.links) == 0 }

// Apply transforms a record. It returns false if the record is dropped.
func (c *Chain) Apply(r *sdk.Record) (bool, error) {
	for i := range c.links {
		l := &c.links[i]
		if l.when != nil {
			holds, err := l.when(r)
			if err != nil {
				return false, fmt.Errorf("predicate of transform %s: %w", l.alias, err)
			}
			if holds == l.not {
				continue
			}
		}
		if r.Truncate != nil && r.Value.Value == nil { // it has no row, so only its key, topic and headers can change
			if !l.applyToTruncate(r) {
				return false, nil
			}
			continue
		}
		keep, err := l.step(r)
		if err != nil {
			return false, fmt.Errorf("transform %s: %w", l.alias, err)
		}
		if !keep {
			return false, nil
		}
	}
	return true, nil
}

// applyToTruncate transforms an unwrapped truncate, and reports whether it is kept. A transform that needs a row has no
// effect. Only a filter with a predicate drops the record, because other transforms would take it for a tombstone.
func (l *link) applyToTruncate(r *sdk.Record) bool {
	changed := *r
	keep, err := l.step(&changed)
	if err == nil && keep {
		changed.Value = sdk.Data{}
		*r = changed
	}
	return keep || err != nil || l.when == nil
}

// Owns reports whether a connector property configures transforms or predicates.
func Owns(key string) bool {
	return key == "transforms" || key == "predicates" || strings.HasPrefix(key, "transforms.") || strings.HasPrefix(key, "predicates.")
}

// Compile builds the chain for a connector configuration and returns any problems with it.
func Compile(values map[string]string) (*Chain, []sdk.Problem) {
	c := compiler{values: values, used: map[string]bool{"transforms": true, "predicates": true}}
	predicates := map[string]step{}
	for _, alias := range list(values["predicates"]) {
		predicates[alias] = c.one("predicates."+alias+".", Predicates(), "predicate")
	}
	chain := &Chain{}
	for _, alias := range list(values["transforms"]) {
		prefix := "transforms." + alias + "."
		l := link{alias: alias}
		name := strings.TrimSpace(values[prefix+"predicate"])
		c.used[prefix+"predicate"], c.used[prefix+"negate"] = true, true
		if name != "" {
			if l.when = predicates[name]; l.when == nil {
				c.wrong = append(c.wrong, sdk.Problem{Key: prefix + "predicate", Text: fmt.Sprintf("predicate %s is not in the list of predicates", name)})
			}
		}
		l.not = strings.EqualFold(strings.TrimSpace(values[prefix+"negate"]), "true")
		l.step = c.one(prefix, Kinds(), "transform")
		chain.links = append(chain.links, l)
	}
	for _, name := range sdk.SortedKeys(values) {
		if Owns(name) && !c.used[name] {
			c.wrong = append(c.wrong, sdk.Problem{Key: name, Text: fmt.Sprintf("the property %s is not supported, or its alias is not listed in transforms or predicates", name)})
		}
	}
	return chain, c.wrong
}

type compiler struct {
	values map[string]string
	used   map[string]bool
	wrong  []sdk.Problem
}

func (c *compiler) one(prefix string, kinds []Kind, what string) step {
	c.used[prefix+"type"] = true
	own := map[string]string{}
	for name, value := range c.values { //det:ok the result is a map
		rest, ok := strings.CutPrefix(name, prefix)
		if ok && rest != "type" && rest != "predicate" && rest != "negate" {
			own[rest] = value
		}
	}
	k, of, err := find(kinds, c.values[prefix+"type"], what)
	if err != nil {
		for name := range own { //det:ok the result is a map
			c.used[prefix+name] = true
		}
		c.wrong = append(c.wrong, sdk.Problem{Key: prefix + "type", Text: err.Error()})
		return nil
	}
	for _, key := range k.Keys {
		for _, name := range append(slices.Clone(key.Also), key.Name) {
			c.used[prefix+name] = true
		}
	}
	config, wrong := sdk.NewConfig(k.Keys, own)
	for _, p := range wrong {
		c.wrong = append(c.wrong, sdk.Problem{Key: prefix + p.Key, Text: p.Text})
	}
	if len(wrong) > 0 {
		return nil
	}
	s, err := k.open(config, of)
	if err != nil {
		c.wrong = append(c.wrong, sdk.Problem{Key: prefix + "type", Text: err.Error()})
	}
	return s
}

func list(text string) (parts []string) {
	for _, part := range strings.Split(text, ",") {
		if part = strings.TrimSpace(part); part != "" && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	return parts
}
