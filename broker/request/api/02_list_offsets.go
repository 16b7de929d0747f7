package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// listOffsets handles ListOffsets (key 2), which looks up offsets by timestamp.
//
//   - v2 adds the isolation level, v4 leader epochs, v7 the maximum timestamp (-3, KIP-734) and v8
//     the earliest local offset (-4). v9 adds the last tiered offset (-5), and v11 the first
//     offset that is not uploaded (-6).
//   - The timeout of v10 applies to searches in the object store, which run concurrently.
//   - Group coordinators add a Moldau-specific tagged field; see firstRecords.
func (h *Handler) listOffsets(req *server.Request, r *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := kmsg.NewPtrListOffsetsResponse()
	img := h.cfg.Manager.Image()
	type pending struct {
		query  *shard.Query
		out    *kmsg.ListOffsetsResponseTopicPartition
		from   []int64
		search timeSearch
	}
	var queries []pending
	left := firstRecordsMax
	twice := duplicatePartitions(r)
	resp.Topics = make([]kmsg.ListOffsetsResponseTopic, len(r.Topics))
	for i, t := range r.Topics {
		out := &resp.Topics[i]
		*out = kmsg.NewListOffsetsResponseTopic()
		out.Topic = t.Topic
		out.Partitions = make([]kmsg.ListOffsetsResponseTopicPartition, len(t.Partitions))
		topic := img.TopicByName(t.Topic)
		for j, p := range t.Partitions {
			op := &out.Partitions[j]
			*op = kmsg.NewListOffsetsResponseTopicPartition()
			op.Partition, op.Offset, op.Timestamp, op.LeaderEpoch = p.Partition, -1, -1, -1
			switch {
			case twice[listedPartition{t.Topic, p.Partition}]:
				op.ErrorCode = int16(kafka.ErrInvalidRequest)
				continue
			case topic == nil:
				op.ErrorCode = int16(kafka.ErrUnknownTopicOrPartition)
				continue
			}
			hd, code := h.topicHandle(topic, p.Partition)
			if code == kafka.ErrNone && !timestampSupported(r.Version, p.Timestamp) {
				code = kafka.ErrUnsupportedVersion
			}
			if code != kafka.ErrNone {
				op.ErrorCode = int16(code)
				continue
			}
			epoch := replica.NoEpoch
			if r.Version >= 4 {
				epoch = p.CurrentLeaderEpoch
			}
			q := &shard.Query{Handle: hd, Kind: shard.QueryOffset, ListOffset: replica.ListOffset{
				Timestamp: p.Timestamp, CurrentLeaderEpoch: epoch,
				ReadCommitted: r.Version >= 2 && r.IsolationLevel == 1, Debug: r.ReplicaID == -2 ||
					h.listsLogEnd(req, r),
			}}
			q.Start()
			from := recordsWanted(&p, left)
			left -= len(from)
			queries = append(queries, pending{query: q, out: op, from: from})
		}
	}
	for i := range queries {
		p := &queries[i]
		if !p.query.Finish() {
			p.query.Listed = replica.ListOffsetAnswer{Code: kafka.ErrNotLeaderOrFollower}
		}
		p.search = h.startSearch(p.query)
	}
	timeout := time.Duration(0)
	if r.Version >= 10 {
		timeout = millis(r.TimeoutMillis)
	}
	deadline := h.searchDeadline(timeout)
	for _, p := range queries {
		fillListedOffset(p.search.finish(deadline), p.out, r.Version)
		h.firstRecords(p.query.Handle, p.out, p.from)
	}
	return resp
}

type listedPartition struct {
	topic string
	index int32
}

// duplicatePartitions returns the partitions that a request lists more than once.
func duplicatePartitions(r *kmsg.ListOffsetsRequest) map[listedPartition]bool {
	seen := make(map[listedPartition]bool)
	for i := range r.Topics {
		for j := range r.Topics[i].Partitions {
			key := listedPartition{r.Topics[i].Topic, r.Topics[i].Partitions[j].Partition}
			_, again := seen[key]
			seen[key] = again
		}
	}
	return seen
}

// timestampSupported reports whether a version of ListOffsets supports a special timestamp.
func timestampSupported(version int16, timestamp int64) bool {
	switch timestamp {
	case replica.TimestampMax:
		return version >= 7
	case replica.TimestampEarliestLocal:
		return version >= 8
	case replica.TimestampLatestTiered:
		return version >= 9
	case replica.TimestampEarliestPendingUpload:
		return version >= 11
	}
	return timestamp >= replica.TimestampEarliest
}

// fillListedOffset copies a result into out.
func fillListedOffset(a replica.ListOffsetAnswer, out *kmsg.ListOffsetsResponseTopicPartition, version int16) {
	if a.Code == kafka.ErrOffsetNotAvailable && version < 5 {
		a.Code = kafka.ErrLeaderNotAvailable // older clients do not know OFFSET_NOT_AVAILABLE
	}
	out.ErrorCode = int16(a.Code)
	if a.Code != kafka.ErrNone {
		return
	}
	out.Offset, out.Timestamp = a.Offset, a.Timestamp
	if version >= 4 {
		out.LeaderEpoch = a.LeaderEpoch
	}
}

// search searches the segments on the calling goroutine.
func search(h *shard.Handle, s replica.TimeSearch) replica.ListOffsetAnswer {
	var found logdir.TimestampOffset
	err := h.Checked(func() (err error) {
		if s.Max {
			found, err = h.Partition().MaxTimestampOffset(s.From, s.UpTo)
		} else {
			found, err = h.Partition().OffsetForTimestamp(s.Timestamp, s.From, s.UpTo)
		}
		return err
	})
	switch {
	case err != nil:
		return replica.ListOffsetAnswer{Code: readError(err)}
	case found.Offset < 0:
		return replica.ListOffsetAnswer{Code: s.NotFound, Offset: -1, Timestamp: -1, LeaderEpoch: -1}
	}
	return replica.ListOffsetAnswer{Offset: found.Offset, Timestamp: found.Timestamp, LeaderEpoch: found.LeaderEpoch}
}
