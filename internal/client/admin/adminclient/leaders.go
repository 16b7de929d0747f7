package adminclient

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Result is the outcome of a request for one partition.
type Result[V any] struct {
	Value V
	Err   error
}

// Values returns the values of the results, and the error of the first partition that failed.
func Values[V any](results map[Partition]Result[V]) (values map[Partition]V, err error) {
	values = map[Partition]V{}
	for _, p := range Sorted(results) {
		values[p], err = results[p].Value, cmp.Or(err, results[p].Err)
	}
	return values, err
}

// ToLeaders sends each leader the request that build returns for its partitions. The function parse
// passes the outcome for each partition in a response to its argument set. ToLeaders retries the
// partitions whose leaders are moving, and returns a result for every partition.
func ToLeaders[R kmsg.Response, V any](c *Client, partitions []Partition, build func([]Partition) kmsg.Request, parse func(resp R, set func(Partition, V, error))) map[Partition]Result[V] {
	results := map[Partition]Result[V]{}
	var failure error // the reason to retry
	set := func(p Partition, value V, err error) {
		if Is(err, kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.OffsetNotAvailable, kerr.ReplicaNotAvailable, kerr.KafkaStorageError) {
			failure = retriable{err}
			return
		}
		results[p] = Result[V]{value, err}
	}
	err := c.retry(func(ctx context.Context) error {
		failure = nil
		pending := slices.DeleteFunc(slices.Clone(partitions), func(p Partition) bool { _, done := results[p]; return done })
		byLeader, err := c.leaders(ctx, pending, func(p Partition, err error) { set(p, *new(V), err) })
		if err != nil {
			return err
		}
		for _, address := range slices.Sorted(maps.Keys(byLeader)) {
			resp, err := exchange[R](ctx, c, address, build(byLeader[address]))
			if err != nil {
				failure = err
				continue
			}
			parse(resp, set)
		}
		return failure
	})
	for _, p := range partitions {
		if _, done := results[p]; !done {
			results[p] = Result[V]{Err: cmp.Or(err, CodeError(kerr.UnknownServerError.Code, nil))}
		}
	}
	return results
}

// leaders groups partitions by the address of their leader, and passes the others to fail.
func (c *Client) leaders(ctx context.Context, partitions []Partition, fail func(Partition, error)) (map[string][]Partition, error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	address, err := c.locate(ctx, Any())
	if err != nil {
		return nil, err
	}
	resp, err := exchange[*kmsg.MetadataResponse](ctx, c, address, &kmsg.MetadataRequest{Topics: metadataTopics(TopicsOf(partitions))})
	if err != nil {
		return nil, err
	}
	addresses, topics := map[int32]string{}, map[string]Topic{}
	for _, b := range resp.Brokers {
		addresses[b.NodeID] = Node{Host: b.Host, Port: b.Port}.address()
	}
	for _, t := range topicsOf(resp) {
		topics[t.Name] = t
	}
	byLeader := map[string][]Partition{}
	for _, p := range partitions {
		t := topics[p.Topic]
		if p.Index < 0 || int(p.Index) >= len(t.Partitions) {
			fail(p, cmp.Or(t.Err, CodeError(kerr.UnknownTopicOrPartition.Code, nil)))
		} else if leader := addresses[t.Partitions[p.Index].Leader]; leader == "" {
			fail(p, CodeError(kerr.LeaderNotAvailable.Code, nil))
		} else {
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	return byLeader, nil
}

// Timestamps that select a special offset in ListOffsets.
const (
	Latest                = -1
	Earliest              = -2
	MaxTimestamp          = -3
	EarliestLocal         = -4
	LatestTiered          = -5
	EarliestPendingUpload = -6
)

// ListOffsets returns the first offset of each partition whose timestamp is at least the given one.
// The offset is -1 if there is no such record.
func (c *Client) ListOffsets(partitions []Partition, timestamp int64) map[Partition]Result[int64] {
	oldest := max(1, map[int64]int16{MaxTimestamp: 7, EarliestLocal: 8, LatestTiered: 9, EarliestPendingUpload: 11}[timestamp])
	return ToLeaders(c, partitions, func(partitions []Partition) kmsg.Request {
		req := kmsg.NewPtrListOffsetsRequest()
		for topic, indexes := range ByTopic(partitions) {
			t := kmsg.ListOffsetsRequestTopic{Topic: topic}
			for _, index := range indexes {
				t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: index, CurrentLeaderEpoch: -1, Timestamp: timestamp})
			}
			req.Topics = append(req.Topics, t)
		}
		return AtLeast(oldest, req)
	}, func(resp *kmsg.ListOffsetsResponse, set func(Partition, int64, error)) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				set(Partition{t.Topic, p.Partition}, p.Offset, CodeError(p.ErrorCode, nil))
			}
		}
	})
}

// Offsets is like ListOffsets, but fails if one partition fails.
func (c *Client) Offsets(partitions []Partition, timestamp int64) (map[Partition]int64, error) {
	return Values(c.ListOffsets(partitions, timestamp))
}

// DeleteRecords deletes the records below the given offsets, and returns the new log start offsets.
func (c *Client) DeleteRecords(offsets map[Partition]int64) map[Partition]Result[int64] {
	return ToLeaders(c, Sorted(offsets), func(partitions []Partition) kmsg.Request {
		req := kmsg.NewPtrDeleteRecordsRequest()
		for topic, indexes := range ByTopic(partitions) {
			t := kmsg.DeleteRecordsRequestTopic{Topic: topic}
			for _, index := range indexes {
				t.Partitions = append(t.Partitions, kmsg.DeleteRecordsRequestTopicPartition{Partition: index, Offset: offsets[Partition{topic, index}]})
			}
			req.Topics = append(req.Topics, t)
		}
		return req
	}, func(resp *kmsg.DeleteRecordsResponse, set func(Partition, int64, error)) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				set(Partition{t.Topic, p.Partition}, p.LowWatermark, CodeError(p.ErrorCode, nil))
			}
		}
	})
}
