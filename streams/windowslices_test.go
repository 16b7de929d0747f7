package streams_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// TestSlicesOfManyWindows closes hundreds of windows at once, and then a few at a time. The results must equal
// those of ordinary windows. At once, the merges must not grow with the size of the windows.
func TestSlicesOfManyWindows(t *testing.T) {
	const records = 400
	run := func(w streams.Windows) (results []string, merges int) {
		b := streams.New("app")
		windows := streams.AggregateWindows(streams.From(b, "in", text{}, text{}).Group().Windowed(w), "texts", streams.Fold[string, string, string]{
			Add: func(_, v, all string) string { return all + v },
			Merge: func(_, earlier, later string) string {
				merges++
				return earlier + later
			},
		})
		windows.ToStream().Peek(func(r streams.Record[streams.Windowed[string], string]) {
			results = append(results, fmt.Sprint(r.Key.Start.Unix(), " ", r.Key.Key, " ", r.Value, " ", r.Time.Unix()))
		})
		random, now := rand.New(rand.NewPCG(1, 2)), 0
		in := streamstest.Input(streamstest.New(t, build(t, b)), "in", text{}, text{})
		for i := range records {
			now += []int{0, 1, 1, 1, 2, 3}[random.IntN(6)]
			if i%100 == 99 {
				now += i / 3
			}
			in.SendBytes([]byte{"aaaaaaabbbbc"[random.IntN(12)]}, fmt.Append(nil, i, ","), at(now))
		}
		in.SendBytes([]byte("end"), []byte("end"), at(1_000_000))
		slices.Sort(results)
		return results, merges
	}
	for _, grace := range []time.Duration{time.Hour, 0} {
		w := streams.Hopping(time.Minute, time.Second).Grace(grace).Suppress()
		want, _ := run(w)
		got, merges := run(w.Sliced())
		if len(want) < records || !slices.Equal(got, want) {
			t.Errorf("grace %v: %d results differ from the %d expected ones", grace, len(got), len(want))
		}
		if grace > 0 && merges > 3*records+len(want) {
			t.Errorf("%d windows of %d records took %d merges", len(want), records, merges)
		}
	}
}
