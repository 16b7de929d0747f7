package link

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/mirror/internal/mm2/batches"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

const (
	// attemptsMax and backoff limit the retries of a request for an internal topic.
	attemptsMax = 10
	backoff     = 100 * time.Millisecond
	// ProduceTimeout is how long a leader waits for its replicas.
	ProduceTimeout = 10 * time.Second
)

// Read selects the committed records of a partition from a position on.
type Read struct {
	state.Partition
	TopicID     [16]byte
	LeaderEpoch int32
	From        batches.Cursor
}

// Fetch reads from one broker, and returns a response for each element of reads. A response is nil
// if the broker has omitted the partition.
func (c *Client) Fetch(ctx context.Context, broker int32, reads []Read, bytes int32, wait time.Duration) ([]*kmsg.FetchResponseTopicPartition, error) {
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.IsolationLevel, req.SessionEpoch = int32(wait.Milliseconds()), 1, bytes, 1, -1
	index, names := make(map[state.Partition]int, len(reads)), map[[16]byte]string{}
	for i, r := range reads {
		if i == 0 || reads[i-1].Topic != r.Topic {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: r.Topic, TopicID: r.TopicID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.LastFetchedEpoch = r.Index, r.LeaderEpoch, r.From.Next, r.From.Epoch
		p.PartitionMaxBytes = max(bytes/int32(min(len(reads), 8)), 1)
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions, index[r.Partition], names[r.TopicID] = append(t.Partitions, p), i, r.Topic
	}
	resp, err := req.RequestWith(ctx, c.Broker(int(broker)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot fetch from broker %d of cluster %s: %w", broker, c.Alias, err)
	}
	out := make([]*kmsg.FetchResponseTopicPartition, len(reads))
	for _, t := range resp.Topics {
		if t.Topic == "" {
			t.Topic = names[t.TopicID]
		}
		for j := range t.Partitions {
			if i, ok := index[state.Partition{Topic: t.Topic, Index: t.Partitions[j].Partition}]; ok {
				out[i] = &t.Partitions[j]
			}
		}
	}
	return out, nil
}

// Part holds decoded records of one partition.
type Part struct {
	state.Partition
	Records []*kgo.Record
	Next    int64 // the offset after the records
}

// Records reads those partitions that have the same leader as the first partition. It takes the
// leaders and the topic IDs from the latest call of Describe.
func (c *Client) Records(ctx context.Context, all []Read, bytes int32) (parts []Part, err error) {
	first, ok := c.Leader(all[0].Topic, all[0].Index)
	if !ok {
		return nil, kerr.LeaderNotAvailable
	}
	var reads []Read
	for _, r := range all {
		if leader, _ := c.Leader(r.Topic, r.Index); leader.ID == first.ID {
			r.TopicID, r.LeaderEpoch = c.described(r.Topic).ID, leader.Epoch
			reads = append(reads, r)
		}
	}
	responses, err := c.Fetch(ctx, first.ID, reads, bytes, 500*time.Millisecond)
	for i, response := range responses {
		if response == nil {
			continue
		}
		r := reads[i]
		options := kgo.ProcessFetchPartitionOpts{Offset: r.From.Next, IsolationLevel: kgo.ReadCommitted(), Topic: r.Topic, Partition: r.Index}
		parsed := fetchlimit.Parse(options, response)
		if parsed.Err != nil {
			return parts, fmt.Errorf("%s-%d: %w", r.Topic, r.Index, parsed.Err)
		}
		parts = append(parts, Part{r.Partition, parsed.Records, parsed.Next})
	}
	return parts, err
}

// Offsets returns the first (state.Earliest) or the end (state.Latest) offsets of partitions. If
// committed is true, the end is the last stable offset. The result omits the partitions that failed,
// and the error describes one of them.
func (c *Client) Offsets(ctx context.Context, partitions []state.Partition, which int64, committed bool) (out map[state.Partition]int64, err error) {
	out = make(map[state.Partition]int64, len(partitions))
	if len(partitions) == 0 {
		return out, nil
	}
	req := kmsg.NewPtrListOffsetsRequest()
	if committed {
		req.IsolationLevel = 1
	}
	for i, p := range partitions {
		if i == 0 || partitions[i-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		one := kmsg.NewListOffsetsRequestTopicPartition()
		one.Partition, one.Timestamp = p.Index, which
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, one)
	}
	for _, shard := range c.RequestSharded(ctx, req) {
		if shard.Err != nil {
			err = shard.Err
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 {
					err = fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, kerr.ErrorForCode(p.ErrorCode))
				} else if p.Offset >= 0 {
					out[state.Partition{Topic: t.Topic, Index: p.Partition}] = p.Offset
				}
			}
		}
	}
	if err != nil {
		err = fmt.Errorf("cannot list the offsets of cluster %s: %w", c.Alias, err)
	}
	return out, err
}

// Append writes records to the first partition of an internal topic, which it creates if necessary.
// The write is not idempotent, so only the latest record of each key may matter.
func (c *Client) Append(ctx context.Context, t NewTopic, records []*kgo.Record) error {
	for _, b := range batches.Build(records, time.UnixMilli(c.Clock.Wall())) {
		b.Stamp(-1, -1, -1)
		err := c.produce(ctx, t.Name, b.Bytes)
		for attempt := 0; err != nil && attempt < attemptsMax && (attempt == 0 || kerr.IsRetriable(err)); attempt++ {
			if attempt > 0 {
				c.Clock.Sleep(backoff, ctx.Done())
			}
			if _, err := c.Ensure(ctx, t); err != nil {
				return err
			}
			err = c.produce(ctx, t.Name, b.Bytes)
		}
		if err != nil {
			return fmt.Errorf("cannot write to topic %s in cluster %s: %w", t.Name, c.Alias, err)
		}
	}
	return nil
}

func (c *Client) produce(ctx context.Context, topic string, batch []byte) error {
	leader, ok := c.Leader(topic, 0)
	if !ok {
		return kerr.LeaderNotAvailable
	}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, int32(ProduceTimeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	resp, err := req.RequestWith(ctx, c.Broker(int(leader.ID)))
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return errors.New("the response omits the partition")
	}
	return topicadmin.CodeError(resp.Topics[0].Partitions[0].ErrorCode, resp.Topics[0].Partitions[0].ErrorMessage)
}
