package format

import (
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// connectReader compiles a schema of Kafka's JsonConverter and a SQL type to closures that read a payload. The schema
// gives the payload's numbers and strings their units and scales.
type connectReader struct {
	reading
	in jsonReader
}

func newConnectReader(writer *schema.AvroType, root *types.Type, rules reading) (readFunc, error) {
	r := &connectReader{reading: rules, in: jsonReader{exactIntegers: true}}
	read, err := r.compile(writer, root)
	return func(payload []byte) (row.Value, error) {
		r.in.arena = r.arena
		r.in.start(payload)
		v := read()
		return v, r.in.Err
	}, err
}

// compile returns the function that reads a value, which may be null.
func (r *connectReader) compile(w *schema.AvroType, t *types.Type) (avroRead, error) {
	read, err := r.compileValue(w, t)
	return func() row.Value {
		if r.in.Peek() == 'n' {
			r.in.Word("null")
			return row.Null
		}
		return read()
	}, err
}

func (r *connectReader) compileValue(w *schema.AvroType, t *types.Type) (avroRead, error) {
	switch {
	case isVariableDecimal(w) && t.IsNumeric():
		read, err := r.record(w, variableParts())
		return r.converted(read, variableConverter(t), r.in.Fail), err
	case w.Kind == "record" && t.Kind == types.KindStruct:
		return r.record(w, t)
	case w.Kind == "array" && t.Kind == types.KindArray:
		elem, err := r.compile(w.Items, t.Elem)
		return r.items('[', row.List, elem), err
	case w.Kind == "map" && t.Kind == types.KindMap:
		value, err := r.compile(w.Items, t.Elem)
		return r.items('{', mapOf, func() row.Value { return row.Borrow(r.in.Name()) }, value), err
	}
	convert, err := r.scalarConverter(w, t)
	read := r.converted(r.plain(w), convert, r.in.Fail)
	if avroDecimal(w) == nil || !t.IsNumeric() {
		return read, err
	}
	number := r.converted(r.numberText, func(text row.Value) (row.Value, error) { // decimal.format=NUMERIC
		v, scale, err := row.ParseDecimal(text.Str())
		if err != nil {
			return row.Null, err
		}
		return fitNumber(v, scale, t)
	}, r.in.Fail)
	return func() row.Value {
		if r.in.Peek() == '"' {
			return read()
		}
		return number()
	}, err
}

func (r *connectReader) numberText() row.Value {
	text, _, _ := r.in.Number()
	return row.Borrow(text)
}

// plain returns the function that reads a scalar without conversion.
func (r *connectReader) plain(w *schema.AvroType) avroRead {
	n := &jsonNode{t: avroScalar(&schema.AvroType{Kind: w.Kind}, false), keep: true}
	if w.Kind == "float" { // as in Avro
		return func() row.Value { return row.Double(float64(float32(r.in.value(n).Double()))) }
	}
	return func() row.Value { return r.in.value(n) }
}

// open consumes the start of an array or an object, and reports whether an element follows.
func (r *connectReader) open(opener byte) bool {
	if r.in.Peek() != opener {
		r.in.Malformed(string(opener))
		return false
	}
	return r.in.Open(opener + 2) // in ASCII, ] and } are two places after [ and {
}

// items reads an array or a map whose items consist of the given parts.
func (r *connectReader) items(opener byte, build func([]row.Value) row.Value, parts ...avroRead) avroRead {
	return func() row.Value {
		mark := len(r.stack)
		for more := r.open(opener); more; more = r.in.More(opener + 2) {
			for _, read := range parts {
				r.push(read())
			}
		}
		return build(r.pop(mark))
	}
}

func (r *connectReader) record(w *schema.AvroType, t *types.Type) (avroRead, error) {
	type member struct {
		index int
		read  avroRead
	}
	names, members := avroNames(w), map[string]member{}
	for _, f := range w.Fields {
		index := fieldFor(t, f.Name, names)
		if index < 0 {
			continue
		}
		read, err := r.compileField(f, t, index, r.compile)
		if err != nil {
			return nil, err
		}
		if read != nil && r.keeps(t, index) {
			members[f.Name] = member{index, read}
		}
	}
	return func() row.Value {
		cells := r.nulls(len(t.Fields))
		for more := r.open('{'); more; more = r.in.More('}') {
			m, ok := members[string(r.in.Name())]
			if ok {
				cells[m.index] = m.read()
			} else {
				r.in.Skip()
			}
		}
		return row.List(cells)
	}, nil
}
