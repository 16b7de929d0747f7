package broker_test

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// exhaust releases a new record up to the default delivery limit.
func (c *client) exhaust() *sharer {
	c.enqueue(records(c.t, batch.CodecNone, "secret"))
	m := c.joinShare("g", "a", "t")
	for _, delivery := range []string{"0-0#1", "0-0#2", "0-0#3", "0-0#4", "0-0#5"} {
		m.await(delivery)
		m.ack(acks(0, 0, ackRelease))
	}
	return m
}

func (m *sharer) awaitCompletion() {
	m.eventually("the completion of the record", func() bool {
		start, _ := m.progress()
		return start == 1
	})
}

// The default dead letter has a copy of its record. The broker's defaults for other topics do not prevent it.
func TestShareDefaultDeadLetters(t *testing.T) {
	t.Parallel()
	manual := config.Property{Name: "auto.create.topics.enable", Value: "false"}
	n := startNode(t, memfs.New(), shareProperties(manual)...)
	defer n.stop()
	m := n.queue().exhaust()
	m.awaitCompletion()
	want := "0=secret topic:t partition:0 offset:0 group:g delivery.count:5 " +
		"message:Offset delivery count exceeded the threshold."
	if got := m.deadLettersIn("t-share-dlq"); !slices.Equal(got, []string{want}) {
		t.Errorf("dead letters %q", got)
	}
}

func TestShareDefaultDeadLettersDisabled(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		broker []config.Property
		group  []string
	}{
		"by the broker": {broker: []config.Property{{Name: "moldau.share.dead.letters.enable", Value: "false"}}},
		"by the group":  {group: []string{"errors.deadletterqueue.topic.name="}},
	} {
		t.Run(name, func(t *testing.T) {
			n := startNode(t, memfs.New(), shareProperties(c.broker...)...)
			defer n.stop()
			m := n.queue(c.group...).exhaust()
			m.awaitCompletion()
			if got := m.deadLettersIn("t-share-dlq"); got != nil {
				t.Errorf("dead letters %q", got)
			}
		})
	}
}

// The record waits if the broker must not create the topic, or if the name belongs to another topic.
func TestShareDefaultDeadLettersWait(t *testing.T) {
	t.Parallel()
	forbid := config.Property{Name: "errors.deadletterqueue.auto.create.topics.enable", Value: "false"}
	for name, properties := range map[string][]config.Property{"no creation": {forbid}, "other topic": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startNode(t, memfs.New(), shareProperties(properties...)...)
			defer n.stop()
			c := n.queue()
			if properties == nil {
				c.createTopic("t-share-dlq", 1)
			}
			m := c.exhaust()
			c.eventually("the report", func() bool { return n.events.has("dead-letters-failed") })
			if got := m.deadLettersIn("t-share-dlq"); got != nil || n.shares().Archiving != 1 {
				t.Errorf("dead letters %q, statistics %+v", got, n.shares())
			}
		})
	}
}
