package controller

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/stateapi"
	"github.com/moldau/moldau/internal/protocol/zones"
)

// This file validates zones.PathProperty. Only brokers act on it.

func usesStore(s Settings) bool {
	path, _ := s.Get(zones.PathProperty)
	return zones.IsStore(path)
}

// checkPath rejects the property, of a topic or as the default, if the path that it selects cannot work.
func (x *decisionBuilder) checkPath(before, after Settings) *apiError {
	switch {
	case !usesStore(after) || usesStore(before):
		return nil
	case x.img.Entry(metaimage.EntryStoreID) == nil:
		return apiErrorf(kafka.ErrInvalidConfig, "%s=%s requires an object store. Set moldau.store.url on all brokers.", zones.PathProperty, zones.PathStore)
	}
	for id, b := range x.img.Brokers() {
		if b.Rack == nil || *b.Rack == "" {
			return apiErrorf(kafka.ErrInvalidConfig, "%s=%s requires racks, but broker %d has none. Set broker.rack on all brokers.", zones.PathProperty, zones.PathStore, id)
		}
	}
	return nil
}

// checkTopicPath is like checkPath. It also keeps internal topics on the network, because clients wait for them.
func (x *decisionBuilder) checkTopicPath(topic string, before, after Settings) *apiError {
	if usesStore(after) && x.isInternal(topic) {
		return apiErrorf(kafka.ErrInvalidConfig, "The internal topic %s cannot replicate through the object store.", topic)
	}
	return x.checkPath(before, after)
}

func (x *decisionBuilder) isInternal(topic string) bool {
	return x.m.cfg.FixedTopics[topic] != "" || strings.HasPrefix(topic, "__")
}

// checkDefaultPath is like checkPath for the settings of a broker resource.
func (x *decisionBuilder) checkDefaultPath(r metaimage.Resource, after Settings) *apiError {
	_, set := after.Get(zones.PathProperty)
	if set && r.Name != "" {
		return apiErrorf(kafka.ErrInvalidConfig, "%s cannot be set for one broker. Set it for all brokers, or for a topic.", zones.PathProperty)
	}
	return x.checkPath(x.img.ExplicitConfigs(r), after)
}

// inheritedSettings returns the settings that a new topic takes from the brokers and stores. Internal topics
// and the topics of services do not take the default path.
func (x *decisionBuilder) inheritedSettings(requested *kmsg.CreateTopicsRequestTopic, layers TopicSettings) (inherited namedSettings, rejected *apiError) {
	for _, s := range x.m.cfg.Configs.CreationSettings(layers) {
		_, explicit := layers.Topic.Get(s.Name)
		if s.Name == configDurability && x.m.switching() {
			s.Value = kafka.DurabilityOS.String()
		}
		if !explicit {
			inherited = append(inherited, s)
		}
	}
	if strings.HasPrefix(requested.Topic, "_") || stateapi.Declared(requested) {
		inherited = inherited.unset(zones.PathProperty)
	}
	rejected = x.checkPath(noSettings{}, inherited)
	if rejected != nil {
		rejected.message = "The brokers' default " + rejected.message
	}
	return inherited, rejected
}
