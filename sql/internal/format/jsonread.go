package format

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/codec/jsonscan"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// jsonNode is the plan for reading a value of one type.
type jsonNode struct {
	t      *types.Type
	keep   bool        // false if the value is only checked
	elem   *jsonNode   // of an array or map
	fields []*jsonNode // of a struct
	entry  *jsonNode   // of a map that may be written as an array of keys and values
	union  bool        // the struct has one field for each branch of a oneOf

	index map[string]int // the fields by name
	// members lists the members of the previous object in order. Most producers write the same
	// members in every record, so comparing bytes usually replaces parsing and looking up a name.
	members []jsonMember
	lookups int // counts the names that were not among members
	state   []fieldState
}

// jsonMember is a member of an object, with the fields that it sets.
type jsonMember struct {
	prefix       []byte // the text from the previous comma through the colon
	exact, upper int    // the field with the member's name, and with that name in upper case, or -1
}

// fieldState tracks a field while an object is read. A member with the exact name takes precedence
// over members in another case, whose errors therefore wait until the end of the object.
type fieldState struct {
	exact bool
	set   bool // see loses
	err   error
}

// The limits on the members that a jsonNode remembers.
const (
	membersMax = 512
	prefixMax  = 256
)

func newJSONNode(t *types.Type, keep bool, used []bool, registry bool) *jsonNode {
	n := &jsonNode{t: t, keep: keep}
	switch t.Kind {
	case types.KindArray, types.KindMap:
		n.elem = newJSONNode(t.Elem, keep, nil, registry)
		if t.Kind == types.KindMap && registry {
			n.entry = &jsonNode{t: entryType(t), keep: true, fields: []*jsonNode{{t: types.String, keep: true}, n.elem},
				index: map[string]int{"key": 0, "value": 1}, state: make([]fieldState, 2)}
		}
	case types.KindStruct:
		n.index, n.state, n.union = map[string]int{}, make([]fieldState, len(t.Fields)), registry && isOneOf(t)
		for i, f := range t.Fields {
			for _, alias := range f.Aliases {
				n.index[alias] = i
			}
			n.index[f.Name] = i
			n.fields = append(n.fields, newJSONNode(f.Type, keep && wanted(used, i), nil, registry))
		}
	}
	return n
}

// entryType returns the struct that represents one entry of a map.
func entryType(m *types.Type) *types.Type {
	return types.Struct(types.Field{Name: "key", Type: m.Key}, types.Field{Name: "value", Type: m.Elem})
}

type jsonReader struct {
	jsonscan.Scanner
	arena         *arena
	root          *jsonNode
	registry      bool      // the format is JSON_SR
	exact         bool      // a value that its type would change is an error
	exactIntegers bool      // see Target
	precise       bool      // see Target
	exactDoubles  bool      // a number that a DOUBLE would round is an error
	sampledRoot   *jsonNode // nil unless the fields come from a sample
}

// newJSONReader returns a reader that reads JSON in one pass. For JSON_SR, it also accepts the
// forms that Confluent's JSON Schema converter writes for maps and unions.
func newJSONReader(root *types.Type, used []bool, a *arena, t Target) *jsonReader {
	r := &jsonReader{registry: t.Spec.Name.UsesRegistry(), exact: t.Spec.Sampled, exactIntegers: t.ExactIntegers}
	r.arena, r.precise = a, t.Precise
	r.root = newJSONNode(root, true, used, r.registry)
	r.exactDoubles = r.exact || t.Inferred && t.ExactIntegers
	if r.exact && !r.registry {
		r.sampledRoot = r.root
	}
	return r
}

// start sets the text to read.
func (r *jsonReader) start(text []byte) {
	r.Scanner = jsonscan.Scanner{Data: text, DepthMax: depthMax, Unescaped: &r.arena.bytes, Lenient: true}
}

// read is a readFunc for a whole key or value.
func (r *jsonReader) read(data []byte) (row.Value, error) {
	if r.registry {
		_, err := schemaID(data)
		if err != nil {
			return row.Null, err
		}
		data = data[headerSize:]
	}
	text, err := textfile.ToUTF8(data) // a record can be the first line of a file
	if err != nil {
		return row.Null, err
	}
	r.start(text)
	v := r.value(r.root)
	r.End()
	if r.Err != nil && !r.registry && len(data) > headerSize && data[0] == 0 {
		return row.Null, fmt.Errorf("%w; the data starts with a schema id, so use the format %s", r.Err, registryFormats)
	}
	return v, r.Err
}

func (r *jsonReader) value(n *jsonNode) row.Value {
	c, kind := r.Peek(), n.t.Kind
	switch {
	case c == 'n':
		r.Word("null")
		return row.Null
	case kind == types.KindString:
		if !n.keep {
			r.Skip()
			return row.Null
		}
		if c == '"' {
			return row.Borrow(r.Str())
		}
		return row.Borrow(r.arena.keep(r.appendText(c)))
	case n.union:
		return r.oneOf(n, c)
	case (c == '-' || c-'0' <= 9) && (n.t.IsNumeric() || n.t.IsTemporal()):
		return r.numeric(n)
	case c == '{' && kind == types.KindStruct:
		return r.object(n)
	case c == '[' && kind == types.KindArray:
		return r.array(n)
	case c == '{' && kind == types.KindMap, c == '[' && n.entry != nil:
		return r.entries(n, c)
	case (c == 't' || c == 'f') && kind == types.KindBoolean:
		r.Word(strconv.FormatBool(c == 't'))
		return row.Bool(c == 't')
	case c == '"' && kind == types.KindBytes:
		return r.check(r.arena.base64(r.Str()))
	case c == '"' && (n.t.IsNumeric() || n.t.IsTemporal()) && !r.exact:
		if r.precise && n.t.HasClock() {
			return r.check((&reading{precise: true}).parseTime(r.Str(), n.t))
		}
		if r.exactIntegers {
			return r.check(parseText(r.Str(), n.t))
		}
		return r.check(parseNumber(r.Str(), n.t))
	}
	return r.mismatch(n, c)
}

func (r *jsonReader) check(v row.Value, err error) row.Value {
	if err != nil {
		r.Fail(err)
	}
	return v
}

func (r *jsonReader) mismatch(n *jsonNode, c byte) row.Value {
	what := "a number"
	switch c {
	case '"':
		what = "a string"
	case '{':
		what = "an object"
	case '[':
		what = "an array"
	case 't', 'f':
		what = "a boolean"
	}
	r.Skip() // a syntax error takes precedence
	r.Fail(fmt.Errorf("cannot read %s as %s", what, n.t.Kind))
	return row.Null
}

func (r *jsonReader) numeric(n *jsonNode) row.Value {
	text, i, small := r.Number()
	switch kind := n.t.Kind; {
	case r.Err != nil:
		return row.Null
	case kind == types.KindDecimal:
		return r.check(parseNumber(text, n.t))
	case kind == types.KindDouble && r.exactDoubles && !IsDouble(row.Borrow(text).Str()):
		return r.check(row.Null, errInferred(kind))
	case kind == types.KindDouble && small:
		return row.Double(float64(i))
	case kind == types.KindDouble:
		const doubleDigitsMax = 308
		if !n.keep && len(text) <= doubleDigitsMax && bytes.IndexByte(text, 'e') < 0 && bytes.IndexByte(text, 'E') < 0 {
			return row.Null
		}
		f, overflow := strconv.ParseFloat(row.Borrow(text).Str(), 64) // an overflow yields infinity
		if overflow != nil && r.exactIntegers {
			return r.check(row.Null, fmt.Errorf("the number is out of range for %s", kind))
		}
		return row.Double(f)
	case !small:
		v, scale, err := row.ParseDecimal(row.Borrow(text).Str())
		if _, whole := row.Rescale(v, scale, 0, row.Exact); r.exact && !whole {
			return r.check(row.Null, errInferred(kind))
		} else if r.exactIntegers && !whole {
			return r.check(row.Null, fmt.Errorf("%s cannot hold the fraction of the number", kind))
		}
		v, _ = row.Rescale(v, scale, 0, row.Down)
		if err != nil || v.IsBig() {
			return r.check(row.Null, fmt.Errorf("the number is out of range for %s", kind))
		}
		i = v.Int()
	}
	return r.check(integerOf(i, n.t.Kind))
}

func errInferred(kind types.Kind) error {
	return fmt.Errorf("the inferred type %s cannot hold the value: declare the columns with CREATE STREAM", kind)
}

// IsDouble reports whether a DOUBLE keeps the digits of a JSON number. A writer may have printed a double
// with up to 17 digits where fewer would identify it.
func IsDouble(number string) bool {
	const safeDigits, printedDigits = 15, 17
	if len(number) <= safeDigits && !strings.ContainsAny(number, "eE") {
		return true
	}
	f, rangeErr := strconv.ParseFloat(number, 64)
	v, scale, err := row.ParseDecimal(number)
	if rangeErr != nil || err != nil {
		return false
	}
	printsAs := func(precision int) bool {
		printed, printedScale, _ := row.ParseDecimal(strconv.FormatFloat(f, 'e', precision, 64))
		printed, exact := row.Rescale(printed, printedScale, scale, row.Exact)
		return exact && row.Equal(printed, v)
	}
	digits := len(strings.Trim(v.Big().String(), "-0"))
	return printsAs(-1) || printsAs(min(max(digits, 1), printedDigits)-1) // the shortest text is not always the nearest
}

// appendText consumes a value that is not a string, and appends its text to the arena's bytes.
func (r *jsonReader) appendText(c byte) []byte {
	start := r.Pos
	if r.Skip(); r.Err != nil {
		return r.arena.bytes
	}
	raw := r.Data[start:r.Pos]
	if r.exact || c != '{' && c != '[' && !bytes.ContainsAny(raw, ".E-") && (c == 't' || c == 'f' || !bytes.Contains(raw, []byte("e"))) {
		return append(r.arena.bytes, raw...)
	}
	v, err := tree.Parse(string(raw))
	if err != nil {
		r.Fail(fmt.Errorf("cannot read the value at byte %d as STRING: it exceeds a limit on depth or length", start))
		return r.arena.bytes
	}
	return appendTreeText(r.arena.bytes, v)
}

// appendTreeText appends a value as ksqlDB converts it to STRING. An object stays JSON, but the
// elements of an array are converted one by one.
func appendTreeText(dst []byte, v *tree.Value) []byte {
	switch v.Kind {
	case tree.String:
		return append(dst, v.Text...)
	case tree.Array:
		dst = append(dst, '[')
		for i := range v.Members {
			if i > 0 {
				dst = append(dst, ", "...)
			}
			dst = appendTreeText(dst, &v.Members[i].Value)
		}
		return append(dst, ']')
	}
	return v.Append(dst, tree.Decimal)
}

func (r *jsonReader) array(n *jsonNode) row.Value {
	mark := len(r.arena.stack)
	for more := r.Open(']'); more; more = r.More(']') {
		if v := r.value(n.elem); n.keep {
			r.arena.push(v)
		}
	}
	return row.List(r.arena.pop(mark))
}

// entries reads a map from an object, or from an array of keys and values.
func (r *jsonReader) entries(n *jsonNode, opener byte) row.Value {
	mark, closer := len(r.arena.stack), opener+2
	for more := r.Open(closer); more; more = r.More(closer) {
		var key, value row.Value
		if opener == '{' {
			key = row.Borrow(r.Name())
			value = r.value(n.elem)
		} else if entry := r.value(n.entry).Elems(); entry != nil {
			key, value = entry[0], entry[1]
		}
		if n.keep {
			r.arena.push(key)
			r.arena.push(value)
		}
	}
	return mapOf(r.arena.pop(mark))
}

func (r *jsonReader) object(n *jsonNode) row.Value {
	cells, deferred := r.arena.nulls(len(n.fields)), false
	clear(n.state)
	for i, more := 0, r.Open('}'); more; i, more = i+1, r.More('}') {
		var exact, upper int
		if i < len(n.members) && bytes.HasPrefix(r.Data[r.Pos:], n.members[i].prefix) {
			m := &n.members[i]
			r.Pos, exact, upper = r.Pos+len(m.prefix), m.exact, m.upper
		} else {
			exact, upper = r.member(n, i)
		}
		if r.sampledRoot != nil && r.loses(n, max(exact, upper)) {
			return r.check(row.Null, errInferred(types.KindStruct))
		}
		start, read := r.Pos, false
		if upper >= 0 && !n.state[upper].exact {
			cells[upper], read = r.value(n.fields[upper]), true
			if n.state[upper].err = r.Err; r.Err != nil {
				r.Err, read, deferred = nil, false, true
			}
		}
		if exact >= 0 {
			r.Pos, n.state[exact] = start, fieldState{exact: true, set: true}
			if cells[exact] = r.value(n.fields[exact]); r.Err != nil {
				r.Err = inField(n.t.Fields[exact].Name, r.Err)
			}
		} else if !read {
			r.Pos = start
			r.Skip()
		}
	}
	for i, f := range n.fields {
		if !f.keep {
			cells[i] = row.Null
		}
		if deferred && n.state[i].err != nil {
			r.Fail(inField(n.t.Fields[i].Name, n.state[i].err))
		}
	}
	return row.List(cells)
}

// loses reports whether a struct would lose the next member. field is -1 if the struct has no field for it.
// Such a member of the record itself is only a column that the query does not have.
func (r *jsonReader) loses(n *jsonNode, field int) bool {
	if field < 0 {
		return n.keep && n != r.sampledRoot && r.Peek() != 'n'
	}
	repeated := n.state[field].set
	n.state[field].set = true
	return repeated && n.fields[field].keep
}

// member consumes the name of the member at index i, looks up its fields, and remembers the result.
func (r *jsonReader) member(n *jsonNode, i int) (exact, upper int) {
	n.lookups++
	start := r.Pos
	name := row.Borrow(r.Name()).Str()
	if r.Err != nil {
		return -1, -1
	}
	lookup := func(name string) int {
		if i, ok := n.index[name]; ok {
			return i
		}
		return -1
	}
	if exact, upper = lookup(name), lookup(strings.ToUpper(name)); upper == exact {
		upper = -1
	}
	if prefix := r.Data[start:r.Pos]; i <= len(n.members) && i < membersMax && len(prefix) <= prefixMax {
		if i == len(n.members) {
			n.members = append(n.members, jsonMember{})
		}
		n.members[i] = jsonMember{append(n.members[i].prefix[:0], prefix...), exact, upper}
	}
	return exact, upper
}

// oneOf reads a value into the first branch that has the value's JSON type. Among several objects
// it chooses the branch that declares most of the members. An object with the names of the
// branches themselves, which a query without a schema id writes, is read as a plain struct.
func (r *jsonReader) oneOf(n *jsonNode, c byte) row.Value {
	start := r.Pos
	var names []string
	if c == '{' {
		for more := r.Open('}'); more; more = r.More('}') {
			names = append(names, string(r.Name()))
			r.Skip()
		}
	} else {
		r.Skip()
	}
	if r.Err != nil {
		return row.Null
	}
	raw := r.Data[start:r.Pos]
	r.Pos = start
	if declared(n.t, names) > 0 {
		return r.object(n)
	}
	best, bestScore := -1, 0
	for i, f := range n.fields {
		if score := branchScore(f, raw, names); score > bestScore {
			best, bestScore = i, score
		}
	}
	if best < 0 {
		return r.mismatch(n, c)
	}
	cells := r.arena.nulls(len(n.fields))
	cells[best] = r.value(n.fields[best])
	return row.List(cells)
}

// branchScore returns how well a branch suits a value, or 0 if it does not.
func branchScore(n *jsonNode, raw []byte, names []string) int {
	var suits bool
	switch c := raw[0]; n.t.Kind {
	case types.KindStruct:
		if c == '{' {
			return 1 + declared(n.t, names)
		}
	case types.KindMap:
		suits = c == '{' || c == '['
	case types.KindArray:
		suits = c == '['
	case types.KindString, types.KindBytes:
		suits = c == '"'
	case types.KindBoolean:
		suits = c == 't' || c == 'f'
	case types.KindDouble, types.KindDecimal:
		suits = c == '-' || c-'0' <= 9
	default:
		suits = (c == '-' || c-'0' <= 9) && !bytes.ContainsAny(raw, ".eE")
	}
	if suits {
		return 1
	}
	return 0
}

// declared returns the number of fields of a struct that occur among the names.
func declared(t *types.Type, names []string) (count int) {
	for _, f := range t.Fields {
		if slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, f.Name) }) {
			count++
		}
	}
	return count
}
