package logmodel

import (
	"fmt"
	"maps"
	"slices"
	"sort"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/sim/internal/records"
)

// entry is an appended batch. It never changes.
type entry struct {
	records.Batch
	raw       []byte
	end       int64
	timestamp int64 // the largest
	// The following fields apply to markers.
	commits          bool
	coordinatorEpoch int32
}

// log is the model of one log, and its objects in the current process.
type log struct {
	topic   string
	id      kafka.TopicPartition
	key     uint64
	dir     int
	options logdir.Options
	config  seglog.Config

	part    *logdir.Partition // nil while the log is not open
	machine *seglog.Log
	found   int64 // the log end offset when the log was opened
	cold    int64 // no tail has the batches below this offset

	// history holds all batches that were not truncated, including the deleted ones. The log has last
	// restarted at origin.
	history []*entry
	origin  int64
	epoch   int32
	start   int64
	hw      int64

	// The engine has acknowledged these offsets.
	written, durable, started, cleaned int64
	// The engine has had enough time to save these offsets.
	marked, hwSaved, cleanedSaved int64

	// These operations may or may not have taken effect. Offsets are -1 for none.
	creating, deleting, moving bool
	truncateTo, restartAt      int64
	restartKeeps               bool // the restart keeps the producers

	// refused is set from a failed append until the log resumes.
	refused bool
	// corrupt is set while the log may have corrupt bytes.
	corrupt bool
	// A truncation, a compaction or damage may have removed the details of producers below detailedFrom.
	detailedFrom int64
	// The indexes and producer snapshots below indexedFrom may be incomplete, because they are not synced.
	indexedFrom int64
	// forgetful is set if recovery may not know the deleted batches.
	forgetful bool
	// vague holds the producers that the log may have forgotten.
	vague map[int64]bool
	// The cleaner has seen the keys below indexed, and may remove the tombstones and markers in expired.
	indexed int64
	expired map[int64]bool
}

func (l *log) String() string { return fmt.Sprintf("%s-%d", l.topic, l.id.Partition) }

func (l *log) clone() *log {
	c := *l
	c.history, c.vague, c.expired = slices.Clone(l.history), maps.Clone(l.vague), maps.Clone(l.expired)
	return &c
}

// end returns the log end offset after all submitted appends.
func (l *log) end() int64 {
	if n := len(l.history); n > 0 {
		return max(l.origin, l.history[n-1].end)
	}
	return l.origin
}

// from returns the batches that end above an offset.
func (l *log) from(offset int64) []*entry {
	return l.history[sort.Search(len(l.history), func(i int) bool { return l.history[i].end > offset }):]
}

// below returns the batches that end at or below an offset.
func (l *log) below(offset int64) []*entry { return l.history[:len(l.history)-len(l.from(offset))] }

// cut removes the batches that end above an offset.
func (l *log) cut(offset int64) {
	l.history = slices.Clip(l.below(offset))
	l.written, l.durable, l.marked = min(l.written, offset), min(l.durable, offset), min(l.marked, offset)
	l.cold, l.detailedFrom, l.indexedFrom = min(l.cold, offset), min(l.detailedFrom, offset), min(l.indexedFrom, offset+1)
}

// restart applies the pending restart.
func (l *log) restart() {
	at := l.restartAt
	if !l.restartKeeps {
		l.history, l.vague = nil, l.former()
	}
	l.origin, l.start, l.started, l.written, l.durable, l.hw = at, at, at, at, at, at
	l.restartAt, l.marked, l.cleaned = -1, 0, 0
}

// epochs returns the leader epochs of the batches from the log start offset on.
func (l *log) epochs() (list []seglog.EpochStart) {
	for _, b := range l.from(l.start) {
		if len(list) == 0 || list[len(list)-1].Epoch != b.LeaderEpoch {
			list = append(list, seglog.EpochStart{Epoch: b.LeaderEpoch, Offset: max(b.BaseOffset, l.start)})
		}
	}
	return list
}

// transaction is a transaction in the history.
type transaction struct {
	producer, first int64
	marker          *entry // nil while the transaction is open
}

func (t *transaction) aborted() bool { return t != nil && t.marker != nil && !t.marker.commits }

// transactions returns all transactions in order, and the transaction of each batch and marker.
func (l *log) transactions() (list []*transaction, of map[*entry]*transaction) {
	of = map[*entry]*transaction{}
	open := map[int64]*transaction{}
	for _, b := range l.history {
		t := open[b.ProducerID]
		if t == nil && b.Transactional && !b.Control {
			t = &transaction{producer: b.ProducerID, first: b.BaseOffset}
			list, open[b.ProducerID] = append(list, t), t
		}
		if of[b] = t; t != nil && b.Control {
			t.marker = b
			delete(open, b.ProducerID)
		}
	}
	return list, of
}

// stable returns the last stable offset.
func (l *log) stable() int64 {
	list, _ := l.transactions()
	for _, t := range list {
		if t.marker == nil || t.marker.BaseOffset >= l.hw {
			return min(t.first, l.hw)
		}
	}
	return l.hw
}
