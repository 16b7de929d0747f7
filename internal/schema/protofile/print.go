package protofile

import (
	"strconv"
	"strings"
)

// printer prints a file in the registry's layout. scope is set only for the normalized form.
type printer struct {
	edition bool // reserved names are identifiers, not strings

	b                strings.Builder
	indent           int
	scope            *scope
	ignoreExtensions bool
	plainOptions     bool // omit custom options
}

// String returns the canonical text of the file.
func (f *File) String() string {
	var p printer
	p.file(f)
	return p.b.String()
}

// WithoutExtensions returns the text without extensions and custom options.
func (f *File) WithoutExtensions() string {
	p := printer{ignoreExtensions: true}
	p.file(f)
	return p.b.String()
}

// WithoutCustomOptions returns the text without custom options.
func (f *File) WithoutCustomOptions() string {
	p := printer{plainOptions: true}
	p.file(f)
	return p.b.String()
}

// line writes one line, indented.
func (p *printer) line(parts ...string) {
	p.margin()
	for _, part := range parts {
		p.b.WriteString(part)
	}
	p.b.WriteByte('\n')
}

func (p *printer) margin() {
	for range p.indent {
		p.b.WriteString("  ")
	}
}

// open starts a block with the brace on the same line, and close ends it. Each group of
// declarations starts on a new line, so consecutive groups are separated by an empty line.
func (p *printer) open(parts ...string) {
	p.margin()
	for _, part := range parts {
		p.b.WriteString(part)
	}
	p.b.WriteString(" {")
	p.indent++
}

func (p *printer) close(end string) {
	p.indent--
	text := p.b.String()
	if strings.HasSuffix(text, "\n") {
		p.margin()
	}
	p.b.WriteString(end)
	p.b.WriteByte('\n')
}

// group ends the line before a group of declarations. If that line is empty, it has the indentation
// of the block, as in Confluent Schema Registry.
func (p *printer) group() {
	if strings.HasSuffix(p.b.String(), "\n") && p.indent > 0 {
		for range p.indent - 1 {
			p.b.WriteString("  ")
		}
	}
	p.b.WriteByte('\n')
}

func (p *printer) file(f *File) {
	p.edition = f.Edition != ""
	switch {
	case f.Edition != "":
		p.line(`edition = "`, f.Edition, `";`)
	case f.Syntax != "" && (p.scope == nil || f.Syntax == "proto3"):
		p.line(`syntax = "`, f.Syntax, `";`)
	}
	if f.Package != "" {
		p.line("package ", f.Package, ";")
	}
	if len(f.Imports)+len(f.PublicImports) > 0 {
		p.group()
		for _, name := range p.order(f.Imports) {
			p.line(`import "`, name, `";`)
		}
		for _, name := range p.order(f.PublicImports) {
			p.line(`import public "`, name, `";`)
		}
	}
	p.options(f.Options, true)
	p.types(f.Messages, f.Enums)
	p.extends(f.Extends)
	if len(f.Services) > 0 {
		p.group()
		for i := range f.Services {
			p.service(&f.Services[i])
		}
	}
}

// options prints options as statements, either in a new group or in the current group.
func (p *printer) options(options []Option, group bool) {
	options = p.filter(options)
	if group && len(options) > 0 {
		p.group()
	}
	for i := range options {
		p.margin()
		p.b.WriteString("option ")
		p.option(&options[i])
		p.b.WriteString(";\n")
	}
}

func (p *printer) types(messages []*Message, enums []*Enum) {
	if p.scope != nil {
		messages = withoutMapEntries(messages)
	}
	if len(messages)+len(enums) > 0 {
		p.group()
	}
	for _, m := range messages {
		p.within(m.Name, func() { p.message(m) })
	}
	for _, e := range enums {
		p.within(e.Name, func() { p.enum(e) })
	}
}

func withoutMapEntries(messages []*Message) (kept []*Message) {
	for _, m := range messages {
		if !m.IsMapEntry() {
			kept = append(kept, m)
		}
	}
	return kept
}

func (p *printer) message(m *Message) {
	p.open("message ", m.Name)
	p.reserved(m.Reserved)
	p.options(m.Options, true)
	p.fields(m.Fields)
	p.oneofs(m.Oneofs)
	p.groups(m.Groups)
	if !p.ignoreExtensions {
		p.extensions(m.Extensions)
		p.extends(m.Extends)
	}
	p.types(m.Messages, m.Enums)
	p.close("}")
}

func (p *printer) fields(fields []*Field) {
	if len(fields) == 0 {
		return
	}
	p.group()
	for _, f := range p.byNumber(fields) {
		p.field(f)
	}
}

func (p *printer) oneofs(oneofs []*Oneof) {
	if len(oneofs) == 0 {
		return
	}
	p.group()
	for _, o := range p.orderOneofs(oneofs) {
		p.open("oneof ", o.Name)
		p.options(o.Options, true)
		p.fields(o.Fields)
		p.groups(o.Groups)
		p.close("}")
	}
}

func (p *printer) groups(groups []*Group) {
	if len(groups) == 0 {
		return
	}
	p.group()
	for _, g := range p.orderGroups(groups) {
		p.open(label(g.Label), "group ", g.Name, " = ", strconv.Itoa(int(g.Number)))
		p.fields(g.Fields)
		p.close("}")
	}
}

func label(l string) string {
	if l != "" {
		return l + " "
	}
	return ""
}

func (p *printer) extends(extends []Extend) {
	if p.ignoreExtensions || len(extends) == 0 {
		return
	}
	p.group()
	for _, e := range p.orderExtends(extends) {
		p.open("extend ", e.Name)
		p.fields(e.Fields)
		p.close("}")
	}
}

func (p *printer) field(f *Field) {
	kind, fieldLabel := f.Type, f.Label
	if p.scope != nil {
		if kind = p.scope.fieldType(f.Type); strings.HasPrefix(kind, "map<") {
			fieldLabel = ""
		}
	}
	p.margin()
	p.b.WriteString(label(fieldLabel) + kind + " " + f.Name + " = " + strconv.Itoa(int(f.Number)))
	options := f.Options
	if f.Default != nil || f.JSON != nil {
		options = append([]Option(nil), options...)
	}
	if f.Default != nil {
		options = append(options, Option{Name: "default", Value: Value{Kind: defaultKind(kind), Text: *f.Default}})
	}
	if f.JSON != nil {
		options = append(options, Option{Name: "json_name", Value: Value{Kind: String, Text: *f.JSON}})
	}
	p.compact(options)
	p.b.WriteString(";\n")
}

// defaultKind returns the kind of literal for a default value. Confluent Schema Registry prints a
// bytes default without quotes, and cannot parse its own output.
func defaultKind(kind string) Kind {
	switch kind {
	case "string", "bytes":
		return String
	case "double", "float", "fixed32", "fixed64", "int32", "int64", "sfixed32", "sfixed64", "sint32", "sint64", "uint32", "uint64":
		return Number
	}
	return Word
}

func (p *printer) enum(e *Enum) {
	p.open("enum ", e.Name)
	p.reserved(e.Reserved)
	if len(e.Reserved) == 0 && len(e.Options)+len(e.Values) > 0 {
		p.group()
	}
	p.options(e.Options, false)
	for _, v := range p.orderValues(e.Values) {
		p.margin()
		p.b.WriteString(v.Name + " = " + strconv.Itoa(int(v.Number)))
		p.compact(v.Options)
		p.b.WriteString(";\n")
	}
	p.close("}")
}

func (p *printer) reserved(reserved []Reserved) {
	if len(reserved) == 0 {
		return
	}
	p.group()
	for _, r := range p.orderReserved(reserved) {
		p.line("reserved ", p.ranges(r), ";")
	}
}

func (p *printer) extensions(extensions []Extensions) {
	if len(extensions) == 0 {
		return
	}
	p.group()
	for _, e := range p.orderExtensions(extensions) {
		p.margin()
		p.b.WriteString("extensions " + p.ranges(e.Ranges))
		p.compact(e.Options)
		p.b.WriteString(";\n")
	}
}

// NumberMax is the largest field number.
const NumberMax = 1<<29 - 1

func (p *printer) ranges(ranges []Range) string {
	parts := make([]string, len(ranges))
	for i, r := range ranges {
		start, end := strconv.Itoa(int(r.Start)), strconv.Itoa(int(r.End))
		switch {
		case r.Name != "" && p.edition:
			parts[i] = r.Name
		case r.Name != "":
			parts[i] = `"` + r.Name + `"`
		case r.Single || p.scope != nil && r.Start == r.End:
			parts[i] = start
		case r.End >= NumberMax:
			parts[i] = start + " to max"
		default:
			parts[i] = start + " to " + end
		}
	}
	return strings.Join(parts, ", ")
}

func (p *printer) service(s *Service) {
	p.open("service ", s.Name)
	p.options(s.Options, true)
	if len(s.Methods) > 0 {
		p.group()
	}
	for _, m := range s.Methods {
		p.margin()
		p.b.WriteString("rpc " + m.Name + " (" + p.stream(m.RequestStream, m.Request) + ") returns (" + p.stream(m.ResponseStream, m.Response) + ")")
		if len(p.filter(m.Options)) > 0 {
			p.b.WriteString(" {\n")
			p.indent++
			p.options(m.Options, false)
			p.indent--
			p.margin()
			p.b.WriteByte('}')
		}
		p.b.WriteString(";\n")
	}
	p.close("}")
}

func (p *printer) stream(stream bool, kind string) string {
	if p.scope != nil {
		kind = p.scope.absolute(kind)
	}
	if stream {
		return "stream " + kind
	}
	return kind
}
