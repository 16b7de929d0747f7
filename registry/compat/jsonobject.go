package compat

import (
	"maps"
	"regexp"
	"slices"
	"strconv"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

func jsonNumber(f float64) string { return strconv.FormatFloat(f, 'g', -1, 64) }

// content is the content model of a schema, which governs the members that the schema does not
// name. It is open if any member is allowed, closed if none is, and partially open if the members
// must match a schema.
type content struct {
	closed      bool
	rest        *jsonNode // the schema for unnamed members
	unevaluated *jsonNode
	patterns    bool
}

func (c content) open() bool {
	return !c.closed && c.rest == nil && !c.patterns && (c.unevaluated == nil || c.unevaluated.open())
}

// partial returns the schema for unnamed members, or nil.
func (c content) partial() *jsonNode {
	switch {
	case c.rest != nil:
		return c.rest
	case c.closed || c.unevaluated == nil || c.unevaluated.open() || c.unevaluated.kind == "false":
		return nil
	}
	return c.unevaluated
}

func (m *jsonModel) rest(c *content, rest any) {
	switch v := rest.(type) {
	case bool:
		c.closed = !v
	case *jsonschema.Schema:
		c.rest = m.node(v)
	}
}

func (m *jsonModel) objectContent(n *jsonNode) content {
	c := content{unevaluated: m.node(n.schema.UnevaluatedProperties), patterns: len(n.schema.PatternProperties) > 0}
	m.rest(&c, n.schema.AdditionalProperties)
	return c
}

func (c *jsonReader) objects(r, w *jsonNode) (found []finding) {
	read, written := c.reader.objectContent(r), c.writer.objectContent(w)
	c.members(len(r.schema.Properties) + len(w.schema.Properties) + len(r.schema.Required) + len(w.schema.Required))
	required, wasRequired := setOf(r.schema.Required), setOf(w.schema.Required)
	names := slices.Sorted(maps.Keys(w.schema.Properties))
	for _, name := range names {
		property := r.schema.Properties[name]
		if property == nil || !required[name] || wasRequired[name] || property.Default != nil {
			continue
		}
		found = merge(found, c.text("REQUIRED_ATTRIBUTE_ADDED", "required/"+name, name+" required", name+" not required"))
	}
	for name := range r.schema.Properties { //det:ok sorted below
		if w.schema.Properties[name] == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		if full(found) || c.exhausted() {
			return found
		}
		step := "properties/" + name
		readProperty, writtenProperty := c.reader.node(r.schema.Properties[name]), c.writer.node(w.schema.Properties[name])
		switch {
		case readProperty == nil:
			found = merge(found, below(step, c.propertyRemoved(name, r, read, writtenProperty)))
		case writtenProperty == nil:
			found = merge(found, below(step, c.propertyAdded(name, required[name], r, w, written, readProperty)))
		default:
			found = merge(found, below(step, c.compare(readProperty, writtenProperty)))
		}
	}
	found = merge(found, below("dependencies", c.dependencies(r, w)))
	found = merge(found, below("additionalProperties", c.additional("PROPERTIES", read, written)))
	found = merge(found, below("unevaluatedProperties", c.unevaluated("PROPERTIES", read, written)))
	return merge(found, c.limits(objectLimits, r, w))
}

// patternProperty is the schema for the properties whose names match a pattern.
type patternProperty struct {
	pattern *regexp.Regexp
	schema  *jsonschema.Schema
}

// patternProperties returns the pattern properties of an object in text order. It omits patterns
// that require backtracking.
func (m *jsonModel) patternProperties(n *jsonNode) []patternProperty {
	list, known := m.patterns[n.schema]
	if known || len(n.schema.PatternProperties) == 0 {
		return list
	}
	byText := make(map[string]patternProperty)
	for compiled, s := range n.schema.PatternProperties { //det:ok the result is a map
		if pattern, ok := compiled.(*regexp.Regexp); ok {
			byText[pattern.String()] = patternProperty{pattern, s}
		}
	}
	if written := n.words.Get("patternProperties"); written != nil {
		for _, member := range written.Members {
			if p, ok := byText[member.Name]; ok {
				list = append(list, p)
			}
		}
	}
	m.patterns[n.schema] = list
	return list
}

// patternNode returns the schema of the first pattern of an object that matches name, or nil.
func (c *jsonReader) patternNode(m *jsonModel, n *jsonNode, name string) *jsonNode {
	for _, p := range m.patternProperties(n) {
		if c.members(1); p.pattern.MatchString(name) {
			return m.node(p.schema)
		}
	}
	return nil
}

func (c *jsonReader) propertyRemoved(name string, r *jsonNode, read content, written *jsonNode) []finding {
	if read.open() {
		return nil
	}
	partial := c.patternNode(c.reader, r, name)
	if partial == nil {
		partial = read.partial()
	}
	if partial == nil {
		if written.kind == "false" {
			return nil
		}
		return c.text("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", "", "", written.String())
	}
	found := c.compare(partial, written)
	if len(found) == 0 {
		return nil
	}
	return merge(found, c.one("PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", "", partial, written))
}

func (c *jsonReader) propertyAdded(name string, required bool, r, w *jsonNode, written content, read *jsonNode) (found []finding) {
	defaulted := r.schema.Properties[name].Default != nil
	if written.open() {
		kind := "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
		switch {
		case read.open():
			return nil
		case required && defaulted:
			kind = "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL"
		case required:
			kind = "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
		}
		return c.text(kind, "", read.String(), "")
	}
	partial := c.patternNode(c.writer, w, name)
	if partial == nil {
		partial = written.partial()
	}
	if partial != nil {
		if found = c.compare(read, partial); len(found) > 0 {
			found = merge(found, c.one("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", "", read, partial))
		}
	}
	if required && !defaulted {
		found = merge(found, c.text("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", "", read.String()+", required", ""))
	}
	return found
}

// additional compares additionalProperties or additionalItems.
func (c *jsonReader) additional(what string, read, written content) []finding {
	switch {
	case read.closed != written.closed:
		if read.closed {
			return c.text("ADDITIONAL_"+what+"_REMOVED", "", "no others", "others")
		}
		return nil
	case written.rest == nil && read.rest != nil:
		return c.text("ADDITIONAL_"+what+"_NARROWED", "", read.rest.String(), "any")
	case read.rest == nil:
		return nil
	}
	return c.compare(read.rest, written.rest)
}

func (c *jsonReader) unevaluated(what string, read, written content) []finding {
	r, w := read.unevaluated, written.unevaluated
	switch {
	case r == nil:
		return nil
	case r.kind == "false" && (w == nil || w.kind != "false"):
		return c.text("UNEVALUATED_"+what+"_REMOVED", "", "no others", "others")
	case w == nil || w.open() && !r.open():
		return c.text("UNEVALUATED_"+what+"_NARROWED", "", r.String(), "any")
	case w.kind == "false" || r.open():
		return nil
	}
	return c.compare(r, w)
}

// dependency holds what a property requires when it is present: other properties, or a schema.
type dependency struct {
	names  []string
	schema *jsonNode
}

func (m *jsonModel) dependencies(n *jsonNode) map[string]dependency {
	all := make(map[string]dependency)
	for name, v := range n.schema.Dependencies { //det:ok the result is a map
		switch d := v.(type) {
		case []string:
			all[name] = dependency{names: d}
		case *jsonschema.Schema:
			all[name] = dependency{schema: m.node(d)}
		}
	}
	for name, names := range n.schema.DependentRequired { //det:ok the result is a map
		all[name] = dependency{names: names}
	}
	for name, s := range n.schema.DependentSchemas { //det:ok the result is a map
		all[name] = dependency{names: all[name].names, schema: m.node(s)}
	}
	return all
}

func (c *jsonReader) dependencies(r, w *jsonNode) (found []finding) {
	read, written := c.reader.dependencies(r), c.writer.dependencies(w)
	c.members(len(read) + len(written))
	for _, name := range slices.Sorted(maps.Keys(read)) {
		if full(found) {
			break
		}
		now, before := read[name], written[name]
		if len(now.names) > 0 {
			c.members(len(now.names) + len(before.names))
			needed, wasNeeded := setOf(now.names), setOf(before.names)
			added := slices.ContainsFunc(now.names, func(s string) bool { return !wasNeeded[s] })
			removed := slices.ContainsFunc(before.names, func(s string) bool { return !needed[s] })
			kind := ""
			switch {
			case len(before.names) == 0:
				kind = "DEPENDENCY_ARRAY_ADDED"
			case added && removed:
				kind = "DEPENDENCY_ARRAY_CHANGED"
			case added:
				kind = "DEPENDENCY_ARRAY_EXTENDED"
			}
			if kind != "" {
				found = merge(found, c.text(kind, name, "a dependency", ""))
			}
		}
		switch {
		case now.schema == nil:
		case before.schema == nil:
			found = merge(found, c.text("DEPENDENCY_SCHEMA_ADDED", name, now.schema.String(), ""))
		default:
			found = merge(found, below(name, c.compare(now.schema, before.schema)))
		}
	}
	return found
}

// list describes the elements of an array schema.
type list struct {
	content
	all   *jsonNode   // the schema of every element, if the array is not a tuple
	items []*jsonNode // by position
}

func (m *jsonModel) list(n *jsonNode) list {
	s := n.schema
	l := list{content: content{unevaluated: m.node(s.UnevaluatedItems)}}
	switch items := s.Items.(type) {
	case *jsonschema.Schema:
		l.all = m.node(items)
	case []*jsonschema.Schema:
		for _, item := range items {
			l.items = append(l.items, m.node(item))
		}
	}
	m.rest(&l.content, s.AdditionalItems)
	if additional := n.words.Get("additionalItems"); additional != nil && additional.Kind == tree.Bool {
		l.closed = additional.Text == "false" // also applies with a single items schema
	} else if additional != nil && l.rest == nil && s.DraftVersion < 2020 {
		l.rest = m.node(m.schema.AdditionalItems(s))
	}
	for _, item := range s.PrefixItems {
		l.items = append(l.items, m.node(item))
	}
	if s.Items2020 != nil {
		switch rest := m.node(s.Items2020); {
		case rest.kind == "false":
			l.closed = true
		case s.Items2020.Bool != nil:
		case len(s.PrefixItems) == 0:
			l.all = rest
		default:
			l.rest = rest
		}
	}
	return l
}

func (c *jsonReader) arrays(r, w *jsonNode) (found []finding) {
	read, written := c.reader.list(r), c.writer.list(w)
	found = below("items", c.compare(read.all, written.all))
	c.members(len(read.items) + len(written.items))
	for i := 0; i < max(len(read.items), len(written.items)) && !full(found); i++ {
		step := "items/" + itoa(i)
		switch {
		case i >= len(read.items):
			found = merge(found, below(step, c.itemRemoved(read, written.items[i])))
		case i >= len(written.items):
			found = merge(found, below(step, c.itemAdded(written, read.items[i])))
		default:
			found = merge(found, below(step, c.compare(read.items[i], written.items[i])))
		}
	}
	found = merge(found, below("additionalItems", c.additional("ITEMS", read.content, written.content)))
	found = merge(found, below("unevaluatedItems", c.unevaluated("ITEMS", read.content, written.content)))
	found = merge(found, c.limits(arrayLimits, r, w))
	if r.schema.UniqueItems && !w.schema.UniqueItems {
		found = merge(found, c.text("UNIQUE_ITEMS_ADDED", "uniqueItems", "unique items", ""))
	}
	return found
}

func (c *jsonReader) itemRemoved(read list, written *jsonNode) []finding {
	partial := read.partial()
	switch {
	case read.open() || partial == nil && written.kind == "false":
		return nil
	case partial == nil:
		return c.text("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", "", "", written.String())
	}
	found := c.compare(partial, written)
	if len(found) == 0 {
		return nil
	}
	return merge(found, c.one("ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", "", partial, written))
}

func (c *jsonReader) itemAdded(written list, read *jsonNode) []finding {
	partial := written.partial()
	switch {
	case written.open() && !read.open():
		return c.text("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", "", read.String(), "")
	case written.open() || partial == nil:
		return nil
	}
	found := c.compare(read, partial)
	if len(found) == 0 {
		return nil
	}
	return merge(found, c.one("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", "", read, partial))
}
