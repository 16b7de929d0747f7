package mirroring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Ref identifies a partition and its leader.
type Ref struct {
	Topic     string
	ID        [16]byte
	Partition int32
	Leader    int32 // -1 for none
	Epoch     int32 // the leader epoch; -1 if unknown
}

func (r Ref) String() string { return fmt.Sprintf("%s-%d", r.Topic, r.Partition) }

// Call is one partition's part of a request, and its result.
type Call struct {
	Ref
	// Request and Records are the arguments of Apply. Request.Offset is also the argument of Fetch.
	mirrorapi.Request
	Records []byte

	Err error
	// End is the log end offset that Apply returned, or the result of List.
	End int64
	// Start is the log start offset that Apply returned.
	Start   int64
	Fetched *kmsg.FetchResponseTopicPartition
	// Batch is the result of FetchHeaders.
	Batch Batch
}

// Calls returns a call for each partition of t. op is the operation for Apply, if the caller needs one.
func (t *Topic) Calls(op mirrorapi.Op) []*Call {
	calls := make([]*Call, len(t.Partitions))
	for i, ref := range t.Partitions {
		calls[i] = &Call{Ref: ref, Request: mirrorapi.Request{Op: op, State: t.State(), Source: t.Configs[mirrorapi.SourceConfig].Value}}
	}
	return calls
}

var errNoResponse = errors.New("the response does not mention the partition")

// group is the calls for one leader, sorted by topic and partition.
type group []*Call

// byTopic returns the calls of each topic.
func (g group) byTopic() (topics []group) {
	for len(g) > 0 {
		n := 1
		for n < len(g) && g[n].Topic == g[0].Topic {
			n++
		}
		topics, g = append(topics, g[:n]), g[n:]
	}
	return topics
}

// finder returns a function that finds the call for a partition of a response, which identifies a
// topic by its name or by its ID. An unknown partition gets a call that is not in the group.
func (g group) finder() func(name string, id [16]byte, partition int32) *Call {
	names := map[[16]byte]string{}
	for _, call := range g {
		names[call.ID] = call.Topic
	}
	return func(name string, id [16]byte, partition int32) *Call {
		if name == "" {
			name = names[id]
		}
		if i, found := slices.BinarySearchFunc(g, &Call{Ref: Ref{Topic: name, Partition: partition}}, compareCalls); found {
			return g[i]
		}
		return new(Call)
	}
}

func compareCalls(a, b *Call) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// send calls exchange concurrently for each leader. An error of exchange applies to all its calls.
func (c *Cluster) send(calls []*Call, exchange func(leader kmsg.Requestor, g group) error) {
	calls = slices.Clone(calls)
	slices.SortFunc(calls, func(a, b *Call) int { return cmp.Or(cmp.Compare(a.Leader, b.Leader), compareCalls(a, b)) })
	var all sync.WaitGroup
	for len(calls) > 0 {
		n := 0
		for ; n < len(calls) && calls[n].Leader == calls[0].Leader; n++ {
			calls[n].Err, calls[n].Fetched = errNoResponse, nil
		}
		g := group(calls[:n])
		calls = calls[n:]
		all.Go(func() {
			err := error(kerr.LeaderNotAvailable)
			if g[0].Leader >= 0 {
				err = exchange(c.Client.Broker(int(g[0].Leader)), g)
			}
			for i := 0; err != nil && i < len(g); i++ {
				g[i].Err = err
			}
		})
	}
	all.Wait()
}

// Apply executes operations on mirror topics.
func (c *Cluster) Apply(ctx context.Context, calls []*Call) {
	c.send(calls, func(leader kmsg.Requestor, g group) error {
		req := kmsg.NewPtrProduceRequest()
		req.Acks, req.TimeoutMillis = -1, int32(c.Timeout.Milliseconds())
		for _, topic := range g.byTopic() {
			t := kmsg.ProduceRequestTopic{Topic: topic[0].Topic, TopicID: topic[0].ID, Partitions: make([]kmsg.ProduceRequestTopicPartition, len(topic))}
			for i, call := range topic {
				t.Partitions[i].Partition, t.Partitions[i].Records = call.Partition, call.Records
				t.Partitions[i].UnknownTags.Set(mirrorapi.Tag, call.Encode())
			}
			req.Topics = append(req.Topics, t)
		}
		resp, err := req.RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		find := g.finder()
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				call := find(t.Topic, t.TopicID, p.Partition)
				call.Err, call.End, call.Start = Error(p.ErrorCode, p.ErrorMessage), p.BaseOffset, p.LogStartOffset
			}
		}
		return nil
	})
}

// Position selects an offset of a partition.
type Position struct {
	timestamp int64
	isolation int8
}

// LogStart selects the log start offset.
func LogStart() Position { return Position{timestamp: -2} }

// HighWatermark selects the high watermark.
func HighWatermark() Position { return Position{timestamp: -1} }

// LastStable selects the last stable offset.
func LastStable() Position { return Position{timestamp: -1, isolation: 1} }

// LastTiered selects the last offset in the object store, which is -1 if there is none.
func LastTiered() Position { return Position{timestamp: -5} }

// List sets the End of each call to the offset at a position.
func (c *Cluster) List(ctx context.Context, calls []*Call, at Position) {
	c.send(calls, func(leader kmsg.Requestor, g group) error {
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID, req.IsolationLevel, req.TimeoutMillis = -1, at.isolation, int32(c.Timeout.Milliseconds())
		for _, topic := range g.byTopic() {
			t := kmsg.ListOffsetsRequestTopic{Topic: topic[0].Topic}
			for _, call := range topic {
				t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: call.Partition, CurrentLeaderEpoch: call.Epoch, Timestamp: at.timestamp})
			}
			req.Topics = append(req.Topics, t)
		}
		resp, err := req.RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		find := g.finder()
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				call := find(t.Topic, [16]byte{}, p.Partition)
				call.Err, call.End = kerr.ErrorForCode(p.ErrorCode), p.Offset
			}
		}
		return nil
	})
}

const (
	// fetchBytes and partitionBytes limit the response of Fetch.
	fetchBytes     = 16 << 20
	partitionBytes = 1 << 20
	// FetchWaitMs is how long a broker may wait for records.
	FetchWaitMs = 500
)

// NewFetchRequest returns a request for batches as they are stored.
func NewFetchRequest() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.UnknownTags.Set(mirrorapi.ExactTag, nil)
	return req
}

// Fetch sets the Fetched of each call to the batches from its Offset on. A partition gets no batch if
// the response is full.
func (c *Cluster) Fetch(ctx context.Context, calls []*Call, committed bool) {
	c.send(calls, func(leader kmsg.Requestor, g group) error {
		req := NewFetchRequest()
		req.MaxWaitMillis, req.MinBytes, req.MaxBytes = FetchWaitMs, 1, fetchBytes
		if committed {
			req.IsolationLevel = 1
		}
		for _, topic := range g.byTopic() {
			t := kmsg.FetchRequestTopic{Topic: topic[0].Topic, TopicID: topic[0].ID}
			for _, call := range topic {
				p := kmsg.NewFetchRequestTopicPartition()
				p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = call.Partition, call.Epoch, call.Offset, partitionBytes
				t.Partitions = append(t.Partitions, p)
			}
			req.Topics = append(req.Topics, t)
		}
		resp, err := req.RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		find := g.finder()
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				call := find(t.Topic, t.TopicID, t.Partitions[i].Partition)
				call.Err, call.Fetched = kerr.ErrorForCode(t.Partitions[i].ErrorCode), &t.Partitions[i]
			}
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// FetchHeaders sets the Batch of each call to the batch at its Offset. A call fails with ErrIncomplete
// if the response is full.
func (c *Cluster) FetchHeaders(ctx context.Context, calls []*Call) {
	c.Fetch(ctx, calls, false)
	for _, call := range calls {
		if call.Err == nil {
			if call.Batch, call.Err = ParseBatch(call.Fetched.RecordBatches); errors.Is(call.Err, ErrPartial) {
				call.Err = ErrIncomplete
			}
		}
		call.Fetched = nil
	}
}

// retryBackoff is the delay before Retry repeats a request.
const retryBackoff = 100 * time.Millisecond

// ErrIncomplete makes Retry repeat a call that has succeeded but is not finished.
var ErrIncomplete = errors.New("the operation did not complete in time")

// Retry calls attempt with the calls that have not succeeded yet, and with their current leaders. It
// returns an error if a call fails permanently, or if no call succeeds within the timeout.
func (c *Cluster) Retry(ctx context.Context, calls []*Call, attempt func([]*Call)) error {
	for deadline := c.Clock.Mono().Add(c.Timeout); len(calls) > 0; {
		attempt(calls)
		failed := slices.DeleteFunc(slices.Clone(calls), func(call *Call) bool { return call.Err == nil })
		if len(failed) == 0 {
			break
		}
		if i := slices.IndexFunc(failed, func(call *Call) bool { return !temporary(call.Err) }); i >= 0 {
			return fmt.Errorf("partition %s: %w", failed[i].Ref, failed[i].Err)
		}
		if len(failed) < len(calls) {
			deadline = c.Clock.Mono().Add(c.Timeout)
		}
		if calls = failed; c.Clock.Mono() >= deadline || !c.Clock.Sleep(retryBackoff, ctx.Done()) {
			return fmt.Errorf("partition %s: %w", calls[0].Ref, cmp.Or(ctx.Err(), calls[0].Err))
		}
		c.findLeaders(ctx, calls)
	}
	return nil
}

// temporary reports whether a request may succeed if it is repeated. STALE_CONTROLLER_EPOCH means that
// the leader has not applied a change of the topic's state yet.
func temporary(err error) bool {
	code := new(kerr.Error)
	return !errors.As(err, &code) || code.Retriable || code == kerr.StaleControllerEpoch || code == kerr.FencedLeaderEpoch || code == kerr.ConcurrentTransactions
}

func (c *Cluster) findLeaders(ctx context.Context, calls []*Call) {
	var names []string
	for _, call := range calls {
		names = append(names, call.Topic)
	}
	slices.Sort(names)
	catalog, _ := c.metadata(ctx, slices.Compact(names)) // the next attempt reports the error
	for _, call := range calls {
		if t := catalog.Topic(call.Topic); t != nil && t.ID == call.ID && int(call.Partition) < len(t.Partitions) {
			call.Ref = t.Partitions[call.Partition]
		}
	}
}

// Offsets holds an offset for each partition of some topics.
type Offsets map[string][]int64

// At returns the offset of a partition, and whether there is one. A negative offset counts as none.
func (o Offsets) At(topic string, partition int32) (int64, bool) {
	if list := o[topic]; partition >= 0 && int(partition) < len(list) && list[partition] >= 0 {
		return list[partition], true
	}
	return 0, false
}

// Offsets returns the offsets at a position.
func (c *Cluster) Offsets(ctx context.Context, topics []*Topic, at Position) (Offsets, error) {
	return c.collect(ctx, topics, 0, func(calls []*Call) { c.List(ctx, calls, at) })
}

// ApplyAll executes an operation without arguments on all partitions, and returns their end offsets.
func (c *Cluster) ApplyAll(ctx context.Context, topics []*Topic, op mirrorapi.Op) (Offsets, error) {
	return c.collect(ctx, topics, op, func(calls []*Call) { c.Apply(ctx, calls) })
}

func (c *Cluster) collect(ctx context.Context, topics []*Topic, op mirrorapi.Op, attempt func([]*Call)) (Offsets, error) {
	var calls []*Call
	for _, t := range topics {
		calls = append(calls, t.Calls(op)...)
	}
	if err := c.Retry(ctx, calls, attempt); err != nil {
		return nil, err
	}
	offsets := Offsets{}
	for _, call := range calls {
		offsets[call.Topic] = append(offsets[call.Topic], call.End)
	}
	return offsets, nil
}
