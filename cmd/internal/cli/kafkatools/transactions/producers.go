package transactions

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

type producer = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

func (s session) partition() adminclient.Partition {
	return adminclient.Partition{Topic: s.String("topic"), Index: s.Int("partition")}
}

// producers returns the producers of partitions, from their leaders or from --broker-id.
func (s session) producers(partitions ...adminclient.Partition) (map[adminclient.Partition][]producer, error) {
	build := func(partitions []adminclient.Partition) kmsg.Request {
		req := &kmsg.DescribeProducersRequest{}
		for topic, indexes := range adminclient.ByTopic(partitions) {
			req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: topic, Partitions: indexes})
		}
		return req
	}
	parse := func(resp *kmsg.DescribeProducersResponse, set func(adminclient.Partition, []producer, error)) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				set(adminclient.Partition{Topic: t.Topic, Index: p.Partition}, p.ActiveProducers, adminclient.CodeError(p.ErrorCode, p.ErrorMessage))
			}
		}
	}
	if !s.Has("broker-id") || len(partitions) == 0 {
		return adminclient.Values(adminclient.ToLeaders(s.client, partitions, build, parse))
	}
	resp, err := adminclient.Do[*kmsg.DescribeProducersResponse](s.client, adminclient.To(s.Int("broker-id")), build(partitions))
	if err != nil {
		return nil, err
	}
	found := map[adminclient.Partition][]producer{}
	parse(resp, func(p adminclient.Partition, producers []producer, _ error) { found[p] = producers })
	return found, nil
}

func (s session) describeProducers() error {
	found, err := s.producers(s.partition())
	if err != nil && s.Has("broker-id") {
		return failed(err, "describe producers for partition %s on broker %d", s.partition(), s.Int("broker-id"))
	} else if err != nil {
		return failed(err, "describe producers for partition %s on leader", s.partition())
	}
	table := tool.NewTabTable("ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp", "CurrentTransactionStartOffset")
	for _, p := range found[s.partition()] {
		var start any = "None"
		if p.CurrentTxnStartOffset >= 0 {
			start = p.CurrentTxnStartOffset
		}
		table.Add(p.ProducerID, p.ProducerEpoch, p.CoordinatorEpoch, p.LastSequence, p.LastTimestamp, start)
	}
	s.Printf("%s", table)
	return nil
}

// abort writes an abort marker to one partition.
func (s session) abort() error {
	partition := s.partition()
	target := producer{ProducerID: s.Long("producer-id"), ProducerEpoch: s.Int("producer-epoch"), CoordinatorEpoch: s.Int("coordinator-epoch")}
	if s.Has("start-offset") {
		found, err := s.producers(partition)
		if err != nil {
			return failed(err, "validate producer state for partition %s", partition)
		}
		start := s.Long("start-offset")
		i := slices.IndexFunc(found[partition], func(p producer) bool { return start >= 0 && p.CurrentTxnStartOffset == start })
		if i < 0 {
			return tool.Failf("Could not find any open transactions starting at offset %d on partition %s", start, partition)
		}
		target = found[partition][i]
	} else if err := cmp.Or(
		options.Reject(!s.Has("producer-id"), "The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) "+
			"or with --producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)"),
		options.Reject(!s.Has("producer-epoch"), "Missing required argument --producer-epoch"),
		options.Reject(!s.Has("coordinator-epoch"), "Missing required argument --coordinator-epoch"),
	); err != nil {
		return err
	}
	req := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: target.ProducerID, ProducerEpoch: int16(target.ProducerEpoch), CoordinatorEpoch: max(0, target.CoordinatorEpoch),
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: partition.Topic, Partitions: []int32{partition.Index}}},
	}}}
	results := adminclient.ToLeaders(s.client, []adminclient.Partition{partition}, func([]adminclient.Partition) kmsg.Request { return req },
		func(resp *kmsg.WriteTxnMarkersResponse, set func(adminclient.Partition, struct{}, error)) {
			set(partition, struct{}{}, adminclient.FirstError(resp))
		})
	return failed(results[partition].Err, "abort the transaction of producer %d in %s", target.ProducerID, partition)
}

// searched returns the partitions in which find-hanging searches.
func (s session) searched() (partitions []adminclient.Partition, err error) {
	var topics []adminclient.Topic
	switch {
	case !s.Has("topic", "broker-id"):
		return nil, options.Errorf("The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search")
	case s.Has("partition") && !s.Has("topic"):
		return nil, options.Errorf("The --partition argument requires --topic to be provided")
	case s.Has("partition"):
		return []adminclient.Partition{s.partition()}, nil
	case s.Has("topic"):
		if topics, err = s.client.Topics([]string{s.String("topic")}); len(topics) == 1 {
			err = topics[0].Err
		}
	default:
		topics, err = s.client.ListTopics(true)
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if !s.Has("broker-id") || slices.Contains(p.Replicas, s.Int("broker-id")) {
				partitions = append(partitions, p.Partition)
			}
		}
	}
	return partitions, failed(err, "describe %d topics", len(topics))
}

func (s session) findHanging() error {
	partitions, err := s.searched()
	if err != nil {
		return err
	}
	found, err := s.producers(partitions...)
	if err != nil {
		return failed(err, "describe producers for %d partitions", len(partitions))
	}
	table := tool.NewTabTable("Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset", "LastTimestamp", "Duration(min)")
	for _, partition := range partitions {
		for _, p := range found[partition] {
			ageMs := time.Now().UnixMilli() - p.LastTimestamp
			if p.CurrentTxnStartOffset < 0 || ageMs <= s.Long("max-transaction-timeout")*time.Minute.Milliseconds() {
				continue
			}
			if known, err := s.isKnown(p.ProducerID, partition); err != nil {
				return failed(err, "describe the transaction of producer %d", p.ProducerID)
			} else if !known {
				table.Add(partition.Topic, partition.Index, p.ProducerID, p.ProducerEpoch, p.CoordinatorEpoch, p.CurrentTxnStartOffset, p.LastTimestamp, ageMs/time.Minute.Milliseconds())
			}
		}
	}
	s.Printf("%s", table)
	return nil
}

// isKnown reports whether a coordinator has an open transaction of the producer in the partition.
func (s session) isKnown(producerID int64, partition adminclient.Partition) (bool, error) {
	all, err := s.listings(&kmsg.ListTransactionsRequest{ProducerIDFilters: []int64{producerID}, DurationFilterMillis: -1})
	i := slices.IndexFunc(all, func(l listing) bool { return l.ProducerID == producerID })
	if i < 0 {
		return false, err
	}
	_, partitions, err := s.transaction(all[i].TransactionalID)
	if adminclient.Is(err, kerr.TransactionalIDNotFound) {
		return false, nil
	}
	return slices.Contains(partitions, partition), err
}
