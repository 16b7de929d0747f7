package compat

import (
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/schema/protofile"
	"github.com/moldau/moldau/serde/schema"
)

// readProtobuf compares two files by field number, because a record contains nothing else to
// identify a field. Fields may be added, removed and renamed, but their wire kind must not change.
func readProtobuf(reader, writer *schema.ProtobufSchema) []finding {
	files := make(map[string]int)
	p := protoReader{
		protoComparison: &protoComparison{
			reader: typesOf(reader, files), writer: typesOf(writer, files),
			seen: make(map[*protofile.Message]bool), imported: make(map[[2]*protoType][]finding),
		},
		readerSpace: reader.File.Package, writerSpace: writer.File.Package,
	}
	if reader.File.Package != writer.File.Package {
		p.report("PACKAGE_CHANGED", "package "+reader.File.Package, "package "+writer.File.Package)
	}
	p.messages(reader.File.Messages, writer.File.Messages)
	if p.spent() {
		return tooComplex("#/", withoutCheck)
	}
	return p.found
}

// protoComparison holds the state shared by the walks of two schemas and their imports.
type protoComparison struct {
	budget
	reader, writer protoTypes
	seen           map[*protofile.Message]bool // the writer's messages that are being compared
	imported       map[[2]*protoType][]finding // keyed by reader type and writer type
}

// protoReader walks two files in parallel.
type protoReader struct {
	*protoComparison
	readerSpace, writerSpace string
	path                     []string // current path, in Confluent's format
	within                   []string // the enclosing messages
	found                    []finding
}

func (p *protoReader) report(kind, readerText, writerText string, steps ...string) {
	path := "#/" + strings.Join(append(slices.Clip(p.path), steps...), "/")
	p.found = merge(p.found, []finding{{
		kind: kind, path: path, format: protobufFormat,
		reader: Place{Path: path, Text: readerText}, writer: Place{Path: path, Text: writerText},
	}})
}

func byName(messages []*protofile.Message) map[string]*protofile.Message {
	index := make(map[string]*protofile.Message, len(messages))
	for _, m := range messages {
		index[m.Name] = m
	}
	return index
}

func (p *protoReader) messages(reader, writer []*protofile.Message) {
	index := byName(reader)
	for _, written := range writer {
		read := index[written.Name]
		if read == nil {
			if !written.IsMapEntry() {
				p.report("MESSAGE_REMOVED", "", "message "+written.Name, written.Name)
			}
			continue
		}
		path, within := p.path, p.within
		p.path, p.within = append(slices.Clip(path), written.Name), append(slices.Clip(within), written.Name)
		p.message(read, written)
		p.path, p.within = path, within
	}
}

// protoField is a field and the name of its oneof, or "" if it is not in one.
type protoField struct {
	*protofile.Field
	oneof string
}

func (f protoField) text() string {
	if f.Field == nil {
		return ""
	}
	label := f.Label
	if label != "" {
		label += " "
	}
	return label + f.Type + " " + f.Name + " = " + strconv.Itoa(int(f.Number))
}

func fieldsOf(m *protofile.Message) map[int32]protoField {
	fields := make(map[int32]protoField)
	for _, f := range m.Fields {
		fields[f.Number] = protoField{f, ""}
	}
	for _, o := range m.Oneofs {
		for _, f := range o.Fields {
			fields[f.Number] = protoField{f, o.Name}
		}
	}
	return fields
}

func (p *protoReader) message(reader, writer *protofile.Message) {
	if p.seen[writer] || full(p.found) || p.spent() {
		return
	}
	p.seen[writer] = true
	defer delete(p.seen, writer)
	read, written := fieldsOf(reader), fieldsOf(writer)
	p.members(len(read) + len(written) + len(reader.Messages) + len(writer.Messages))
	for _, o := range reader.Oneofs {
		p.exclusive(o, written)
	}
	var numbers []int32
	for n := range read {
		numbers = append(numbers, n)
	}
	for n := range written {
		if _, ok := read[n]; !ok {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	gone := removedOneofs(reader, writer, read)
	for _, n := range numbers {
		p.number(n, read[n], written[n], gone)
	}
	p.messages(reader.Messages, writer.Messages)
}

// exclusive reports fields that could be set together but have become mutually exclusive. A oneof
// may gain new fields or a single existing standalone field, but no more.
func (p *protoReader) exclusive(o *protofile.Oneof, written map[int32]protoField) {
	origins, alone := make(map[string]bool), 0
	for _, f := range o.Fields {
		switch was := written[f.Number]; {
		case was.Field == nil:
		case was.oneof != "":
			origins["oneof "+was.oneof] = true
		default:
			origins["field "+strconv.Itoa(int(f.Number))] = true
			alone++
		}
	}
	if len(origins) < 2 {
		return
	}
	kind := "FIELD_MOVED_TO_EXISTING_ONEOF"
	if alone > 1 {
		kind = "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
	}
	p.report(kind, "oneof "+o.Name, "fields that are not in one oneof", o.Name)
}

// removedOneofs returns the oneofs that were removed together with all their fields, which is
// allowed.
func removedOneofs(reader, writer *protofile.Message, read map[int32]protoField) map[string]bool {
	gone := make(map[string]bool)
	for _, o := range writer.Oneofs {
		gone[o.Name] = !slices.ContainsFunc(o.Fields, func(f *protofile.Field) bool { return read[f.Number].Field != nil })
	}
	for _, o := range reader.Oneofs {
		delete(gone, o.Name)
	}
	return gone
}

func (p *protoReader) number(n int32, read, written protoField, gone map[string]bool) {
	number := strconv.Itoa(int(n))
	switch {
	case read.Field == nil && written.oneof != "":
		if !gone[written.oneof] {
			p.report("ONEOF_FIELD_REMOVED", "", written.text(), written.oneof, number)
		}
	case read.Field == nil:
		if written.Label == "required" {
			p.report("REQUIRED_FIELD_REMOVED", "", written.text(), number)
		}
	case written.Field == nil:
		if read.Label == "required" {
			p.report("REQUIRED_FIELD_ADDED", read.text(), "", number)
		}
	default:
		path := p.path
		p.path = slices.Clip(path)
		if read.oneof != "" {
			p.path = append(p.path, read.oneof)
		}
		p.path = append(p.path, number)
		p.field(read, written)
		p.path = path
	}
}

func (p *protoReader) field(read, written protoField) {
	p.types(read.Type, written.Type, read, written)
}

// types compares the types of a field, or of a map's keys or values, which have no label.
func (p *protoReader) types(readType, writtenType string, read, written protoField) {
	readKind, r := p.kind(p.reader, p.readerSpace, &readType)
	writtenKind, w := p.kind(p.writer, p.writerSpace, &writtenType)
	switch {
	case readKind != writtenKind && readKind.scalar() && writtenKind.scalar():
		p.report("FIELD_SCALAR_KIND_CHANGED", read.text(), written.text())
	case readKind != writtenKind:
		p.report("FIELD_KIND_CHANGED", read.text(), written.text())
	case readKind == messageKind:
		p.named(r, w, read, written)
	case readKind == mapKind:
		readKey, readValue, _ := protofile.MapTypes(readType)
		writtenKey, writtenValue, _ := protofile.MapTypes(writtenType)
		read.Field, written.Field = unlabelled(read.Field), unlabelled(written.Field)
		p.types(readKey, writtenKey, read, written)
		p.types(readValue, writtenValue, read, written)
	case readKind != bytesKind && read.Label != "" && written.Label != "" && read.Label != written.Label:
		p.report("FIELD_NUMERIC_LABEL_CHANGED", read.text(), written.text())
	}
}

func unlabelled(f *protofile.Field) *protofile.Field {
	plain := *f
	plain.Label = ""
	return &plain
}

// kind returns the wire kind of a type. A map entry message is converted back to a map.
func (p *protoReader) kind(types protoTypes, space string, name *string) (protoKind, *protoType) {
	if kind, ok := scalarKinds[*name]; ok {
		return kind, nil
	}
	if strings.HasPrefix(*name, "map<") {
		return mapKind, nil
	}
	t := types.find(space, p.within, *name)
	switch {
	case t == nil:
		return messageKind, nil
	case t.message == nil:
		return varintKind, t
	case t.message.IsMapEntry() && len(t.message.Fields) == 2:
		*name = "map<" + t.message.Fields[0].Type + ", " + t.message.Fields[1].Type + ">"
		return mapKind, t
	}
	return messageKind, t
}

// named compares the message types of a field. Types of the file itself are compared where they are
// declared. Imported types are compared here, unless both schemas import the same text.
func (p *protoReader) named(r, w *protoType, read, written protoField) {
	if r == nil || w == nil {
		if read.Type != written.Type {
			p.report("FIELD_NAMED_TYPE_CHANGED", read.text(), written.text())
		}
		return
	}
	if r.local != w.local {
		p.report("FIELD_NAMED_TYPE_CHANGED", read.text(), written.text())
		return
	}
	if r.file == w.file || p.seen[w.message] || full(p.found) {
		return
	}
	found, known := p.imported[[2]*protoType{r, w}]
	if !known {
		local := strings.Split(r.local, ".")
		inner := protoReader{protoComparison: p.protoComparison, readerSpace: r.space, writerSpace: w.space, path: local, within: local}
		inner.message(r.message, w.message)
		found = p.keep(inner.found)
		p.imported[[2]*protoType{r, w}] = found
	}
	if len(found) > 0 {
		p.found = merge(p.found, found)
		p.report("FIELD_NAMED_TYPE_CHANGED", read.text(), written.text())
	}
}

// protobufMessages maps each kind to Confluent's message.
var protobufMessages = map[string]string{
	"PACKAGE_CHANGED":                "The package at 'PATH' in the " + readerMark + " schema does not match the package in the " + writerMark + " schema",
	"MESSAGE_REMOVED":                "The " + readerMark + " schema is missing a MESSAGE type at path 'PATH' in the " + writerMark + " schema",
	"FIELD_KIND_CHANGED":             "The type of a field at path 'PATH' in the " + readerMark + " schema does not match the " + writerMark + " schema",
	"FIELD_SCALAR_KIND_CHANGED":      "The kind of a SCALAR field at path 'PATH' in the " + readerMark + " schema does not match its kind in the " + writerMark + " schema",
	"FIELD_NAMED_TYPE_CHANGED":       "The type of a MESSAGE field at path 'PATH' in the " + readerMark + " schema does not match its type in the " + writerMark + " schema",
	"FIELD_NUMERIC_LABEL_CHANGED":    "The label for a NUMERIC field at path 'PATH' in the " + readerMark + " schema does not match its label in the " + writerMark + " schema",
	"REQUIRED_FIELD_ADDED":           "A required field  at path 'PATH' in the " + readerMark + " schema is missing in the " + writerMark + " schema",
	"REQUIRED_FIELD_REMOVED":         "The " + readerMark + " schema is missing a required field at path: 'PATH' in the " + writerMark + " schema",
	"ONEOF_FIELD_REMOVED":            "The " + readerMark + " schema is missing a oneof field at path 'PATH' in the " + writerMark + " schema",
	"MULTIPLE_FIELDS_MOVED_TO_ONEOF": "Multiple fields in the oneof at path 'PATH' in the " + readerMark + " schema are outside a oneof in the " + writerMark + " schema",
	"FIELD_MOVED_TO_EXISTING_ONEOF":  "A field in the oneof at path 'PATH' in the " + readerMark + " schema is outside an existing oneof in the " + writerMark + " schema",
}
