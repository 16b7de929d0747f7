package sdk

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/moldau/moldau/internal/codec/jsonscan"
)

// JSONPrinter is an optional interface for sink tasks that write a string value as it is, and a map without a schema
// as [JSON] encodes it. If no transform needs the map, the worker may pass its encoding instead.
type JSONPrinter interface {
	// PrintsJSON is never called.
	PrintsJSON()
}

// reprintDepthMax limits the nesting for a Reprinter, because each level copies its members once more.
const reprintDepthMax = 16

// Reprinter converts JSON objects to the text that [JSON] would write for the results of [ParseJSON], without building
// the maps. The zero value is ready to use.
type Reprinter struct {
	in      jsonscan.Scanner
	members []member // of the objects that are open
	out     []byte
	spare   []byte
}

// member locates "name":value in Reprinter.out.
type member struct {
	name     []byte
	from, to int
}

// Reprint returns a text that is valid until the next call. It returns false if the input is not a valid object, or is
// deeply nested.
func (p *Reprinter) Reprint(input []byte) (text []byte, ok bool) {
	p.in, p.out = jsonscan.Scanner{Data: input}, p.out[:0]
	if p.in.Peek() == '{' {
		p.object(0)
		p.in.End()
		ok = p.in.Err == nil
	}
	p.in = jsonscan.Scanner{} // the input may be part of a large batch
	return p.out, ok
}

func (p *Reprinter) value(depth int) {
	if depth > reprintDepthMax {
		p.in.Malformed("less nesting")
		return
	}
	switch p.in.Peek() {
	case '"':
		p.text()
	case '{':
		p.object(depth)
	case '[':
		p.out = append(p.out, '[')
		for more := p.in.Open(']'); more; more = p.in.More(']') {
			p.value(depth + 1)
			p.out = append(p.out, ',')
		}
		p.close(']')
	case 't':
		p.word("true")
	case 'f':
		p.word("false")
	case 'n':
		p.word("null")
	default:
		p.number()
	}
}

// close ends an array or an object, each of whose elements is followed by a comma.
func (p *Reprinter) close(closer byte) {
	p.out = append(bytes.TrimSuffix(p.out, []byte(",")), closer)
}

func (p *Reprinter) word(word string) {
	p.in.Word(word)
	p.out = append(p.out, word...)
}

// text converts a string, and returns its contents.
func (p *Reprinter) text() []byte {
	start := p.in.Pos
	text := p.in.Str()
	if p.in.Err == nil && p.in.Pos-start == len(text)+len(`""`) { // an escape is longer than its character
		p.out = append(p.out, p.in.Data[start:p.in.Pos]...)
	} else {
		p.out = AppendQuoted(p.out, string(text))
	}
	return text
}

func (p *Reprinter) number() {
	text, n, small := p.in.Number()
	switch {
	case p.in.Err != nil:
	case small:
		p.out = strconv.AppendInt(p.out, n, 10)
	default:
		number, _ := numberOf(text, n, small)           // it never fails
		p.out, _ = JSON{}.append(p.out, nil, number, 0) // nor does the encoding of a number
	}
}

func (p *Reprinter) object(depth int) {
	p.out = append(p.out, '{')
	start, first := len(p.out), len(p.members)
	for more := p.in.Open('}'); more && p.in.AtName(); more = p.in.More('}') {
		from := len(p.out)
		name := p.text()
		p.in.Colon()
		p.out = append(p.out, ':')
		p.value(depth + 1)
		p.out = append(p.out, ',')
		p.members = append(p.members, member{name, from, len(p.out)})
	}
	members := p.members[first:]
	slices.SortFunc(members, func(a, b member) int {
		order := bytes.Compare(a.name, b.name)
		if order == 0 {
			return a.from - b.from
		}
		return order
	})
	p.spare, p.out = append(p.spare[:0], p.out[start:]...), p.out[:start]
	for i, m := range members {
		isReplaced := i+1 < len(members) && bytes.Equal(m.name, members[i+1].name)
		if !isReplaced {
			p.out = append(p.out, p.spare[m.from-start:m.to-start]...)
		}
	}
	clear(members)
	p.members = p.members[:first]
	p.close('}')
}
