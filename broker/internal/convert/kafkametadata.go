package convert

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// kafkaMetadata is one node's copy of Kafka's metadata log.
type kafkaMetadata struct {
	// image is the state at the end of the log, without an unfinished transaction.
	image *metaimage.Image
	// voters is the newest set of voters of a dynamic quorum (KIP-853), or nil.
	voters []batch.KRaftVoter
}

// metadataReader replays Kafka's metadata log.
type metadataReader struct {
	loader *metaimage.Loader
	codecs *batch.Codecs
	voters []batch.KRaftVoter
	end    int64
	epoch  int32
	// pending holds the records of the open transaction. It is nil outside a transaction.
	pending []metarecord.Record
}

// readKafkaMetadata replays the newest checkpoint and the log in dir. A controller syncs its log,
// so only its last batch can be torn. The log of another node ends at its first invalid batch.
func readKafkaMetadata(fsys vfs.FS, dir, clusterID string, controller bool) (*kafkaMetadata, error) {
	infos, err := fsys.List(dir)
	if err != nil {
		return nil, err
	}
	r := &metadataReader{loader: metaimage.NewLoader(clusterID), codecs: metarecord.NewCodecs()}
	checkpoint, segments := "", []string(nil)
	for _, info := range infos { // List is sorted, so the newest files come last
		if end, epoch, ok := metarecord.ParseCheckpointName(info.Name); ok {
			checkpoint, r.end, r.epoch = dir+"/"+info.Name, end, epoch
		} else if _, suffix, ok := seglog.ParseFileName(info.Name); ok && suffix == seglog.LogSuffix {
			segments = append(segments, dir+"/"+info.Name)
		}
	}
	if checkpoint != "" {
		if err := r.readCheckpoint(fsys, checkpoint); err != nil {
			return nil, fmt.Errorf("%s: %w", checkpoint, err)
		}
	}
	for i, path := range segments {
		err := eachBatch(fsys, path, r.readBatch)
		if invalid := new(invalidError); errors.As(err, &invalid) && (!controller || invalid.final && i == len(segments)-1) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return &kafkaMetadata{image: r.loader.Image(r.end-1, r.epoch), voters: r.voters}, nil
}

func (r *metadataReader) readCheckpoint(fsys vfs.FS, path string) error {
	file, err := vfs.ReadFile(fsys, path, fileBytesMax)
	if err != nil {
		return err
	}
	if r.end > 0 { // the checkpoint at offset 0 has bootstrap records, which the log repeats
		if _, err := metarecord.DecodeCheckpoint(file, r.add); err != nil {
			return err
		}
	}
	return eachBatch(fsys, path, func(_ int64, h *batch.Header, b []byte) error { return r.readControl(h, b) })
}

func (r *metadataReader) readBatch(_ int64, h *batch.Header, b []byte) error {
	switch {
	case h.NextOffset() <= r.end || h.LeaderEpoch < r.epoch: // the checkpoint replaces this batch
		return nil
	case h.BaseOffset != r.end:
		return fmt.Errorf("found offset %d, expected %d", h.BaseOffset, r.end)
	}
	decoded, _, err := metarecord.DecodeBatch(b, r.codecs)
	if err != nil {
		return err
	}
	for _, record := range decoded.Records {
		if err := r.add(record); err != nil {
			return fmt.Errorf("batch at offset %d: %w", h.BaseOffset, err)
		}
	}
	r.end, r.epoch = h.NextOffset(), h.LeaderEpoch
	return r.readControl(h, b)
}

// readControl reads the voters from a control batch, and ignores everything else.
func (r *metadataReader) readControl(h *batch.Header, b []byte) error {
	if !h.IsControl() {
		return nil
	}
	body, err := r.codecs.Body(*h, b)
	if err != nil {
		return err
	}
	for records := batch.Records(*h, body); ; {
		record, more, err := records.Next()
		if !more || err != nil {
			return err
		}
		control, err := batch.ParseControl(record.Key, record.Value)
		if err != nil {
			return err
		}
		if control.KRaftVoters != nil {
			r.voters = control.KRaftVoters.Voters
		}
	}
}

// add applies a record, or holds it back until its transaction ends.
func (r *metadataReader) add(record metarecord.Record) error {
	ready := []metarecord.Record{record}
	switch record.(type) {
	case *metarecord.BeginTransaction:
		ready, r.pending = nil, []metarecord.Record{}
	case *metarecord.AbortTransaction:
		ready, r.pending = nil, nil
	case *metarecord.EndTransaction:
		ready, r.pending = r.pending, nil
	default:
		if r.pending != nil {
			ready, r.pending = nil, append(r.pending, record)
		}
	}
	for _, record := range ready {
		if err := r.loader.Add(record); err != nil {
			return fmt.Errorf("%s: %w", record.Type(), err)
		}
	}
	return nil
}
