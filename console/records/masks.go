package records

import (
	"strconv"
	"strings"
)

// masked replaces the content of a masked field.
const masked = "•••"

// Masks lists the hidden parts of a topic's records, as paths that start with key, value or header.
// In a path, * matches every field or element. A field name applied to an array applies to each of
// its elements.
type Masks [][]string

func (m Masks) below(root string) (paths [][]string) {
	for _, path := range m {
		if path[0] == root {
			paths = append(paths, path[1:])
		}
	}
	return paths
}

func (m Masks) key() [][]string   { return m.below("key") }
func (m Masks) value() [][]string { return m.below("value") }

func (m Masks) header(name string) bool {
	for _, path := range m.below("header") {
		if hidden := strings.Join(path, "."); hidden == "" || hidden == "*" || strings.EqualFold(hidden, name) {
			return true
		}
	}
	return false
}

// redact replaces all values at the given paths with the mask. The JSON must be valid.
func redact(d *Decoded, paths [][]string) []byte {
	text := d.JSON
	for _, path := range paths {
		c := redactor{scanner: scanner{text: text, unions: d.Unions, protobuf: d.Protobuf}, hasJSONName: d.HasJSONName}
		c.value(path)
		text = append(c.out, text[c.copied:]...)
	}
	return text
}

// redactor copies JSON text and masks the values at a path.
type redactor struct {
	scanner
	out    []byte
	copied int // bytes of text copied so far

	hasJSONName func(field, jsonName string) bool // as in Decoded
}

// value consumes one value.
func (c *redactor) value(path []string) {
	c.space()
	from := c.at
	switch {
	case len(path) == 0:
		c.skip()
		c.out = append(append(c.out, c.text[c.copied:from]...), `"`+masked+`"`...)
		c.copied = c.at
	case c.take('{'):
		for first := true; !c.take('}'); first = false {
			name, _ := c.string()
			c.take(':')
			switch {
			case first && c.unions && string(name) != path[0] && path[0] != "*" && c.last():
				c.value(path)
			case path[0] == "*" || c.names(name, path[0]) || c.hasJSONName != nil && c.hasJSONName(path[0], string(name)):
				c.value(path[1:])
			default:
				c.skip()
			}
			c.take(',')
		}
	case c.take('['):
		index, err := strconv.Atoi(path[0])
		for i := 0; !c.take(']'); i++ {
			switch {
			case path[0] == "*" || err == nil && i == index:
				c.value(path[1:])
			case err != nil:
				c.value(path)
			default:
				c.skip()
			}
			c.take(',')
		}
	default:
		c.skip()
	}
}
