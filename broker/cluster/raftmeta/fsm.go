package raftmeta

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
)

// Applied is a committed entry of the metadata log that is in the published image.
type Applied struct {
	Index      uint64 // Raft index
	Epoch      int32  // Raft term
	BaseOffset int64
	NextOffset int64  // offset after the last record
	Batch      []byte // one record batch; must not be modified
}

// FSMConfig configures an FSM.
type FSMConfig struct {
	Holder *published.Holder
	// OnApplied receives the valid committed entries in order, after their image is published, and
	// the last Raft index processed. It is called on Raft's goroutine and must not block.
	OnApplied func(applied []Applied, handled uint64)
	// OnRestored is called when the log now starts at the end of a snapshot. The same rules apply
	// as for OnApplied.
	OnRestored func(SnapshotID)
	// OnFailure is called for an entry that this binary cannot apply. The node must stop. The same
	// rules apply as for OnApplied.
	OnFailure func(error)
}

// FSM applies committed entries to the image. Raft's goroutine owns it.
//
// The process has a single image, which the broker's own fetches may already have advanced. Records
// that it contains are skipped. An entry is valid if its term matches that of its Raft log entry
// and its base offset is the next offset. Any other entry was proposed by a deposed leader and is
// dropped.
type FSM struct {
	cfg        FSMConfig
	codecs     *batch.Codecs
	next       int64 // offset after the last record of the valid entries
	timestamp  int64 // of the last record, wall ms
	restoreErr error // result of the last Restore
}

var _ raft.BatchingFSM = (*FSM)(nil)

// NewFSM returns an FSM that has applied no entries.
func NewFSM(cfg FSMConfig) (*FSM, error) {
	if cfg.Holder == nil || cfg.OnApplied == nil || cfg.OnRestored == nil || cfg.OnFailure == nil {
		return nil, errors.New("metadata state machine: holder or a callback is missing")
	}
	return &FSM{cfg: cfg, codecs: metarecord.NewCodecs()}, nil
}

// Apply applies one entry.
func (f *FSM) Apply(l *raft.Log) any {
	f.ApplyBatch([]*raft.Log{l})
	return nil
}

// ApplyBatch applies the entries and publishes a single image.
func (f *FSM) ApplyBatch(logs []*raft.Log) []any {
	applied, err := f.apply(logs)
	if err == nil {
		f.cfg.OnApplied(applied, logs[len(logs)-1].Index)
	} else {
		// An entry that this binary cannot read stops the node. Raft would continue, so terminate
		// its applying goroutine here.
		f.cfg.OnFailure(err)
		runtime.Goexit()
	}
	return make([]any, len(logs))
}

func (f *FSM) apply(logs []*raft.Log) (applied []Applied, err error) {
	img := f.cfg.Holder.Load()
	for _, l := range logs {
		if l.Type != raft.LogCommand {
			continue
		}
		e, err := ParseEntry(l.Data)
		if err != nil {
			return applied, fmt.Errorf("raft entry %d: %w", l.Index, err)
		}
		if e.Term != l.Term || e.BaseOffset != f.next {
			continue
		}
		next, err := f.applyEntry(img, e)
		if err != nil {
			return applied, fmt.Errorf("raft entry %d: %w", l.Index, err)
		}
		img = next
		applied = append(applied, Applied{
			Index: l.Index, Epoch: int32(l.Term), BaseOffset: e.BaseOffset, NextOffset: f.next, Batch: e.Batch,
		})
	}
	f.cfg.Holder.Publish(img)
	return applied, nil
}

// applyEntry applies the records that img is missing and advances next. An entry is one batch, so
// an image that was advanced by fetches also ends at an entry boundary.
func (f *FSM) applyEntry(img *metaimage.Image, e Entry) (*metaimage.Image, error) {
	b, rest, err := metarecord.DecodeBatch(e.Batch, f.codecs)
	if err != nil {
		return nil, err
	}
	if b.BaseOffset != f.next || b.Control || len(b.Records) == 0 || b.Epoch != int32(e.Term) || len(rest) > 0 {
		return nil, fmt.Errorf("batch has offset %d, epoch %d and %d records, expected offset %d and epoch %d: %w",
			b.BaseOffset, b.Epoch, len(b.Records), f.next, e.Term, ErrDamaged)
	}
	next, err := ApplyMissing(img, b)
	if err != nil {
		return nil, err
	}
	f.next += int64(len(b.Records))
	f.timestamp = max(f.timestamp, b.Timestamp)
	return next, nil
}

// ApplyMissing applies the records of b that img does not contain yet.
func ApplyMissing(img *metaimage.Image, b metarecord.Batch) (*metaimage.Image, error) {
	contained := img.Offset() + 1 - b.BaseOffset
	if contained >= int64(len(b.Records)) {
		return img, nil
	}
	contained = max(contained, 0)
	next, _, err := img.Apply(b.Records[contained:], b.BaseOffset+contained, b.Epoch)
	return next, err
}

// ErrInTransaction means that no snapshot can be taken because a metadata transaction is open.
var ErrInTransaction = errors.New("a metadata transaction is open")

// Postponed reports whether Raft did not start a snapshot because of ErrInTransaction. Raft keeps
// only the text of that error.
func Postponed(err error) bool {
	return err != nil && strings.HasSuffix(err.Error(), ErrInTransaction.Error())
}

// Snapshot captures the published image, which may be ahead of Raft's index.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	img := f.cfg.Holder.Load()
	switch {
	case img.Empty():
		return nil, raft.ErrNothingNewToSnapshot
	case img.InTransaction():
		return nil, ErrInTransaction
	}
	return &imageSnapshot{img: img, timestamp: f.timestamp}, nil
}

// Restore publishes the snapshot's image, unless the published image is newer.
func (f *FSM) Restore(source io.ReadCloser) error {
	f.restoreErr = f.restore(source)
	return f.restoreErr
}

// Refused returns the reason why the node's own snapshot could not be restored. Raft omits that
// reason when it fails to start. Call Refused only after a failed start of Raft.
func (f *FSM) Refused() error {
	if errors.Is(f.restoreErr, metarecord.ErrCorrupt) {
		return fmt.Errorf("%w: %w", ErrDamaged, f.restoreErr)
	}
	return f.restoreErr
}

func (f *FSM) restore(source io.Reader) error {
	data, err := io.ReadAll(io.LimitReader(source, checkpointBytesMax+1))
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	if len(data) > checkpointBytesMax {
		return fmt.Errorf("read snapshot: larger than %d bytes", checkpointBytesMax)
	}
	id, err := ParseSnapshotPrefix(data)
	if err != nil {
		return err
	}
	img, timestamp, err := LoadCheckpoint(f.cfg.Holder.Load().ClusterID(), id, data[snapPrefixLen:])
	if err != nil {
		return err
	}
	f.next, f.timestamp = id.EndOffset, timestamp
	f.cfg.Holder.Publish(img)
	f.cfg.OnRestored(id)
	return nil
}
