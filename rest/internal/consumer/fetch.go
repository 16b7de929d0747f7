package consumer

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	// fetchBytesMax limits the batches of one round. A broker returns a larger batch if it is the first.
	fetchBytesMax = 1 << 20
	// fetchWaitMax limits the wait of a Fetch request. With several leaders, it is the latency that idle leaders add.
	fetchWaitMax = 200 * time.Millisecond
	// decodedFactor estimates the memory of decoded records, relative to their batches.
	decodedFactor = 3
	// fetchBytes and cursorBytes estimate the memory of a fetch without its response, and of each of its partitions.
	fetchBytes  = 8 << 10
	cursorBytes = 256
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

// fetch is a Fetch request to one leader.
type fetch struct {
	*call[*kmsg.FetchResponse]
	expected clock.Mono // a later response marks the leader as slow
	// memory covers the fetch until a poll takes or discards it. The meter adds the response.
	memory *wire.Reservation
	// cursors holds copies of the cursors. A result applies only to a cursor that has not moved since.
	cursors map[metadata.Key]cursor
}

// round fetches once from each leader, and adds the records to the response. The failure of one
// partition does not affect the others. fetched reports whether a leader has responded.
func (p *poll) round(ctx context.Context, maxWait time.Duration) (fetched bool, err error) {
	cursors := p.current()
	if len(cursors) == 0 {
		return false, nil
	}
	cursors, err = p.locate(ctx, cursors)
	err = graver(err, p.resolve(ctx, cursors))
	err = graver(err, p.startFetches(cursors, maxWait))
	results, taken, fetchErr := p.awaitFetches(ctx, cursors)
	err = graver(err, fetchErr)
	var size int64
	for _, f := range taken { // the request takes over their memory
		size += f.memory.Release()
	}
	for _, result := range results { //det:ok a sum
		size += decodedFactor * int64(len(result.RecordBatches))
	}
	if err := p.request.Charge(size); err != nil {
		return true, err
	}
	defer p.request.Release(size)
	for _, c := range cursors {
		if result := results[c.key]; result != nil && !p.full && p.claim(c) {
			err = graver(err, p.read(c, result))
		}
	}
	p.stale = p.stale || err != nil
	return len(results) > 0, err
}

// startFetches sends a request to each leader that has none in flight.
func (p *poll) startFetches(cursors []*cursor, maxWait time.Duration) error {
	byLeader := map[int32][]*cursor{}
	for _, c := range cursors {
		if c.offset >= 0 {
			byLeader[c.leader] = append(byLeader[c.leader], c)
		}
	}
	if p.calls.fetches == nil {
		p.calls.fetches = map[int32]*fetch{}
	}
	maxWait = min(maxWait+time.Millisecond-1, fetchWaitMax)
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		previous := p.calls.fetches[leader]
		if previous.serves(byLeader[leader]) {
			continue
		}
		if previous != nil {
			previous.memory.Release()
			delete(p.calls.fetches, leader)
		}
		memory, err := p.request.Reserve(fetchBytes + cursorBytes*int64(len(byLeader[leader])))
		if err != nil {
			return err
		}
		p.meter.reservations.Store(leader, memory)
		req := fetchRequest(byLeader[leader], int32(max(min(p.maxBytes-p.size, fetchBytesMax)/int64(len(byLeader)), 1)))
		req.IsolationLevel = p.config.Isolation
		req.MaxWaitMillis = int32(maxWait.Milliseconds())
		wait := maxWait + responseWait
		f := &fetch{expected: p.config.Host.Clock.Mono().Add(wait), memory: memory, cursors: map[metadata.Key]cursor{}}
		for _, c := range byLeader[leader] {
			f.cursors[c.key] = *c
		}
		if p.slow[leader] {
			wait = 0
		}
		broker := p.client.Load().Broker(int(leader))
		f.call = startCall(p.Instance, wait, func(ctx context.Context) (*kmsg.FetchResponse, error) { return req.RequestWith(ctx, broker) })
		p.calls.fetches[leader] = f
	}
	return nil
}

// serves reports whether a fetch is still in flight, or has a result for one of the cursors.
func (f *fetch) serves(cursors []*cursor) bool {
	return f != nil && (!f.isDone() || slices.ContainsFunc(cursors, func(c *cursor) bool { return f.cursors[c.key] == *c }))
}

// awaitFetches returns the results for the cursors from the leaders that respond in time. The caller
// releases the memory of the taken fetches.
func (p *poll) awaitFetches(ctx context.Context, cursors []*cursor) (results map[metadata.Key]*kmsg.FetchResponseTopicPartition, taken []*fetch, err error) {
	current := map[metadata.Key]cursor{}
	names := map[[16]byte]string{}
	for _, c := range cursors {
		current[c.key] = *c
		names[c.topicID] = c.key.Topic
	}
	results = map[metadata.Key]*kmsg.FetchResponseTopicPartition{}
	for _, leader := range slices.Sorted(maps.Keys(p.calls.fetches)) {
		f := p.calls.fetches[leader]
		if !f.await(ctx) {
			continue
		}
		delete(p.calls.fetches, leader)
		taken = append(taken, f)
		p.slow[leader] = f.ended > f.expected
		if errors.Is(f.err, context.DeadlineExceeded) { // Kafka's consumer also keeps waiting
			p.config.Host.Logger.Warn("a broker has not responded to the fetch of a consumer instance", "group", p.id.Group, "broker", leader)
			p.stale = true
			continue
		}
		if f.err != nil {
			err = graver(err, fmt.Errorf("fetch from broker %d: %w", leader, f.err))
			continue
		}
		err = graver(err, kerr.ErrorForCode(f.value.ErrorCode))
		for _, t := range f.value.Topics {
			for i := range t.Partitions {
				key := metadata.Key{Topic: cmp.Or(t.Topic, names[t.TopicID]), Partition: t.Partitions[i].Partition}
				if f.cursors[key] == current[key] {
					results[key] = &t.Partitions[i]
				}
			}
		}
	}
	return results, taken, err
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
		partition.LastFetchedEpoch = c.epoch
		topic := &req.Topics[index[c.key.Topic]]
		topic.Partitions = append(topic.Partitions, partition)
	}
	return req
}

// read adds the fetched records of one partition to the response.
func (p *poll) read(c *cursor, result *kmsg.FetchResponseTopicPartition) error {
	if result.ErrorCode == kerr.OffsetOutOfRange.Code {
		if c.epoch == noEpoch { // otherwise the broker may only lack the epoch, so the next fetch omits it
			c.offset = outOfRange
		}
		c.epoch = noEpoch
		return errReset
	}
	if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
		return fmt.Errorf("fetch %s: %w", c.key, err)
	}
	if diverging := result.DivergingEpoch; diverging.EndOffset >= 0 {
		if diverging.EndOffset < c.offset {
			p.config.Host.Logger.Warn("the log was truncated; a consumer instance moves back", "group", p.id.Group, "partition", c.key.String(), "from", c.offset, "to", diverging.EndOffset)
		}
		c.place = place{min(c.offset, diverging.EndOffset), diverging.Epoch}
		return nil
	}
	if c.epoch == noEpoch {
		c.epoch = c.leaderEpoch
	}
	defer func() { c.epoch = epochBefore(c.offset, result.RecordBatches, c.epoch) }()
	options := kgo.ProcessFetchPartitionOpts{Offset: c.offset, Topic: c.key.Topic, Partition: c.key.Partition}
	if p.config.Isolation != 0 {
		options.IsolationLevel = kgo.ReadCommitted()
	}
	var denied error
	bytes := 0
	partition := p.config.Host.Decompressor.ParseCharged(options, result, func(size fetchlimit.Size) error {
		if bytes > responseBytesMax/2 {
			return errEnough
		}
		bytes += size.Bytes
		denied = p.request.Charge(int64(size.Memory()))
		return denied
	})
	defer p.request.Release(int64(partition.Memory))
	if partition.Err != nil && partition.Next <= c.offset {
		return cmp.Or(denied, wire.Errorf(wire.KafkaError, "Cannot read %s at offset %d: %v", c.key, c.offset, partition.Err))
	}
	p.reserve(partition.Records)
	for _, r := range partition.Records {
		if err := p.add(r); err != nil || p.full {
			return err
		}
		c.offset = r.Offset + 1
	}
	c.offset = max(c.offset, partition.Next) // skips transaction markers and aborted records
	return nil
}

// epochBefore returns the leader epoch of the last batch that starts below an offset, or fallback. That
// batch may have no visible record, and the epoch of an earlier record would make the offset look truncated.
func epochBefore(offset int64, batches []byte, fallback int32) int32 {
	const lengthAt, epochAt, magicAt = 8, 12, 16
	epoch := fallback
	for len(batches) > magicAt && int64(binary.BigEndian.Uint64(batches)) < offset {
		epoch = noEpoch
		if batches[magicAt] >= 2 {
			epoch = int32(binary.BigEndian.Uint32(batches[epochAt:]))
		}
		size := epochAt + int64(binary.BigEndian.Uint32(batches[lengthAt:]))
		batches = batches[min(size, int64(len(batches))):]
	}
	return epoch
}
