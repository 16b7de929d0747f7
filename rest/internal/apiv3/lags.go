package apiv3

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/rest/internal/wire"
)

func (c *call) lagAt(topic string, partition int32) location {
	return c.groupAt(c.PathValue("group")).child("lags", "lag", topic).partition(partition)
}

// selectedOffsets returns the group with the committed offsets that the path selects, by descending lag.
func (c *call) selectedOffsets() (*admin.Group, error) {
	described, err := c.Admin().DescribeGroups(c.Context(), c.PathValue("group"))
	if err != nil {
		return nil, c.groupError(err)
	}
	g := &described[0]
	g.Offsets = slices.DeleteFunc(g.Offsets, func(o admin.GroupOffset) bool {
		return o.CommittedOffset == nil || !c.selects("topic", o.Topic) || !c.selects("partition_id", o.Partition)
	})
	for _, o := range g.Offsets {
		if o.Lag == nil || o.LogEndOffset == nil {
			return nil, wire.Errorf(wire.KafkaRetriable, "The end offset of %s-%d is not available. %s", o.Topic, o.Partition, o.Error)
		}
	}
	slices.SortStableFunc(g.Offsets, func(a, b admin.GroupOffset) int { return cmp.Compare(*b.Lag, *a.Lag) })
	return g, nil
}

func instanceID(g *admin.Group, member string) *string {
	if i := slices.IndexFunc(g.Members, func(m admin.Member) bool { return m.MemberID == member }); i >= 0 {
		return g.Members[i].InstanceID
	}
	return nil
}

func lags(c *call, found func(object)) error {
	g, err := c.selectedOffsets()
	if err != nil {
		return err
	}
	for _, o := range g.Offsets {
		found(c.resource("KafkaConsumerLag", c.lagAt(o.Topic, o.Partition), object{
			"consumer_group_id": g.Group, "topic_name": o.Topic, "partition_id": o.Partition,
			"current_offset": o.CommittedOffset, "log_end_offset": o.LogEndOffset, "lag": o.Lag,
			"consumer_id": o.MemberID, "instance_id": instanceID(g, o.MemberID), "client_id": o.ClientID,
		}))
	}
	return nil
}

func lagSummary(c *call, found func(object)) error {
	g, err := c.selectedOffsets()
	if err != nil {
		return err
	}
	if len(g.Offsets) == 0 {
		return wire.Errorf(http.StatusNotFound, "The consumer group %s has no committed offsets.", g.Group)
	}
	var total int64
	for _, o := range g.Offsets {
		total += *o.Lag
	}
	at, worst := c.groupAt(g.Group), g.Offsets[0]
	found(c.resource("KafkaConsumerGroupLagSummary", at.single("lag-summary"), object{
		"consumer_group_id": g.Group, "total_lag": total, "max_lag": worst.Lag, "max_lag_topic_name": worst.Topic, "max_lag_partition_id": worst.Partition,
		"max_lag_consumer_id": worst.MemberID, "max_lag_instance_id": instanceID(g, worst.MemberID), "max_lag_client_id": worst.ClientID,
		"max_lag_consumer": at.consumer(worst.MemberID).link(""), "max_lag_partition": c.topicAt(worst.Topic).partition(worst.Partition).link(""),
	}))
	return nil
}
