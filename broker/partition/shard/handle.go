package shard

import (
	"iter"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/compact"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// Handle refers to a replica on this broker. Any goroutine may hold a Handle, but only its shard
// accesses the replica's state.
type Handle struct {
	// ID and Topic identify the partition.
	ID    kafka.TopicPartition
	Topic string

	shard *Shard
	part  atomic.Pointer[logdir.Partition] // replaced when the replica moves to another log directory
	key   uint64                           // identifies the replica in disk worker completions

	standing seglog.Standing // owned by the Manager: the result of recovery, until it is cleared
	copying  bool            // owned by the Manager: the log has seglog.CopyingFile

	damaged atomic.Bool // corruption that requires a restart was reported
	lost    atomic.Bool // reported to the controller as lost; the replica does not lead until the next start

	replicated   atomic.Bool // the partition has other replicas
	beyondRepair atomic.Bool // see SetBeyondRepair

	removed atomic.Bool                // the Manager has closed the replica
	leaves  atomic.Pointer[logdir.Dir] // the directory before a move that the metadata does not show yet

	// settings is read by connections while they validate batches.
	settings atomic.Pointer[Settings]

	// The rest belongs to the shard's loop.
	machine   *replica.Replica
	watchers  watchers
	followers []followerWatch // watches of the brokers that fetch from this replica
	follower  follower
	coord     *hostedCoordinator
	observer  probe.Observer // nil in production
	// admissions holds the pending verifications by producer.
	admissions map[coord.Producer]*admission
	restsUntil clock.Mono // ticks skip the replica until then, or until its next step
	advanced   bool       // on the shard's list for this turn
	closed     bool
	paused     bool        // while a move switches to the copy
	held       []seglog.Op // the operations since the pause began

	deferred  []deferredPart
	deferring bool // on the shard's list
}

// Settings is the part of a topic's configuration that the API needs before a request reaches the
// shard.
type Settings struct {
	// Policy is the validation policy for produced batches. The caller sets ProduceVersion from the
	// request.
	Policy batch.Policy
	// Schema is the topic's schema validation, or nil.
	Schema *schemaapi.Policy
	// Compacted reports whether cleanup.policy includes compact. Compaction configures the cleaner.
	Compacted  bool
	Compaction compact.Config
	// Tiered is remote.storage.enable.
	Tiered bool
	// StorePath reports that records reach the followers in other racks through the object store.
	StorePath bool
}

// Settings returns the topic's settings as of the latest image.
func (h *Handle) Settings() *Settings { return h.settings.Load() }

// Dir returns the log directory that stores the replica, or nil for a Handle without a partition.
func (h *Handle) Dir() *logdir.Dir {
	if p := h.Partition(); p != nil {
		return p.Dir()
	}
	return nil
}

// Partition returns the replica's partition directory, for searches by timestamp.
func (h *Handle) Partition() *logdir.Partition { return h.part.Load() }

// CloseActive schedules the closing of the log's active segment so that it can be compacted.
func (h *Handle) CloseActive() { h.shard.in.Put(&closeActive{h}) }

// Status asks the shard for a snapshot of the replica.
func (h *Handle) Status() (replica.Status, bool) {
	q := &Query{Handle: h, Kind: QueryStatus}
	if !q.Do() {
		return replica.Status{}, false
	}
	return q.Status, true
}

// Statuses returns snapshots of many replicas and skips those that are closed. It sends all queries
// before it waits for the first result.
func Statuses(handles []*Handle) iter.Seq2[*Handle, replica.Status] {
	return func(yield func(*Handle, replica.Status) bool) {
		queries := make([]Query, len(handles))
		for i, h := range handles {
			queries[i] = Query{Handle: h, Kind: QueryStatus}
			queries[i].Start()
		}
		for i := range queries {
			if q := &queries[i]; q.Finish() && !yield(q.Handle, q.Status) {
				return
			}
		}
	}
}
