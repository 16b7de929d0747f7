package ctlmodel

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// The properties of the table.
const (
	minInsync  = "min.insync.replicas"
	unclean    = "unclean.leader.election.enable"
	retention  = "retention.ms"
	cleanup    = "cleanup.policy" // a list
	tiered     = "remote.storage.enable"
	untiering  = "remote.log.delete.on.disable"
	durability = "moldau.durability" // fixed when a topic is created, and on brokers
	low, high  = "low", "high"       // low must not exceed high
	comment    = "comment"           // any text

	invalidValue = "invalid" // for every property
)

var (
	topicConfigs  = []string{minInsync, minInsync, unclean, retention, cleanup, tiered, untiering, durability, low, high, comment}
	mirrorConfigs = []string{mirrorapi.StateConfig, mirrorapi.SourceConfig, mirrorapi.EndsConfig, mirrorapi.RewindConfig}
	errInvalid    = errors.New("invalid config")
)

// table is a small property table, with one property for each kind of validation.
type table struct{ minInsync int } // the static value, or 0

func resolve(name, fallback string, layers ...controller.Settings) string {
	for _, layer := range layers {
		if value, ok := layer.Get(name); ok {
			return value
		}
	}
	return fallback
}

func check(invalid bool, err error) error {
	if invalid {
		return err
	}
	return nil
}

func checkFixed(fixed bool) error {
	return check(fixed, &controller.ConfigError{Code: kafka.ErrInvalidRequest, Message: "fixed config"})
}

func checkRange(layers ...controller.Settings) error {
	return check(resolve(low, "1", layers...) > resolve(high, "2", layers...), errInvalid)
}

func (table) ValidateTopic(_, value string) error { return check(value == invalidValue, errInvalid) }
func (table) ValidateGroup(_, value string) error { return check(value == invalidValue, errInvalid) }
func (table) ValidateBroker(_, value string, _ bool) error {
	return check(value == invalidValue, errInvalid)
}
func (table) ValidateTopicChange(name string) error { return checkFixed(name == durability) }

// ValidateBrokerChange allows a comment only on a single broker.
func (table) ValidateBrokerChange(name string, all bool) error {
	return checkFixed(name == durability || name == comment && all)
}

func (table) ValidateTopicSet(s controller.TopicSettings) error { return checkRange(s.Topic) }
func (table) ValidateGroupSet(group, defaults controller.Settings) error {
	return checkRange(group, defaults)
}

func (table) ValidateBrokerSet(_, after controller.BrokerSettings) error {
	return checkRange(after.Broker, after.DefaultBroker)
}

func (table) Merge(_ metaimage.ResourceType, name string, current *string, op kmsg.IncrementalAlterConfigOp, operand string) (string, error) {
	return merged(text(current), operand, ",", op), check(name != cleanup, errInvalid)
}

// merged appends the missing elements of operand to a list, or subtracts them (KIP-339).
func merged(list, operand, separator string, op kmsg.IncrementalAlterConfigOp) string {
	split := func(s string) []string {
		return strings.FieldsFunc(s, func(r rune) bool { return string(r) == separator })
	}
	elements := split(list)
	for _, e := range split(operand) {
		if op == kmsg.IncrementalAlterConfigOpSubtract {
			elements = slices.DeleteFunc(elements, func(o string) bool { return o == e })
		} else if !slices.Contains(elements, e) {
			elements = append(elements, e)
		}
	}
	return strings.Join(elements, separator)
}

func (table) CreationSettings(s controller.TopicSettings) []controller.Setting {
	return []controller.Setting{{Name: durability, Value: resolve(durability, "sync", s.Topic)}}
}

func (t table) TopicPolicy(s controller.TopicSettings) controller.TopicPolicy {
	p := controller.TopicPolicy{
		MinInsync: t.minInsync, Unclean: resolve(unclean, "", s.Topic, s.DefaultBroker) == "true", Durability: kafka.DurabilitySync,
		Tiered: resolve(tiered, "", s.Topic) == "true", DeleteOnDisable: resolve(untiering, "", s.Topic) == "true",
		Compact: strings.Contains(resolve(cleanup, "", s.Topic, s.DefaultBroker), "compact"),
	}
	if value := resolve(minInsync, "", s.Topic, s.DefaultBroker, s.Derived); value != "" {
		p.MinInsync, _ = strconv.Atoi(value) // validated before
	}
	if resolve(durability, "", s.Topic) == "os" {
		p.Durability = kafka.DurabilityOS
	}
	return p
}

func (table) DescribeTopic(s controller.TopicSettings) []controller.DescribedSetting {
	return []controller.DescribedSetting{
		{Name: cleanup, Value: new(resolve(cleanup, "delete", s.Topic, s.DefaultBroker))},
		{Name: comment},
		{Name: minInsync, Value: new(resolve(minInsync, "", s.Topic, s.DefaultBroker, s.Derived))},
		{Name: retention, Value: new(resolve(retention, "2000", s.Topic))},
	}
}
