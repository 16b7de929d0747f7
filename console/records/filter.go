package records

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Filter reports whether a record matches. A search may call it more than once for a record, and for
// records outside the search. The record is valid only during the call. See also Match.
type Filter func(r *Record) bool

// filterBytesMax is the maximum length of a filter expression.
const filterBytesMax = 4096

// ParseFilter parses a filter expression. Text without an operator is searched for in the key,
// value and headers, ignoring case. Any other expression consists of comparisons, combined with
// and, or, not (also written &&, || and !) and parentheses:
//
//	value.total > 500 and value.country = "CZ"
//	key startswith "cz-" or header.source = web
//	value.items.0.sku matches "^tea-[0-9]+$"
//	time > "2026-12-24 18:00" and not partition = 3
//	try(value."Order total" > 5)
//
// An empty expression matches all records and returns a nil Filter.
// Timestamps without an offset are read in the given zone.
func ParseFilter(text string, zone *time.Location) (Filter, error) {
	if len(text) > filterBytesMax {
		return nil, fmt.Errorf("the filter is longer than %d bytes", filterBytesMax)
	}
	if text = strings.TrimSpace(text); text == "" {
		return nil, nil
	}
	p := parser{text: text, zone: zone}
	if err := p.split(); err != nil {
		if !p.operators {
			return anywhere(text), nil
		}
		return nil, err
	}
	if !p.operators {
		return anywhere(p.plain()), nil
	}
	f, err := p.parseOr()
	if err != nil {
		return nil, err
	}
	if p.at < len(p.tokens) {
		return nil, p.unexpected(`"and" or "or"`)
	}
	return f, nil
}

// anywhere returns a filter that searches the key, value and headers for text.
func anywhere(text string) Filter {
	want, exact := []byte(strings.ToLower(text)), binaryOf(text)
	contains := func(b []byte) bool { return containsFold(b, want) }
	has := func(data []byte, d *Decoded, f Format) bool {
		return matchUnescaped(data, contains) || isOneOf(data, exact) ||
			d != nil && d.Schema != "" && matchUnescaped(d.JSON, contains) || contains([]byte(f.display(data, d).Text))
	}
	return func(r *Record) bool {
		if has(r.Key, r.KeyDecoded(), r.formats.Key) || has(r.Value, r.ValueDecoded(), r.formats.Value) {
			return true
		}
		for _, h := range r.Headers {
			if contains([]byte(h.Key)) || has(h.Value, nil, "") {
				return true
			}
		}
		r.doubt = cmp.Or(doubtAboutText(r.Value, r.ValueDecoded(), r.formats.Value),
			doubtAboutText(r.Key, r.KeyDecoded(), r.formats.Key))
		return false
	}
}

func isOneOf(data []byte, list []string) bool {
	return slices.ContainsFunc(list, func(s string) bool { return s == string(data) })
}

// containsFold reports whether in contains want, ignoring case. The argument want must be in lower
// case.
func containsFold(in, want []byte) bool {
	if len(want) == 0 {
		return true
	}
	first, size := utf8.DecodeRune(want)
	if size > 1 { // non-ASCII text is rare enough to allow a copy
		return bytes.Contains(bytes.ToLower(in), want)
	}
	low, up := byte(first), byte(unicode.ToUpper(first))
	return containsFrom(in, want, low) || up != low && containsFrom(in, want, up)
}

// containsFrom is like containsFold, but finds only occurrences that start with the byte first.
func containsFrom(in, want []byte, first byte) bool {
	for {
		i := bytes.IndexByte(in, first)
		if i < 0 || len(in)-i < len(want) {
			return false
		}
		if bytes.EqualFold(in[i:i+len(want)], want) {
			return true
		}
		in = in[i+1:]
	}
}

// token is a token of a filter expression.
type token struct {
	text   string
	quoted bool
	at     int // position in characters, starting at 1
}

type parser struct {
	zone      *time.Location
	text      string
	tokens    []token
	at        int
	operators bool // the text has an operator, so it is an expression
}

// split tokenizes the text.
func (p *parser) split() error {
	runes := []rune(p.text)
	for i := 0; i < len(runes); {
		switch c := runes[i]; {
		case unicode.IsSpace(c):
			i++
		case c == '"' || c == '\'':
			text, end, err := readQuoted(runes, i)
			if err != nil {
				return err
			}
			p.operators = p.operators || p.followsTry(len(p.tokens))
			p.tokens = append(p.tokens, token{text, true, i + 1})
			i = end
		case strings.ContainsRune("()", c):
			p.tokens = append(p.tokens, token{string(c), false, i + 1})
			i++
		case isConnective(runes[i:]):
			p.tokens = append(p.tokens, token{string(runes[i : i+2]), false, i + 1})
			i += 2
		case strings.ContainsRune("=!<>~", c):
			p.operators = true
			j := i + 1
			for j < len(runes) && (runes[j] == '=' || c == '<' && runes[j] == '>') {
				j++
			}
			p.tokens = append(p.tokens, token{string(runes[i:j]), false, i + 1})
			i = j
		default:
			j := i + wordEnd(runes[i:])
			word := string(runes[i:j])
			p.operators = p.operators || len(p.tokens) > 0 && isWordOperator(word) && isField(p.tokens[len(p.tokens)-1].text)
			p.tokens = append(p.tokens, token{word, false, i + 1})
			i = j
		}
	}
	return nil
}

// followsTry reports whether the tokens before an index end with "try(".
func (p *parser) followsTry(i int) bool {
	return i >= 2 && p.tokens[i-1].text == "(" && strings.EqualFold(p.tokens[i-2].text, "try")
}

func endsWord(c rune) bool { return unicode.IsSpace(c) || strings.ContainsRune("()=!<>~\"", c) }

// isConnective reports whether text starts with the operator && or ||. Before anything that cannot start a
// condition, these characters are part of a word, as in key = a||b.
func isConnective(text []rune) bool {
	if len(text) < 3 || text[0] != text[1] || text[0] != '&' && text[0] != '|' {
		return false
	}
	end := 2
	for end < len(text) && !endsWord(text[end]) {
		end++
	}
	next := string(text[2:end])
	return next == "" || end < len(text) && (isField(next) || strings.EqualFold(next, "not"))
}

// plain returns the search text of a filter without operators.
func (p *parser) plain() string {
	if len(p.tokens) == 1 && p.tokens[0].quoted {
		return p.tokens[0].text
	}
	return strings.Trim(p.text, `"`)
}

func isWordOperator(word string) bool {
	switch strings.ToLower(word) {
	case "contains", "matches", "startswith", "exists":
		return true
	}
	return false
}

// isField reports whether a word names a field of a record.
func isField(word string) bool {
	root, _, _ := strings.Cut(word, ".")
	root, _, _ = strings.Cut(root, "[")
	switch strings.ToLower(root) {
	case "key", "value", "header", "headers", "partition", "offset", "time", "timestamp", "size":
		return true
	}
	return false
}

// word consumes the next token if it is an operator or a parenthesis, in any of its spellings.
func (p *parser) word(text string) bool {
	if p.at < len(p.tokens) && !p.tokens[p.at].quoted && strings.EqualFold(standardSpelling(p.tokens[p.at].text), text) {
		p.at++
		return true
	}
	return false
}

// standardSpelling translates the operators of programming languages and of SQL.
func standardSpelling(operator string) string {
	switch operator {
	case "&&":
		return "and"
	case "||":
		return "or"
	case "!":
		return "not"
	case "==", "===":
		return "="
	case "!==", "<>":
		return "!="
	}
	return operator
}

func (p *parser) unexpected(want string) error {
	if p.at >= len(p.tokens) {
		return fmt.Errorf("unexpected end of filter: expected %s", want)
	}
	return fmt.Errorf("unexpected %q at character %d: expected %s", p.tokens[p.at].text, p.tokens[p.at].at, want)
}

func (p *parser) parseOr() (Filter, error) {
	f, err := p.parseAnd()
	for err == nil && p.word("or") {
		var g Filter
		g, err = p.parseAnd()
		f = or(f, g)
	}
	return f, err
}

func (p *parser) parseAnd() (Filter, error) {
	f, err := p.parseTerm()
	for err == nil && p.word("and") {
		var g Filter
		g, err = p.parseTerm()
		f = and(f, g)
	}
	return f, err
}

func (p *parser) parseTerm() (Filter, error) {
	if p.word("not") {
		f, err := p.parseTerm()
		return not(f), err
	}
	if p.word("try") {
		f, err := p.parseTerm()
		return try(f), err
	}
	if p.at < len(p.tokens) && p.tokens[p.at].quoted && p.followsTry(p.at) {
		p.at++
		return anywhere(p.tokens[p.at-1].text), nil
	}
	if p.word("(") {
		f, err := p.parseOr()
		if err == nil && !p.word(")") {
			err = p.unexpected("a closing parenthesis")
		}
		return f, err
	}
	if p.at >= len(p.tokens) || p.tokens[p.at].quoted || !isField(p.tokens[p.at].text) {
		return nil, p.unexpected("key, value, header, partition, offset, time or size, as in value.total > 5; to search for text that contains = or >, put it in quotes")
	}
	get, err := parseField(p.tokens[p.at].text)
	if err != nil {
		return nil, err
	}
	isTime := strings.HasPrefix(strings.ToLower(p.tokens[p.at].text), "time")
	p.at++
	if p.word("exists") {
		return get.where(func(field) bool { return true }), nil
	}
	for _, op := range []string{"=", "!=", ">=", "<=", ">", "<", "~", "contains", "matches", "startswith"} {
		if !p.word(op) {
			continue
		}
		if p.at >= len(p.tokens) {
			return nil, p.unexpected("a value")
		}
		want := p.tokens[p.at]
		p.at++
		if isTime {
			return compareTime(get, op, want, p.zone)
		}
		return compare(get, op, want, p.zone)
	}
	return nil, p.unexpected(`=, !=, >, <, contains, startswith, matches or exists; ` +
		`quote a name with spaces, as in value."Order total"`)
}

// field is the content of a field of a record.
type field struct {
	text []byte // as displayed; a field inside a value has its JSON form
	raw  []byte // the bytes of a whole key, value or header
	// isNumber is set for a number that is not a string, and so has no order with any text.
	isNumber bool
	of       *Record
}

// fieldOf returns a whole key, value or header as a field.
func fieldOf(r *Record, data []byte, d *Decoded, f Format) field {
	if shown := f.display(data, d); shown.Type != "" {
		return field{text: []byte(shown.Text), raw: data, of: r}
	}
	return field{text: data, raw: data, of: r}
}

// getter reports whether a record has a field that match accepts. A header can occur several times.
type getter func(r *Record, match func(field) bool) bool

func (get getter) where(match func(field) bool) Filter {
	return func(r *Record) bool { return get(r, match) }
}

// whereText is like where, but it also tries the field's raw bytes, and decodes JSON escapes.
func (get getter) whereText(match func([]byte) bool) Filter {
	return get.where(func(f field) bool {
		return matchUnescaped(f.text, match) || f.raw != nil && !bytes.Equal(f.raw, f.text) && match(f.raw)
	})
}

func parseField(word string) (getter, error) {
	steps := splitField(word)
	root, path, deeper := steps[0], steps[1:], len(steps) > 1
	rest := strings.Join(path, ".")
	number := func(get func(*Record) int64) (getter, error) {
		if deeper {
			return nil, fmt.Errorf("%s is a number and has no fields", root)
		}
		return func(r *Record, match func(field) bool) bool {
			return match(field{text: strconv.AppendInt(nil, get(r), 10), isNumber: true, of: r})
		}, nil
	}
	part := func(whole func(*Record) ([]byte, *Decoded, Format)) getter {
		return func(r *Record, match func(field) bool) bool {
			raw, d, format := whole(r)
			if !deeper && d.window != nil { // see orInnerKey
				return false
			}
			if !deeper && (d.Schema == "" || format != "") {
				r.doubt = doubtAboutText(raw, d, format)
				return raw != nil && match(fieldOf(r, raw, d, format))
			}
			from, to, ok := lookup(d, path)
			if !ok {
				r.doubt = doubtAboutFields(raw, d, format)
				return false
			}
			f := field{text: d.JSON[from:to], of: r}
			f.isNumber = f.text[0] == '-' || unicode.IsDigit(rune(f.text[0]))
			if f.text[0] == '"' {
				f.text, ok = (&scanner{text: f.text}).string()
			}
			if !deeper {
				f.raw = raw
			}
			return ok && match(f)
		}
	}
	switch strings.ToLower(root) {
	case "partition":
		return number(func(r *Record) int64 { return int64(r.Partition) })
	case "offset":
		return number(func(r *Record) int64 { return r.Offset })
	case "time", "timestamp":
		return number(func(r *Record) int64 { return r.Timestamp })
	case "size":
		return number(func(r *Record) int64 { return int64(r.Size()) })
	case "key":
		return part(func(r *Record) ([]byte, *Decoded, Format) { return r.Key, r.KeyDecoded(), r.formats.Key }).orInnerKey(), nil
	case "value":
		return part(func(r *Record) ([]byte, *Decoded, Format) { return r.Value, r.ValueDecoded(), r.formats.Value }), nil
	}
	if !deeper {
		return nil, fmt.Errorf("%s requires a name, as in header.NAME", root)
	}
	return func(r *Record, match func(field) bool) bool {
		for _, h := range r.Headers {
			if strings.EqualFold(h.Key, rest) && match(fieldOf(r, h.Value, nil, "")) {
				return true
			}
		}
		return false
	}, nil
}

// compare returns a filter for one comparison. It compares numerically if both sides are numbers.
func compare(get getter, op string, want token, zone *time.Location) (Filter, error) {
	text := want.text
	number, isNumber := numberOf(text)
	if want.quoted && op == "=" { // "007" is not 7
		isNumber = false
	}
	switch op {
	case "matches", "~":
		re, err := regexp.Compile(text)
		if err != nil {
			return nil, fmt.Errorf("invalid regular expression at character %d: %w", want.at, err)
		}
		return get.whereText(re.Match), nil
	case "contains", "startswith":
		has, part := bytes.Contains, []byte(text)
		if op == "startswith" {
			has = bytes.HasPrefix
		}
		return get.whereText(func(got []byte) bool { return has(got, part) }), nil
	case "!=": // no occurrence of the field is equal
		equal, err := compare(get, "=", want, zone)
		return not(equal), err
	}
	_, isPlain := numberOf(text)
	formatted := !isPlain && isFormatted([]byte(text))
	if formatted && op != "=" && !want.quoted {
		return nil, errNotANumber(want)
	}
	noOrder := "the field is a number, but " + errNotANumber(want).Error()
	orderOf := textOrder(text, zone)
	var exact []string
	equality := op == "="
	if equality {
		exact = append(binaryOf(text), text)
	}
	return get.where(func(f field) bool {
		if f.raw != nil && isOneOf(f.raw, exact) {
			return true
		}
		if f.isNumber && !isPlain && (formatted || !equality) {
			f.of.doubt = noOrder
			return false
		}
		if isNumber {
			if n, ok := numberOf(string(f.text)); ok && n == number {
				return ordered(op, compareExactly(string(f.text), text))
			} else if ok {
				return ordered(op, cmp.Compare(n, number))
			} else if !equality {
				if isFormatted(f.text) {
					f.of.doubt = fmt.Sprintf("the field is the text %q, which is not a plain number", f.text)
				}
				return false // text and numbers have no order
			}
		}
		return ordered(op, orderOf(f.text))
	}), nil
}

// numberOf parses a number. NaN and Inf are treated as text.
func numberOf(text string) (float64, bool) {
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil && !math.IsNaN(n) && !math.IsInf(n, 0)
}

func ordered(op string, order int) bool {
	switch op {
	case "=":
		return order == 0
	case ">":
		return order > 0
	case "<":
		return order < 0
	case ">=":
		return order >= 0
	}
	return order <= 0
}

// ParseTime parses a timestamp: either milliseconds since the Unix epoch, or a date with an
// optional time of day. A timestamp without an offset is read in the given zone.
func ParseTime(text string, zone *time.Location) (ms int64, err error) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		if n < 1e11 { // assume seconds; as milliseconds it would be 1973 or earlier
			n *= 1000
		}
		return n, nil
	}
	if t, ok := parseDate(text, zone); ok {
		return t.UnixMilli(), nil
	}
	return 0, fmt.Errorf("invalid timestamp %q: use the form 2026-12-24 18:30, or milliseconds since the Unix epoch", text)
}

func compareTime(get getter, op string, want token, zone *time.Location) (Filter, error) {
	ms, err := ParseTime(want.text, zone)
	if err != nil {
		return nil, err
	}
	return compare(get, op, token{strconv.FormatInt(ms, 10), false, want.at}, zone)
}

// unquote decodes a JSON string.
func unquote(raw []byte) (text string, ok bool) {
	if bytes.IndexByte(raw, '\\') < 0 && len(raw) >= 2 {
		return string(raw[1 : len(raw)-1]), true
	}
	return text, json.Unmarshal(raw, &text) == nil
}
