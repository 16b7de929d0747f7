package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock"
)

// wrongClock is a clock with a skewed wall time that can also jump forward. Jumps do not affect its
// timers.
type wrongClock struct {
	clock.Clock
	aheadMs atomic.Int64
	passed  atomic.Int64 // ns
}

func (c *wrongClock) Wall() int64 { return c.Clock.Wall() + c.aheadMs.Load() }

func (c *wrongClock) Mono() clock.Mono { return c.Clock.Mono() + clock.Mono(c.passed.Load()) }

// createLedBy creates a single-partition topic led by the first of nodes, and waits until that node
// knows the topic.
func (c *cluster) createLedBy(name string, nodes []int32, configs ...string) {
	c.t.Helper()
	cl := c.nodes[nodes[0]].client()
	defer cl.conn.Close()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: nodes}}
	for _, kv := range configs {
		k, v, _ := strings.Cut(kv, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: k, Value: &v})
	}
	cl.createNew(topic)
	c.await(name, func() bool { return cl.hasTopic(name) })
}

// A leader whose clock is forty years ahead reports the skew, and no other node does. All records
// look old to it, but it deletes none by age, while size-based retention still applies. The
// timestamps that it assigns follow the cluster's clock. Once its clock is corrected, time-based
// retention resumes.
func TestClockYearsOff(t *testing.T) {
	t.Parallel()
	const years = 365 * 24 * time.Hour
	c := newCluster(t)
	wrong := &wrongClock{}
	wrong.aheadMs.Store((40 * years).Milliseconds())
	c.clocks = map[int32]*wrongClock{2: wrong}
	c.voters(config.Property{Name: "log.retention.check.interval.ms", Value: "20"})
	n := c.nodes[2]
	c.await("the report", func() bool {
		return n.events.has("wall-clock-differs ahead-ms=12614") && n.events.has("retention-held=true")
	})
	cl := n.client()
	// The records have a fixed timestamp. They expire ten years from today, whatever the date is.
	retention := time.Since(time.UnixMilli(1_700_000_000_000)) + 10*years
	c.createLedBy("old", []int32{2, 3, 1}, fmt.Sprint("retention.ms=", retention.Milliseconds()))
	c.createLedBy("large", []int32{2, 3, 1}, "retention.ms=-1", "retention.bytes=0")
	for _, topic := range []string{"old", "large"} {
		if code := kafka.ErrorCode(cl.produce(topic, 0, -1, records(t, batch.CodecNone, "a")).ErrorCode); code != kafka.ErrNone {
			t.Fatalf("produce to %s: %s", topic, code)
		}
	}
	goes := func(topic string) {
		t.Helper()
		c.await("the deletion of "+topic, func() bool {
			leader := c.nodes[c.seen(topic).Leader] // may have changed on a busy host
			return leader != nil && leader.client().listOffset(topic, 0, -2).Offset == 1
		})
	}
	goes("large")
	if start := cl.listOffset("old", 0, -2).Offset; start > 0 {
		t.Errorf("what is old by the wrong clock alone was deleted up to offset %d", start)
	}
	c.createLedBy("stamped", []int32{2, 3, 1}, "message.timestamp.type=LogAppendTime")
	p := cl.produce("stamped", 0, -1, records(t, batch.CodecNone, "a"))
	if off := p.LogAppendTime - wrong.Clock.Wall(); p.ErrorCode != 0 || max(off, -off) > time.Hour.Milliseconds() {
		t.Errorf("%s: a record's time is %d ms off", kafka.ErrorCode(p.ErrorCode), off)
	}
	if problems := n.broker.Troubles(); !slices.ContainsFunc(problems, func(s string) bool { return strings.Contains(s, "time-based expiration has been suspended") }) {
		t.Errorf("the reported problems are %q", problems)
	}

	wrong.aheadMs.Store(0)
	c.await("the clocks to agree", func() bool { return n.events.has("wall-clock-differs ahead-ms=0 retention-held=false") })
	cl.setRetention("old", 1000)
	goes("old")
	if c.nodes[1].events.has("wall-clock-differs") || c.nodes[3].events.has("wall-clock-differs") {
		t.Error("a node with a correct clock reports skew")
	}
	c.stopAll()
}

// A controller-only node sends no heartbeats. It detects its clock skew from the brokers'
// heartbeats.
func TestClockOfAControllerAlone(t *testing.T) {
	c := newCluster(t)
	wrong := &wrongClock{}
	wrong.aheadMs.Store(-time.Hour.Milliseconds())
	c.clocks = map[int32]*wrongClock{1: wrong}
	one := config.Property{Name: "controller.quorum.voters", Value: "1@n1:9093"}
	c.begin(1, one, config.Property{Name: "process.roles", Value: "controller"}, config.Property{Name: "listeners", Value: "CONTROLLER://n1:9093"})
	for id := int32(2); id <= 3; id++ {
		c.begin(id, one, config.Property{Name: "listeners", Value: fmt.Sprintf("PLAINTEXT://n%d:9092", id)})
	}
	c.await("the report", func() bool { return c.nodes[1].events.has("wall-clock-differs ahead-ms=-") })
	for id := int32(2); id <= 3; id++ {
		if c.nodes[id].events.has("wall-clock-differs") {
			t.Errorf("node %d has a correct clock but reports skew", id)
		}
	}
	c.stop(2)
	c.stop(3)
	c.stopAll()
}
