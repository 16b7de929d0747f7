package coord

import (
	"encoding/binary"
	"fmt"
	"log/slog"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// ReplayBatch passes the records of one batch to the state machine during a load. body holds the
// decompressed records (see batch.Codecs.Body). Control batches other than transaction markers are
// ignored. A record that the state machine cannot decode is reported as an event and skipped. A
// corrupt batch causes an error, and the load fails.
func (r *Runtime) ReplayBatch(h batch.Header, body []byte) error {
	transactor, _ := r.machine.(Transactor)
	if h.IsControl() {
		if m, ok := markerOf(h, body); ok && transactor != nil && h.BaseOffset >= r.end {
			transactor.ReplayMarker(m, h.BaseOffset)
		}
		r.skipTo(h.NextOffset())
		return nil
	}
	txn := Producer{ID: h.ProducerID, Epoch: h.ProducerEpoch}
	for it := batch.Records(h, body); ; {
		rec, ok, err := it.Next()
		if err != nil {
			return fmt.Errorf("load coordinator batch at offset %d: %w", h.BaseOffset, err)
		}
		if !ok {
			r.skipTo(h.NextOffset())
			return nil
		}
		if rec.Offset < r.end { // deleted: the log start offset is inside this batch
			mark.Hit("coord.log-starts-inside-batch")
			continue
		}
		if h.IsTransactional() && transactor != nil {
			r.end = rec.Offset + 1
			err = transactor.ReplayIn(txn, Record{Key: rec.Key, Value: rec.Value}, rec.Offset)
		} else {
			err = r.Replay(Record{Key: rec.Key, Value: rec.Value}, rec.Offset)
		}
		if err != nil {
			r.cfg.Events.Emit(UnreadableRecord{Offset: rec.Offset, Err: err})
		}
	}
}

// markerOf decodes the transaction marker in a control batch.
func markerOf(h batch.Header, body []byte) (Marker, bool) {
	it := batch.Records(h, body)
	rec, ok, err := it.Next()
	if err != nil || !ok || len(rec.Key) < 4 || len(rec.Value) < 6 {
		return Marker{}, false
	}
	kind := binary.BigEndian.Uint16(rec.Key[2:])
	return Marker{
		Producer: Producer{ID: h.ProducerID, Epoch: h.ProducerEpoch}, Commit: kind == controlCommit,
		CoordinatorEpoch: int32(binary.BigEndian.Uint32(rec.Value[2:])),
	}, kind <= controlCommit
}

// skipTo advances past offsets that have no records for the state machine.
func (r *Runtime) skipTo(next int64) { r.end = max(r.end, next) }

// UnreadableRecord reports that a record in the coordinator's log was skipped during a load.
type UnreadableRecord struct {
	Offset int64
	Err    error
}

// Kind returns the event name.
func (UnreadableRecord) Kind() string { return "coordinator-record-unreadable" }

// Level returns the log level.
func (UnreadableRecord) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the log attributes.
func (e UnreadableRecord) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int64("offset", e.Offset), slog.String("error", e.Err.Error())}
}
