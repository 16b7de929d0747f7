package api

import (
	"encoding/binary"
	"errors"
	"iter"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// extent is the range of log bytes that is returned for one partition.
type extent = logdir.Extent

// abortedTransaction is an aborted transaction in a read_committed response.
type abortedTransaction struct{ producerID, firstOffset int64 }

// responseBudget is the remaining space in a fetch response. The first batch may exceed it.
type responseBudget struct {
	left  int
	empty bool
}

// responseBudget returns the budget for a request with the given max_bytes.
func (h *Handler) responseBudget(requested int32) responseBudget {
	return responseBudget{left: max(0, min(int(requested), h.cfg.Settings.FetchMaxBytes)), empty: true}
}

func (r *responseBudget) full() bool { return r.left <= 0 && !r.empty }

// read opens a partition's byte range for a follower, within the response budget. It reports whether
// there is a range.
func (p *fetchPartition) read(budget *responseBudget) bool {
	ext, err := p.handle.Read(p.plan(budget))
	if err != nil {
		p.code = readError(err)
		return false
	}
	if ext == nil {
		return false
	}
	p.extent = ext
	budget.left -= int(ext.Len)
	budget.empty = false
	return true
}

// plan returns the read plan, limited to the response budget.
func (p *fetchPartition) plan(budget *responseBudget) seglog.ReadPlan {
	plan := p.result.Plan
	plan.MaxBytes = max(0, min(int(p.maxBytes), budget.left))
	plan.AtLeastOne = budget.empty
	return plan
}

// readError returns the error code for a failed read. Only the replica's state machine can decide
// that an offset is out of range. If files that it planned to read are missing, they have since
// been truncated, deleted or moved, and the client must retry.
func readError(err error) kafka.ErrorCode {
	switch {
	case errors.Is(err, logdir.ErrOutOfRange):
		return kafka.ErrNotLeaderOrFollower
	case errors.Is(err, shard.ErrRepairing): // clients retry after a storage error
	case errors.Is(err, logdir.ErrCorrupt):
		return kafka.ErrCorruptMessage
	}
	return kafka.ErrKafkaStorageError
}

// respond encodes the response (Fetch versions 4 to 18).
func (c *fetchCall) respond() server.Body {
	c.h.stats.fetchDone(c.parts)
	c.choose()
	e := &c.encoder
	e.begin(&c.req)
	e.w.int32(0) // throttle time: see throttle
	if c.req.Version >= 7 {
		e.w.int16(0)
		e.w.int32(c.session.ID())
	}
	e.topics(c.parts)
	e.endpoints(c)
	return e
}

// fetchEncoder is an encoded Fetch response and the log extents to insert between its bytes. It
// implements server.Streamed.
type fetchEncoder struct {
	w         writer
	version   int16
	committed bool
	cuts      []int // byte positions in w where extents go
	extents   []*extent
	chunks    []server.Chunk
}

func (e *fetchEncoder) begin(r *fetchRequest) {
	e.w = writer{dst: e.w.dst[:0], flexible: r.Version >= 12}
	e.version, e.committed = r.Version, r.committed
	e.cuts, e.extents, e.chunks = e.cuts[:0], e.extents[:0], e.chunks[:0]
}

// bytes returns the size of the response. The throttle time depends on the size, so throttle fills
// in that first field afterwards.
func (e *fetchEncoder) bytes() int64 {
	n := int64(len(e.w.dst))
	for _, x := range e.extents {
		n += x.Len
	}
	return n
}

func (e *fetchEncoder) throttle(ms int32) { binary.BigEndian.PutUint32(e.w.dst, uint32(ms)) }

// AppendTo is unused because the response is streamed.
func (e *fetchEncoder) AppendTo(dst []byte) []byte { return dst }

// Chunks implements server.Streamed.
func (e *fetchEncoder) Chunks() []server.Chunk {
	from := 0
	for i, cut := range e.cuts {
		records := server.Chunk{Bytes: e.extents[i].Unsealed()}
		if records.Bytes == nil {
			records = server.Chunk{File: e.extents[i].File, Off: e.extents[i].Off, N: e.extents[i].Len}
		}
		e.chunks = append(e.chunks, server.Chunk{Bytes: e.w.dst[from:cut]}, records)
		from = cut
	}
	e.chunks = append(e.chunks, server.Chunk{Bytes: e.w.dst[from:]})
	return e.chunks
}

// Verify implements server.Streamed. It reports whether the extents are still valid, which means
// that the log was not truncated after the read was planned.
func (e *fetchEncoder) Verify() bool {
	for _, x := range e.extents {
		if !x.Valid() {
			return false
		}
	}
	return true
}

// Unread implements server.Streamed. Every second chunk is an extent.
func (e *fetchEncoder) Unread(chunk int, at int64, err error) { e.extents[chunk/2].Unread(at, err) }

// Sent implements server.Streamed.
func (e *fetchEncoder) Sent() {
	for _, x := range e.extents {
		x.Recycle()
	}
	clear(e.extents)
	clear(e.chunks)
	e.extents, e.chunks = e.extents[:0], e.chunks[:0]
}

// topics encodes the listed partitions, grouped into runs of the same topic.
func (e *fetchEncoder) topics(parts []fetchPartition) {
	n := 0
	for run := range runs(parts) {
		n += min(1, run.listed)
	}
	e.w.count(n)
	for run := range runs(parts) {
		first := &run.parts[0]
		if e.version >= 13 {
			e.w.uuid(first.id)
		} else if first.topic != nil {
			e.w.string(first.topic.Name)
		} else {
			e.w.string(first.name)
		}
		e.w.count(run.listed)
		for i := range run.parts {
			if p := &run.parts[i]; p.listed {
				e.partition(p)
			}
		}
		e.w.noTags()
	}
}

// topicRun is a sequence of consecutive partitions of one topic.
type topicRun struct {
	parts  []fetchPartition
	listed int
}

// runs yields the runs that have at least one listed partition.
func runs(parts []fetchPartition) iter.Seq[topicRun] {
	return func(yield func(topicRun) bool) {
		for from := 0; from < len(parts); {
			to, listed := from, 0
			for ; to < len(parts) && sameTopic(&parts[from], &parts[to]); to++ {
				if parts[to].listed {
					listed++
				}
			}
			if listed > 0 && !yield(topicRun{parts[from:to], listed}) {
				return
			}
			from = to
		}
	}
}

func sameTopic(a, b *fetchPartition) bool {
	return a.topic == b.topic && a.id == b.id && a.name == b.name
}

func (e *fetchEncoder) partition(p *fetchPartition) {
	w := &e.w
	hw, lso, start := int64(-1), int64(-1), int64(-1)
	if p.handle != nil && (p.code == kafka.ErrNone || p.code == kafka.ErrOffsetOutOfRange) {
		hw, lso, start = p.result.HighWatermark, p.result.LastStable, p.result.LogStart
	}
	w.int32(p.index)
	w.int16(int16(e.codeForVersion(p.code)))
	w.int64(hw)
	w.int64(lso)
	if e.version >= 5 {
		w.int64(start)
	}
	if e.committed || p.handle == nil {
		w.count(len(p.abort))
		for _, a := range p.abort {
			w.int64(a.producerID)
			w.int64(a.firstOffset)
			w.noTags()
		}
	} else {
		w.count(-1)
	}
	if e.version >= 11 {
		preferred := int32(-1)
		if p.redirected {
			preferred = p.preferred
		}
		w.int32(preferred)
	}
	if p.extent == nil || p.code != kafka.ErrNone {
		if p.extent != nil {
			p.extent.Release()
		}
		w.count(0)
	} else {
		w.count(int(p.extent.Len))
		e.cuts = append(e.cuts, len(w.dst))
		e.extents = append(e.extents, p.extent)
	}
	e.partitionTags(p)
}

// codeForVersion converts a partition's error code for the client's version. Up to version 5,
// clients treat KAFKA_STORAGE_ERROR as fatal, whereas NOT_LEADER_OR_FOLLOWER makes them look up the
// leader.
func (e *fetchEncoder) codeForVersion(code kafka.ErrorCode) kafka.ErrorCode {
	if code == kafka.ErrKafkaStorageError && e.version <= 5 {
		return kafka.ErrNotLeaderOrFollower
	}
	return code
}

// partitionTags ends a partition. Tag 0 is the diverging epoch and tag 1 is the current leader.
// Followers also get the state of the producers that wrote below the log start offset, the
// response's place in a stream, and the reference that replaces its records.
func (e *fetchEncoder) partitionTags(p *fetchPartition) {
	w := &e.w
	if !w.flexible {
		return
	}
	diverging := p.code == kafka.ErrNone && p.handle != nil && p.result.Diverging.Epoch >= 0
	n := 0
	if diverging {
		n++
	}
	if p.leader != nil {
		n++
	}
	if len(p.result.Producers) > 0 {
		n++
	}
	if p.step != replica.StreamNone {
		n++
	}
	if p.referred != nil {
		n++
	}
	w.uvarint(n)
	if diverging {
		w.uvarint(0)
		w.uvarint(13)
		w.int32(p.result.Diverging.Epoch)
		w.int64(p.result.Diverging.Offset)
		w.noTags()
	}
	if p.leader != nil {
		w.uvarint(1)
		w.uvarint(9)
		w.int32(p.leader.Leader)
		w.int32(p.leader.LeaderEpoch)
		w.noTags()
	}
	if len(p.result.Producers) > 0 {
		value := seglog.EncodeProducers(p.result.Producers)
		w.uvarint(kafka.TagProducers)
		w.uvarint(len(value))
		w.raw(value)
	}
	if p.step != replica.StreamNone {
		w.uvarint(extension.TagStreamStep)
		w.uvarint(13)
		w.raw([]byte{byte(p.step)})
		w.int64(p.from.Offset)
		w.int32(p.from.LastEpoch)
	}
	if p.referred != nil {
		w.taggedField(extension.TagStoreReference, p.referred.AppendTo(nil))
	}
}

// endpoints ends the response. From v16 it includes the leaders' addresses.
func (e *fetchEncoder) endpoints(c *fetchCall) {
	if e.version < 16 {
		e.w.noTags()
		return
	}
	var leaders []*metaimage.Partition
	for i := range c.parts {
		if p := &c.parts[i]; p.listed && p.leader != nil && p.leader.Leader >= 0 {
			leaders = append(leaders, p.leader)
		}
	}
	e.w.nodeEndpointsTag(c.h.leaderEndpoints(leaders, c.listener))
}

// nodeEndpointsTag encodes the tagged fields of a response whose tag 0 is the list of node
// endpoints.
func (w *writer) nodeEndpointsTag(ends []endpoint) {
	if len(ends) == 0 {
		w.noTags()
		return
	}
	body := writer{flexible: true}
	body.count(len(ends))
	for _, e := range ends {
		body.int32(e.node)
		body.string(e.host)
		body.int32(e.port)
		body.nullString(e.rack)
		body.noTags()
	}
	w.uvarint(1)
	w.uvarint(0)
	w.uvarint(len(body.dst))
	w.raw(body.dst)
}
