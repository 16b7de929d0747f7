package controller

import (
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/ownership"
)

// This file implements ownership.ReplicasProperty (ADR 0080).

// targetedTopics returns the sorted names of the topics that have the property. It checks only the
// topics whose configs have changed since its last call.
func (m *Machine) targetedTopics() []string {
	before := m.targetImage
	m.targetImage = m.img
	if before == nil {
		before, m.targeted = metaimage.New(m.img.ClusterID()), nil
	}
	if before.SameConfigs(m.img) {
		return m.targeted
	}
	names := slices.Clone(m.targeted) // clones of the state machine share the list
	for _, r := range m.img.Since(before).Configs {
		names = append(names, r.Name)
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		_, set := m.img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: name}, ownership.ReplicasProperty)
		return !set
	})
	slices.Sort(names)
	m.targeted = slices.Compact(names)
	return m.targeted
}

// reachableTarget returns the number of replicas that a topic's property asks of the usable brokers, or 0.
// The topic's policy takes precedence.
func (x *decisionBuilder) reachableTarget(topic string) int {
	v, _ := x.img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}, ownership.ReplicasProperty)
	target, err := strconv.Atoi(strings.TrimSpace(v.Value))
	if err != nil {
		return 0
	}
	brokers, _ := usableBrokers(x.img)
	want := min(target, len(brokers))
	for want > 0 && x.checkNewFactor(topic, 0, want) != nil {
		want--
	}
	return want
}

// checkShrinking rejects a removal of replicas that the controller would undo.
func (x *decisionBuilder) checkShrinking(topic string, before, after int) *apiError {
	if after >= before || after >= x.reachableTarget(topic) {
		return nil
	}
	return apiErrorf(kafka.ErrInvalidReplicationFactor, "The controller would add the replicas again. Set %s=%d on topic %s first.", ownership.ReplicasProperty, after, topic)
}
