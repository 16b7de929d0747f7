package simtest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
)

const (
	// ownClientID is the client ID of the cluster's own requests.
	ownClientID = "simtest"
	// partitionsMax is the maximum number of partitions of a topic in Config.Topics.
	partitionsMax = 1000
	// groupTimeout limits each wait for a consumer group. It exceeds the default of
	// group.max.session.timeout.ms.
	groupTimeout = 35 * time.Minute
)

// call sends a request to a broker, bypassing the incidents. R is the type of the response.
func call[R kmsg.Response](c *Cluster, n *node, version int16, request kmsg.Request) (response R, err error) {
	defer func() {
		if err != nil && c.ctx.Err() != nil {
			err = errClosed
		} else if err != nil {
			err = fmt.Errorf("%s to broker %d: %w", kmsg.NameForKey(request.Key()), n.id, err)
		}
	}()
	conn, err := c.network.Dial(n.address(), dialTimeout, c.ctx.Done())
	if err != nil {
		return response, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(c.ctx, groupTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	request.SetVersion(version)
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(ownClientID)).AppendRequest(nil, request, 1)); err != nil {
		return response, err
	}
	frame, err := readFrame(conn)
	if err != nil {
		return response, err
	}
	decoded, err := decodeResponse(request, frame)
	if err != nil {
		return response, err
	}
	return decoded.(R), nil
}

// codeError returns the error of a response, or nil.
func codeError(code int16, message *string) error {
	switch {
	case code == 0:
		return nil
	case message != nil:
		return fmt.Errorf("%w: %s", kafka.ErrorCode(code), *message)
	}
	return kafka.ErrorCode(code)
}

// createTopics creates the topics of the configuration.
func (c *Cluster) createTopics() error {
	request := kmsg.NewPtrCreateTopicsRequest()
	if _, given := c.cfg.Topics[schemasTopic]; c.cfg.Registry && !given {
		// A registry that creates its topic takes a second longer to start.
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: schemasTopic, NumPartitions: 1, ReplicationFactor: brokerCount,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "cleanup.policy", Value: new("compact")}},
		})
	}
	for _, name := range slices.Sorted(maps.Keys(c.cfg.Topics)) {
		count := c.cfg.Topics[name]
		if count < 1 || count > partitionsMax {
			return fmt.Errorf("invalid number of partitions %d for topic %s: must be between 1 and %d", count, name, partitionsMax)
		}
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
		for p := range int32(count) {
			topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{
				Partition: p, Replicas: []int32{p%brokerCount + 1, (p+1)%brokerCount + 1, (p+2)%brokerCount + 1},
			})
		}
		request.Topics = append(request.Topics, topic)
	}
	if len(request.Topics) == 0 {
		return nil
	}
	response, err := call[*kmsg.CreateTopicsResponse](c, c.brokers[0], 7, request)
	if err != nil {
		return err
	}
	for _, topic := range response.Topics {
		if err := codeError(topic.ErrorCode, topic.ErrorMessage); err != nil {
			return fmt.Errorf("cannot create topic %q: %w", topic.Topic, err)
		}
	}
	return nil
}

// configureGroups sets the group properties of the configuration.
func (c *Cluster) configureGroups() error {
	for _, group := range slices.Sorted(maps.Keys(c.cfg.Groups)) {
		resource := kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		}
		for _, name := range slices.Sorted(maps.Keys(c.cfg.Groups[group])) {
			resource.Configs = append(resource.Configs,
				kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(c.cfg.Groups[group][name])})
		}
		request := kmsg.NewPtrIncrementalAlterConfigsRequest()
		request.Resources = append(request.Resources, resource)
		response, err := call[*kmsg.IncrementalAlterConfigsResponse](c, c.brokers[0], 1, request)
		if err != nil {
			return err
		}
		if err := codeError(response.Resources[0].ErrorCode, response.Resources[0].ErrorMessage); err != nil {
			return fmt.Errorf("cannot configure group %q: %w", group, err)
		}
	}
	return nil
}

// offsetsPartition returns the partition of __consumer_offsets that stores a group, or nil. Its
// leader is the group's coordinator.
func offsetsPartition(image *metaimage.Image, group string) *metaimage.Partition {
	topic := image.TopicByName(kafka.OffsetsTopicName)
	if topic == nil {
		return nil
	}
	return topic.Partition(coord.PartitionOf(topic, group))
}

// coordinator returns the coordinator of a group.
func (c *Cluster) coordinator(group string) (*node, error) {
	p := offsetsPartition(c.controller.image(), group)
	if p == nil || p.Leader == metaimage.NoLeader {
		return nil, fmt.Errorf("group %q has no coordinator", group)
	}
	return c.brokers[p.Leader-1], nil
}

// describe returns the state of a member's group and the client IDs of all its members.
func (c *Cluster) describe(m member) (state string, clientIDs []string, err error) {
	n, err := c.coordinator(m.group)
	if err != nil {
		return "", nil, err
	}
	modern, err := call[*kmsg.ConsumerGroupDescribeResponse](c, n, 0, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{m.group}})
	if err != nil {
		return "", nil, err
	}
	if g := modern.Groups[0]; g.ErrorCode == 0 {
		for _, other := range g.Members {
			clientIDs = append(clientIDs, other.ClientID)
		}
		return g.State, clientIDs, nil
	}
	classic, err := call[*kmsg.DescribeGroupsResponse](c, n, 5, &kmsg.DescribeGroupsRequest{Groups: []string{m.group}})
	if err != nil {
		return "", nil, err
	}
	g := classic.Groups[0]
	for _, other := range g.Members {
		clientIDs = append(clientIDs, other.ClientID)
	}
	return g.State, clientIDs, codeError(g.ErrorCode, nil)
}

// electOther makes another broker the leader of a partition of __consumer_offsets, as an operator
// does: it reorders the replicas and elects the preferred leader.
func (c *Cluster) electOther(p *metaimage.Partition, leader *node) error {
	others := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == leader.id })
	reassign := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	reassign.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic:      kafka.OffsetsTopicName,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: p.ID, Replicas: append([]int32{leader.id}, others...)}},
	}}
	reassigned, err := call[*kmsg.AlterPartitionAssignmentsResponse](c, leader, 0, reassign)
	if err != nil {
		return err
	}
	if err := codeError(reassigned.ErrorCode, reassigned.ErrorMessage); err != nil {
		return fmt.Errorf("cannot reorder the replicas: %w", err)
	}
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: kafka.OffsetsTopicName, Partitions: []int32{p.ID}}}
	return c.await(fmt.Sprintf("broker %d to become the coordinator", leader.id), stepTimeout, func() bool {
		if c.controller.image().TopicByName(kafka.OffsetsTopicName).Partition(p.ID).Leader == leader.id {
			return true
		}
		_, _ = call[*kmsg.ElectLeadersResponse](c, leader, 2, elect) // the next round checks the result
		return false
	})
}
