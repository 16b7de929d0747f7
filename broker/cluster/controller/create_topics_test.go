package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestCreateTopicWithAssignment checks the validation of manual assignments. Broker 4 is fenced.
func TestCreateTopicWithAssignment(t *testing.T) {
	type assignments = []kmsg.CreateTopicsRequestTopicReplicaAssignment
	on := func(partition int32, replicas ...int32) kmsg.CreateTopicsRequestTopicReplicaAssignment {
		return kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: partition, Replicas: replicas}
	}
	const invalid = kafka.ErrInvalidReplicaAssignment
	for _, c := range []struct {
		name        string
		partitions  int32
		factor      int16
		assignments assignments
		want        kafka.ErrorCode
	}{
		{"in any order", -1, -1, assignments{on(1, 4, 2), on(0, 3, 1)}, kafka.ErrNone},
		{"with a partition count", 1, -1, assignments{on(0, 1)}, kafka.ErrInvalidRequest},
		{"with a replication factor", -1, 1, assignments{on(0, 1)}, kafka.ErrInvalidRequest},
		{"gap", -1, -1, assignments{on(0, 1), on(2, 1)}, invalid},
		{"negative partition", -1, -1, assignments{on(-1, 1)}, invalid},
		{"duplicate partition", -1, -1, assignments{on(0, 1), on(0, 2)}, invalid},
		{"no replicas", -1, -1, assignments{on(0)}, invalid},
		{"duplicate replica", -1, -1, assignments{on(0, 1, 1)}, invalid},
		{"unknown broker", -1, -1, assignments{on(0, 1, 9)}, invalid},
		{"different replication factors", -1, -1, assignments{on(0, 1), on(1, 1, 2)}, invalid},
		{"only fenced brokers", -1, -1, assignments{on(0, 4)}, invalid},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, topic := newFixture(t), requestedTopic("orders", c.partitions, c.factor)
			topic.ReplicaAssignment = c.assignments
			if f.create(c.want, topic); c.want != kafka.ErrNone {
				return
			}
			for _, a := range c.assignments {
				isr := slices.DeleteFunc(slices.Clone(a.Replicas), func(b int32) bool { return b == 4 })
				if p := f.Image().TopicByName("orders").Partition(a.Partition); !slices.Equal(p.Replicas, a.Replicas) || !slices.Equal(p.ISR, isr) || p.Leader != isr[0] {
					t.Errorf("got %+v, want the replicas %v and the ISR %v", p, a.Replicas, isr)
				}
			}
		})
	}
}

// TestCreateTopicWithCollidingName checks that names collide if they differ only in '.' and '_'.
func TestCreateTopicWithCollidingName(t *testing.T) {
	dots := strings.Repeat("a.", 30)
	for _, c := range []struct {
		existing, name string
		want           kafka.ErrorCode
	}{
		{"a.b_c", "a_b.c", kafka.ErrInvalidTopicException},
		{"a.b", "a-b", kafka.ErrNone},
		{dots + "b", strings.Repeat("a_", 30) + "b", kafka.ErrInvalidTopicException},
		{"_" + dots, "." + dots, kafka.ErrInvalidTopicException},
		{dots + "b", dots + "c", kafka.ErrNone},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t)
			for _, name := range []string{"a", "z", c.existing} {
				f.create(kafka.ErrNone, requestedTopic(name, 1, 1))
			}
			f.create(c.want, requestedTopic(c.name, 1, 1))
		})
	}
}

func TestTopicNameValidation(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"azAZ09._-", "...", strings.Repeat("a", 249)} {
		f.create(kafka.ErrNone, requestedTopic(name, 1, 1))
	}
	for _, name := range []string{"", ".", "..", strings.Repeat("a", 250), "/", ":", "@", "[", "`", "{", "é"} {
		f.create(kafka.ErrInvalidTopicException, requestedTopic(name, 1, 1))
	}
}
