package http

import (
	"fmt"
	"strconv"
	"strings"
)

// pointer is an RFC 6901 JSON pointer, such as /data/0/id. Both "" and "/" refer to the whole
// value.
type pointer []string

func newPointer(text string) (pointer, error) {
	text = strings.TrimSpace(text)
	if text == "" || text == "/" {
		return nil, nil
	}
	if text[0] != '/' {
		return nil, fmt.Errorf("%q is not a JSON pointer: it must start with /, as in /data/items", text)
	}
	parts := strings.Split(text[1:], "/")
	for i := range parts {
		parts[i] = strings.NewReplacer("~1", "/", "~0", "~").Replace(parts[i])
	}
	return parts, nil
}

// of returns the part of value that p refers to, and whether it exists.
func (p pointer) of(value any) (any, bool) {
	for _, name := range p {
		switch v := value.(type) {
		case map[string]any:
			inner, ok := v[name]
			if !ok {
				return nil, false
			}
			value = inner
		case []any:
			i, err := strconv.Atoi(name)
			if err != nil || i < 0 || i >= len(v) {
				return nil, false
			}
			value = v[i]
		default:
			return nil, false
		}
	}
	return value, true
}

// pair is a name and its value.
type pair struct{ name, value string }

// pairs parses a list such as name=value,name=value with the given delimiters.
func pairs(text, between, equals string) (out []pair, err error) {
	for _, part := range strings.Split(text, between) {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		name, value, ok := strings.Cut(part, equals)
		if !ok {
			return nil, fmt.Errorf("%q does not have the form name%svalue", part, equals)
		}
		out = append(out, pair{strings.TrimSpace(name), strings.TrimSpace(value)})
	}
	return out, nil
}
