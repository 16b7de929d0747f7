package broker

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/zones"
)

// validator validates configuration for the controller, which must not depend on the property
// table. It adds the node's static properties as the lowest layer.
type validator struct{ static config.Map }

var _ controller.ConfigValidator = validator{}

func (validator) ValidateGroup(name, value string) error { return config.ValidateGroup(name, value) }

func (v validator) ValidateGroupSet(group, defaultBroker controller.Settings) error {
	return config.ValidateGroupSet(config.Layers{Group: group, DefaultBroker: defaultBroker, Static: v.static})
}

func (validator) ValidateTopic(name, value string) error { return config.ValidateTopic(name, value) }

func (validator) ValidateTopicChange(name string) error {
	return changeError(config.ValidateTopicChange(name))
}

// changeError maps an attempt to change a read-only property to INVALID_REQUEST, as Kafka does.
func changeError(err error) error {
	if errors.Is(err, config.ErrFixed) {
		return &controller.ConfigError{Code: kafka.ErrInvalidRequest, Message: err.Error()}
	}
	return err
}

func (validator) ValidateBroker(name, value string, all bool) error {
	return brokerError(config.ValidateBroker(name, value, all))
}

// brokerError maps every invalid broker property to INVALID_REQUEST, as Kafka does. INVALID_CONFIG
// is used for topics.
func brokerError(err error) error {
	if errors.Is(err, config.ErrInvalid) {
		return &controller.ConfigError{Code: kafka.ErrInvalidRequest, Message: err.Error()}
	}
	return changeError(err)
}

func (v validator) ValidateBrokerSet(before, after controller.BrokerSettings) error {
	layers := func(s controller.BrokerSettings) config.Layers {
		return config.Layers{Broker: s.Broker, DefaultBroker: s.DefaultBroker, Static: v.static}
	}
	return brokerError(config.ValidateBrokerSet(layers(before), layers(after)))
}

func (validator) ValidateBrokerChange(name string, all bool) error {
	return changeError(config.ValidateBrokerChange(name, all))
}

func (v validator) ValidateTopicSet(s controller.TopicSettings) error {
	return config.ValidateTopicSet(v.layers(s))
}

func (v validator) layers(s controller.TopicSettings) config.Layers {
	return config.Layers{Topic: s.Topic, Derived: s.Derived, DefaultBroker: s.DefaultBroker, Static: v.static}
}

func (validator) Merge(typ metaimage.ResourceType, name string, current *string, op kmsg.IncrementalAlterConfigOp, operand string) (string, error) {
	scope := config.ScopeTopic
	switch typ {
	case metaimage.ResourceBroker:
		scope = config.ScopeBroker
	case metaimage.ResourceGroup:
		scope = config.ScopeGroup
	}
	return config.Merge(scope, name, current, config.Op(op), operand)
}

func (v validator) CreationSettings(s controller.TopicSettings) []controller.Setting {
	var out []controller.Setting
	for _, p := range config.CreationConfigs(v.layers(s)) {
		out = append(out, controller.Setting{Name: p.Name, Value: p.Value})
	}
	if config.DefaultsToStorePath(v.layers(s)) {
		out = append(out, controller.Setting{Name: zones.PathProperty, Value: zones.PathStore})
	}
	return out
}

func (v validator) TopicPolicy(s controller.TopicSettings) controller.TopicPolicy {
	t := config.ResolveTopic(v.layers(s))
	return controller.TopicPolicy{
		MinInsync: t.MinInsyncReplicas, Unclean: t.UncleanLeaderElection, Durability: t.Durability,
		Tiered: t.Tier.Enable, DeleteOnDisable: t.Tier.DeleteOnDisable, Compact: t.Compact,
	}
}

func (v validator) DescribeTopic(s controller.TopicSettings) []controller.DescribedSetting {
	var out []controller.DescribedSetting
	for _, d := range config.DescribeTopic(v.layers(s), nil) {
		ds := controller.DescribedSetting{Name: d.Name, ReadOnly: d.ReadOnly, Source: int8(d.Origin), Sensitive: d.Sensitive}
		if !d.Null {
			value := d.Value
			ds.Value = &value
		}
		out = append(out, ds)
	}
	return out
}
