package streams_test

import (
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

func pairOf(l, r *int64) int64 {
	n := int64(0)
	if l != nil {
		n = 100 * *l
	}
	if r != nil {
		n += *r
	}
	return n
}

// TestPromptStreamJoins checks when an outer join emits its unmatched records.
func TestPromptStreamJoins(t *testing.T) {
	within := streams.Within(10 * time.Second)
	for name, c := range map[string]struct {
		window streams.JoinWindow
		want   string
	}{
		"eager":      {within.Grace(time.Hour).Eager(), "a=100@1 a=102@5 b=3@6 a=9@7 c=400@17 d=500@19 d=6@30"},
		"with grace": {within.Grace(time.Second), "a=102@5 b=3@6 a=9@7 c=400@17"},
	} {
		t.Run(name, func(t *testing.T) {
			b := streams.New("app").LikeKafkaStreams().WithoutWatermarks() // one input advances the time
			l, r := streams.From(b, "l", text{}, number{}), streams.From(b, "r", text{}, number{})
			streams.JoinStreamsIf(l, r, "j", c.window, streams.Outer(pairOf), func(_, r int64) bool { return r != 9 }).To("out")
			d := streamstest.New(t, build(t, b))
			left, right := streamstest.Input(d, "l", text{}, number{}), streamstest.Input(d, "r", text{}, number{})
			left.Send("a", 1, at(1))
			right.Send("a", 2, at(5))
			right.Send("b", 3, at(6))
			right.Send("a", 9, at(7))
			d.Restart()
			left.Send("c", 4, at(17))
			left.Send("d", 5, at(19))
			right.Send("d", 6, at(30))
			expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), c.want)
		})
	}
}

func TestLikeKafkaStreamsRepeatsDeletions(t *testing.T) {
	for like, want := range map[bool]string{false: "k=102@2 k=-@3", true: "k=102@2 k=-@3 k=-@4 k=-@5"} {
		b := streams.New("app")
		if like {
			b.LikeKafkaStreams()
		}
		l := streams.MapRows(streams.TableFrom(b, "l", text{}, number{}), func(_ string, v int64) int64 { return 100 * v })
		r := streams.TableFrom(b, "r", text{}, number{})
		joined := streams.JoinForeign(l, r, "j", func(k string, _ int64) (string, bool) { return k, true }, streams.Inner(func(l, r int64) int64 { return l + r }))
		joined.To("out")
		d := streamstest.New(t, build(t, b))
		left, right := streamstest.Input(d, "l", text{}, number{}), streamstest.Input(d, "r", text{}, number{})
		left.Send("k", 1, at(1))
		right.Send("k", 2, at(2))
		right.Delete("k", at(3))
		left.Send("k", 3, at(4))
		left.Delete("k", at(5))
		expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), want)
	}
}

// TestTransform counts the records of the last 10 seconds in an expiring store.
func TestTransform(t *testing.T) {
	type item = streams.Item[string, int64]
	b := streams.New("app")
	store := streams.RawStore{Name: "recent", Expiring: true}
	streams.Transform(streams.From(b, "in", text{}, number{}), func(task streams.Task, emit func(item)) func(item) {
		state := task.Open(store)
		return func(it item) {
			state.Put(streams.TimedKey([]byte(it.Key), it.Time), []byte{1})
			state.Expire(it.Time - 10_000)
			it.Value = 100 * task.Origin().Offset
			for range state.Prefixed([]byte(it.Key)) {
				it.Value++
			}
			it.NoKey = it.Time == at(12).UnixMilli()
			emit(it)
		}
	}, store).Group().Reduce("last", func(_, v int64) int64 { return v }).To("out")
	topology := build(t, b)
	if strings.Contains(topology.String(), "repartition") {
		t.Errorf("Transform caused a repartition topic:\n%s", topology)
	}
	d := streamstest.New(t, topology)
	for _, seconds := range []int{1, 5, 12, 16} {
		streamstest.Input(d, "in", text{}, number{}).Send("k", 0, at(seconds))
		d.Restart()
	}
	expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), "k=1@1 k=102@5 k=302@16")
}
