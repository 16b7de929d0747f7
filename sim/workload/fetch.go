package workload

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
)

// cursor is an actor's read position in a partition.
type cursor struct {
	topic    *Topic
	number   int32
	position int64 // next offset to read, or Unknown
	asked    bool  // for a member: the committed offset has been requested
	misses   int   // consecutive responses with an error, or without records below the high watermark
}

// stalled reports whether the consumer must keep its position. A seek would hide an offset that it cannot pass.
func (s *cursor) stalled() bool { return s.misses > 1 }

// key returns the partition's identifier in the history.
func (s *cursor) key() history.TopicPartition {
	return history.TopicPartition{Topic: s.topic.Text(), Partition: s.number}
}

func (s *cursor) String() string { return fmt.Sprintf("%s/%d", s.topic.Spec.Name, s.number) }

// fetchLimits holds the parameters of a fetch.
type fetchLimits struct {
	minBytes, maxBytes, partBytes int32
	maxWait                       time.Duration
	committed                     bool // read_committed
	poll                          bool // record the fetch as a poll
	final                         bool // record the fetch as a final read
	rack                          string
	outdated                      bool // send the leader epoch before the known one
}

// fetched is the result of a fetch for one cursor.
type fetched struct {
	cursor    *cursor
	code      int16
	high, low int64 // high watermark and log start
	records   []history.Record
	end       int64 // offset after the last batch, or 0
	corrupt   bool  // the data is malformed or has a wrong checksum
	preferred int32 // the preferred read replica, or Unknown
}

// codeDoubted marks a response that the client discards. The response has corrupt data, or overlaps
// a flipped read that a checksum might not detect.
const codeDoubted = -1

// first returns the first fetched offset, or Unknown.
func (f *fetched) first() int64 {
	if len(f.records) == 0 {
		return history.Unknown
	}
	return f.records[0].Offset
}

// next returns the offset at which reading continues.
func (f *fetched) next() int64 {
	return max(f.cursor.position, f.end)
}

// fetcher fetches for one actor.
type fetcher struct {
	*client
	reader *batchReader
	least  int16 // minimum usable Fetch version
}

func newFetcher(c *client) *fetcher { return &fetcher{client: c, reader: newBatchReader()} }

// fetch fetches from a node at the given cursors and records one operation per partition. If s is
// nil, it uses no session. The results are in the order of the cursors, and with a session they
// include only the partitions in the response. ok is false if there was no response or it had a
// top-level error.
func (f *fetcher) fetch(l *link, cursors []*cursor, o fetchLimits, s *session) (results []fetched, ok bool) {
	travel := f.env.Recorder.NewRequest()
	req := f.request(o)
	ops := make([]*history.Op, len(cursors))
	for i, at := range cursors {
		known := f.leaders[part{at.topic.ID, at.number}]
		if o.outdated && known.epoch > 0 {
			known.epoch--
		}
		ops[i] = f.opOf(at, l.node, travel, fenced(req.Version, known.epoch), o)
		ops[i].Read.Follower = o.rack != "" && l.node != known.node
		if s == nil || s.includes(at, known.epoch) {
			addCursor(req, at, known.epoch, o.partBytes)
		}
	}
	if s != nil {
		s.fill(req)
	}
	for _, op := range ops {
		f.env.Recorder.Begin(op)
	}
	call := l.roundTrip(req, f.limit+o.maxWait)
	if call.err != nil {
		for _, op := range ops {
			f.env.Recorder.End(op, history.OutcomeFailed, 0, call.at)
		}
		f.failed(call.err)
		if s != nil {
			s.lost()
		}
		return nil, false
	}
	f.succeeded()
	resp := call.resp.(*kmsg.FetchResponse)
	if s != nil {
		s.take(resp, call.at)
	}
	if resp.ErrorCode != 0 {
		for _, op := range ops {
			f.env.Recorder.Answered(op, resp.ErrorCode, call.at)
		}
		return nil, false
	}
	for i, at := range cursors {
		if response, came := f.one(resp, at, ops[i], call.at, o, s != nil); came {
			results = append(results, response)
		}
	}
	return results, true
}

func (f *fetcher) request(o fetchLimits) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	f.setVersion(req, max(f.least, fetchLeast, f.leastByID(fetchByID)))
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(o.maxWait.Milliseconds()), o.minBytes, o.maxBytes
	req.SessionEpoch, req.Rack = -1, o.rack
	if o.committed {
		req.IsolationLevel = 1
	}
	return req
}

// rotated starts a list of cursors at a random one. Without a session, the client must change their order, as
// Kafka's consumer does, or else the first partition can fill every response.
func (f *fetcher) rotated(cursors []*cursor) []*cursor {
	first := f.env.Rand.IntN(len(cursors))
	return slices.Concat(cursors[first:], cursors[:first])
}

func (f *fetcher) opOf(at *cursor, node int32, travel int64, epoch int32, o fetchLimits) *history.Op {
	return &history.Op{
		Request: travel, Client: f.env.Name, Node: node, Kind: history.KindFetch, Topic: at.topic.Text(), Partition: at.number,
		Read: &history.Read{
			Position: at.position, Committed: o.committed, LeaderEpoch: epoch, HighWatermark: history.Unknown, LastStable: history.Unknown,
			LogStart: history.Unknown, Final: o.final,
		},
	}
}

// addCursor adds a cursor to a request.
func addCursor(req *kmsg.FetchRequest, at *cursor, epoch, partBytes int32) {
	i := slices.IndexFunc(req.Topics, func(t kmsg.FetchRequestTopic) bool { return t.TopicID == at.topic.ID })
	if i < 0 {
		t := kmsg.NewFetchRequestTopic()
		t.Topic, t.TopicID = at.topic.Spec.Name, at.topic.ID
		i = len(req.Topics)
		req.Topics = append(req.Topics, t)
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = at.number, at.position, epoch, partBytes
	req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
}

// one processes the response for one cursor and ends its operation. If a session omits the
// partition, there is no operation.
func (f *fetcher) one(resp *kmsg.FetchResponse, at *cursor, op *history.Op, when int64, o fetchLimits, session bool) (fetched, bool) {
	p := partitionResponse(resp, at)
	if p == nil {
		if session {
			f.env.Recorder.Drop(op)
		} else {
			f.env.Recorder.Fail(f.env.Name, fmt.Sprintf("the Fetch response omits %s", at))
			f.env.Recorder.End(op, history.OutcomeFailed, 0, when)
		}
		return fetched{}, false
	}
	got := fetched{cursor: at, code: p.ErrorCode, high: p.HighWatermark, low: p.LogStartOffset, preferred: p.PreferredReadReplica}
	if p.ErrorCode != 0 {
		if kafka.ErrorCode(p.ErrorCode) == kafka.ErrUnsupportedCompressionType {
			f.least = max(f.least, fetchZstd) // the topic uses zstd and may continue to
		}
		f.moved(p.ErrorCode)
		f.env.Recorder.Answered(op, p.ErrorCode, when)
		return got, true
	}
	f.reader.aborted = p.AbortedTransactions
	records, end, err := f.reader.read(p.RecordBatches, at.position)
	doubted := f.env.Recorder.doubted(op)
	if err == nil && doubted && !at.topic.Spec.sparse() {
		err = continues(records, at.position)
	}
	if err != nil {
		f.env.Recorder.rotten(op, fmt.Sprintf("%s from offset %d: %v", at, at.position, err))
		got.corrupt = true
	}
	if err != nil || f.env.Recorder.flips(op) {
		f.env.Recorder.End(op, history.OutcomeFailed, 0, when)
		got.code = codeDoubted
		return got, true
	}
	got.records, got.end = records, end
	if at.topic.Spec.sparse() {
		op.Read.Next = end
	}
	op.Read.HighWatermark, op.Read.LastStable, op.Read.LogStart, op.Read.Records = p.HighWatermark, p.LastStableOffset, p.LogStartOffset, records
	if o.poll && len(records) > 0 {
		op.Kind, op.Read.Position = history.KindPoll, history.Unknown
	}
	f.env.Recorder.Answered(op, 0, when)
	return got, true
}

func partitionResponse(resp *kmsg.FetchResponse, at *cursor) *kmsg.FetchResponseTopicPartition {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if resp.Version >= fetchByID && t.TopicID != at.topic.ID || resp.Version < fetchByID && t.Topic != at.topic.Spec.Name {
			continue
		}
		for j := range t.Partitions {
			if t.Partitions[j].Partition == at.number {
				return &t.Partitions[j]
			}
		}
	}
	return nil
}

// seek moves a cursor and records the seek.
func (f *fetcher) seek(at *cursor, position int64) {
	op := &history.Op{Client: f.env.Name, Node: history.Unknown, Kind: history.KindSeek, Topic: at.topic.Text(), Partition: at.number}
	f.env.Recorder.Begin(op)
	at.position = position
	f.env.Recorder.End(op, history.OutcomeOK, 0, op.Invoke)
}

// groupByLeader groups the cursors by leader, in order. It skips cursors whose leader is
// unreachable.
func (f *fetcher) groupByLeader(cursors []*cursor) (links []*link, groups [][]*cursor) {
	for _, at := range cursors {
		_, l := f.lead(at.topic, at.number)
		if l == nil {
			continue
		}
		i := slices.Index(links, l)
		if i < 0 {
			i = len(links)
			links, groups = append(links, l), append(groups, nil)
		}
		groups[i] = append(groups[i], at)
	}
	return links, groups
}
