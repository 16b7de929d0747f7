package sdktest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// Bench is a test harness that runs the tasks of one connector.
type Bench struct {
	T         *testing.T
	Connector *sdk.Connector
	Config    map[string]string
	// Offsets holds the stored offsets, keyed by sdk.PartitionKey. A killed task resumes from them.
	Offsets map[string]map[string]any
	// Change, if set, is called once halfway through the kills of KillSource, while the task is
	// down. It changes the data that the source reads, such as the columns of a table.
	Change func()
	// Keep, if set, is the maximum number of records of a batch that survive a kill in KillSource.
	// By default, the entire batch may survive.
	Keep int
	// Rejected holds the errors of the records that a task rejected.
	Rejected []error
	// Strict makes a rejected record fail the task, as errors.tolerance=none does.
	Strict bool

	observed observer
}

// New returns a Bench for a connector. The configuration must be valid.
func New(t *testing.T, c *sdk.Connector, config map[string]string) *Bench {
	t.Helper()
	b := &Bench{T: t, Connector: c, Config: config, Offsets: map[string]map[string]any{}}
	checked, wrong := sdk.NewConfig(c.Config, config)
	if len(wrong) == 0 && c.Check != nil {
		wrong = c.Check(t.Context(), checked)
	}
	if len(wrong) > 0 {
		t.Fatalf("%s: %s", wrong[0].Key, wrong[0].Text)
	}
	return b
}

func (b *Bench) task() *sdk.Task {
	b.observed.forgetProblems()
	config, _ := sdk.NewConfig(b.Connector.Config, b.Config)
	log := slog.DiscardHandler
	if testing.Verbose() {
		log = slog.NewTextHandler(os.Stderr, nil)
	}
	return &sdk.Task{
		Connector: "test", Config: config, Logger: slog.New(log), Now: time.Now, Observer: &b.observed,
		Sleep: func(ctx context.Context, d time.Duration) bool {
			select {
			case <-ctx.Done():
				return false
			case <-time.After(min(d, 20*time.Millisecond)): // tests need not wait
				return true
			}
		},
		Offset: func(p map[string]any) map[string]any { return b.Offsets[sdk.PartitionKey(p)] },
		Offsets: func() (all []sdk.Offset) {
			for _, key := range sdk.SortedKeys(b.Offsets) {
				partition, _ := sdk.ParseJSON([]byte(key)) // written by PartitionKey
				all = append(all, sdk.Offset{Partition: partition.(map[string]any), Offset: b.Offsets[key]})
			}
			return all
		},
		Reject: func(_ context.Context, r sdk.Record, reason error) error {
			if b.Strict {
				return reason
			}
			b.Rejected = append(b.Rejected, fmt.Errorf("record %d: %w", r.Offset, reason))
			return nil
		},
	}
}

// Store stores the offset of a record as JSON, as the worker would.
func (b *Bench) Store(r *sdk.Record) {
	if r.SourcePartition == nil {
		return
	}
	if r.SourceOffset == nil {
		delete(b.Offsets, sdk.PartitionKey(r.SourcePartition))
		return
	}
	text, err := json.Marshal(r.SourceOffset)
	if err != nil {
		b.T.Fatal(err)
	}
	value, err := sdk.ParseJSON(text)
	if err != nil {
		b.T.Fatal(err)
	}
	b.Offsets[sdk.PartitionKey(r.SourcePartition)] = value.(map[string]any)
}

// idleTimeout is how long a source may return nothing while more records are expected.
const idleTimeout = 60 * time.Second

// Source is a running source task.
type Source struct {
	*Bench
	Task sdk.SourceTask
}

// Open starts a task from the stored offsets.
func (b *Bench) Open() *Source {
	b.T.Helper()
	s, err := b.TryOpen()
	if err != nil {
		b.T.Fatal(err)
	}
	return s
}

// TryOpen is like Open, but returns the error if the task cannot start.
func (b *Bench) TryOpen() (*Source, error) {
	task, err := b.Connector.OpenSource(b.T.Context(), b.task())
	return &Source{b, task}, err
}

// poll returns the next records. It stores offsets that have no record immediately.
func (s *Source) poll() []sdk.Record {
	s.T.Helper()
	records, err := s.Task.Poll(s.T.Context())
	if err != nil {
		s.T.Fatal(err)
	}
	return slices.DeleteFunc(records, func(r sdk.Record) bool {
		if r.Topic == "" {
			s.Store(&r)
		}
		return r.Topic == ""
	})
}

// Wait polls the source once and expects no records. It stores any offset that arrives without a
// record.
func (s *Source) Wait() {
	s.T.Helper()
	if records := s.poll(); len(records) > 0 {
		s.T.Fatalf("got %d records, want none", len(records))
	}
}

// Read reads at least the given number of records, and stores their offsets.
func (s *Source) Read(most int) (out []sdk.Record) {
	s.T.Helper()
	for began := time.Now(); len(out) < most; {
		records := s.poll()
		for i := range records {
			s.Store(&records[i])
		}
		if out = append(out, records...); len(records) > 0 {
			began = time.Now()
			if err := s.Task.Commit(s.T.Context(), maps.Clone(s.Offsets)); err != nil {
				s.T.Fatal(err)
			}
		} else if time.Since(began) > idleTimeout {
			s.T.Fatalf("the source stalled after %d of %d records", len(out), most)
		}
	}
	return out
}

// Close stops the task.
func (s *Source) Close() {
	s.T.Helper()
	if err := s.Task.Close(); err != nil {
		s.T.Error(err)
	}
}

// KillSource reads records until done returns true. It kills the task at a random record, kills
// times in total. Each time, it discards the later records and resumes from the offset of that
// record. An offset that is ahead of its records therefore causes a missing record. The source must
// have enough records for all kills.
func (b *Bench) KillSource(kills int, seed uint64, done func(all []sdk.Record) bool) (all []sdk.Record) {
	b.T.Helper()
	random := rand.New(rand.NewPCG(seed, 1))
	s := b.Open()
	defer func() { s.Close() }()
	for began := time.Now(); !done(all); {
		records := s.poll()
		if len(records) == 0 {
			if time.Since(began) > idleTimeout {
				b.T.Fatalf("seed %d: the source stalled with records missing", seed)
			}
			continue
		}
		began = time.Now()
		const small = 20 // batches up to this size may survive intact
		keep := len(records)
		if kills > 0 && (keep > small || random.IntN(4) > 0) {
			if b.Keep > 0 {
				keep = min(keep, b.Keep)
			}
			if keep = random.IntN(keep + 1); keep == len(records) {
				keep--
			}
		}
		for i := range records[:keep] {
			b.Store(&records[i])
		}
		all = append(all, records[:keep]...)
		if keep < len(records) {
			kills--
			s.Close()
			if b.Change != nil && len(all) > 0 {
				b.Change()
				b.Change = nil
			}
			s = b.Open()
		}
	}
	if kills > 0 {
		b.T.Errorf("seed %d: there were too few records for %d more kills", seed, kills)
	}
	return all
}

// errKilled interrupts a call to a sink.
var errKilled = errors.New("killed")

// KillSink delivers records to a sink in batches of random size. It kills the task at a random
// point, kills times in total, sometimes in the middle of a call. Each time, it resumes from the
// last flushed offset.
func (b *Bench) KillSink(records []sdk.Record, kills int, seed uint64) {
	b.T.Helper()
	random := rand.New(rand.NewPCG(seed, 2))
	open := func() sdk.SinkTask {
		task, err := b.Connector.OpenSink(b.T.Context(), b.task())
		if err != nil {
			b.T.Fatal(err)
		}
		return task
	}
	task, at, safe := open(), 0, 0
	most := min(100, max(1, len(records)/30)) // records per call
	if kills == 0 {
		most = 100
	}
	for safe < len(records) {
		n := min(1+random.IntN(most), len(records)-at)
		ctx, cancel := context.WithCancelCause(b.T.Context())
		dies := kills > 0 && random.IntN(3) > 0
		if dies && random.IntN(2) == 0 {
			time.AfterFunc(time.Duration(random.IntN(2000))*time.Microsecond, func() { cancel(errKilled) })
		}
		err := error(nil)
		if n > 0 {
			err = task.Put(ctx, records[at:at+n])
		}
		if err != nil && !dies {
			b.T.Fatal(err)
		}
		at += n
		if dies {
			cancel(errKilled)
			kills--
			_ = task.Close() // the task is killed, so its error is irrelevant
			task, at = open(), safe
			continue
		}
		cancel(nil)
		if random.IntN(3) == 0 || at == len(records) {
			flushed, err := task.Flush(b.T.Context())
			if err != nil {
				b.T.Fatal(err)
			}
			safe = at
			if flushed != nil { // one partition
				safe = 0
				for _, next := range flushed {
					safe = int(next - records[0].Offset)
				}
			}
		}
	}
	if err := task.Close(); err != nil {
		b.T.Error(err)
	}
	if kills > 0 {
		b.T.Errorf("seed %d: there were too few records for %d more kills", seed, kills)
	}
}

// TryPut delivers records to a new sink task, and returns the task's error.
func (b *Bench) TryPut(records []sdk.Record) error {
	b.T.Helper()
	task, err := b.Connector.OpenSink(b.T.Context(), b.task())
	if err != nil {
		return err
	}
	if err = task.Put(b.T.Context(), records); err == nil {
		_, err = task.Flush(b.T.Context())
	}
	return errors.Join(err, task.Close())
}

// Changing returns n values whose schema evolves. After the first third, a column is added. After
// the second third, that column is removed and the column "n" is widened. Sinks must accept all of
// them.
func Changing(n int) (out []sdk.Data) {
	column := func(name string, s *sdk.Schema) sdk.Field { return sdk.Field{Name: name, Schema: s} }
	id, name := column("id", sdk.Required(sdk.Int32)), column("name", sdk.Optional(sdk.String))
	versions := [][]sdk.Field{
		{id, column("n", sdk.Required(sdk.Int32)), name},
		{id, column("n", sdk.Required(sdk.Int32)), name, column("more", sdk.Optional(sdk.Float64))},
		{id, column("n", sdk.Required(sdk.Int64)), name},
	}
	for v, fields := range versions {
		s := &sdk.Schema{Type: sdk.Object, Name: "row", Fields: fields}
		for i := n * v / 3; i < n*(v+1)/3; i++ {
			row := sdk.NewStruct(s).Set("id", int32(i)).Set("name", fmt.Sprint("ž", i))
			row.Set("n", int32(i))
			switch v {
			case 1:
				row.Set("more", float64(i)+0.5)
			case 2:
				row.Set("n", int64(i))
			}
			out = append(out, sdk.Data{Schema: s, Value: row})
		}
	}
	return out
}

// Records returns the values as sink records from partition 0 of a topic.
func Records(topic string, values ...sdk.Data) (out []sdk.Record) {
	for i, v := range values {
		out = append(out, sdk.Record{Topic: topic, From: sdk.TopicPartition{Topic: topic}, Offset: int64(i), Value: v, Time: time.UnixMilli(1700000000000 + int64(i)).UTC()})
	}
	return out
}
