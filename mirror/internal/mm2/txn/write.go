package txn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/mirror/internal/mm2/batches"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

// inFlightMax is the number of Produce requests that one broker receives without a response. It may
// exceed the five batches that a broker remembers, because an unrecognized retry ends the Producer.
const inFlightMax = 128

// Write holds the batches for one partition of the target, and their results.
type Write struct {
	state.Partition
	Batches []batches.Batch
	// Offsets holds the base offsets of the batches that were appended.
	Offsets []int64
	// Rejected is the reason why the next batch was not appended. The transaction remains usable.
	Rejected error
	// Failed is the last error of a batch that may have been appended.
	Failed error

	stamped int   // the number of batches that have their header
	next    int32 // the sequence number after those batches
	retried bool  // an earlier attempt may have appended any of those batches
}

func (w *Write) done() bool { return w.Rejected != nil || len(w.Offsets) == len(w.Batches) }

// transientError is a failure after which the same batches can be sent again.
type transientError struct{ error }

// Write appends batches within the open transaction, which it begins if necessary. Each partition
// may have one element in writes.
func (p *Producer) Write(ctx context.Context, writes []*Write) error {
	if err := p.add(ctx, writes); err != nil {
		return err
	}
	pending := slices.Clone(writes)
	return p.retry(ctx, func(err error) bool { return errors.As(err, new(transientError)) }, func() error {
		for {
			if pending = slices.DeleteFunc(pending, (*Write).done); len(pending) == 0 {
				return nil
			}
			if err := p.round(ctx, pending); err != nil {
				return err
			}
			var topics []string
			var failed *Write
			for _, w := range pending {
				if w.Failed != nil {
					topics, failed = append(topics, w.Topic), w
				}
			}
			if failed != nil {
				slices.Sort(topics)
				_, _ = p.client.Describe(ctx, slices.Compact(topics)) // the next round fails if the leaders are still wrong
				return transientError{fmt.Errorf("cannot write to %s-%d in cluster %s: %w", failed.Topic, failed.Index, p.client.Alias, failed.Failed)}
			}
		}
	})
}

// request is a Produce request that reports when the client has serialized it. The client writes
// requests in that order, so the next request can follow without waiting for the response.
type request struct {
	*kmsg.ProduceRequest
	writes []*Write
	queued func()
	resp   kmsg.Response
	err    error
}

func (r *request) AppendTo(dst []byte) []byte {
	defer r.queued()
	size := 0
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			size += len(t.Topic) + len(p.Records) + 32
		}
	}
	return r.ProduceRequest.AppendTo(slices.Grow(dst, size+512))
}

// round sends pending batches to their leaders and records the results.
func (p *Producer) round(ctx context.Context, pending []*Write) error {
	byLeader := map[int32][]*request{}
	for _, w := range pending {
		leader, ok := p.client.Leader(w.Topic, w.Index)
		if !ok {
			w.Failed = kerr.LeaderNotAvailable
			continue
		}
		byLeader[leader.ID] = p.enqueue(byLeader[leader.ID], w)
	}
	leaders := slices.Sorted(maps.Keys(byLeader))
	var all sync.WaitGroup
	for _, id := range leaders {
		all.Go(func() { p.send(ctx, id, byLeader[id]) })
	}
	all.Wait()
	failed := map[*Write]bool{}
	for _, id := range leaders {
		for _, r := range byLeader[id] {
			if err := p.settle(r, failed); err != nil {
				return err
			}
		}
	}
	return nil
}

// enqueue adds the next batches of a partition to consecutive requests.
func (p *Producer) enqueue(requests []*request, w *Write) []*request {
	window := inFlightMax
	sequence, known := p.sequences[w.Partition]
	if !known || w.Failed != nil { // a partition accepts any sequence number from an unknown producer
		window = 1
	}
	if w.stamped == 0 {
		w.next = sequence
	}
	for i := 0; i < window && len(w.Offsets)+i < len(w.Batches); i++ {
		b := &w.Batches[len(w.Offsets)+i]
		if len(w.Offsets)+i == w.stamped {
			b.Stamp(p.id, p.epoch, w.next)
			w.stamped, w.next = w.stamped+1, (w.next+b.Count())&math.MaxInt32
		}
		if i == len(requests) {
			req := kmsg.NewPtrProduceRequest()
			req.TransactionID, req.Acks, req.TimeoutMillis = &p.name, -1, int32(link.ProduceTimeout.Milliseconds())
			requests = append(requests, &request{ProduceRequest: req})
		}
		r := requests[i]
		if n := len(r.Topics); n == 0 || r.Topics[n-1].Topic != w.Topic {
			r.Topics = append(r.Topics, kmsg.ProduceRequestTopic{Topic: w.Topic})
		}
		t := &r.Topics[len(r.Topics)-1]
		t.Partitions, r.writes = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: w.Index, Records: b.Bytes}), append(r.writes, w)
	}
	return requests
}

// send sends requests to a broker in order, and waits for all responses. It sends no more requests
// after the first one that fails.
func (p *Producer) send(ctx context.Context, broker int32, requests []*request) {
	var all sync.WaitGroup
	defer all.Wait()
	failed, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	for _, r := range requests {
		if r.err = context.Cause(failed); r.err != nil {
			continue
		}
		queued := make(chan struct{})
		r.queued = sync.OnceFunc(func() { close(queued) })
		all.Go(func() {
			defer r.queued()
			if r.resp, r.err = p.client.Broker(int(broker)).Request(ctx, r); r.err != nil {
				fail(r.err)
			}
		})
		<-queued
	}
}

// settle records the results of a request. failed holds the writes for which an earlier request of
// the round has failed.
func (p *Producer) settle(r *request, failed map[*Write]bool) error {
	results := map[state.Partition]*kmsg.ProduceResponseTopicPartition{}
	if resp, ok := r.resp.(*kmsg.ProduceResponse); ok && r.err == nil {
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				results[state.Partition{Topic: t.Topic, Index: t.Partitions[i].Partition}] = &t.Partitions[i]
			}
		}
	}
	for _, w := range r.writes {
		result, err := results[w.Partition], r.err
		if result != nil {
			err = topicadmin.CodeError(result.ErrorCode, result.ErrorMessage)
		} else if err == nil {
			err = errors.New("the response omits the partition")
		}
		switch {
		case failed[w] && (err == nil || w.Rejected != nil && !isRejection(err) && !errors.Is(err, kerr.OutOfOrderSequenceNumber)):
			return fmt.Errorf("the order of the batches in %s-%d is unknown after a failed request: %w", w.Topic, w.Index, errors.Join(w.Rejected, w.Failed))
		case failed[w]:
		case err == nil && result.BaseOffset >= 0:
			p.sequences[w.Partition] = (p.sequences[w.Partition] + w.Batches[len(w.Offsets)].Count()) & math.MaxInt32
			w.Offsets, w.Failed = append(w.Offsets, result.BaseOffset), nil
		case err == nil:
			return fmt.Errorf("the leader of %s-%d did not report the offset of a batch", w.Topic, w.Index)
		case isRejection(err) && !w.retried:
			w.Rejected, failed[w] = err, true
		case result == nil || kerr.IsRetriable(err):
			w.Failed, w.retried, failed[w] = err, true, true
		default:
			if isRejection(err) {
				w.Rejected = err
			}
			return fmt.Errorf("cannot write to %s-%d in cluster %s: %w", w.Topic, w.Index, p.client.Alias, err)
		}
	}
	return nil
}

// isRejection reports whether an error concerns only one partition, and guarantees that the batch
// was not appended.
func isRejection(err error) bool {
	return slices.ContainsFunc([]error{
		kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.CorruptMessage, kerr.TopicAuthorizationFailed,
		kerr.NotEnoughReplicas, kerr.UnsupportedCompressionType, kerr.UnsupportedForMessageFormat, kerr.InvalidTopicException, kerr.PolicyViolation,
	}, func(one error) bool { return errors.Is(err, one) })
}
