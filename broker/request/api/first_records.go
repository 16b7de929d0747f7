package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/behind"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// firstRecordsMax is the maximum number of records that one ListOffsets request looks up. Each
// lookup may read from disk.
const firstRecordsMax = 1000

// skippedBlocksMax is the maximum number of blocks that one lookup reads from the object store.
const skippedBlocksMax = 4

// recordsWanted returns the offsets in the tagged field kafka.TagRecords, if the partition's latest
// offset is requested.
func recordsWanted(p *kmsg.ListOffsetsRequestTopicPartition, atMost int) (from []int64) {
	if p.Timestamp != replica.TimestampLatest {
		return nil
	}
	p.UnknownTags.Each(func(key uint32, value []byte) {
		if key == kafka.TagRecords {
			from = kafka.ReadOffsets(value, atMost)
		}
	})
	return from
}

// firstRecords adds the first record at or after each offset to a response that contains the log
// end offset. Group coordinators rarely lead the partitions that their groups consume, and use this
// to learn the age of those records.
func (h *Handler) firstRecords(hd *shard.Handle, out *kmsg.ListOffsetsResponseTopicPartition, from []int64) {
	if len(from) == 0 || out.ErrorCode != 0 {
		return
	}
	var value []byte
	for _, offset := range from {
		found, ok := h.firstRecord(hd, offset, out.Offset)
		if !ok {
			continue // the caller gets no result for this offset
		}
		r := kafka.RecordFrom{From: offset, Offset: out.Offset}
		if found.Offset >= 0 {
			r.Offset, r.Written = found.Offset, found.Timestamp
		}
		value = kafka.AppendRecordFrom(value, r)
	}
	out.UnknownTags.Set(kafka.TagRecords, value)
}

// firstRecord is like logdir.Partition.FirstRecord for both tiers. It does not wait for the object
// store: ok is false until the records are in the cache.
func (h *Handler) firstRecord(hd *shard.Handle, from, upTo int64) (found logdir.TimestampOffset, ok bool) {
	p := h.cfg.Manager.Image().Partition(hd.ID)
	if p != nil && p.Root != nil && !p.Root.Empty() {
		status, _ := hd.Status()
		from = max(from, status.LogStart)
		for blocks := 0; from < min(status.LocalStart, p.Root.End); blocks++ {
			if blocks == skippedBlocksMax {
				return logdir.TimestampOffset{Offset: from, Timestamp: behind.SearchIncomplete}, true
			}
			found, from, ok = h.firstRemoteRecord(p.Root, max(from, p.Root.Start))
			if !ok || from < 0 {
				return found, ok
			}
		}
	}
	if from >= upTo {
		return logdir.TimestampOffset{Offset: -1}, true
	}
	found, err := hd.Partition().FirstRecord(from, upTo)
	return found, err == nil
}

// firstRemoteRecord searches one cached block of an object. If it finds a record, next is -1.
// Otherwise next is the offset after the block's last batch.
func (h *Handler) firstRemoteRecord(root *metarecord.Root, from int64) (found logdir.TimestampOffset, next int64, ok bool) {
	reader := h.cfg.Tier.Reader()
	cached, _ := reader.Prepare(root, from, nil)
	if !cached {
		return found, from, false
	}
	data, aborted := reader.Peek(root, from)
	for len(data) > 0 {
		head, _, rest, err := batch.Next(data)
		if err != nil {
			break
		}
		data = rest
		if head.LastOffset() < from {
			continue
		}
		found, next, ok = logdir.TimestampOffset{Offset: max(from, head.BaseOffset), Timestamp: head.MaxTimestamp}, head.LastOffset()+1, true
		if !head.IsControl() && head.Count > 0 && !slices.ContainsFunc(aborted, func(t seglog.AbortedTxn) bool {
			return t.ProducerID == head.ProducerID && t.FirstOffset <= head.BaseOffset && head.BaseOffset <= t.LastOffset
		}) {
			return found, -1, true
		}
	}
	return found, next, ok
}
