package leader

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/shareapi"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// This file finds and creates the topic for dead letters.

// letterRetentionMin is the retention of a default dead-letter topic whose source has a shorter one.
const letterRetentionMin = 7 * 24 * time.Hour

// letterOverhead is the size by which a dead letter may exceed its record. A group ID can take half of it.
const letterOverhead = 64 << 10

// copyRule says whether dead letters contain their records.
type copyRule uint8

const (
	copyNone    copyRule = iota
	copyFitting          // as in Kafka, a record that is too large for the topic is not copied
	copyAll              // a record that cannot be copied waits, because its original may be deleted
)

// copyRule returns the rule for the partition's dead letters. The ACLs and masks of a source guard its default
// topic, but only if that topic has the source's whole name, and not on version 0.5.0.
func (p *partition) copyRule(set *settings) (copyRule, error) {
	source, _ := shareapi.DeadLetterSource(p.deadLetterName(set))
	switch {
	case !set.DeadLetterCopyUndecided && set.DeadLetterCopyRecord:
		return copyFitting, nil
	case !set.DeadLetterCopyUndecided, p.s.cfg.Manager.Image().Level() < clusterlevel.Version06:
		return copyNone, nil
	case source != p.topic:
		return copyNone, errors.New("the source's ACLs cannot protect copies in a topic with this name: " +
			"restrict its readers and set " + copyProperty + "=true on the group, or set it to false")
	}
	return copyAll, nil
}

// deadLetterName returns the name of the topic for the partition's dead letters.
func (p *partition) deadLetterName(set *settings) string {
	if set.DeadLetterDefault {
		return shareapi.DeadLetterTopic(p.topic)
	}
	return set.DeadLetterTopic
}

// deadLetterTopic returns the dead-letter topic and its maximum batch size. A principal that may
// configure a group must not be able to write to arbitrary topics. A topic must therefore allow dead
// letters, and a topic that a group names must also have the broker's prefix.
func (p *partition) deadLetterTopic(set *settings) (*metaimage.Topic, int, error) {
	s, name := p.s, p.deadLetterName(set)
	if !set.DeadLetterDefault && (!strings.HasPrefix(name, set.DeadLetterPrefix) || strings.HasPrefix(name, "__")) {
		return nil, 0, fmt.Errorf("the name must start with %q (errors.deadletterqueue.topic.name.prefix) "+
			"and must not start with \"__\"", set.DeadLetterPrefix)
	}
	if s.cfg.Manager.Image().TopicByName(name) == nil && set.DeadLetterAutoCreate {
		if err := p.createDeadLetterTopic(set); err != nil {
			return nil, 0, fmt.Errorf("cannot create the topic: %w", err)
		}
	}
	img := s.cfg.Manager.Image()
	topic := img.TopicByName(name)
	if topic == nil {
		return nil, 0, errors.New("the topic does not exist: create it with " + deadLetterProperty + "=true")
	}
	c := config.ResolveTopic(s.cfg.Layers(img, name))
	if !c.DeadLetterQueue {
		return nil, 0, errors.New("the topic does not accept dead letters: set " + deadLetterProperty + "=true on it")
	}
	return topic, c.MaxMessageBytes, nil
}

// createDeadLetterTopic creates the topic. A topic that a group names has the broker's defaults.
func (p *partition) createDeadLetterTopic(set *settings) error {
	name, img := p.deadLetterName(set), p.s.cfg.Manager.Image()
	t := kmsg.CreateTopicsRequestTopic{NumPartitions: -1, ReplicationFactor: -1}
	if set.DeadLetterDefault {
		source := img.Partition(p.key.TopicPartition)
		if source == nil {
			return errors.New("the source topic is deleted")
		}
		c := config.ResolveTopic(p.s.cfg.Layers(img, p.topic))
		retentionMs := c.RetentionMs
		if !c.Delete {
			retentionMs = -1
		}
		t = defaultLetterTopic(len(source.Replicas)-len(source.Adding), retentionMs, p.s.cfg.Host.TopicPolicy(name))
		bytesMax := strconv.Itoa(min(c.MaxMessageBytes+letterOverhead, math.MaxInt32))
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "max.message.bytes", Value: &bytesMax})
	}
	t.Topic = name
	t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: deadLetterProperty, Value: new("true")})
	return p.s.cfg.Host.CreateTopic(t)
}

// defaultLetterTopic returns the default dead-letter topic for a source with the given replication
// factor and retention. As far as the policy allows, a dead letter lasts as long as its record.
func defaultLetterTopic(replicas int, retentionMs int64, policy tenant.Policy) kmsg.CreateTopicsRequestTopic {
	nearest := func(n int64, r tenant.Range) int64 { return min(max(n, r.Min), cmp.Or(r.Max, math.MaxInt64)) }
	if retentionMs >= 0 {
		retentionMs = nearest(max(retentionMs, letterRetentionMin.Milliseconds()), policy.RetentionMs)
	} else {
		retentionMs = cmp.Or(policy.RetentionMs.Max, -1)
	}
	return kmsg.CreateTopicsRequestTopic{
		NumPartitions:     int32(nearest(1, policy.Partitions)),
		ReplicationFactor: int16(nearest(int64(replicas), policy.Replication)),
		Configs: []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "cleanup.policy", Value: new("delete")}, // each failure of a key must remain
			{Name: "retention.ms", Value: new(strconv.FormatInt(retentionMs, 10))},
			{Name: "retention.bytes", Value: new("-1")},
		},
	}
}
