package worker

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/sdk"
)

func polledOf(lengths ...int) (f polled) {
	for partition, n := range lengths {
		var records []*kgo.Record
		for offset := range n {
			records = append(records, &kgo.Record{Topic: "t", Partition: int32(partition), Offset: int64(offset),
				Value: fmt.Append(nil, offset)})
		}
		for response := range slices.Chunk(records, 12) {
			f.add(kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: "t",
				Partitions: []kgo.FetchPartition{{Records: response}}}}}})
		}
	}
	return f
}

// Batches and their lanes must deliver each record once, in order, and with its partition in one lane.
func TestBatchesAndLanes(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		lengths := make([]int, 1+random.IntN(8))
		for i := range lengths {
			lengths[i] = 1 + random.IntN(40)
		}
		f, next, size, lanesMax := polledOf(lengths...), make([]int, len(lengths)), 1+random.IntN(60), 1+random.IntN(5)
		for !f.empty() {
			var whole lane
			for _, p := range f.take(size, lanesMax) {
				whole.raw = append(whole.raw, p.Records...)
			}
			for i, raw := range whole.raw {
				if random.IntN(4) > 0 {
					whole.records, whole.origins = append(whole.records, sdk.Record{Origin: raw}),
						append(whole.origins, i)
				}
			}
			lanes, owners, records := whole.split(lanesMax), map[int32]int{}, 0
			for i, l := range lanes {
				for _, raw := range l.raw {
					if owner, ok := owners[raw.Partition]; (ok && owner != i) ||
						int(raw.Offset) != next[raw.Partition] {
						t.Fatalf("seed %d: lane %d has offset %d of partition %d", seed, i, raw.Offset, raw.Partition)
					}
					owners[raw.Partition] = i
					next[raw.Partition]++
				}
				for j, r := range l.records {
					records++
					if r.Origin != l.raw[l.origins[j]] {
						t.Fatalf("seed %d: a record of lane %d has another origin", seed, i)
					}
				}
			}
			if len(whole.raw) > size || len(lanes) > lanesMax || records != len(whole.records) {
				t.Fatalf("seed %d: %d of %d records in %d lanes", seed, records, len(whole.raw), len(lanes))
			}
		}
		if !slices.Equal(next, lengths) {
			t.Fatalf("seed %d: delivered %v of %v", seed, next, lengths)
		}
	}
}

func TestFetchSize(t *testing.T) {
	const batch = 5000
	for name, c := range map[string]struct {
		start, want   int32
		wait, writing time.Duration
		backlog       int
	}{
		"distant brokers":    {fetchBytesMin, fetchBytesMax, 30 * time.Millisecond, time.Millisecond, 10 * batch},
		"large records":      {fetchBytesMin, fetchBytesMax, 0, 100 * time.Millisecond, batch / 5},
		"near brokers":       {fetchBytesMin, fetchBytesMin, time.Millisecond, 100 * time.Millisecond, 10 * batch},
		"no backlog":         {fetchBytesMin, fetchBytesMin, 500 * time.Millisecond, time.Millisecond, 0},
		"a slow sink":        {fetchBytesMax, fetchBytesMin, 0, time.Minute, batch},
		"a size that is set": {0, 0, 30 * time.Millisecond, time.Millisecond, batch},
	} {
		f, now := fetchSize{bytes: c.start, least: fetchBytesMin}, clock.Mono(0)
		for range 10 {
			f.adapt(now, now.Add(c.wait), c.backlog, batch, 1)
			now = now.Add(c.wait + c.writing)
		}
		if f.bytes != c.want {
			t.Errorf("%s: got %d bytes, want %d", name, f.bytes, c.want)
		}
	}
}

type countingConverter struct {
	convert.Converter
	reads *int
}

func (c countingConverter) Read(_ context.Context, _ string, value []byte) (sdk.Data, error) {
	*c.reads++
	return sdk.Data{Value: string(value)}, nil
}

type funcSink struct {
	sdk.SinkTask
	put func([]sdk.Record)
}

func (s funcSink) Put(_ context.Context, records []sdk.Record) error { s.put(records); return nil }

// The next batch is decoded while the sink writes, and no record is decoded twice.
func TestDecodingOverlapsWriting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plan, wrong := NewPlan(Connectors{{Name: "s", Kind: sdk.Sink}}, nil,
			map[string]string{"name": "a", "connector.class": "s", "topics": "t"})
		if len(wrong) > 0 {
			t.Fatal(wrong)
		}
		task, err := (&run{Worker: New(Config{}, Edges{Clock: sysclock.New(), Moved: func(TaskID, int) {}}),
			log: slog.New(slog.DiscardHandler)}).newTask(plan)
		if err != nil {
			t.Fatal(err)
		}
		var reads int
		var got []string
		task.topics["t"], task.value = true, countingConverter{reads: &reads}
		s := newSinkRun(task)
		s.polled, s.batch = polledOf(6), 2
		s.to = funcSink{put: func(records []sdk.Record) {
			synctest.Wait()
			got = append(got, fmt.Sprint(records[0].Value.Value, ",", records[1].Value.Value, " after ", reads))
		}}
		for !s.polled.empty() {
			if err := s.put(t.Context(), s.polled.take(s.batch, 1)[0].Records); err != nil {
				t.Fatal(err)
			}
		}
		if want := []string{"0,1 after 4", "2,3 after 6", "4,5 after 6"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
