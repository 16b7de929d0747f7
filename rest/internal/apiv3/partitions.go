package apiv3

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/rest/internal/metadata"
)

// eachPartition visits the partitions that the path selects. It fails if the path names a missing partition.
func (c *call) eachPartition(visit func(topic string, p *kmsg.MetadataResponseTopicPartition, at location)) error {
	selected, err := c.selectedTopics()
	if err != nil {
		return err
	}
	missing := c.PathValue("partition_id")
	for _, t := range selected {
		for i, p := range t.Partitions {
			if c.selects("partition_id", p.Partition) {
				missing = ""
				visit(*t.Topic, &t.Partitions[i], c.topicAt(*t.Topic).partition(p.Partition))
			}
		}
	}
	if missing != "" {
		return notFound("partition", missing)
	}
	return nil
}

func partitions(c *call, found func(object)) error {
	return c.eachPartition(func(topic string, p *kmsg.MetadataResponseTopicPartition, at location) {
		fields := object{"topic_name": topic, "partition_id": p.Partition, "replicas": at.link("/replicas"), "reassignment": at.link("/reassignment")}
		if p.Leader >= 0 {
			fields["leader"] = at.child("replicas", "replica", p.Leader).link("")
		}
		found(c.resource("KafkaPartition", at, fields))
	})
}

func partitionOffsets(c *call, found func(object)) error {
	if given := c.URL.Query().Get("offset_type"); given != "" && given != "earliest_and_latest" {
		return badRequest("The offset_type must be earliest_and_latest.")
	}
	var key metadata.Key
	err := c.eachPartition(func(topic string, p *kmsg.MetadataResponseTopicPartition, _ location) {
		key = metadata.Key{Topic: topic, Partition: p.Partition}
	})
	if err != nil {
		return err
	}
	start, end, err := metadata.Range(c.Context(), c.Client, key)
	if err != nil {
		return err
	}
	found(c.resource("KafkaPartitionWithOffsets", c.topicAt(key.Topic).partition(key.Partition).single("offset"), object{
		"topic_name": key.Topic, "partition_id": key.Partition, "earliest_offset": start, "latest_offset": end,
	}))
	return nil
}

func replicas(c *call, found func(object)) error {
	return c.eachPartition(func(topic string, p *kmsg.MetadataResponseTopicPartition, at location) {
		for _, id := range p.Replicas {
			if c.selects("broker_id", id) {
				found(c.resource("KafkaReplica", at.child("replicas", "replica", id), object{
					"topic_name": topic, "partition_id": p.Partition, "broker_id": id,
					"is_leader": id == p.Leader, "is_in_sync": slices.Contains(p.ISR, id), "broker": c.brokerAt(id).link(""),
				}))
			}
		}
	})
}

func brokerReplicas(c *call, found func(object)) error {
	if _, err := c.selectedBrokers(); err != nil {
		return err
	}
	return replicas(c, found)
}

func reassignments(c *call, found func(object)) error {
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(c.Context(), c.Client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if at := c.topicAt(t.Topic).partition(p.Partition); c.selects("topic", t.Topic) && c.selects("partition_id", p.Partition) {
				found(c.resource("KafkaReassignment", at.single("reassignment"), object{
					"topic_name": t.Topic, "partition_id": p.Partition, "replicas": at.link("/replicas"),
					"adding_replicas": p.AddingReplicas, "removing_replicas": p.RemovingReplicas,
				}))
			}
		}
	}
	return topicadmin.CodeError(resp.ErrorCode, resp.ErrorMessage)
}
