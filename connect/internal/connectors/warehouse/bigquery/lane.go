package bigquery

import (
	"slices"
	"sync"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// concurrencyMax is the maximum number of concurrent requests of a task.
const concurrencyMax = 16

// row is an encoded row that is not written yet.
type row struct {
	record  sdk.Record
	format  format
	missing missing
	message hosted.Message
	// position is the position of the route after this row. It is set if the row is admitted.
	position tabular.Position
}

// lane is the state of one route.
type lane struct {
	tabular.Route
	// name identifies the route in the journal. It includes the creation time of the table, so a
	// recreated table starts without a position.
	name   string
	stream string
	writer writer
	owned  bool // takeOver has succeeded

	rows     []row
	admitted int // the number of leading rows that have a position
	progress tabular.Progress
	written  tabular.Position
	offset   int64 // the number of rows in the stream
	step     int64
	// unsettled is the size of the announced batch while its outcome is unknown. Only the identical
	// batch may follow, because BigQuery recognizes a repetition by its offset alone.
	unsettled int
	repeated  bool   // the announced batch has been sent before
	refused   string // the last stream that had expired before its announced batch was sent

	rejected  []int64 // see entry.Rejected
	delivered int64   // the offset after the last record that the task has received
	flushed   int64   // the value of delivered at the last Flush
}

// resume continues from the journal entry of the previous owner.
func (l *lane) resume(last entry) {
	l.owned, l.admitted = true, 0
	if last.Before.Compare(l.written) > 0 {
		l.written, l.rejected = last.Before, append(l.rejected, last.Rejected...)
	}
	l.progress.Position = l.written
}

// abandon discards the stream, whose row count is unknown. The next write takes the route over again.
func (l *lane) abandon() {
	l.writer.close()
	l.owned, l.stream, l.offset, l.step, l.unsettled = false, "", 0, 0, 0
}

// batch returns the leading rows that fit into one request, and the columns that get their defaults.
func (l *lane) batch() (rows []row, defaults []string) {
	var all missing
	size := 0
	rows = l.rows
	if l.unsettled > 0 {
		rows = rows[:l.unsettled]
	}
	for i, r := range rows {
		size += len(r.message) + rowOverhead
		if i > 0 && (size > requestBytesMax || r.format != rows[0].format) || !all.merge(r.missing) {
			return rows[:i], all.omitted
		}
	}
	return rows, all.omitted
}

// announce returns the journal entry for the next batch.
func (l *lane) announce() entry {
	l.step++
	batch, _ := l.batch()
	l.repeated, l.unsettled = l.unsettled > 0, len(batch)
	return entry{
		route: l.name, stream: l.stream, step: l.step, Rejected: l.rejected,
		Rows: l.offset + int64(len(batch)), Before: l.written, After: batch[len(batch)-1].position,
	}
}

// advance removes the batch that BigQuery has appended.
func (l *lane) advance() {
	n := l.unsettled
	l.written, l.offset, l.unsettled = l.rows[n-1].position, l.offset+int64(n), 0
	l.rows, l.admitted = slices.Delete(l.rows, 0, n), l.admitted-n
}

// noteFlush forgets the rejected offsets from before the previous Flush. The worker has stored their
// dead letters since.
func (l *lane) noteFlush() {
	l.rejected = slices.DeleteFunc(l.rejected, func(offset int64) bool { return offset < l.flushed })
	l.flushed = l.delivered
}

// parallel calls f concurrently for each lane, and returns the errors in the same order.
func parallel(lanes []*lane, f func(*lane) error) []error {
	errs, slots := make([]error, len(lanes)), make(chan struct{}, concurrencyMax)
	var running sync.WaitGroup
	for i, l := range lanes {
		slots <- struct{}{}
		running.Go(func() {
			errs[i] = f(l)
			<-slots
		})
	}
	running.Wait()
	return errs
}
