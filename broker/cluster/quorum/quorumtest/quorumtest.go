// Package quorumtest provides helpers for testing the controller role and its users: a state
// machine configuration that accepts every setting, and a controller listener.
package quorumtest

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
)

// MachineConfig returns a controller configuration with short timeouts that accepts every setting.
func MachineConfig(node int32, clusterID string, entropy clock.Entropy) controller.Config {
	return controller.Config{
		NodeID: node, ClusterID: clusterID, Configs: settings{}, Entropy: entropy,
		SessionTimeout: 300 * time.Millisecond, HeartbeatInterval: 50 * time.Millisecond,
		DisconnectGrace: 100 * time.Millisecond, DefaultPartitions: 1, DeleteTopics: true,
		Bootstrap: controller.BootstrapFeatures(), Supported: controller.SupportedFeatures(),
	}
}

// settings is a ConfigValidator that accepts every setting.
type settings struct{}

func (settings) ValidateTopic(string, string) error                     { return nil }
func (settings) ValidateTopicChange(string) error                       { return nil }
func (settings) ValidateTopicSet(controller.TopicSettings) error        { return nil }
func (settings) ValidateBroker(string, string, bool) error              { return nil }
func (settings) ValidateBrokerSet(_, _ controller.BrokerSettings) error { return nil }
func (settings) ValidateBrokerChange(string, bool) error                { return nil }
func (settings) ValidateGroup(string, string) error                     { return nil }
func (settings) ValidateGroupSet(_, _ controller.Settings) error        { return nil }
func (settings) CreationSettings(controller.TopicSettings) []controller.Setting {
	return nil
}

func (settings) Merge(_ metaimage.ResourceType, _ string, _ *string, _ kmsg.IncrementalAlterConfigOp, operand string) (string, error) {
	return operand, nil
}

func (settings) TopicPolicy(controller.TopicSettings) controller.TopicPolicy {
	return controller.TopicPolicy{MinInsync: 1, Durability: kafka.DurabilitySync}
}

func (settings) DescribeTopic(controller.TopicSettings) []controller.DescribedSetting { return nil }
