package linearizability

import (
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// markerBytes is the size of a transaction marker.
const markerBytes = 78

// logSize is an upper bound on the size of a log from which a prefix is deleted.
type logSize struct {
	bytes    int64
	overhead int64              // per batch
	stored   map[*appended]bool // the first records of the batches that are counted
	markers  map[int64][]string // by producer ID: the transaction of each marker that is counted
}

func newLogSize(topic *history.Topic) *logSize {
	return &logSize{overhead: topic.OverheadBytes, stored: map[*appended]bool{}, markers: map[int64][]string{}}
}

// send counts an attempt to append a batch.
func (l *logSize) send(op *history.Op, appends map[uint64]*appended) {
	sent := op.Produce
	if sent.Txn != "" { // even a rejected batch can be followed by a marker
		l.markers[sent.ProducerID] = append(l.markers[sent.ProducerID], sent.Txn)
		l.bytes += markerBytes
	}
	if op.Outcome == history.OutcomeFailed || len(sent.Records) == 0 {
		return
	}
	if first := appends[sent.Records[0].Value]; !l.stored[first] || first.repeats {
		l.stored[first] = true
		l.bytes += sent.Bytes + l.overhead
	}
}

// remove subtracts a deleted record, and the markers of its producer's earlier transactions.
func (l *logSize) remove(a *appended) {
	sent := a.first.Produce
	l.bytes -= (sent.Bytes + l.overhead) / int64(len(sent.Records))
	if earlier := slices.Index(l.markers[sent.ProducerID], sent.Txn); earlier > 0 {
		l.markers[sent.ProducerID] = l.markers[sent.ProducerID][earlier:]
		l.bytes -= int64(earlier) * markerBytes
	}
}

// logSizes holds a logSize for each time at which a size limit ends. It counts only the batches
// that were sent by that time.
type logSizes map[int64]*logSize

func newLogSizes(topic *history.Topic, limits []limit) logSizes {
	sizes := logSizes{}
	for _, l := range limits {
		if l.until != never {
			sizes[l.until] = newLogSize(topic)
		}
	}
	return sizes
}

func (s logSizes) send(op *history.Op, appends map[uint64]*appended) {
	for until, size := range s { //det:ok entries are independent
		if op.Invoke <= until {
			size.send(op, appends)
		}
	}
}

func (s logSizes) remove(a *appended) {
	for until, size := range s { //det:ok entries are independent
		if a.first.Invoke <= until {
			size.remove(a)
		}
	}
}
