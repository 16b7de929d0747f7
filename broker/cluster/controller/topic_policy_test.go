package controller

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestPolicyForNewTopics checks each rule of a topic policy. A tenant's rule replaces the same rule
// of the cluster, and the other rules of the cluster still apply.
func TestPolicyForNewTopics(t *testing.T) {
	for _, c := range []struct {
		name     string
		topic    kmsg.CreateTopicsRequestTopic
		violates string // part of the error message, or empty if the topic is allowed
	}{
		{"at the bounds", requestedTopic("orders", 2, 2, "retention.ms=1000"), ""},
		{"name", requestedTopic("orders2", 1, 2), "the cluster: the name"},
		{"partitions", requestedTopic("orders", 3, 2), "the cluster: the number of partitions"},
		{"replication factor", requestedTopic("orders", 1, 1), "the cluster: the replication factor"},
		{"retention", requestedTopic("orders", 1, 2, "retention.ms=1001"), "the cluster: retention.ms"},
		{"no cleanup", requestedTopic("orders", 1, 2, "cleanup.policy="), "unlimited"},
		{"only compacted", requestedTopic("orders", 1, 2, "cleanup.policy=compact"), ""},
		{"compacted and deleted", requestedTopic("orders", 1, 2, "cleanup.policy=compact,delete", "retention.ms=1001"), "retention.ms"},
		{"internal topic", requestedTopic(kafka.OffsetsTopicName, 50, 1), ""},
		{"tenant's rule allows", requestedTopic("pay.orders", 4, 2), ""},
		{"tenant's rule rejects", requestedTopic("pay.orders", 5, 2), "tenant pay: the number of partitions"},
		{"inherited rule", requestedTopic("pay.orders", 1, 1), "tenant pay: the replication factor"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t)
			f.alter(kafka.ErrNone, tenantResource(""), "topic.name.pattern=[a-z.]+", "topic.partitions.max=2", "topic.replication.factor.min=2", "topic.retention.ms.max=1000")
			f.alter(kafka.ErrNone, tenantResource("pay"), "prefix=pay.", "topic.partitions.max=4")
			if c.violates == "" {
				f.create(kafka.ErrNone, c.topic)
			} else if message := *f.create(kafka.ErrPolicyViolation, c.topic).Topics[0].ErrorMessage; !strings.Contains(message, c.violates) {
				t.Errorf("the message %q does not contain %q", message, c.violates)
			}
		})
	}
}

// TestPolicyForExistingTopics checks that a rule applies when the value that it restricts changes.
func TestPolicyForExistingTopics(t *testing.T) {
	f := newFixture(t, ordersTopic(partitionRecord(1, []int32{1}, []int32{1}))...)
	f.alter(kafka.ErrNone, tenantResource(""), "topic.partitions.max=3", "topic.replication.factor.min=3")
	f.grow(kafka.ErrPolicyViolation, "orders", 4)
	f.grow(kafka.ErrNone, "orders", 3)
	f.reassignOrders(kafka.ErrPolicyViolation, 0, 1, 2)
	f.reassignOrders(kafka.ErrNone, 0, 2) // the replication factor is too low, but unchanged
	f.reassignOrders(kafka.ErrNone, 1, 1, 2, 3)
}

func (f *fixture) deleteTopic(name string) {
	f.t.Helper()
	d := f.Handle(f.now, &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{name}})
	res := d.Reply.(*kmsg.DeleteTopicsResponse).Topics[0]
	f.check(d, res.ErrorCode, res.ErrorMessage, kafka.ErrNone)
}

// TestTenantPartitionLimit checks that the limit counts older topics, added partitions and the
// preceding topics of the same request.
func TestTenantPartitionLimit(t *testing.T) {
	f := newFixture(t)
	f.create(kafka.ErrNone, requestedTopic("pay.old", 2, 3))
	f.alter(kafka.ErrNone, tenantResource("pay"), "prefix=pay.", "max.partitions=6")
	d := f.Handle(f.now, &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{
		requestedTopic("pay.a", 2, 1), requestedTopic("pay.b", 3, 1), requestedTopic("other", 9, 1), requestedTopic("pay.c", 1, 1),
	}})
	want := map[string]kafka.ErrorCode{"pay.b": kafka.ErrPolicyViolation}
	for _, res := range d.Reply.(*kmsg.CreateTopicsResponse).Topics {
		if got := kafka.ErrorCode(res.ErrorCode); got != want[res.Topic] {
			t.Errorf("%s: got %s, want %s", res.Topic, got.Name(), want[res.Topic].Name())
		}
	}
	f.grow(kafka.ErrPolicyViolation, "pay.c", 3)
	f.grow(kafka.ErrNone, "pay.c", 2)
	f.create(kafka.ErrPolicyViolation, requestedTopic("pay.d", 1, 1))
	f.deleteTopic("pay.old")
	f.create(kafka.ErrNone, requestedTopic("pay.d", 2, 1))
}

// TestTenantMutationRate checks the default rate of 20 partitions per second and the burst of 200.
func TestTenantMutationRate(t *testing.T) {
	f := newFixture(t)
	f.alter(kafka.ErrNone, tenantResource("pay"), "prefix=pay.")
	f.alter(kafka.ErrNone, tenantResource("ship"), "prefix=ship.")
	throttled := func(wantMs int32) {
		t.Helper()
		if got := f.create(kafka.ErrThrottlingQuotaExceeded, requestedTopic("pay.next", 1, 1)).ThrottleMillis; got != wantMs {
			t.Errorf("throttled for %d ms, want %d", got, wantMs)
		}
	}
	f.Handle(f.now, &kmsg.CreateTopicsRequest{Version: 7, ValidateOnly: true, Topics: []kmsg.CreateTopicsRequestTopic{requestedTopic("pay.a", 500, 1)}})
	f.create(kafka.ErrNone, requestedTopic("pay.a", 200, 1))
	f.create(kafka.ErrNone, requestedTopic("pay.b", 40, 1))
	throttled(2000)
	f.grow(kafka.ErrThrottlingQuotaExceeded, "pay.b", 41)
	f.create(kafka.ErrNone, requestedTopic("ship.a", 1, 1))
	f.deleteTopic("pay.b") // allowed, but charged
	throttled(4000)
	f.now = at(4 * time.Second)
	f.create(kafka.ErrNone, requestedTopic("pay.next", 1, 1))
}

// TestTenantBurst checks that a limit of more than 200 partitions raises the burst.
func TestTenantBurst(t *testing.T) {
	f := newFixture(t)
	f.alter(kafka.ErrNone, tenantResource("pay"), "prefix=pay.", "max.partitions=300")
	f.create(kafka.ErrNone, requestedTopic("pay.a", 299, 1))
	f.create(kafka.ErrNone, requestedTopic("pay.b", 1, 1))
	f.deleteTopic("pay.b")
	f.create(kafka.ErrThrottlingQuotaExceeded, requestedTopic("pay.b", 1, 1))
}
