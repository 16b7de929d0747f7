package worker

import (
	"maps"
	"reflect"
	"sync"

	"github.com/moldau/moldau/connect/sdk"
)

// tracker tracks which records of a source have been acknowledged, and therefore which offsets may
// be stored. Acknowledgements can arrive in any order.
type tracker struct {
	mu     sync.Mutex
	queue  []tracked             // pending records, in order
	first  int                   // sequence number of queue[0]
	ready  map[string]sdk.Offset // offsets of records that left the queue, returned by take
	foldAt int                   // queue length at which add calls fold
}

// queueMin is the queue length below which add does not remove completed records.
const queueMin = 1024

type tracked struct {
	partition, offset map[string]any
	done              bool
}

// add registers an in-flight record and returns its sequence number.
func (t *tracker) add(r *sdk.Record) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) >= max(t.foldAt, queueMin) { // many records may complete between offset flushes
		t.fold()
		t.foldAt = 2 * len(t.queue)
	}
	t.queue = append(t.queue, tracked{partition: r.SourcePartition, offset: r.SourceOffset})
	return t.first + len(t.queue) - 1
}

// done marks a record as stored or skipped.
func (t *tracker) done(number int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.queue[number-t.first].done = true
}

// settled reports whether every record has been stored or skipped.
func (t *tracker) settled() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fold()
	return len(t.queue) == 0
}

// take removes and returns the latest offset of each source partition up to which all records are
// done.
func (t *tracker) take() map[string]sdk.Offset {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fold()
	out := t.ready
	t.ready = nil
	return out
}

// putBack undoes a take whose offsets were not stored. Newer offsets of the same partitions take
// precedence.
func (t *tracker) putBack(taken map[string]sdk.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(taken) > 0 {
		maps.Copy(taken, t.ready)
		t.ready = taken
	}
}

// fold removes completed records from the front of the queue. The caller must hold mu.
func (t *tracker) fold() {
	var last *tracked // most records have the same partition as the next record, which replaces their offset
	n := 0
	for ; n < len(t.queue) && t.queue[n].done; n++ {
		e := &t.queue[n]
		if e.partition == nil {
			continue
		}
		if last != nil && reflect.ValueOf(e.partition).Pointer() != reflect.ValueOf(last.partition).Pointer() {
			t.setReady(last)
		}
		last = e
	}
	if last != nil {
		t.setReady(last)
	}
	t.first += n
	rest := copy(t.queue, t.queue[n:])
	clear(t.queue[rest:])
	t.queue = t.queue[:rest]
}

// setReady records the offset of a completed record. The caller must hold mu.
func (t *tracker) setReady(e *tracked) {
	if t.ready == nil {
		t.ready = map[string]sdk.Offset{}
	}
	t.ready[sdk.PartitionKey(e.partition)] = sdk.Offset{Partition: e.partition, Offset: e.offset}
}
