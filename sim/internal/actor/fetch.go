package actor

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
)

// Cursor is an actor's read position in a partition.
type Cursor struct {
	Topic    *Topic
	Number   int32
	Position int64 // next offset to read, or Unknown
	Asked    bool  // for a member: the committed offset has been requested
	Misses   int   // consecutive responses with an error, or without records below the high watermark
}

// Stalled reports whether the consumer must keep its position. A seek would hide an offset that it cannot pass.
func (s *Cursor) Stalled() bool { return s.Misses > 1 }

// Key returns the partition's identifier in the history.
func (s *Cursor) Key() history.TopicPartition {
	return history.TopicPartition{Topic: s.Topic.Text(), Partition: s.Number}
}

func (s *Cursor) String() string { return fmt.Sprintf("%s/%d", s.Topic.Spec.Name, s.Number) }

// FetchLimits holds the parameters of a fetch.
type FetchLimits struct {
	MinBytes, MaxBytes, PartBytes int32
	MaxWait                       time.Duration
	Committed                     bool // read_committed
	Poll                          bool // record the fetch as a poll
	Final                         bool // record the fetch as a final read
	Rack                          string
	outdated                      bool // send the leader epoch before the known one
}

// Fetched is the result of a fetch for one cursor.
type Fetched struct {
	Cursor    *Cursor
	Code      int16
	High, low int64 // high watermark and log start
	Records   []history.Record
	end       int64 // offset after the last batch, or 0
	Corrupt   bool  // the data is malformed or has a wrong checksum
	Preferred int32 // the preferred read replica, or Unknown
}

// CodeDoubted marks a response that the client discards. The response has corrupt data, or overlaps
// a flipped read that a checksum might not detect.
const CodeDoubted = -1

// first returns the first fetched offset, or Unknown.
func (f *Fetched) first() int64 {
	if len(f.Records) == 0 {
		return history.Unknown
	}
	return f.Records[0].Offset
}

// Next returns the offset at which reading continues.
func (f *Fetched) Next() int64 {
	return max(f.Cursor.Position, f.end)
}

// Fetcher fetches for one actor.
type Fetcher struct {
	*Client
	reader BatchReader
	Least  int16 // minimum usable Fetch version
}

func NewFetcher(c *Client) *Fetcher { return &Fetcher{Client: c} }

// Fetch fetches from a node at the given cursors and records one operation per partition. If s is
// nil, it uses no session. The results are in the order of the cursors, and with a session they
// include only the partitions in the response. ok is false if there was no response or it had a
// top-level error.
func (f *Fetcher) Fetch(l *Link, cursors []*Cursor, o FetchLimits, s *Session) (results []Fetched, ok bool) {
	travel := f.Env.Recorder.NewRequest()
	req := f.request(o)
	ops := make([]*history.Op, len(cursors))
	for i, at := range cursors {
		known := f.Leaders[Part{at.Topic.ID, at.Number}]
		if o.outdated && known.Epoch > 0 {
			known.Epoch--
		}
		ops[i] = f.opOf(at, l.Node, travel, Fenced(req.Version, known.Epoch), o)
		ops[i].Read.Follower = o.Rack != "" && l.Node != known.Node
		if s == nil || s.includes(at, known.Epoch) {
			addCursor(req, at, known.Epoch, o.PartBytes)
		}
	}
	if s != nil {
		s.fill(req)
	}
	call := f.RecordUntil(l, req, f.CallTimeout+o.MaxWait, nil, ops...)
	if call.Err != nil {
		if s != nil {
			s.lost()
		}
		return nil, false
	}
	resp := call.Resp.(*kmsg.FetchResponse)
	if s != nil {
		s.take(resp, call.At)
	}
	if resp.ErrorCode != 0 {
		for _, op := range ops {
			f.Env.Recorder.Answered(op, resp.ErrorCode, call.At)
		}
		return nil, false
	}
	for i, at := range cursors {
		if response, came := f.one(resp, at, ops[i], call.At, o, s != nil); came {
			results = append(results, response)
		}
	}
	return results, true
}

func (f *Fetcher) request(o FetchLimits) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	f.SetVersion(req, max(f.Least, FetchLeast, f.LeastByID(FetchByID)))
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(o.MaxWait.Milliseconds()), o.MinBytes, o.MaxBytes
	req.SessionEpoch, req.Rack = -1, o.Rack
	if o.Committed {
		req.IsolationLevel = 1
	}
	return req
}

// Rotated starts a list of cursors at a random one. Without a session, the client must change their order, as
// Kafka's consumer does, or else the first partition can fill every response.
func (f *Fetcher) Rotated(cursors []*Cursor) []*Cursor {
	first := f.Env.Rand.IntN(len(cursors))
	return slices.Concat(cursors[first:], cursors[:first])
}

func (f *Fetcher) opOf(at *Cursor, node int32, travel int64, epoch int32, o FetchLimits) *history.Op {
	return &history.Op{
		Request: travel, Client: f.Env.Name, Node: node, Kind: history.KindFetch, Topic: at.Topic.Text(), Partition: at.Number,
		Read: &history.Read{
			Position: at.Position, Committed: o.Committed, LeaderEpoch: epoch, HighWatermark: history.Unknown, LastStable: history.Unknown,
			LogStart: history.Unknown, Final: o.Final,
		},
	}
}

// addCursor adds a cursor to a request.
func addCursor(req *kmsg.FetchRequest, at *Cursor, epoch, partBytes int32) {
	t := FindOrAdd(&req.Topics, kmsg.FetchRequestTopic{Topic: at.Topic.Spec.Name, TopicID: at.Topic.ID},
		func(t kmsg.FetchRequestTopic) bool { return t.TopicID == at.Topic.ID })
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = at.Number, at.Position, epoch, partBytes
	t.Partitions = append(t.Partitions, p)
}

// one processes the response for one cursor and ends its operation. If a session omits the
// partition, there is no operation.
func (f *Fetcher) one(resp *kmsg.FetchResponse, at *Cursor, op *history.Op, when int64, o FetchLimits, session bool) (Fetched, bool) {
	p := PartitionResponse(resp, at)
	if p == nil {
		if session {
			f.Env.Recorder.Drop(op)
		} else {
			f.Env.Recorder.Fail(f.Env.Name, fmt.Sprintf("the Fetch response omits %s", at))
			f.Env.Recorder.End(op, history.OutcomeFailed, 0, when)
		}
		return Fetched{}, false
	}
	got := Fetched{Cursor: at, Code: p.ErrorCode, High: p.HighWatermark, low: p.LogStartOffset, Preferred: p.PreferredReadReplica}
	if p.ErrorCode != 0 {
		if kafka.ErrorCode(p.ErrorCode) == kafka.ErrUnsupportedCompressionType {
			f.Least = max(f.Least, fetchZstd) // the topic uses zstd and may continue to
		}
		f.Moved(p.ErrorCode)
		f.Env.Recorder.Answered(op, p.ErrorCode, when)
		return got, true
	}
	f.reader.Aborted = p.AbortedTransactions
	records, end, err := f.reader.Read(p.RecordBatches, at.Position)
	doubted := f.Env.Recorder.doubted(op)
	if err == nil && doubted && !at.Topic.Spec.Sparse() {
		err = continues(records, at.Position)
	}
	if err != nil {
		f.Env.Recorder.rotten(op, fmt.Sprintf("%s from offset %d: %v", at, at.Position, err))
		got.Corrupt = true
	}
	if err != nil || f.Env.Recorder.flips(op) {
		f.Env.Recorder.End(op, history.OutcomeFailed, 0, when)
		got.Code = CodeDoubted
		return got, true
	}
	got.Records, got.end = records, end
	if at.Topic.Spec.Sparse() {
		op.Read.Next = end
	}
	op.Read.HighWatermark, op.Read.LastStable, op.Read.LogStart, op.Read.Records = p.HighWatermark, p.LastStableOffset, p.LogStartOffset, records
	if o.Poll && len(records) > 0 {
		op.Kind, op.Read.Position = history.KindPoll, history.Unknown
	}
	f.Env.Recorder.Answered(op, 0, when)
	return got, true
}

func PartitionResponse(resp *kmsg.FetchResponse, at *Cursor) *kmsg.FetchResponseTopicPartition {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if resp.Version >= FetchByID && t.TopicID != at.Topic.ID || resp.Version < FetchByID && t.Topic != at.Topic.Spec.Name {
			continue
		}
		for j := range t.Partitions {
			if t.Partitions[j].Partition == at.Number {
				return &t.Partitions[j]
			}
		}
	}
	return nil
}

// Seek moves a cursor and records the seek.
func (f *Fetcher) Seek(at *Cursor, position int64) {
	op := &history.Op{Client: f.Env.Name, Node: history.Unknown, Kind: history.KindSeek, Topic: at.Topic.Text(), Partition: at.Number}
	f.Env.Recorder.Begin(op)
	at.Position = position
	f.Env.Recorder.End(op, history.OutcomeOK, 0, op.Invoke)
}

// SeekTo moves a cursor to the offset of a special timestamp, if the lookup succeeds.
func (f *Fetcher) SeekTo(at *Cursor, target int64) {
	if offset, ok := f.ListOffset(at, target); ok {
		f.Seek(at, offset)
	}
}

// GroupByLeader groups the cursors by leader, in order. It skips cursors whose leader is
// unreachable.
func (f *Fetcher) GroupByLeader(cursors []*Cursor) (links []*Link, groups [][]*Cursor) {
	for _, at := range cursors {
		_, l := f.Lead(at.Topic, at.Number)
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
