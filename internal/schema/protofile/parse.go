package protofile

import (
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
)

// Error is a syntax error in a .proto file.
type Error struct {
	Line, Column int
	Reason       string
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s at line %d, column %d", e.Reason, e.Line, e.Column)
}

// depthMax is the maximum nesting depth of blocks. Protobuf compilers allow 32 nested messages.
const depthMax = 100

// Parse parses a .proto file. It also returns the syntax tree, which the linker uses.
func Parse(name, text string) (*File, *ast.FileNode, error) {
	if err := checkDepth(text); err != nil {
		return nil, nil, err
	}
	node, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return nil, nil, PlacedError(err)
	}
	r := reader{node: node}
	file := r.file()
	if r.unnumbered != nil {
		return nil, nil, r.unnumbered
	}
	return file, node, nil
}

// PlacedError converts a protocompile error that has a position to an *Error.
func PlacedError(err error) error {
	placed, ok := err.(reporter.ErrorWithPos)
	if !ok {
		return err
	}
	at := placed.GetPosition()
	return &Error{Line: at.Line, Column: at.Col, Reason: placed.Unwrap().Error()}
}

// checkDepth rejects blocks that are nested too deeply, before the parser descends into them. It
// ignores braces in strings and comments.
func checkDepth(text string) error {
	depth, line, start := 0, 1, 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; c {
		case '\n':
			line, start = line+1, i+1
		case '"', '\'':
			for i++; i < len(text) && text[i] != c && text[i] != '\n'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
			if i < len(text) && text[i] == '\n' {
				i--
			}
		case '/':
			switch {
			case strings.HasPrefix(text[i:], "//"):
				for i+1 < len(text) && text[i+1] != '\n' {
					i++
				}
			case strings.HasPrefix(text[i:], "/*"):
				end := strings.Index(text[i+2:], "*/")
				if end < 0 {
					return nil // the parser reports it
				}
				comment := text[i : i+2+end]
				line += strings.Count(comment, "\n")
				if last := strings.LastIndexByte(comment, '\n'); last >= 0 {
					start = i + last + 1
				}
				i += end + 3
			}
		case '{', '[', '<':
			if depth++; depth > depthMax {
				return &Error{Line: line, Column: i - start + 1, Reason: fmt.Sprintf("nested more than %d deep", depthMax)}
			}
		case '}', ']', '>':
			depth--
		}
	}
	return nil
}

// reader converts a syntax tree to declarations.
type reader struct {
	node       *ast.FileNode
	unnumbered error // the first field without a number, which the parser accepts
}

func (r *reader) number(field ast.FieldDeclNode, tag *ast.UintLiteralNode) int32 {
	if tag != nil {
		return int32(tag.Val)
	}
	if r.unnumbered == nil {
		at := r.node.NodeInfo(field).Start()
		r.unnumbered = &Error{Line: at.Line, Column: at.Col, Reason: fmt.Sprintf("field %s has no number", r.raw(field.FieldName()))}
	}
	return 0
}

func (r *reader) raw(n ast.Node) string {
	return r.node.NodeInfo(n).RawText()
}

func (r *reader) file() *File {
	f := &File{}
	if r.node.Syntax != nil {
		f.Syntax = r.node.Syntax.Syntax.AsString()
	}
	if r.node.Edition != nil {
		f.Edition = r.node.Edition.Edition.AsString()
	}
	for _, decl := range r.node.Decls {
		switch d := decl.(type) {
		case *ast.PackageNode:
			f.Package = string(d.Name.AsIdentifier())
		case *ast.ImportNode:
			switch {
			case d.Public != nil:
				f.PublicImports = append(f.PublicImports, d.Name.AsString())
			case d.Weak == nil: // Confluent Schema Registry also drops weak imports
				f.Imports = append(f.Imports, d.Name.AsString())
			}
		case *ast.OptionNode:
			f.Options = append(f.Options, r.option(d))
		case *ast.MessageNode:
			f.Messages = append(f.Messages, r.message(d.Name.Val, d.Decls))
		case *ast.EnumNode:
			f.Enums = append(f.Enums, r.enum(d))
		case *ast.ExtendNode:
			f.Extends = append(f.Extends, r.extend(d))
		case *ast.ServiceNode:
			f.Services = append(f.Services, r.service(d))
		}
	}
	return f
}

func (r *reader) message(name string, decls []ast.MessageElement) *Message {
	m := &Message{Name: name}
	for _, decl := range decls {
		switch d := decl.(type) {
		case *ast.OptionNode:
			m.Options = append(m.Options, r.option(d))
		case *ast.FieldNode:
			m.Fields = append(m.Fields, r.field(d))
		case *ast.MapFieldNode:
			m.Fields = append(m.Fields, r.mapField(d))
		case *ast.GroupNode:
			m.Groups = append(m.Groups, r.group(d))
		case *ast.OneofNode:
			m.Oneofs = append(m.Oneofs, r.oneof(d))
		case *ast.MessageNode:
			m.Messages = append(m.Messages, r.message(d.Name.Val, d.Decls))
		case *ast.EnumNode:
			m.Enums = append(m.Enums, r.enum(d))
		case *ast.ExtendNode:
			m.Extends = append(m.Extends, r.extend(d))
		case *ast.ExtensionRangeNode:
			m.Extensions = append(m.Extensions, Extensions{Ranges: r.ranges(d.Ranges), Options: r.compact(d.Options)})
		case *ast.ReservedNode:
			m.Reserved = append(m.Reserved, r.reserved(d))
		}
	}
	return m
}

func (r *reader) field(d *ast.FieldNode) *Field {
	f := &Field{Type: string(d.FldType.AsIdentifier()), Name: d.Name.Val, Number: r.number(d, d.Tag)}
	if d.Label.IsPresent() {
		f.Label = d.Label.Val
	}
	f.setOptions(r.compact(d.Options))
	return f
}

// setOptions stores the options of a field, and separates its default and its JSON name from the
// others.
func (f *Field) setOptions(options []Option) {
	for _, o := range options {
		switch text := o.Value.Text; {
		case o.Name == "default" && !o.Custom:
			f.Default = &text
		case o.Name == "json_name" && !o.Custom:
			f.JSON = &text
		default:
			f.Options = append(f.Options, o)
		}
	}
}

func (r *reader) mapField(d *ast.MapFieldNode) *Field {
	f := &Field{
		Type: "map<" + d.MapType.KeyType.Val + ", " + string(d.MapType.ValueType.AsIdentifier()) + ">",
		Name: d.Name.Val, Number: r.number(d, d.Tag),
	}
	f.setOptions(r.compact(d.Options))
	return f
}

func (r *reader) group(d *ast.GroupNode) *Group {
	g := &Group{Name: d.Name.Val, Number: r.number(d, d.Tag)}
	if d.Label.IsPresent() {
		g.Label = d.Label.Val
	}
	for _, decl := range d.Decls {
		switch inner := decl.(type) {
		case *ast.FieldNode:
			g.Fields = append(g.Fields, r.field(inner))
		case *ast.MapFieldNode:
			g.Fields = append(g.Fields, r.mapField(inner))
		}
	}
	return g
}

func (r *reader) oneof(d *ast.OneofNode) *Oneof {
	o := &Oneof{Name: d.Name.Val}
	for _, decl := range d.Decls {
		switch inner := decl.(type) {
		case *ast.OptionNode:
			o.Options = append(o.Options, r.option(inner))
		case *ast.FieldNode:
			o.Fields = append(o.Fields, r.field(inner))
		case *ast.GroupNode:
			o.Groups = append(o.Groups, r.group(inner))
		}
	}
	return o
}

func (r *reader) extend(d *ast.ExtendNode) Extend {
	e := Extend{Name: string(d.Extendee.AsIdentifier())}
	for _, decl := range d.Decls {
		if field, ok := decl.(*ast.FieldNode); ok {
			e.Fields = append(e.Fields, r.field(field))
		}
	}
	return e
}

func (r *reader) enum(d *ast.EnumNode) *Enum {
	e := &Enum{Name: d.Name.Val}
	for _, decl := range d.Decls {
		switch inner := decl.(type) {
		case *ast.OptionNode:
			e.Options = append(e.Options, r.option(inner))
		case *ast.EnumValueNode:
			number, _ := inner.Number.AsInt64()
			e.Values = append(e.Values, EnumValue{Name: inner.Name.Val, Number: int32(number), Options: r.compact(inner.Options)})
		case *ast.ReservedNode:
			e.Reserved = append(e.Reserved, r.reserved(inner))
		}
	}
	return e
}

func (r *reader) reserved(d *ast.ReservedNode) Reserved {
	ranges := r.ranges(d.Ranges)
	for _, name := range d.Names {
		ranges = append(ranges, Range{Name: name.AsString()})
	}
	for _, name := range d.Identifiers {
		ranges = append(ranges, Range{Name: name.Val})
	}
	return ranges
}

func (r *reader) ranges(nodes []*ast.RangeNode) []Range {
	var ranges []Range
	for _, n := range nodes {
		start, _ := n.StartVal.AsInt64()
		end := start
		switch {
		case n.Max != nil:
			end = NumberMax
		case n.EndVal != nil:
			end, _ = n.EndVal.AsInt64()
		}
		ranges = append(ranges, Range{Start: int32(start), End: int32(end), Single: n.To == nil})
	}
	return ranges
}

func (r *reader) service(d *ast.ServiceNode) Service {
	s := Service{Name: d.Name.Val}
	for _, decl := range d.Decls {
		switch inner := decl.(type) {
		case *ast.OptionNode:
			s.Options = append(s.Options, r.option(inner))
		case *ast.RPCNode:
			m := Method{
				Name:          inner.Name.Val,
				Request:       string(inner.Input.MessageType.AsIdentifier()),
				Response:      string(inner.Output.MessageType.AsIdentifier()),
				RequestStream: inner.Input.Stream != nil, ResponseStream: inner.Output.Stream != nil,
			}
			for _, element := range inner.Decls {
				if o, ok := element.(*ast.OptionNode); ok {
					m.Options = append(m.Options, r.option(o))
				}
			}
			s.Methods = append(s.Methods, m)
		}
	}
	return s
}
