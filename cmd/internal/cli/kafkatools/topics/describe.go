package topics

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/lang"
)

func describe(c *tool.Call, client *adminclient.Client) error {
	if c.Count("if-exists", "topic", "topic-id") == 3 {
		c.Println("Only topic id will be used when both --topic and --topic-id are specified and topicId is not Uuid.ZERO_UUID")
	}
	topics, err := described(c, client)
	if err != nil || len(topics) == 0 {
		return err
	}
	configs, err := client.Configs(kmsg.ConfigResourceTypeTopic, adminclient.Names(topics)...)
	if err != nil {
		return err
	}
	moves, err := client.Reassignments()
	if err != nil && !adminclient.Is(err, kerr.UnsupportedVersion, kerr.ClusterAuthorizationFailed) {
		return err
	}
	for _, t := range topics {
		if t.Err != nil {
			return t.Err
		}
		c.Printf("%s", description{c, t, configs[t.Name], moves})
	}
	return nil
}

// described returns the topics to describe, in the order in which Kafka prints them.
func described(c *tool.Call, client *adminclient.Client) ([]adminclient.Topic, error) {
	if c.Has("topic-id") {
		id, err := java.ParseUUID(c.String("topic-id"))
		if err != nil {
			return nil, err
		}
		if id != [16]byte{} {
			topics, err := client.ListTopics(!c.Has("exclude-internal"))
			topics = slices.DeleteFunc(topics, func(t adminclient.Topic) bool { return t.ID != id })
			if err == nil && len(topics) == 0 && !c.Has("if-exists") {
				err = tool.Failf("TopicId '%s' does not exist as expected", java.UUID(id))
			}
			return topics, err
		}
	}
	topics, err := matching(c, client)
	if err != nil {
		return nil, err
	}
	topics, err = client.TopicsWithELR(adminclient.Names(topics), c.Int("partition-size-limit-per-response"))
	hash := func(t adminclient.Topic) int32 { return lang.Hash(t.Name) }
	for _, capacity := range []int{len(topics), len(topics)*4/3 + 1, len(topics)} { // Kafka's client copies its map twice
		topics = java.Order(topics, capacity, hash)
	}
	return topics, err
}

// description formats a topic.
type description struct {
	call    *tool.Call
	topic   adminclient.Topic
	configs []adminclient.ConfigEntry
	moves   map[adminclient.Partition]adminclient.Reassignment
}

func (d description) String() string {
	var b strings.Builder
	var overrides []string
	for _, e := range java.Order(d.configs, java.DefaultCapacity, func(e adminclient.ConfigEntry) int32 { return lang.Hash(e.Name) }) {
		if e.Source != kmsg.ConfigSourceDefaultConfig && !e.IsDefault {
			overrides = append(overrides, e.Name+"="+java.Nullable(e.Value))
		}
	}
	t, filtered, onlyOverrides := d.topic, d.call.Has(partitionFilters()...), d.call.Has("topics-with-overrides")
	if !filtered && (!onlyOverrides || overrides != nil) && len(t.Partitions) > 0 {
		b.WriteString("Topic: " + t.Name)
		if t.ID != [16]byte{} {
			b.WriteString("\tTopicId: " + java.UUID(t.ID))
		}
		fmt.Fprintf(&b, "\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n", len(t.Partitions), d.replicationFactor(t.Partitions[0]), strings.Join(overrides, ","))
	}
	for _, p := range t.Partitions {
		if !onlyOverrides && (!filtered || d.selected(p)) {
			b.WriteString(d.line(p))
		}
	}
	return b.String()
}

// replicationFactor returns the number of replicas without those that a reassignment is adding.
func (d description) replicationFactor(p adminclient.PartitionState) int {
	move := d.moves[p.Partition]
	if slices.ContainsFunc(slices.Concat(move.Adding, move.Removing), func(id int32) bool { return slices.Contains(p.Replicas, id) }) {
		return len(move.Replicas) - len(move.Adding)
	}
	return len(p.Replicas)
}

// selected reports whether a partition matches one of the health filters.
func (d description) selected(p adminclient.PartitionState) bool {
	minISR := 1
	for _, e := range d.configs {
		if n, err := strconv.Atoi(java.Nullable(e.Value)); err == nil && e.Name == "min.insync.replicas" {
			minISR = n
		}
	}
	return d.call.Has("under-replicated-partitions") && len(p.ISR) < d.replicationFactor(p) ||
		d.call.Has("unavailable-partitions") && p.Leader < 0 ||
		d.call.Has("under-min-isr-partitions") && (p.Leader < 0 || len(p.ISR) < minISR) ||
		d.call.Has("at-min-isr-partitions") && len(p.ISR) == minISR
}

func (d description) line(p adminclient.PartitionState) string {
	leader, moving, elr, lastKnown := "none", "", "N/A", "N/A"
	if p.Leader >= 0 {
		leader = fmt.Sprint(p.Leader)
	}
	if move, ok := d.moves[p.Partition]; ok {
		moving = "\tAdding Replicas: " + java.Join(move.Adding, ",") + "\tRemoving Replicas: " + java.Join(move.Removing, ",")
	}
	if d.topic.HasELR {
		elr, lastKnown = java.Join(p.ELR, ","), java.Join(p.LastKnownELR, ",")
	}
	return fmt.Sprintf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s%s\tElr: %s\tLastKnownElr: %s\n",
		p.Topic, p.Index, leader, java.Join(p.Replicas, ","), java.Join(p.ISR, ","), moving, elr, lastKnown)
}
