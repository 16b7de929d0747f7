package apiv3

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/rest/internal/metadata"
)

func clusters(c *call, found func(object)) error {
	resp, err := metadata.Request().RequestWith(c.Context(), c.Client)
	if err != nil {
		return err
	}
	at := c.root()
	fields := object{
		"acls": at.link("/acls"), "brokers": at.link("/brokers"), "broker_configs": at.link("/broker-configs"), "topics": at.link("/topics"),
		"consumer_groups": at.link("/consumer-groups"), "partition_reassignments": at.link("/topics/-/partitions/-/reassignment"),
	}
	if resp.ControllerID >= 0 {
		fields["controller"] = c.brokerAt(resp.ControllerID).link("")
	}
	found(c.resource("KafkaCluster", at, fields))
	return nil
}

// selectedBrokers returns the broker in the path, or all brokers.
func (c *call) selectedBrokers() ([]kmsg.MetadataResponseBroker, error) {
	resp, err := metadata.Request().RequestWith(c.Context(), c.Client)
	if err != nil {
		return nil, err
	}
	selected := slices.DeleteFunc(slices.Clone(resp.Brokers), func(b kmsg.MetadataResponseBroker) bool { return !c.selects("broker_id", b.NodeID) })
	if len(selected) == 0 {
		return nil, notFound("broker", c.PathValue("broker_id"))
	}
	slices.SortFunc(selected, func(a, b kmsg.MetadataResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return selected, nil
}

func brokers(c *call, found func(object)) error {
	selected, err := c.selectedBrokers()
	for _, b := range selected {
		at := c.brokerAt(b.NodeID)
		found(c.resource("KafkaBroker", at, object{
			"broker_id": b.NodeID, "host": b.Host, "port": b.Port, "rack": b.Rack,
			"configs": at.link("/configs"), "partition_replicas": at.link("/partition-replicas"),
		}))
	}
	return err
}
