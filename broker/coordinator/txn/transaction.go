package txn

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
)

// State is the state of a transactional ID. The numbers match Kafka's.
type State int8

const (
	Empty State = iota
	Ongoing
	PrepareCommit
	PrepareAbort
	CompleteCommit
	CompleteAbort
	states
)

func (s State) String() string {
	return [...]string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}[s]
}

// ending reports whether the outcome is decided and markers are being written.
func (s State) ending() bool { return s == PrepareCommit || s == PrepareAbort }

// none represents a missing ID or epoch.
const none = -1

// partition is a partition that belongs to a transaction.
type partition struct {
	topic string
	index int32
}

func comparePartitions(a, b partition) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.index, b.index))
}

// transaction is the state of a transactional ID.
type transaction struct {
	id         string
	state      State
	producerID int64
	epoch      int16
	lastEpoch  int16 // a producer with this epoch may request the current epoch again until that starts a transaction; or none
	previousID int64 // the previous producer ID, or none
	nextID     int64 // the producer ID to use after the transaction completes, or none
	timeout    int32 // ms
	partitions []partition
	startMs    int64 // none if no transaction has started
	updateMs   int64
	version    int8 // transaction.version of the client that ended the latest transaction

	// The remaining fields are not stored in the log.
	timeoutAt clock.Mono
	unmarked  []partition // while ending: the partitions that have not confirmed their marker
	marking   int         // number of marker requests in flight
	resendAt  clock.Mono  // when to resend the markers that are not in flight, or 0
	pause     int         // number of failed attempts to send markers
	held      []held      // sorted by deadline
	wakeAt    clock.Mono
	heapIndex int // index in Machine.wakes, or none
}

// held is a request that waits for the transaction to complete.
type held struct {
	req   coord.Request
	until clock.Mono
}

// has reports whether the transaction includes all partitions in the sorted list.
func (t *transaction) has(list []partition) bool {
	for _, p := range list {
		if _, ok := slices.BinarySearchFunc(t.partitions, p, comparePartitions); !ok {
			return false
		}
	}
	return true
}

// isNextProducer reports whether the ID and epoch are those that apply after the transaction
// completes. A producer that has exhausted its epochs receives its new ID before then.
func (t *transaction) isNextProducer(producerID int64, epoch int16) bool {
	return t.state.ending() && t.nextID != none && t.nextID == producerID && epoch == 0
}

// producerStatus classifies the ID and epoch that a producer sends.
type producerStatus int8

const (
	replaced producerStatus = iota // stale: another producer has started, or this producer has used a newer epoch
	newest                         // the current ID and epoch
	retrying                       // the next epoch was assigned but never used, so the producer may not have received it
)

func (t *transaction) producerStatus(producerID int64, epoch int16) producerStatus {
	switch {
	case producerID == t.producerID && epoch == t.epoch, t.isNextProducer(producerID, epoch):
		return newest
	case t.lastEpoch == none, epoch != t.lastEpoch:
	case producerID == t.producerID && epoch == t.epoch-1, producerID == t.previousID && t.epoch == 0:
		return retrying
	}
	return replaced
}

// exhausted reports whether the producer has reached the last epoch of its ID, or needs a new ID
// after a restore.
func (m *Machine) exhausted(x *transaction) bool {
	return x.epoch >= m.cfg.EpochLast || m.precedesRestore(x.producerID)
}

// precedesRestore reports whether a producer ID belongs to the cluster that this one was restored
// from.
func (m *Machine) precedesRestore(producerID int64) bool {
	return producerID >= 0 && producerID < m.cfg.FencedBelow
}

// wakes is a heap of transactions ordered by wakeAt.
type wakes []*transaction

func (w wakes) Len() int { return len(w) }
func (w wakes) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(w[i].wakeAt, w[j].wakeAt), cmp.Compare(w[i].id, w[j].id)) < 0
}
func (w wakes) Swap(i, j int) {
	w[i], w[j] = w[j], w[i]
	w[i].heapIndex, w[j].heapIndex = i, j
}

// Push implements heap.Interface.
func (w *wakes) Push(x any) {
	t := x.(*transaction)
	t.heapIndex = len(*w)
	*w = append(*w, t)
}

// Pop implements heap.Interface.
func (w *wakes) Pop() any {
	last := len(*w) - 1
	t := (*w)[last]
	(*w)[last] = nil
	*w = (*w)[:last]
	t.heapIndex = none
	return t
}
