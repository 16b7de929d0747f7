package pgfunc

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

func defineJSON(l Library) {
	l.Define("->(json, $) json; text int4", func(_ *Call, a []any) any { return member(a[0].(string), a[1]) })
	l.Define("->>(json, $) text; text int4", func(_ *Call, a []any) any {
		raw, ok := member(a[0].(string), a[1]).(string)
		var text string
		switch {
		case !ok || raw == "null":
			return nil
		case json.Unmarshal([]byte(raw), &text) == nil:
			return text
		}
		return raw
	})
	l.Define("to_json(any) json", func(c *Call, a []any) any { return toJSON(c.Env, a[0], c.Args[0]) })
	l.Define("? json_build_object(any...) json", func(c *Call, a []any) any {
		require(len(a)%2 == 0, "json_build_object needs an even number of arguments")
		var members []any
		for i := 0; i < len(a); i += 2 {
			require(a[i] != nil, "a key of json_build_object cannot be NULL")
			key := toJSON(c.Env, a[i], c.Args[i])
			if key[0] != '"' {
				key = quoteJSON(key)
			}
			members = append(members, key+" : "+toJSON(c.Env, a[i+1], c.Args[i+1]))
		}
		return "{" + joined(c.Env, members, func(int) pg.Type { return pg.Text }, ", ") + "}"
	})
	l.Define("json_array_length(json) int4", of1(func(text string) int64 {
		var elements []json.RawMessage
		require(json.Unmarshal([]byte(text), &elements) == nil && elements != nil, "the JSON value is not an array")
		return int64(len(elements))
	}))
}

// member returns a field of an object or an element of an array, or NULL.
func member(text string, key any) any {
	if name, ok := key.(string); ok {
		var fields map[string]json.RawMessage
		switch lower := strings.ToLower(name); {
		case json.Unmarshal([]byte(text), &fields) != nil:
		case fields[name] != nil:
			return string(fields[name])
		case fields[lower] != nil: // a struct has lost the case that the name has in the record
			pg.Failf(pg.CodeArgument, "the object has no member %.70q: write %.70q, because the fields of a struct appear in lower case", name, lower)
		}
		return nil
	}
	var elements []json.RawMessage
	err := json.Unmarshal([]byte(text), &elements)
	i, n := key.(int64), int64(len(elements))
	if err != nil || i < -n || i >= n {
		return nil
	}
	return string(elements[(i+n)%n])
}

func quoteJSON(text string) string {
	out := []byte{'"'}
	for _, b := range []byte(text) {
		switch i := strings.IndexByte("\"\\\b\f\n\r\t", b); {
		case i >= 0:
			out = append(out, '\\', `"\bfnrt`[i])
		case b < ' ':
			out = fmt.Appendf(out, `\u%04x`, b)
		default:
			out = append(out, b)
		}
	}
	checkSize(int64(len(out)))
	return string(append(out, '"'))
}

func toJSON(env *pg.Env, v any, t pg.Type) string {
	if v == nil {
		return "null"
	}
	if t.IsArray() {
		var texts []string
		for _, element := range v.([]any) {
			texts = append(texts, toJSON(env, element, t.Elem()))
		}
		return "[" + strings.Join(texts, ",") + "]"
	}
	text := env.Cast(t, pg.Text)(v).(string)
	f, _ := v.(float64)
	switch {
	case t == pg.JSON || t == pg.Bool || t.IsNumber() && !math.IsNaN(f) && !math.IsInf(f, 0):
		return text
	case t == pg.Timestamp:
		text = strings.Replace(text, " ", "T", 1)
	case t == pg.Timestamptz:
		text = pg.Civil(v.(int64)).In(env.Location()).Format("2006-01-02T15:04:05.999999-07:00")
	}
	return quoteJSON(text)
}
