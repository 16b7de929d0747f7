package ksqltest

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/types"
	"github.com/moldau/moldau/streams"
)

// Codec converts between the records of a case and the messages on the topic of a source.
type Codec struct {
	Source   *catalog.Source
	Registry format.Registry
	Inexact  bool // compare JSON fractions as doubles, not as decimals
}

// invalid is the panic value with which the conversions of this package report an error.
type invalid struct{ error }

func failf(format string, args ...any) { panic(invalid{fmt.Errorf(format, args...)}) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(invalid{err})
	}
	return v
}

func catch(err *error) {
	switch r := recover().(type) {
	case nil:
	case invalid:
		*err = r.error
	default:
		panic(r)
	}
}

func (c Codec) target(key bool) format.Target {
	if key {
		return format.Target{Spec: c.Source.Key, Columns: c.Source.Schema.With(types.RoleKey), Topic: c.Source.Topic, Key: true}
	}
	return format.Target{Spec: c.Source.Value, Columns: c.Source.Schema.With(types.RoleValue), Topic: c.Source.Topic}
}

func parseJSON(raw json.RawMessage) *tree.Value {
	if raw == nil {
		return null()
	}
	return must(tree.Parse(string(raw)))
}

// Encode returns the message for an input.
func (c Codec) Encode(r Record) (m streams.Message, err error) {
	defer catch(&err)
	m = streams.Message{Topic: r.Topic, Key: c.encode(parseJSON(r.Key), c.target(true)), Value: c.encode(parseJSON(r.Value), c.target(false))}
	if r.Timestamp != nil {
		m.Time = must(r.Timestamp.Int64())
	}
	if w := r.Window; w != nil {
		if c.Source.Window.Type == catalog.Session {
			m.Key = binary.BigEndian.AppendUint64(m.Key, uint64(w.End))
		}
		m.Key = binary.BigEndian.AppendUint64(m.Key, uint64(w.Start))
	}
	for _, h := range r.Headers {
		m.Headers = append(m.Headers, streams.Header{Key: h.Key, Value: h.Value})
	}
	return m, nil
}

// plainNumber writes a number as ksqlDB's runner does, without an exponent.
func plainNumber(text string) string {
	d, _ := parseDecimal(text)
	return d.String()
}

func (c Codec) encode(v *tree.Value, t format.Target) []byte {
	if v.Kind == tree.Null {
		return nil
	}
	switch t.Spec.Name {
	case format.None:
		return nil
	case format.Delimited:
		return []byte(v.Text)
	case format.Kafka:
		return encodeKafka(v, t.Columns)
	case format.JSON:
		return v.Append(nil, plainNumber)
	case format.ProtobufNoSR:
		return encodeProto(v, must(t.Schema()), "", false)
	}
	s := must(c.Registry.Latest(format.Subject(t.Topic, t.Key)))
	header := binary.BigEndian.AppendUint32([]byte{0}, uint32(s.ID))
	switch t.Spec.Name {
	case format.Avro:
		return append(header, encodeAvro(v, s)...)
	case format.Protobuf:
		return append(header, encodeProto(v, s, t.Spec.FullName, true)...)
	}
	converted := toJSONSchema(v, must(tree.Parse(s.Text)))
	return converted.Append(header, plainNumber)
}

func kafkaKind(columns []types.Column) types.Kind {
	if len(columns) == 0 {
		return types.KindString
	}
	return columns[0].Type.Kind
}

func encodeKafka(v *tree.Value, columns []types.Column) []byte {
	switch kafkaKind(columns) {
	case types.KindInt:
		return binary.BigEndian.AppendUint32(nil, uint32(must(strconv.ParseInt(v.Text, 10, 32))))
	case types.KindBigInt:
		return binary.BigEndian.AppendUint64(nil, uint64(must(strconv.ParseInt(v.Text, 10, 64))))
	case types.KindDouble:
		return binary.BigEndian.AppendUint64(nil, math.Float64bits(must(strconv.ParseFloat(v.Text, 64))))
	}
	return []byte(v.Text)
}

func decodeKafka(data []byte, columns []types.Column) any {
	switch kind := kafkaKind(columns); {
	case kind == types.KindString, kind == types.KindBytes:
		return string(data)
	case kind == types.KindInt && len(data) == 4:
		return int64(int32(binary.BigEndian.Uint32(data)))
	case kind == types.KindBigInt && len(data) == 8:
		return int64(binary.BigEndian.Uint64(data))
	case kind == types.KindDouble && len(data) == 8:
		d, _ := parseDecimal(tree.FormatDouble(math.Float64frombits(binary.BigEndian.Uint64(data)), 64))
		return d
	}
	failf("%d bytes do not have the column's type in the KAFKA format", len(data))
	return nil
}

func (c Codec) decode(data []byte, t format.Target) any {
	if data == nil {
		return nil
	}
	switch t.Spec.Name {
	case format.None, format.Delimited:
		return string(data)
	case format.Kafka:
		return decodeKafka(data, t.Columns)
	case format.JSON:
		return fromJSON(parseJSON(data), c.Inexact)
	case format.ProtobufNoSR:
		return withoutEmptyBytes(decodeProto(data, must(t.Schema()), false))
	}
	if len(data) < 5 || data[0] != 0 {
		failf("%q does not start with a schema id", data)
	}
	s := must(c.Registry.ByID(int(binary.BigEndian.Uint32(data[1:]))))
	switch t.Spec.Name {
	case format.Avro:
		return withoutEmptyBytes(decodeAvro(data[5:], s))
	case format.Protobuf:
		return withoutEmptyBytes(decodeProto(data[5:], s, true))
	}
	return withoutEmptyBytes(fromJSONSchema(parseJSON(data[5:]), must(tree.Parse(s.Text))))
}

// withoutEmptyBytes replaces empty top-level BYTES with null. ksqlDB's runner does the same, so
// the cases expect null.
func withoutEmptyBytes(v any) any {
	fields, _ := v.(map[string]any)
	for name, field := range fields {
		if b, ok := field.([]byte); ok && len(b) == 0 {
			fields[name] = nil
		}
	}
	return v
}

// splitWindow separates the window from a key.
func (c Codec) splitWindow(key []byte) ([]byte, *Window) {
	if key == nil || c.Source.Window.Type == catalog.NoWindow {
		return key, nil
	}
	last := func() int64 {
		if len(key) < 8 {
			failf("the key has no window")
		}
		n := int64(binary.BigEndian.Uint64(key[len(key)-8:]))
		key = key[:len(key)-8]
		return n
	}
	w := &Window{Start: last(), Type: "time"}
	if w.End = w.Start + c.Source.Window.SizeMs; c.Source.Window.Type == catalog.Session {
		w.End, w.Type = last(), "session"
	}
	return key, w
}

// describe returns a message in the notation of the cases.
func (c Codec) describe(m streams.Message) (text string, err error) {
	defer catch(&err)
	key, window := c.splitWindow(m.Key)
	return describe(c.decode(key, c.target(true)), c.decode(m.Value, c.target(false)), window, m.Time, m.Headers), nil
}

func describe(key, value any, window *Window, time, headers any) string {
	text, err := json.Marshal(struct{ Key, Window, Value, Timestamp, Headers any }{key, window, value, time, headers})
	if err != nil {
		return fmt.Sprint(key, window, value, time, headers)
	}
	return string(text)
}

// Compare returns an error unless the messages are the expected records. With anyTimeForZero, an
// expected timestamp of 0 matches all times.
func (c Codec) Compare(got []streams.Message, want []Record, anyTimeForZero bool) error {
	var problem error
	for i := 0; i < min(len(got), len(want)) && problem == nil; i++ {
		if w := want[i]; anyTimeForZero && w.Timestamp != nil && *w.Timestamp == "0" {
			want = slices.Clone(want)
			want[i].Timestamp = nil
		}
		if err := c.compare(got[i], want[i]); err != nil {
			problem = fmt.Errorf("record %d: %w", i, err)
		}
	}
	if len(got) != len(want) {
		problem = errors.Join(fmt.Errorf("got %d records, want %d", len(got), len(want)), problem)
	}
	if problem == nil {
		return nil
	}
	var listing bytes.Buffer
	for i := range max(len(got), len(want)) {
		if i < len(got) && (i >= len(want) || c.compare(got[i], want[i]) != nil) {
			text, err := c.describe(got[i])
			if err != nil {
				text = err.Error()
			}
			fmt.Fprintf(&listing, "\n%d: got  %s", i, text)
		}
		if i < len(want) && (i >= len(got) || c.compare(got[i], want[i]) != nil) {
			fmt.Fprintf(&listing, "\n%d: want %s", i, describe(want[i].Key, want[i].Value, want[i].Window, want[i].Timestamp, want[i].Headers))
		}
	}
	return fmt.Errorf("topic %s: %w%s", c.Source.Topic, problem, &listing)
}

func (c Codec) compare(got streams.Message, want Record) (err error) {
	defer catch(&err)
	key, window := c.splitWindow(got.Key)
	sameHeaders := len(got.Headers) == len(want.Headers)
	for i := 0; sameHeaders && i < len(got.Headers); i++ {
		g, w := got.Headers[i], want.Headers[i]
		sameHeaders = g.Key == w.Key && bytes.Equal(g.Value, w.Value) && (g.Value == nil) == (w.Value == nil)
	}
	switch w := want.Window; {
	case !matches(c.decode(key, c.target(true)), parseJSON(want.Key)):
		return errors.New("the key differs")
	case (window == nil) != (w == nil), w != nil && (window.Start != w.Start || window.End != w.End || window.session() != w.session()):
		return errors.New("the window differs")
	case !matches(c.decode(got.Value, c.target(false)), parseJSON(want.Value)):
		return errors.New("the value differs")
	case want.Timestamp != nil && must(want.Timestamp.Int64()) != got.Time:
		return errors.New("the timestamp differs")
	case !sameHeaders:
		return errors.New("the headers differ")
	}
	return nil
}
