package schema

import (
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
)

// avroPrinter prints a schema as Java's Schema.toString does. It prints the definition of a named
// type once, and only its name after that.
type avroPrinter struct {
	b     []byte
	known map[string]bool
}

func printAvro(t *AvroType, known []string) string {
	p := avroPrinter{known: make(map[string]bool, len(known))}
	for _, name := range known {
		p.known[name] = true
	}
	p.print(t, "")
	return string(p.b)
}

func (p *avroPrinter) raw(s string)   { p.b = append(p.b, s...) }
func (p *avroPrinter) quote(s string) { p.b = tree.AppendQuote(p.b, s) }

func (p *avroPrinter) strings(list []string) {
	p.b = append(p.b, '[')
	for i, s := range list {
		if i > 0 {
			p.b = append(p.b, ',')
		}
		p.quote(s)
	}
	p.b = append(p.b, ']')
}

func (p *avroPrinter) props(props []tree.Member) {
	for _, m := range props {
		p.b = append(p.b, ',')
		p.quote(m.Name)
		p.b = append(p.b, ':')
		p.b = m.Value.Append(p.b, tree.Double)
	}
}

// print prints a type within a namespace.
func (p *avroPrinter) print(t *AvroType, space string) {
	switch {
	case t == nil: // not linked yet; occurs only in error messages
		p.raw("null")
	case t.Kind == "union":
		p.b = append(p.b, '[')
		for i, b := range t.Branches {
			if i > 0 {
				p.b = append(p.b, ',')
			}
			p.print(b, space)
		}
		p.b = append(p.b, ']')
	case t.Kind == "array" || t.Kind == "map":
		p.raw(`{"type":"` + t.Kind + `",` + map[string]string{"array": `"items":`, "map": `"values":`}[t.Kind])
		p.print(t.Items, space)
		p.props(t.Props)
		p.b = append(p.b, '}')
	case t.named():
		p.definition(t, space)
	case len(t.Props) == 0:
		p.quote(t.Kind)
	default:
		p.raw(`{"type":"` + t.Kind + `"`)
		p.props(t.Props)
		p.b = append(p.b, '}')
	}
}

func (p *avroPrinter) definition(t *AvroType, space string) {
	full := t.FullName()
	if p.known[full] {
		p.quote(qualified(full, space))
		return
	}
	p.known[full] = true
	kind := t.Kind
	if t.IsError {
		kind = "error"
	}
	p.raw(`{"type":"` + kind + `","name":`)
	p.quote(t.Name)
	if t.Space != space {
		p.raw(`,"namespace":`)
		p.quote(t.Space)
	}
	if t.Doc != nil {
		p.raw(`,"doc":`)
		p.quote(*t.Doc)
	}
	switch t.Kind {
	case "record":
		p.raw(`,"fields":[`)
		for i, f := range t.Fields {
			if i > 0 {
				p.b = append(p.b, ',')
			}
			p.field(f, t.Space)
		}
		p.b = append(p.b, ']')
	case "enum":
		p.raw(`,"symbols":`)
		p.strings(t.Symbols)
		if t.Default != nil {
			p.raw(`,"default":`)
			p.quote(*t.Default)
		}
	case "fixed":
		p.raw(`,"size":` + strconv.Itoa(t.Size))
	}
	p.props(t.Props)
	if len(t.Aliases) > 0 {
		p.raw(`,"aliases":`)
		aliases := make([]string, len(t.Aliases))
		for i, alias := range t.Aliases {
			aliases[i] = qualified(alias, t.Space)
		}
		p.strings(aliases)
	}
	p.b = append(p.b, '}')
}

func (p *avroPrinter) field(f *AvroField, space string) {
	p.raw(`{"name":`)
	p.quote(f.Name)
	p.raw(`,"type":`)
	p.print(f.Type, space)
	if f.Doc != nil {
		p.raw(`,"doc":`)
		p.quote(*f.Doc)
	}
	if f.Default != nil {
		p.raw(`,"default":`)
		p.b = f.Default.Append(p.b, tree.Double)
	}
	if f.Order != "" {
		p.raw(`,"order":`)
		p.quote(f.Order)
	}
	if len(f.Aliases) > 0 {
		p.raw(`,"aliases":`)
		p.strings(f.Aliases)
	}
	p.props(f.Props)
	p.b = append(p.b, '}')
}

// qualified returns the shortest name that identifies the type within a namespace. A name that
// equals a built-in type name must be fully qualified.
func qualified(full, space string) string {
	dot := strings.LastIndexByte(full, '.')
	if dot < 0 || full[:dot] != space {
		return full
	}
	switch name := full[dot+1:]; name {
	case "record", "enum", "array", "map", "union", "fixed":
		return full
	default:
		if avroPrimitive(name) {
			return full
		}
		return name
	}
}
