package streams_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

const waitingChangelog = "app-join-waiting-changelog"

// waitingJoin joins a repartitioned stream with a table. The join of the value "bad" fails.
func waitingJoin(t *testing.T, segmented bool, options ...streamstest.Option) *streamstest.Driver {
	b := streams.New("app").UseWatermarks(streams.Watermarks{Segmented: segmented})
	in := streams.From(b, "stream", text{}, text{}).RepartitionPacked("moved", 0)
	streams.JoinTable(in, "join", streams.TableFrom(b, "table", text{}, text{}), streams.Left(func(l string, r *string) string {
		failOn("bad")(l)
		if r == nil {
			return l
		}
		return l + "=" + *r
	})).To("out")
	return streamstest.New(t, build(t, b), append(options, streamstest.OnFailure(toDeadLetters))...)
}

// sendWaiting writes backlogs in timestamp order. The updates of the table within a backlog release its stream
// in many steps. Some records share their time, and some are large enough to fill segments.
func sendWaiting(d *streamstest.Driver) {
	rng, ms := rand.New(rand.NewPCG(1, 1)), int64(1000)
	for backlog := range 4 {
		d.Backlog(func() {
			for i := range 100 {
				ms += []int64{0, 0, 1, 7, 30}[rng.IntN(5)]
				key, value := [][]byte{nil, {}, []byte("a"), []byte("b"), []byte("c")}[rng.IntN(5)], fmt.Sprint(backlog, ".", i)
				switch i % 20 {
				case 0, 7, 14:
					ms++ // an update precedes all records with its time
					streamstest.Input(d, "table", text{}, text{}).Send(string(key), value, time.UnixMilli(ms))
				case 3, 4:
					value += strings.Repeat(" ", 40<<10)
				case 5:
					value = "bad"
				case 6:
					value = ""
				}
				headers := slices.Repeat([]streams.Header{header("h", fmt.Sprint(backlog, ".", i))}, 1+i%2)
				streamstest.Input(d, "stream", text{}, text{}).WithHeaders(headers...).SendBytes(key, []byte(value), time.UnixMilli(ms))
			}
		})
		d.Restart()
		ms++
	}
}

// runWaiting returns the results and the dead letters.
func runWaiting(t *testing.T, segmented bool, options ...streamstest.Option) (results []string) {
	d := waitingJoin(t, segmented, options...)
	sendWaiting(d)
	for _, topic := range []string{"out", "dead-letters"} {
		for _, r := range streamstest.Output(d, topic, text{}, text{}).Read() {
			value := strings.ReplaceAll(r.Value, strings.Repeat(" ", 40<<10), "+")
			results = append(results, fmt.Sprintf("%s %d %q %t %q %s", topic, r.Time.UnixMilli(), r.Key, r.NoKey, value, r.Headers[0].Value))
		}
	}
	return results
}

func TestWaitingSegmentsChangeNoResult(t *testing.T) {
	want := runWaiting(t, false)
	if len(want) != 400 {
		t.Fatalf("got %d results", len(want))
	}
	got := runWaiting(t, true)
	if !slices.Equal(got, want) {
		t.Errorf("got\n%q\nwant\n%q", got, want)
	}
	slices.Sort(want)
	for seed := range uint64(9) {
		got = runWaiting(t, true, streamstest.Partitions(1+int(seed%3)), streamstest.Faults(seed))
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("seed %d: got %d results instead of %d, or other results", seed, len(got), len(want))
		}
	}
}

// TestWaitingRecordsAtLeastOnce interrupts commits without transactions. A repeated record can see a later row, but
// its right result must exist.
func TestWaitingRecordsAtLeastOnce(t *testing.T) {
	want := runWaiting(t, false)
	for seed := range uint64(8) {
		got := runWaiting(t, seed%2 == 0, streamstest.Partitions(1+int(seed%3)), streamstest.Faults(seed), streamstest.AtLeastOnce())
		missing := slices.IndexFunc(want, func(result string) bool { return !slices.Contains(got, result) })
		if missing >= 0 {
			t.Errorf("seed %d: %s is missing", seed, want[missing])
		}
	}
}

// TestWaitingSegmentsAreFewAndExpire uses faults for their frequent commits. The last record ends its span.
func TestWaitingSegmentsAreFewAndExpire(t *testing.T) {
	const records, recordsPerMs = 3000, 10
	for seed := range uint64(6) {
		d := waitingJoin(t, true, streamstest.Faults(seed))
		d.Backlog(func() {
			for i := range records {
				streamstest.Input(d, "stream", text{}, text{}).Send(fmt.Sprint(i), "v", time.UnixMilli(int64(i/recordsPerMs)))
			}
		})
		streamstest.Input(d, "stream", text{}, text{}).Send("last", "v", time.UnixMilli(10_099))
		d.Commit()
		if results := streamstest.Output(d, "out", text{}, text{}).Read(); len(results) != records+1 {
			t.Fatalf("seed %d: got %d results", seed, len(results))
		}
		logged, stored := streamstest.Output(d, waitingChangelog, text{}, text{}).Read(), map[string]bool{}
		for _, r := range logged {
			stored[r.Key] = true
			if r.Null {
				delete(stored, r.Key)
			}
		}
		if len(logged) == 0 || len(logged) > records/10 || len(stored) > 0 {
			t.Errorf("seed %d: the changelog has %d records, and %d of them remain", seed, len(logged), len(stored))
		}
	}
}
