package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/validation"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

const (
	// schemaReadTimeout limits a request to the leader of the registry's topic.
	schemaReadTimeout = 5 * time.Second
	// heldShare divides the request memory to give the memory of the batches that wait for validation.
	// One topic gets three quarters of that.
	heldShare = 6
)

func (b *Broker) newValidation() *validation.Service {
	cfg := validation.Config{
		Clock: b.cfg.Clock, Events: b.cfg.Events, Life: b.life, HeldBytesMax: b.memory.requests / heldShare,
		Policy: func(id kafka.UUID) *schemaapi.Policy {
			img := b.manager.Load().Image()
			return b.schemaPolicy(img, img.Topic(id))
		},
	}
	if b.cfg.Schemas != nil {
		cfg.Resolver = b.cfg.Schemas(schemaapi.Broker{
			Clock: b.cfg.Clock, Topic: b.cfg.Settings.SchemasTopic, Read: b.readSchemas, ParsedBytes: b.memory.schemas,
		})
	}
	return validation.New(cfg)
}

// schemaPolicy returns the schema validation of a topic, or nil. topic may be nil.
func (b *Broker) schemaPolicy(img *metaimage.Image, topic *metaimage.Topic) *schemaapi.Policy {
	if topic == nil || topic.Internal() || topic.Name == b.cfg.Settings.SchemasTopic {
		return nil
	}
	return config.ResolveSchemaPolicy(b.layers(img, topic.Name))
}

// readSchemas requests a page from the leader of the registry's topic.
func (b *Broker) readSchemas(ctx context.Context, r schemaapi.Read) (*schemaapi.Page, error) {
	name := b.cfg.Settings.SchemasTopic
	topic := b.manager.Load().Image().TopicByName(name)
	if topic == nil {
		return nil, fmt.Errorf("topic %s does not exist: start Schema Registry, restore the topic, or set moldau.schema.registry.topic or confluent.schema.registry.url", name)
	}
	p := topic.Partition(0)
	if p == nil || p.Leader < 0 {
		return nil, fmt.Errorf("topic %s has no leader", name)
	}
	responses := make(chan kmsg.Response, 1)
	b.courier.Send(p.Leader, schemaapi.Request{Topic: name, Read: &r}.Encode(), func(resp kmsg.Response) { responses <- resp })
	timer := b.cfg.Clock.NewTimer(schemaReadTimeout)
	defer timer.Stop()
	var resp *kmsg.DescribeClusterResponse
	select {
	case received := <-responses:
		resp, _ = received.(*kmsg.DescribeClusterResponse)
	case <-timer.C():
	case <-ctx.Done():
	}
	switch {
	case resp == nil:
		return nil, fmt.Errorf("broker %d, the leader of topic %s, does not respond", p.Leader, name)
	case resp.ErrorCode == 0:
		return schemaapi.ParseResponse[schemaapi.Page](resp)
	case resp.ErrorMessage != nil:
		return nil, fmt.Errorf("read topic %s from broker %d: %s", name, p.Leader, *resp.ErrorMessage)
	}
	return nil, fmt.Errorf("read topic %s from broker %d: %w", name, p.Leader, kafka.ErrorCode(resp.ErrorCode))
}
