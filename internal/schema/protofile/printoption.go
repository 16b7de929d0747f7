package protofile

import "strings"

// compact prints the options of a declaration in brackets, if there are any.
func (p *printer) compact(options []Option) {
	options = p.filter(options)
	if len(options) == 0 {
		return
	}
	values := make([]Value, len(options))
	for i := range options {
		values[i] = Value{Kind: Nested, Nested: &options[i]}
	}
	p.b.WriteByte(' ')
	p.brackets(values)
}

// brackets prints a single value inline, and several values on separate lines.
func (p *printer) brackets(values []Value) {
	if len(values) == 1 {
		p.b.WriteByte('[')
		p.value(&values[0])
		p.b.WriteByte(']')
		return
	}
	p.lines("[", "]", len(values), func(i int) { p.value(&values[i]) })
}

func (p *printer) lines(open, end string, n int, write func(i int)) {
	p.b.WriteString(open + "\n")
	p.indent++
	for i := range n {
		p.margin()
		write(i)
		if i < n-1 {
			p.b.WriteByte(',')
		}
		p.b.WriteByte('\n')
	}
	p.indent--
	p.margin()
	p.b.WriteString(end)
}

func (p *printer) option(o *Option) {
	if o.Custom {
		p.b.WriteString("(" + o.Name + ")")
	} else {
		p.b.WriteString(o.Name)
	}
	switch o.Value.Kind {
	case Nested:
		p.b.WriteByte('.')
		p.option(o.Value.Nested)
	case List:
		p.b.WriteString(" = ")
		p.brackets(o.Value.Items)
	default:
		p.b.WriteString(" = ")
		p.value(&o.Value)
	}
}

func (p *printer) value(v *Value) {
	switch v.Kind {
	case String:
		p.b.WriteString(`"` + escape(v.Text) + `"`)
	case Nested:
		p.option(v.Nested)
	case Map:
		entries := p.orderEntries(v.Entries)
		p.lines("{", "}", len(entries), func(i int) {
			p.b.WriteString(entries[i].Name + ": ")
			p.value(&entries[i].Value)
		})
	case List:
		if p.scope != nil && len(v.Items) == 1 {
			p.value(&v.Items[0])
			return
		}
		p.lines("[", "]", len(v.Items), func(i int) { p.value(&v.Items[i]) })
	case Number:
		if p.scope != nil {
			p.b.WriteString(normalNumber(v.Text))
			return
		}
		p.b.WriteString(v.Text)
	default:
		p.b.WriteString(v.Text)
	}
}

// escapes holds the escapes of Confluent Schema Registry, plus one for NUL. Confluent Schema
// Registry prints NUL unescaped, which cannot be parsed.
var escapes = strings.NewReplacer(
	"\x00", `\000`, "\a", `\a`, "\b", `\b`, "\f", `\f`, "\n", `\n`, "\r", `\r`, "\t", `\t`, "\v", `\v`,
	`\`, `\\`, `'`, `\'`, `"`, `\"`)

func escape(text string) string { return escapes.Replace(text) }
