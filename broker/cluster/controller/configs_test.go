package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// Clients retry an unknown topic, so a name that can never exist needs another error.
func TestConfigsOfMissingTopics(t *testing.T) {
	x := newSimple(t).m.newBuilder()
	for name, want := range map[string]kafka.ErrorCode{
		"": kafka.ErrInvalidRequest, "a b": kafka.ErrInvalidTopicException, "..": kafka.ErrInvalidTopicException, "absent": kafka.ErrUnknownTopicOrPartition,
	} {
		if err := x.checkResource(metaimage.Resource{Type: metaimage.ResourceTopic, Name: name}); err == nil || err.code != want {
			t.Errorf("topic %q: %v, want %s", name, err, want.Name())
		}
	}
}

// TestAlterConfigsResults checks that each resource of a request changes atomically and has its own
// result.
func TestAlterConfigsResults(t *testing.T) {
	type resources = []kmsg.IncrementalAlterConfigsRequestResource
	orders := func(edits ...string) kmsg.IncrementalAlterConfigsRequestResource {
		return alterRequestResource(ordersResource, edits...)
	}
	const valid = "cleanup.policy=delete"
	unknownOp := orders(valid)
	unknownOp.Configs[0].Op = 4
	for name, invalid := range map[string]resources{
		"duplicate resource":    {orders(valid), orders("retention.ms=1")},
		"duplicate key":         {orders(valid, "retention.ms=1", "-retention.ms")},
		"null value":            {orders(valid, "retention.ms")},
		"long value":            {orders(valid, "retention.ms="+strings.Repeat("1", 1<<15))},
		"unknown operation":     {unknownOp},
		"unknown resource type": {alterRequestResource(metaimage.Resource{Type: 3, Name: "orders"}, valid)},
	} {
		t.Run(name, func(t *testing.T) {
			f, broker := newFixture(t, ordersTopic(healthyPartition())...), metaimage.Resource{Type: metaimage.ResourceBroker, Name: "1"}
			d := f.Handle(f.now, &kmsg.IncrementalAlterConfigsRequest{Resources: append(invalid, alterRequestResource(broker, valid))})
			var got []kafka.ErrorCode
			for _, r := range d.Reply.(*kmsg.IncrementalAlterConfigsResponse).Resources {
				got = append(got, kafka.ErrorCode(r.ErrorCode))
			}
			if want := append(slices.Repeat([]kafka.ErrorCode{kafka.ErrInvalidRequest}, len(invalid)), kafka.ErrNone); !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
			f.checkConfigs(ordersResource)
			f.checkConfigs(broker, valid)
		})
	}
}

// TestReplaceConfigsKeepsMirrorState checks that AlterConfigs deletes the configs that it does not
// list, except for those that make a mirror topic read-only.
func TestReplaceConfigsKeepsMirrorState(t *testing.T) {
	const state = "moldau.mirror.state=following"
	f := newFixture(t, append(ordersTopic(healthyPartition()), ordersConfigs(state, "retention.ms=1")...)...)
	f.Handle(f.now, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders",
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "cleanup.policy", Value: kmsg.StringPtr("delete")}},
	}}})
	f.checkConfigs(ordersResource, state, "cleanup.policy=delete")
}
