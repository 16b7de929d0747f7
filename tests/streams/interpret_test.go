package streams

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// The keys are byte slices, so that functions can return a null key.
type (
	stream = streams.Stream[[]byte, int64]
	table  = streams.Table[[]byte, int64]
	record = streams.Record[[]byte, int64]
)

func ms(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

func keyOf(n int64) []byte { return fmt.Append(nil, "k", n%keysPerProgram) }

// keyOrNull returns null for some values.
func keyOrNull(v, modulus int64) []byte {
	if v%7 == 0 {
		return nil
	}
	return keyOf(v % modulus)
}

// mix combines two values in a way that depends on their order.
func mix(a, b int64) int64 { return (3*a + b) % 1000 }

// joiner returns an inner (0), left (1) or outer (2) join.
func joiner(kind int64) streams.Joiner[int64, int64, int64] {
	both := func(a, b *int64) int64 {
		switch {
		case a == nil:
			return 2000 + *b
		case b == nil:
			return 1000 + *a
		}
		return mix(*a, *b)
	}
	return []streams.Joiner[int64, int64, int64]{
		streams.Inner(mix), streams.Left(func(a int64, b *int64) int64 { return both(&a, b) }), streams.Outer(both),
	}[kind]
}

func process(s stream, name string, f func(*streams.Context[[]byte, int64], record)) stream {
	return streams.Process(s, name, func(c *streams.Context[[]byte, int64]) func(record) error {
		return func(r record) error { f(c, r); return nil }
	})
}

// windowed sums the values in windows, and appends the window to each key.
func windowed(s stream, name string, w streams.Windows, o operator) stream {
	if w = w.Grace(ms(o.b)); o.c%2 == 1 {
		w = w.Suppress()
	}
	sums := streams.ReduceWindows(s.Group().Windowed(w), name, func(a, b int64) int64 { return a + b })
	return streams.SelectKey(sums.ToStream(), func(w streams.Windowed[[]byte], _ int64) []byte {
		return fmt.Appendf(nil, "%s[%d,%d]", w.Key, w.Start.UnixMilli(), w.End.UnixMilli())
	})
}

// topology builds the operators of a program.
func (p *program) topology() (*streams.Topology, error) {
	b := streams.New("generated").WithoutWatermarks()
	streams.Use(b, streams.JSON[[]int64]{})
	all := make([]any, len(p.operators))
	for i, o := range p.operators {
		var left, right any
		if o.left >= 0 {
			left = all[o.left]
		}
		if o.right >= 0 {
			right = all[o.right]
		}
		all[i] = o.build(b, i, left, right)
		switch result := all[i].(type) {
		case stream:
			result.To(fmt.Sprint("out", i))
		case table:
			if o.name != "versioned" {
				result.To(fmt.Sprint("out", i))
			}
		}
	}
	return b.Build()
}

func (o operator) build(b *streams.Builder, index int, left, right any) any {
	name, topic := fmt.Sprint("op", index), fmt.Sprint("in", index)
	s, _ := left.(stream)
	t, _ := left.(table)
	keep := func(_ []byte, v int64) bool { return v%o.a != 1 }
	scale := func(v int64) int64 { return mix(v, o.a) }
	regroup := func(_ []byte, v int64) ([]byte, int64) { return keyOrNull(v, o.a), v }
	switch o.name {
	case "stream", "orderedStream", "closer":
		return streams.From(b, topic, streams.Bytes{}, streams.Int64{})
	case "table":
		return streams.TableFrom(b, topic, streams.Bytes{}, streams.Int64{})
	case "versioned":
		return streams.VersionedTableFrom(b, topic, streams.Bytes{}, streams.Int64{}, time.Hour)
	case "global":
		return streams.GlobalFrom(b, topic, streams.Bytes{}, streams.Int64{})
	case "filter":
		return s.Filter(keep)
	case "mapValues":
		return streams.MapValues(s, scale)
	case "flatMapValues":
		return streams.FlatMapValues(s, func(v int64, yield func(int64)) {
			for i := range v % 3 {
				yield(v + i)
			}
		})
	case "selectKey":
		return streams.SelectKey(s, func(_ []byte, v int64) []byte { return keyOrNull(v, o.a) })
	case "map":
		return streams.Map(s, func(_ []byte, v int64) ([]byte, int64) { return keyOrNull(v, o.a), scale(v) })
	case "addHeader":
		return process(s, name, func(c *streams.Context[[]byte, int64], r record) {
			r.Headers = append(r.Headers, streams.Header{Key: name, Value: fmt.Append(nil, r.Value)})
			c.ForwardRecord(r)
		})
	case "editHeader":
		return s.Peek(func(r record) {
			if len(r.Headers) > 0 {
				r.Headers[0].Value[0] = 'x'
			}
		})
	case "repartition":
		return s.Repartition(name, 0).Keyed() // Java usually drops null keys here
	case "merge":
		return s.Merge(right.(stream))
	case "toTable":
		return s.ToTable(name)
	case "count":
		return s.Group().Count(name)
	case "reduce":
		return s.Group().Reduce(name, mix)
	case "aggregateInPlace":
		return streams.MapTable(streams.Aggregate(s.Group(), name, streams.Fold[[]byte, int64, []int64]{
			Init: func() []int64 { return []int64{o.a} },
			Add:  func(_ []byte, v int64, a []int64) []int64 { a[0] = mix(a[0], v); return a },
		}), func(a []int64) int64 { return a[0] })
	case "cogroup":
		return streams.Aggregate(streams.Cogroup(
			streams.Part(s.Group(), name+"a", func(_ []byte, v, a int64) int64 { return mix(a, v) }),
			streams.Part(right.(stream).Group(), name+"b", func(_ []byte, v, a int64) int64 { return mix(v, a) }),
		), name, streams.Steps[[]byte, int64](nil, nil))
	case "hopping":
		return windowed(s, name, streams.Hopping(ms(o.a), ms(o.a/(1+o.c/2))), o)
	case "sessions":
		return windowed(s.Merge(right.(stream)), name, streams.Sessions(ms(o.a/2)), o)
	case "sliding": // Java undercounts records that are older than the grace period
		latest := int64(0)
		punctual := process(s.Keyed().Present(), name+"-punctual", func(c *streams.Context[[]byte, int64], r record) {
			if latest = max(latest, r.Time.UnixMilli()); r.Time.UnixMilli() >= latest-o.b {
				c.ForwardRecord(r)
			}
		})
		return windowed(punctual.Merge(right.(stream)), name, streams.Sliding(ms(o.a)), o)
	case "joinTable", "joinVersioned":
		return streams.JoinTable(s, name, right.(table), joiner(o.c))
	case "joinGlobal":
		return streams.JoinGlobal(s, right.(streams.Global[[]byte, int64]), func(_ []byte, v int64) []byte { return keyOrNull(v, keysPerProgram) }, joiner(o.c))
	case "joinStreams":
		return streams.JoinStreams(s, right.(stream), name, streams.Between(ms(o.a), ms(o.b)).Grace(time.Hour), joiner(0))
	case "outerJoinStreams":
		return streams.JoinStreams(s, right.(stream), name, streams.Between(ms(o.a), ms(o.b)), joiner(o.c))
	case "filterTable":
		return t.Filter(keep)
	case "mapTable":
		return streams.MapTable(t, scale)
	case "toStream":
		return t.ToStream()
	case "groupCount":
		return streams.GroupTable(t, regroup).Count(name)
	case "groupSum":
		return streams.Aggregate(streams.GroupTable(t, regroup), name, streams.Fold[[]byte, int64, int64]{
			Add:    func(_ []byte, v, sum int64) int64 { return sum + v },
			Remove: func(_ []byte, v, sum int64) int64 { return sum - v },
		})
	case "joinTables":
		return streams.JoinTables(t, right.(table), joiner(o.c))
	case "joinForeign":
		return streams.JoinForeign(t, right.(table), name, func(_ []byte, v int64) ([]byte, bool) { return keyOrNull(v, keysPerProgram), true }, joiner(o.c))
	}
	panic("unknown operator " + o.name)
}

// run returns the results of each operator, in the format of Interpreter.java.
func (p *program) run(t *testing.T) [][]result {
	topology, err := p.topology()
	if err != nil {
		t.Fatal(err)
	}
	d := streamstest.New(t, topology)
	results := make([][]result, len(p.operators))
	var outputs []*streamstest.Out[[]byte, int64]
	for i := range p.operators {
		outputs = append(outputs, streamstest.Output(d, fmt.Sprint("out", i), streams.Bytes{}, streams.Int64{}))
	}
	for step, in := range p.inputs {
		var key, value []byte
		if in.key != "-" {
			key = []byte(in.key)
		}
		if n, err := strconv.ParseInt(in.value, 10, 64); err == nil {
			value, _ = streams.Int64{}.Encode(n)
		}
		streamstest.Input(d, in.topic, streams.Bytes{}, streams.Int64{}).WithHeaders(parseHeaders(in.headers)...).SendBytes(key, value, time.UnixMilli(in.time))
		for i, out := range outputs {
			for _, r := range out.Read() {
				one := result{step, string(r.Key), fmt.Sprint(r.Value), r.Time.UnixMilli(), formatHeaders(r.Headers)}
				if r.NoKey {
					one.key = "-"
				}
				if r.Null {
					one.value = "-"
				}
				results[i] = append(results[i], one)
			}
		}
	}
	return results
}

func parseHeaders(text string) (headers []streams.Header) {
	if text == "-" {
		return nil
	}
	for field := range strings.SplitSeq(text, ",") {
		key, value, ok := strings.Cut(field, "=")
		h := streams.Header{Key: key}
		if ok {
			h.Value = []byte(value)
		}
		headers = append(headers, h)
	}
	return headers
}

func formatHeaders(headers []streams.Header) string {
	if len(headers) == 0 {
		return "-"
	}
	var fields []string
	for _, h := range headers {
		if h.Value != nil {
			h.Key += "=" + string(h.Value)
		}
		fields = append(fields, h.Key)
	}
	return strings.Join(fields, ",")
}
