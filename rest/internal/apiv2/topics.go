package apiv2

import (
	"errors"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

func listBrokers(r *wire.Request) error {
	ids, err := r.Admin().BrokerIDs(r.Context())
	if err != nil {
		return err
	}
	return r.Reply(http.StatusOK, object{"brokers": ids})
}

func listTopics(r *wire.Request) error {
	topics, err := metadata.Topics(r.Context(), r.Client, false)
	if err != nil {
		return err
	}
	var names []string
	for _, t := range topics {
		if !t.IsInternal {
			names = append(names, *t.Topic)
		}
	}
	return r.Reply(http.StatusOK, names)
}

func getTopic(r *wire.Request) error {
	name := r.PathValue("topic")
	topic, err := metadata.Topic(r.Context(), r.Client, name, metadata.Fresh)
	if err != nil {
		return err
	}
	entries, err := r.Admin().DescribeConfigs(r.Context(), admin.TopicResource(name))
	if err != nil {
		return err
	}
	configs := map[string]*string{}
	for _, e := range entries {
		configs[e.Name] = e.Value
	}
	return r.Reply(http.StatusOK, object{"name": name, "configs": configs, "partitions": partitionsOf(topic)})
}

func partitionsOf(topic *kmsg.MetadataResponseTopic) (partitions []object) {
	for i := range topic.Partitions {
		partitions = append(partitions, partitionOf(&topic.Partitions[i]))
	}
	return partitions
}

func partitionOf(p *kmsg.MetadataResponseTopicPartition) object {
	var replicas []object
	for _, id := range p.Replicas {
		replicas = append(replicas, object{"broker": id, "leader": id == p.Leader, "in_sync": slices.Contains(p.ISR, id)})
	}
	return object{"partition": p.Partition, "leader": p.Leader, "replicas": replicas}
}

// topicError gives a missing topic its own error code.
func topicError(r *wire.Request, err error) error {
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return wire.Errorf(wire.NoTopic, "Topic %s not found.", r.PathValue("topic"))
	}
	return err
}

func listPartitions(r *wire.Request) error {
	topic, err := metadata.Topic(r.Context(), r.Client, r.PathValue("topic"), metadata.Fresh)
	if err != nil {
		return topicError(r, err)
	}
	return r.Reply(http.StatusOK, partitionsOf(topic))
}

func findPartition(r *wire.Request) (*kmsg.MetadataResponseTopicPartition, error) {
	number, err := r.PathNumber("partition_id")
	if err != nil {
		return nil, err
	}
	topic, err := metadata.Topic(r.Context(), r.Client, r.PathValue("topic"), metadata.Fresh)
	if err != nil {
		return nil, topicError(r, err)
	}
	if p := metadata.Partition(topic, number); p != nil {
		return p, nil
	}
	return nil, wire.Errorf(wire.NoPartition, "Topic %s has no partition %d.", *topic.Topic, number)
}

func getPartition(r *wire.Request) error {
	p, err := findPartition(r)
	if err != nil {
		return err
	}
	return r.Reply(http.StatusOK, partitionOf(p))
}

func getOffsets(r *wire.Request) error {
	p, err := findPartition(r)
	if err != nil {
		return err
	}
	start, end, err := metadata.Range(r.Context(), r.Client, metadata.Key{Topic: r.PathValue("topic"), Partition: p.Partition})
	if err != nil {
		return err
	}
	return r.Reply(http.StatusOK, object{"beginning_offset": start, "end_offset": end})
}
