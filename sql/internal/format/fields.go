package format

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/types"
)

// FieldRule is the choice of an ALTER COLUMN clause for a column, or for a field within one.
type FieldRule struct {
	Path  []string // the column, followed by the names of nested fields
	Alias string   // another name that the field has in records; "" lets a schema lack the field
}

// aliased returns the struct of the columns, with the aliases of their fields.
func (t Target) aliased() *types.Type {
	root := Spec{}.root(t.Columns)
	for _, rule := range t.Rules {
		if rule.Alias != "" {
			root = root.WithField(rule.Path, func(f *types.Field) {
				f.Aliases = append(slices.Clip(f.Aliases), rule.Alias)
			})
		}
	}
	return root
}

// readRoot is Spec.root for a decoder.
func (t Target) readRoot() *types.Type {
	if t.unwrapped() {
		return t.aliased().Fields[0].Type
	}
	return t.aliased()
}

// aliasFor is the part of fieldFor that applies aliases. A field's own name takes precedence.
func aliasFor(t *types.Type, name string, names []string) int {
	return slices.IndexFunc(t.Fields, func(f types.Field) bool {
		if !slices.Contains(f.Aliases, name) && !slices.Contains(f.Aliases, strings.ToUpper(name)) {
			return false
		}
		isOwn := func(other string) bool { return other == f.Name || strings.ToUpper(other) == f.Name }
		return !slices.ContainsFunc(names, isOwn)
	})
}

// Misfit returns the path of the field whose value has caused an error of a decoder, and a type that holds that value
// and the earlier ones. The type is nil for any other error.
func (t Target) Misfit(err error) (path []string, holder *types.Type) {
	m, ok := errors.AsType[misfit](err)
	if !ok || m.holder == nil {
		return nil, nil
	}
	at := t.aliased()
	if t.unwrapped() || t.Spec.Name == Kafka {
		path, at = []string{at.Fields[0].Name}, at.Fields[0].Type
	}
	for f, more := errors.AsType[fieldError](err); more; f, more = errors.AsType[fieldError](f.err) {
		i := fieldFor(at.Innermost(), f.name, nil)
		if i < 0 {
			return nil, nil
		}
		field := at.Innermost().Fields[i]
		path, at = append(path, field.Name), field.Type
	}
	holder = m.holder
	if own := at.Innermost(); holder.Kind != types.KindString && holder.Kind != types.KindDouble {
		common, ok := types.Common(own, holder)
		if ok && own.IsNumeric() && own.Kind != types.KindDouble {
			holder = common
		}
	}
	if len(path) == 0 || at.Contains(types.KindStruct) {
		return nil, nil
	}
	return path, at.WithInnermost(holder)
}

// Missing is the error for a record whose schema lacks a column, or a field within one.
type Missing struct {
	Path []string
	// Others lists the fields of the schema that no column reads. One of them may be the new name.
	Others []Other
	// EarlierName is the name under which a Protobuf schema has the column's field number, or "".
	EarlierName string
}

// Other is a field of a schema, within the struct at a path.
type Other struct {
	Parent []string
	Name   string
}

func (m Missing) Error() string {
	if m.EarlierName != "" {
		return fmt.Sprintf("the record's schema has the field number of the column %s under the name %s",
			ast.QuotePath(m.Path), m.EarlierName)
	}
	return fmt.Sprintf("the column %s has disappeared from the schema of the records", ast.QuotePath(m.Path))
}

// Candidates returns the names that the missing field may have now.
func (m Missing) Candidates() (names []string) {
	for _, other := range m.Others {
		if slices.Equal(other.Parent, m.Path[:len(m.Path)-1]) {
			names = append(names, other.Name)
		}
	}
	return names
}

// FieldBits is the number of fields in each word of a FieldSet. No word is negative.
const FieldBits = 63

// FieldSet is a set of columns and nested fields, numbered in the order of their declaration. Queries store such sets.
// Their numbers stay valid, because a source can only gain columns at its end.
type FieldSet []int64

func (s FieldSet) has(i int) bool { return s[i/FieldBits]&(1<<(i%FieldBits)) != 0 }
func (s FieldSet) put(i int)      { s[i/FieldBits] |= 1 << (i % FieldBits) }

type numberedField struct {
	path   []string
	column int
}

// presence collects the fields of a struct that a schema has.
type presence struct {
	FieldSet
	root   *types.Type
	fields []numberedField
	others []Other
	// renamed holds the fields that the schema has under earlierNames. Both can be nil. See noteRenames.
	renamed      FieldSet
	earlierNames map[int]string
}

func (p *presence) lacksAny(set FieldSet) bool {
	for i, word := range set {
		if word&^p.FieldSet[i] != 0 {
			return true
		}
	}
	return false
}

func newPresence(root *types.Type) *presence {
	p := &presence{root: root}
	var number func(f types.Field, parent []string, column int)
	number = func(f types.Field, parent []string, column int) {
		path := append(slices.Clip(parent), f.Name)
		p.fields = append(p.fields, numberedField{path, column})
		for _, inner := range f.Type.Innermost().Fields {
			number(inner, path, column)
		}
	}
	for i, f := range root.Fields {
		number(f, nil, i)
	}
	p.FieldSet = make(FieldSet, len(p.fields)/FieldBits+1)
	return p
}

// add adds the fields of a schema, given its SQL type, which may be nil.
func (p *presence) add(written *types.Type) { p.addWithin(p.root, written, nil, 0) }

// addWithin adds the fields of one struct, whose first field has a given number. It returns the next number.
func (p *presence) addWithin(t, written *types.Type, path []string, number int) int {
	var names []string
	if written != nil {
		written = written.Innermost()
		for _, f := range written.Fields {
			names = append(names, f.Name)
		}
	}
	matches := make([]*types.Type, len(t.Fields))
	for i, name := range names {
		if index := fieldFor(t, name, names); index >= 0 {
			matches[index] = written.Fields[i].Type
		} else {
			p.others = append(p.others, Other{path, name})
		}
	}
	for i, f := range t.Fields {
		if matches[i] != nil {
			p.put(number)
		}
		number = p.addWithin(f.Type.Innermost(), matches[i], append(slices.Clip(path), f.Name), number+1)
	}
	return number
}

// Fields finds the columns that the schemas of records have. It is not safe for concurrent use.
type Fields struct {
	// Needed holds the fields that must not disappear.
	Needed FieldSet

	target Target
	all    *presence // has no fields
	events bySchema[*presence]
	known  map[string]*presence // by the header of a record
	header []byte               // of the previous record
	last   *presence
}

// NewFields returns nil if the records have no schemas. Target.Needed selects the columns to watch.
func (t Target) NewFields() *Fields {
	watched := (t.Spec.Envelope && !t.Key) || (!t.Spec.Envelope && t.Spec.Name.UsesRegistry())
	if (!watched && !t.hasPayload()) || len(t.Columns) == 0 {
		return nil
	}
	f := &Fields{target: t, all: newPresence(t.aliased()), known: map[string]*presence{}}
	f.Needed = slices.Clone(f.all.FieldSet)
	for i, field := range f.all.fields {
		optional := slices.ContainsFunc(t.Rules, func(rule FieldRule) bool {
			return rule.Alias == "" && slices.Equal(rule.Path, field.path[:min(len(rule.Path), len(field.path))])
		})
		if wanted(t.Needed, field.column) && !optional {
			f.Needed.put(i)
		}
	}
	f.events = bySchema[*presence]{registry: t.Registry, compile: f.presenceInEvents}
	if !watched {
		f.events.compile = f.presenceInPayload
	}
	return f
}

// hasPayload reports whether the columns describe JSON in which Kafka's JsonConverter can have embedded a schema.
func (t Target) hasPayload() bool {
	isPayload := func(c types.Column) bool {
		return strings.EqualFold(c.Name, "payload") && c.Type.Kind == types.KindStruct
	}
	return t.Spec.Name == JSON && !t.Spec.Envelope && !t.unwrapped() && slices.ContainsFunc(t.Columns, isPayload)
}

func (f *Fields) presenceInPayload(s Schema) (*presence, error) {
	payload, err := parseConnectSchema(s.Text)
	if err != nil {
		return nil, err
	}
	p := newPresence(f.all.root)
	p.add(types.Struct(types.Field{Name: "payload", Type: (&inference{keepCase: true}).avro(payload)}))
	return p, nil
}

// presenceInEvents returns no fields with an error.
func (f *Fields) presenceInEvents(s Schema) (*presence, error) {
	p := newPresence(f.all.root)
	_, columns, err := eventRecord(s, false)
	if err == nil {
		p.add((&inference{keepCase: true, precise: true}).avro(columns))
	}
	return p, err
}

// InEvents returns the fields in a schema of change events. A schema that cannot be read has none.
func (f *Fields) InEvents(s Schema) FieldSet {
	p, _ := f.presenceInEvents(s)
	return p.FieldSet
}

// Replaced returns the fields of a set that the latest schema of change events lacks, within the first columns. Each
// error lists only the other fields that the earlier schema did not have.
func (f *Fields) Replaced(set FieldSet, columns int, earlier, latest Schema) (list []Missing) {
	before, _ := f.presenceInEvents(earlier)
	now, _ := f.presenceInEvents(latest)
	gained := slices.DeleteFunc(now.others, func(other Other) bool {
		return slices.ContainsFunc(before.others, func(old Other) bool {
			return old.Name == other.Name && slices.Equal(old.Parent, other.Parent)
		})
	})
	for i, field := range f.all.fields {
		if field.column < columns && set.has(i) && !now.has(i) {
			list = append(list, Missing{Path: field.path, Others: gained})
		}
	}
	return list
}

// Of returns the fields in the schema of a key or a value that was decoded. The result is nil if they are unknown.
func (f *Fields) Of(data []byte) (_ FieldSet, err error) {
	switch {
	case f.target.Spec.Envelope:
		f.last, _, err = f.events.get(data)
	case f.target.Spec.Name == JSON:
		if !bytes.HasPrefix(data, []byte(`{"schema":{`)) {
			return nil, nil
		}
		f.last, _, err = f.events.get(data)
	case len(f.header) == 0 || !bytes.HasPrefix(data, f.header):
		err = f.lookUp(data)
	}
	if err != nil || f.last == nil {
		return nil, err
	}
	return f.last.FieldSet, nil
}

// Renamed returns one word of the fields that the last result of Of lacks, although its schema has their numbers.
func (f *Fields) Renamed(word int) int64 {
	if f.last.renamed == nil {
		return 0
	}
	return f.last.renamed[word]
}

// Missing returns the error for a field that the last result of Of lacks.
func (f *Fields) Missing(number int) Missing {
	return Missing{Path: f.all.fields[number].path, Others: f.last.others, EarlierName: f.last.earlierNames[number]}
}

func (f *Fields) lookUp(data []byte) error {
	f.header, f.last = f.header[:0], nil
	id, err := schemaID(data)
	if err != nil {
		return nil //nolint:nilerr // the marker of a NULL key has no schema
	}
	indexes, size := []int{0}, 0
	if f.target.Spec.Name == Protobuf {
		indexes, size = messageIndexes(indexes, data[headerSize:])
	}
	header := data[:headerSize+size]
	p, ok := f.known[string(header)]
	if !ok {
		s, err := f.target.Registry.ByID(id)
		if err != nil && !errors.Is(err, ErrNotFound) { // JSON_SR can be decoded without its schema
			return fmt.Errorf("cannot get schema %d: %w", id, err)
		}
		p = f.presenceIn(s, indexes)
		if p != nil && f.target.Spec.Name == Protobuf {
			err = f.noteRenames(p, s, indexes)
			if err != nil {
				return err
			}
		}
		if len(f.known) >= readersMax {
			clear(f.known)
		}
		f.known[string(header)] = p
	}
	f.header, f.last = append(f.header, header...), p
	return nil
}

// presenceIn returns nil for a schema without a SQL type. indexes selects a Protobuf message.
func (f *Fields) presenceIn(s Schema, indexes []int) *presence {
	spec := f.target.Spec
	parsed, err := spec.parse(s)
	if err != nil {
		return nil
	}
	n := &inference{keepCase: true}
	var written *types.Type
	switch message := protoMessageOf(s, indexes); {
	case message != nil:
		written = n.message(message)
	case spec.Name != Protobuf:
		written, _ = n.root(spec, s, parsed)
	}
	if written == nil || n.err != nil {
		return nil
	}
	if f.target.unwrapped() {
		written = types.Struct(types.Field{Name: f.target.Columns[0].Name, Type: written})
	}
	p := newPresence(f.all.root)
	p.add(written)
	return p
}

// AvroAliases returns the earlier names that an Avro schema states for the fields of inferred columns.
func AvroAliases(spec Spec, s Schema, columns types.Schema) (rules []FieldRule) {
	parsed, _ := spec.parse(s) // Infer has parsed it
	avro, isAvro := parsed.(*schema.AvroSchema)
	if !isAvro || spec.Wrapping == Unwrapped {
		return nil
	}
	var visit func(w *schema.AvroType, t *types.Type, parent []string)
	visit = func(w *schema.AvroType, t *types.Type, parent []string) {
		w = withoutNull(w)
		for w.Items != nil {
			w = withoutNull(w.Items)
		}
		names := avroNames(w)
		for _, f := range w.Fields {
			i := fieldFor(t, f.Name, names)
			if i < 0 {
				continue
			}
			path := append(slices.Clip(parent), t.Fields[i].Name)
			for _, alias := range f.Aliases {
				if fieldFor(t, alias, nil) < 0 && t.FieldIndex(strings.ToUpper(alias)) < 0 {
					rules = append(rules, FieldRule{Path: path, Alias: alias})
				}
			}
			visit(f.Type, t.Fields[i].Type.Innermost(), path)
		}
	}
	visit(avro.Root, Spec{}.root(columns), nil)
	return rules
}
