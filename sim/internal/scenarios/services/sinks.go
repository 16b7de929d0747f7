package services

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/sim/internal/world"
)

// externalSystem is the destination of one sink. It outlives the workers and numbers its writes, so
// the sink's committed offsets can be compared with the data that was present at that moment.
type externalSystem struct {
	sink string
	mu   sync.Mutex
	now  int64           // number of writes so far
	rows map[row]int64   // the write that stored each record
	lots map[row][]int64 // records that were written together, by their first record
	seen []seenCommit    // periodic samples of the committed offsets
}

// row identifies a record by partition and offset.
type row struct {
	sdk.TopicPartition
	offset int64
}

type seenCommit struct {
	row       // the first record that is not committed
	now int64 // number of writes when the response arrived
}

func newExternalSystem(sink string) *externalSystem {
	return &externalSystem{sink: sink, rows: map[row]int64{}, lots: map[row][]int64{}}
}

// take stores records individually.
func (o *externalSystem) take(records []sdk.Record) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.now++
	for i := range records {
		o.add(row{records[i].From, records[i].Offset})
	}
}

func (o *externalSystem) add(r row) {
	if _, again := o.rows[r]; !again {
		o.rows[r] = o.now
	}
}

// takeLot stores records as one object that is named after the first record. It replaces any object
// with that name.
func (o *externalSystem) takeLot(at sdk.TopicPartition, offsets []int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.now++
	name := row{at, offsets[0]}
	for _, offset := range o.lots[name] {
		if !slices.Contains(offsets, offset) {
			delete(o.rows, row{at, offset})
		}
	}
	o.lots[name] = slices.Clone(offsets)
	for _, offset := range offsets {
		o.add(row{at, offset})
	}
}

func (o *externalSystem) events() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.now
}

// awaitWrite waits for a new write and reports whether one arrived.
func (o *externalSystem) awaitWrite(w *world.World) bool {
	before := o.events()
	for range 180 {
		if o.events() > before {
			return true
		}
		w.Sleep(time.Second, nil)
	}
	return false
}

// sampleCommits records the sink's committed offsets.
func (o *externalSystem) sampleCommits(ctx context.Context, client *kgo.Client) error {
	committed, err := kadm.NewClient(client).FetchOffsets(ctx, "connect-"+o.sink)
	if err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, c := range committed.Sorted() {
		if c.Err != nil {
			return c.Err
		}
		o.seen = append(o.seen, seenCommit{row{sdk.TopicPartition{Topic: c.Topic, Partition: c.Partition}, c.At}, o.now})
	}
	return nil
}

// check counts the commits that were ahead of the stored data, and the records that are in two
// lots. all holds the offsets of each partition in order.
func (o *externalSystem) check(all map[sdk.TopicPartition][]int64) (ahead, twice int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	whole := map[sdk.TopicPartition][]int64{} // the write after which all records up to this one were stored
	for at, offsets := range all {            //det:ok the result is a map
		last := int64(0)
		for _, offset := range offsets {
			when, there := o.rows[row{at, offset}]
			if !there {
				when = math.MaxInt64
			}
			last = max(last, when)
			whole[at] = append(whole[at], last)
		}
	}
	for _, c := range o.seen {
		if n, _ := slices.BinarySearch(all[c.TopicPartition], c.offset); n > 0 && whole[c.TopicPartition][n-1] > c.now {
			ahead++
		}
	}
	lots := map[row]int64{}
	for name, offsets := range o.lots { //det:ok a sum
		for _, offset := range offsets {
			lots[row{name.TopicPartition, offset}]++
		}
	}
	for _, n := range lots { //det:ok a sum
		twice += n - 1
	}
	return ahead, twice
}

// errGone ends a sink's call when its process is dead or stopping.
var errGone = errors.New("the worker is stopping")

// writeTime is the latency of a write to an external system. The worker may die during it.
const writeTime = 5 * time.Millisecond

// rowSink returns an at-least-once sink that writes records individually.
func rowSink(to *externalSystem) *sdk.Connector {
	return &sdk.Connector{
		Name: to.sink, Kind: sdk.Sink,
		OpenSink: func(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) { return &rowWriter{t, to}, nil },
	}
}

type rowWriter struct {
	*sdk.Task
	to *externalSystem
}

func (w *rowWriter) Put(ctx context.Context, records []sdk.Record) error {
	for part := range slices.Chunk(records, 50) {
		if !w.Sleep(ctx, writeTime) {
			return errGone
		}
		w.to.take(part)
	}
	return nil
}

func (w *rowWriter) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }
func (w *rowWriter) Close() error                                                { return nil }

// lotSink returns an exactly-once sink. It writes records in lots whose names and contents are
// determined by their offsets.
func lotSink(to *externalSystem) *sdk.Connector {
	return &sdk.Connector{
		Name: to.sink, Kind: sdk.Sink,
		OpenSink: func(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) {
			return &lotWriter{Task: t, to: to, open: map[sdk.TopicPartition][]int64{}, next: map[sdk.TopicPartition]int64{}}, nil
		},
	}
}

// lotSize is the number of records in a lot.
const lotSize = 70

type lotWriter struct {
	*sdk.Task
	to   *externalSystem
	open map[sdk.TopicPartition][]int64
	next map[sdk.TopicPartition]int64
}

func (w *lotWriter) Put(ctx context.Context, records []sdk.Record) error {
	for i := range records {
		at, offset := records[i].From, records[i].Offset
		if offset >= w.next[at] { // otherwise an earlier attempt of this call took it
			w.open[at], w.next[at] = append(w.open[at], offset), offset+1
		}
		if len(w.open[at]) < lotSize {
			continue
		}
		if !w.Sleep(ctx, writeTime) {
			return errGone
		}
		w.to.takeLot(at, w.open[at])
		w.open[at] = nil
	}
	return nil
}

func (w *lotWriter) Flush(context.Context) (map[sdk.TopicPartition]int64, error) {
	safe := map[sdk.TopicPartition]int64{}
	for at, next := range w.next { //det:ok the result is a map
		if safe[at] = next; len(w.open[at]) > 0 {
			safe[at] = w.open[at][0]
		}
	}
	return safe, nil
}

func (w *lotWriter) ClosePartitions(partitions []sdk.TopicPartition) {
	for _, at := range partitions {
		delete(w.open, at)
		delete(w.next, at)
	}
}

func (w *lotWriter) Close() error { return nil }

func (o *externalSystem) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return fmt.Sprintf("%s: %d records in %d writes, %d samples of commits", o.sink, len(o.rows), o.now, len(o.seen))
}
