package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	// fetchBytesMax limits the batches of one round. A broker returns a larger batch if it is the first.
	fetchBytesMax = 1 << 20
	// fetchWaitMax limits the wait of a Fetch request. With several leaders, it is the latency that idle leaders add.
	fetchWaitMax = 200 * time.Millisecond
	// decodedFactor estimates the memory of decoded records, relative to their batches.
	decodedFactor = 4
)

var (
	errReset  = errors.New("the offset is out of range")
	errEnough = errors.New("enough batches were decompressed")
)

// graver returns the error to report. A permanent error takes precedence.
func graver(a, b error) error {
	if a == nil || b != nil && wire.Retriable(a) && !wire.Retriable(b) {
		return b
	}
	return a
}

// round fetches once from each leader, and adds the records to the response. The failure of one
// partition does not affect the others.
func (p *poll) round(ctx context.Context, maxWait time.Duration) (fetched bool, err error) {
	clk := p.config.Host.Clock
	lookup, cancel := timeout.Context(ctx, clk, roundTimeout)
	defer cancel()
	cursors, err := p.locate(lookup, p.current())
	err = graver(err, p.resolve(lookup, cursors))
	byLeader := map[int32][]*cursor{}
	for _, c := range cursors {
		if c.offset >= 0 {
			byLeader[c.leader] = append(byLeader[c.leader], c)
		}
	}
	ctx, cancel = timeout.Context(ctx, clk, roundTimeout)
	defer cancel()
	results, fetchErr := p.fetchAll(ctx, byLeader, maxWait)
	err = graver(err, fetchErr)
	var size int64
	for _, result := range results { //det:ok a sum
		size += decodedFactor * int64(len(result.RecordBatches))
	}
	if err := p.request.Charge(size); err != nil {
		return true, err
	}
	defer p.request.Release(size)
	for _, c := range cursors {
		if result := results[c.key]; result != nil && !p.full {
			err = graver(err, p.read(c, result))
		}
	}
	p.stale = err != nil
	return len(byLeader) > 0, err
}

// locate returns the cursors whose partitions have a leader.
func (p *poll) locate(ctx context.Context, cursors []*cursor) (located []*cursor, err error) {
	age := metadata.Recent
	if p.stale {
		age = retryPause
	}
	var topic *kmsg.MetadataResponseTopic
	var topicErr error
	for i, c := range cursors {
		if i == 0 || c.key.Topic != cursors[i-1].key.Topic {
			topic, topicErr = metadata.Topic(ctx, p.client.Load(), c.key.Topic, age)
		}
		if topicErr != nil {
			err = graver(err, fmt.Errorf("topic %s: %w", c.key.Topic, topicErr))
			continue
		}
		switch partition := metadata.Partition(topic, c.key.Partition); {
		case partition == nil:
			err = graver(err, kerr.UnknownTopicOrPartition)
		case partition.Leader < 0:
			err = graver(err, fmt.Errorf("partition %s: %w", c.key, kerr.LeaderNotAvailable))
		default:
			c.leader, c.leaderEpoch = partition.Leader, partition.LeaderEpoch
			p.identify(c, topic.TopicID)
			located = append(located, c)
		}
	}
	return located, err
}

// identify records the topic ID of a partition. It discards the position in a topic that was created again.
func (p *poll) identify(c *cursor, topicID [16]byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if known := c.position.topicID; known != topicID && known != [16]byte{} {
		c.offset, c.position.offset = unresolved, unresolved
	}
	c.topicID, c.position.topicID = topicID, topicID
}

func (p *poll) fetchAll(ctx context.Context, byLeader map[int32][]*cursor, maxWait time.Duration) (results map[metadata.Key]*kmsg.FetchResponseTopicPartition, err error) {
	leaders := slices.Sorted(maps.Keys(byLeader))
	responses, errs := make([]*kmsg.FetchResponse, len(leaders)), make([]error, len(leaders))
	names := map[[16]byte]string{}
	var running sync.WaitGroup
	for i, leader := range leaders {
		req := fetchRequest(byLeader[leader], int32(max(min(p.maxBytes-p.size, fetchBytesMax)/int64(len(leaders)), 1)))
		req.IsolationLevel, req.MaxWaitMillis = p.config.Isolation, int32(min(maxWait+time.Millisecond-1, fetchWaitMax).Milliseconds())
		for _, t := range req.Topics {
			names[t.TopicID] = t.Topic
		}
		running.Go(func() { responses[i], errs[i] = req.RequestWith(ctx, p.client.Load().Broker(int(leader))) })
	}
	running.Wait()
	results = map[metadata.Key]*kmsg.FetchResponseTopicPartition{}
	for i, resp := range responses {
		if errs[i] != nil {
			err = graver(err, fmt.Errorf("fetch from broker %d: %w", leaders[i], errs[i]))
			continue
		}
		err = graver(err, kerr.ErrorForCode(resp.ErrorCode))
		for _, t := range resp.Topics {
			for j := range t.Partitions {
				results[metadata.Key{Topic: cmp.Or(t.Topic, names[t.TopicID]), Partition: t.Partitions[j].Partition}] = &t.Partitions[j]
			}
		}
	}
	return results, err
}

func fetchRequest(cursors []*cursor, maxBytes int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.MinBytes, req.MaxBytes = -1, 1, maxBytes
	index := map[string]int{}
	for _, c := range cursors {
		if _, known := index[c.key.Topic]; !known {
			index[c.key.Topic] = len(req.Topics)
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: c.key.Topic, TopicID: c.topicID})
		}
		partition := kmsg.NewFetchRequestTopicPartition()
		partition.Partition, partition.CurrentLeaderEpoch = c.key.Partition, c.leaderEpoch
		partition.FetchOffset, partition.PartitionMaxBytes = c.offset, maxBytes
		if c.needsCheck() {
			partition.LastFetchedEpoch = c.checked.epoch
		}
		topic := &req.Topics[index[c.key.Topic]]
		topic.Partitions = append(topic.Partitions, partition)
	}
	return req
}

// read adds the fetched records of one partition to the response.
func (p *poll) read(c *cursor, result *kmsg.FetchResponseTopicPartition) error {
	if result.ErrorCode == kerr.OffsetOutOfRange.Code {
		if !c.needsCheck() { // otherwise the broker may only lack the epoch, so the next fetch omits it
			c.offset = outOfRange
		}
		c.checked = checkedEpoch{}
		return errReset
	}
	if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
		return fmt.Errorf("fetch %s: %w", c.key, err)
	}
	if end := result.DivergingEpoch.EndOffset; c.needsCheck() && end >= 0 && end < c.offset {
		p.config.Host.Logger.Warn("the log was truncated; a consumer instance moves back", "group", p.id.Group, "partition", c.key.String(), "from", c.offset, "to", end)
		c.offset = end
	}
	c.checked = checkedEpoch{c.leaderEpoch, c.leaderEpoch >= 0}
	options := kgo.ProcessFetchPartitionOpts{Offset: c.offset, Topic: c.key.Topic, Partition: c.key.Partition}
	if p.config.Isolation != 0 {
		options.IsolationLevel = kgo.ReadCommitted()
	}
	limited := &decompressor{Decompressor: p.client.Load().OptValue(kgo.WithDecompressor).(kgo.Decompressor), request: p.request}
	defer func() { p.request.Release(limited.size) }()
	partition, next := kgo.ProcessFetchPartition(options, result, limited, nil)
	if partition.Err != nil && next <= c.offset {
		return cmp.Or(limited.denied, wire.Errorf(wire.KafkaError, "Cannot read %s at offset %d: %v", c.key, c.offset, partition.Err))
	}
	p.reserve(partition.Records)
	for _, r := range partition.Records {
		if err := p.add(r); err != nil || p.full {
			return err
		}
		c.offset = r.Offset + 1
	}
	c.offset = max(c.offset, next) // skips transaction markers and aborted records
	return nil
}

// decompressor charges decompressed batches to a request, and stops when they fill a response.
type decompressor struct {
	kgo.Decompressor
	request *wire.Request
	size    int64
	denied  error
}

func (d *decompressor) Decompress(batch []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if d.size > responseBytesMax/2 {
		return nil, errEnough
	}
	out, err := d.Decompressor.Decompress(batch, codec)
	if err != nil {
		return nil, err
	}
	d.denied = d.request.Charge(int64(len(out)))
	if d.denied != nil {
		return nil, d.denied
	}
	d.size += int64(len(out))
	return out, nil
}
