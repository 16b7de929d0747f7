package topicchange

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/base/retry"
)

// refreshAttemptsMax limits the wait for a client's metadata to about ten seconds.
const refreshAttemptsMax = 25

// Producer writes to the current partitions of topics, with any number of non-transactional clients. All writes of
// such a client must pass through the same Producer. The zero value is ready, and is safe for concurrent use.
//
// A purge resets the client's sequence numbers. In a topic that the client has written to, the broker would then
// discard a new record as a duplicate, and acknowledge it. Producer therefore purges a topic once for each
// recreation, and never while the cluster has the topic that has acknowledged the client's records.
type Producer struct {
	mu      sync.Mutex
	clients map[*kgo.Client]map[string]*topicState // like the client's own state, it lasts until the client closes
}

// topicState is what a client has done with a topic. Producer.mu guards the fields after purging.
type topicState struct {
	purging longlock.Lock
	purges  int
	seen    [16]byte // the topic ID in the last Refresh
	written [16]byte // the topic ID of the first write after the last purge
}

// state returns the state of a topic, and the number of its purges.
func (p *Producer) state(client *kgo.Client, topic string) (*topicState, int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clients == nil {
		p.clients = map[*kgo.Client]map[string]*topicState{}
	}
	if p.clients[client] == nil {
		p.clients[client] = map[string]*topicState{}
		context.AfterFunc(client.Context(), func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			delete(p.clients, client)
		})
	}
	s := cmp.Or(p.clients[client][topic], &topicState{})
	p.clients[client][topic] = s
	return s, s.purges
}

// Refresh waits until the client has all partitions of a topic, and returns their number. It returns 0 if the
// brokers report an error for the topic. A write then creates the topic, or returns that error.
func (p *Producer) Refresh(ctx context.Context, on clock.Clock, client *kgo.Client, topic string) (int32, error) {
	for attempt := range retry.Between(10*time.Millisecond, 500*time.Millisecond).Attempts(on, ctx.Done()) {
		current, err := describe(ctx, client, topic)
		if err != nil || current.ErrorCode != 0 {
			return 0, err
		}
		s, _ := p.state(client, topic)
		p.mu.Lock()
		s.seen = current.TopicID
		p.mu.Unlock()
		count := int32(len(current.Partitions))
		if isCurrent(client, topic, count) {
			return count, nil
		}
		if attempt == refreshAttemptsMax {
			return 0, fmt.Errorf("the brokers disagree about the partitions of topic %s: try again", topic)
		}
		client.ForceMetadataRefresh()
	}
	return 0, ctx.Err()
}

// isCurrent reports whether a client has exactly count partitions of a topic, or has yet to load the topic. The
// client keeps a partition that no longer exists, with an error.
func isCurrent(client *kgo.Client, topic string, count int32) bool {
	has := func(partition int32) bool {
		leader, _, err := client.PartitionLeader(topic, partition)
		return leader >= 0 || err != nil
	}
	leader, _, err := client.PartitionLeader(topic, count)
	hasMore := leader >= 0 && err == nil
	return !has(0) || (has(count-1) && !hasMore)
}

func describe(ctx context.Context, client *kgo.Client, topic string) (*kmsg.MetadataResponseTopic, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, fmt.Errorf("the metadata for topic %s describes %d topics", topic, len(resp.Topics))
	}
	return &resp.Topics[0], nil
}

// Watch returns the promise for one record, which calls done. If the record fails because its topic was recreated,
// the client is ready for the new topic when done receives the error. Call Refresh before the first record.
func (p *Producer) Watch(client *kgo.Client, topic string, done func(*kgo.Record, error)) func(*kgo.Record, error) {
	s, purges := p.state(client, topic)
	return func(r *kgo.Record, err error) {
		if IsDeleted(err) {
			go func() { done(r, cmp.Or(p.adopt(client, topic, purges), err)) }() // a promise must not block the client
			return
		}
		p.mu.Lock()
		if err == nil && s.purges == purges {
			s.written = cmp.Or(s.written, s.seen)
		}
		p.mu.Unlock()
		done(r, err)
	}
}

// adopt purges a recreated topic, unless another call has done so. purges is the count before the failed write.
func (p *Producer) adopt(client *kgo.Client, topic string, purges int) error {
	s, _ := p.state(client, topic)
	s.purging.Lock()
	defer s.purging.Unlock()
	if s.purges != purges { // only the holder of purging changes it
		return nil
	}
	current, err := describe(client.Context(), client, topic)
	if err == nil {
		err = kerr.ErrorForCode(current.ErrorCode)
	}
	if err != nil {
		return err
	}
	p.mu.Lock()
	isSame := s.written == current.TopicID
	p.mu.Unlock()
	if isSame { // a broker has outdated metadata
		return nil
	}
	client.PurgeTopicsFromProducing(topic)
	p.mu.Lock()
	defer p.mu.Unlock()
	s.purges++
	s.seen, s.written = current.TopicID, [16]byte{}
	return nil
}

// ProduceSync is like the method of the client, but writes to the topics as they are now. Each record must name its
// topic. The results have the order of the records.
func (p *Producer) ProduceSync(
	ctx context.Context, on clock.Clock, client *kgo.Client, records ...*kgo.Record,
) kgo.ProduceResults {
	results := make(kgo.ProduceResults, len(records))
	failures := map[string]error{}
	for i, r := range records {
		_, isRefreshed := failures[r.Topic]
		if !isRefreshed {
			_, failures[r.Topic] = p.Refresh(ctx, on, client, r.Topic)
		}
		results[i] = kgo.ProduceResult{Record: r, Err: failures[r.Topic]}
	}
	p.send(ctx, client, results, func(err error) bool { return err == nil })
	p.send(ctx, client, results, IsDeleted) // the new topic has none of these records
	return results
}

// send produces the records whose error is selected, and replaces their errors. It purges only after all records
// have completed, so that no later record overtakes a failed one.
func (p *Producer) send(ctx context.Context, client *kgo.Client, results kgo.ProduceResults, selects func(error) bool) {
	var pending sync.WaitGroup
	var records []*kgo.Record
	promises := map[*kgo.Record]func(*kgo.Record, error){}
	for i, result := range results {
		if !selects(result.Err) {
			continue
		}
		pending.Add(1)
		records = append(records, result.Record)
		promises[result.Record] = p.Watch(client, result.Record.Topic, func(_ *kgo.Record, err error) {
			results[i].Err = err
			pending.Done()
		})
	}
	if len(records) == 0 {
		return
	}
	for _, result := range client.ProduceSync(ctx, records...) {
		promises[result.Record](result.Record, result.Err)
	}
	pending.Wait()
}
