package matrix

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// outcome is the state of a record's transaction. A record outside a transaction is committed.
type outcome int

const (
	committed outcome = iota
	aborted
	ongoing
)

// record is a data record of the model.
type record struct {
	offset   int64
	batch    int64 // the base offset of its batch
	timeMs   int64 // relative to the start of the history
	key      string
	value    []byte // nil for a tombstone
	headers  []kmsg.Header
	producer int
	outcome  outcome
}

// line returns the line that a driver prints for the record.
func (r record) line(startMs int64) string {
	value := "null"
	if r.value != nil {
		value = fmt.Sprint(crc32.ChecksumIEEE(r.value))
	}
	var headers strings.Builder
	for _, h := range r.headers {
		fmt.Fprintf(&headers, "%s=%s;", h.Key, h.Value)
	}
	return fmt.Sprintf("record %d %d %x %s [%s]", r.offset, startMs+r.timeMs, r.key, value, headers.String())
}

// model predicts the contents of a partition from Kafka's documented rules. It shares no code with the broker.
type model struct {
	records []record
	markers []int64 // the offsets of all transaction markers, including those that compaction has removed
	start   int64
	end     int64
}

// append adds a batch, and sets the offsets of its records.
func (m *model) append(batch []record) {
	for i := range batch {
		batch[i].batch = m.end
		batch[i].offset = m.end + int64(i)
	}
	m.records = append(m.records, batch...)
	m.end += int64(len(batch))
}

// inTransaction reports whether a producer has an ongoing transaction.
func (m *model) inTransaction(producer int) bool {
	return slices.ContainsFunc(m.records, func(r record) bool { return r.producer == producer && r.outcome == ongoing })
}

// endTransaction adds the marker of a producer's ongoing transaction.
func (m *model) endTransaction(producer int, result outcome) {
	for i, r := range m.records {
		if r.producer == producer && r.outcome == ongoing {
			m.records[i].outcome = result
		}
	}
	m.markers = append(m.markers, m.end)
	m.end++
}

// compact keeps only the newest committed record of each key, and the records of ongoing transactions.
func (m *model) compact() {
	newest := map[string]int64{}
	for _, r := range m.records {
		if r.outcome == committed {
			newest[r.key] = r.offset
		}
	}
	m.records = slices.DeleteFunc(m.records, func(r record) bool {
		return r.outcome == aborted || (r.outcome == committed && r.offset != newest[r.key])
	})
}

// expireTombstones removes all tombstones.
func (m *model) expireTombstones() {
	m.records = slices.DeleteFunc(m.records, func(r record) bool { return r.value == nil })
}

// deleteBefore moves the log start offset.
func (m *model) deleteBefore(offset int64) {
	m.start = offset
	m.records = slices.DeleteFunc(m.records, func(r record) bool { return r.offset < offset })
}

// stable returns the last stable offset.
func (m *model) stable() int64 {
	for _, r := range m.records {
		if r.outcome == ongoing {
			return r.offset
		}
	}
	return m.end
}

// offsetAt returns the first offset with a timestamp of at least timeMs, or the end of the log. As in Kafka,
// it can be the offset of an aborted record.
func (m *model) offsetAt(timeMs int64) int64 {
	for _, r := range m.records {
		if r.timeMs >= timeMs {
			return r.offset
		}
	}
	return m.end
}

// between returns the records from the offset first up to the offset end, including aborted records.
func (m *model) between(first, end int64) []record {
	return slices.DeleteFunc(slices.Clone(m.records), func(r record) bool { return r.offset < first || r.offset >= end })
}

// occupiedEnd returns the offset after the last record or marker below end.
func (m *model) occupiedEnd(end int64) int64 {
	last := m.start - 1
	for _, r := range m.between(m.start, end) {
		last = r.offset
	}
	for _, offset := range m.markers {
		if offset < end {
			last = max(last, offset)
		}
	}
	return last + 1
}

// batchesBetween returns the highest number of batches that can have a record or a marker in a range.
func (m *model) batchesBetween(first, end int64) int {
	batches := map[int64]bool{}
	for _, r := range m.between(first, end) {
		batches[r.batch] = true
	}
	for _, offset := range m.markers {
		if offset >= first && offset < end {
			batches[offset] = true
		}
	}
	return len(batches)
}
