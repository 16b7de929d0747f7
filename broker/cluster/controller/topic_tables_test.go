package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

func TestTopicTableWaitsForFinalization(t *testing.T) {
	all := []int32{1, 2, 3}
	enabled := func(name string) kmsg.CreateTopicsRequestTopic {
		topic := requestedTopic(name, 1, 1)
		topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: topictable.EnableProperty, Value: new("true")}}
		return topic
	}
	orders := metaimage.Resource{Type: metaimage.ResourceTopic, Name: "orders"}
	f := newFixtureAt(t, clusterlevel.Version05, ordersTopic(partitionRecord(2, all, all))...)
	f.alter(kafka.ErrInvalidConfig, orders, topictable.EnableProperty+"=true")
	f.create(kafka.ErrInvalidConfig, enabled("new"))

	f = newFixtureAt(t, clusterlevel.Version06, ordersTopic(partitionRecord(2, all, all))...)
	f.alter(kafka.ErrNone, orders, topictable.EnableProperty+"=true")
	f.create(kafka.ErrNone, enabled("new"))
	f.create(kafka.ErrInvalidConfig, enabled("__internal"))
}
