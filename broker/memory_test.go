package broker_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/osfs"
)

// heapMax is the maximum live heap of a node with 100,000 partitions, in MB.
const heapMax = 100

// liveHeap returns the heap size after a collection, in MB.
func liveHeap() float64 {
	var m runtime.MemStats
	runtime.GC() // again, for finalizers and pools
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / 1e6
}

// registerFenced registers a broker that is not running and returns its epoch.
func (c *client) registerFenced(id int32, clusterID string) (epoch int64) {
	c.t.Helper()
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.Version, req.BrokerID, req.ClusterID, req.IncarnationID, req.PreviousBrokerEpoch = 4, id, clusterID, [16]byte{15: byte(id)}, -1
	req.LogDirs = [][16]byte{{0: 9, 15: byte(id)}}
	for _, f := range controller.RegisteredFeatures() {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	req.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: "absent", Port: uint16(id)}}
	r := c.roundTrip(req).(*kmsg.BrokerRegistrationResponse)
	if r.ErrorCode != 0 {
		c.t.Fatalf("register %d: %s", id, kafka.ErrorCode(r.ErrorCode))
	}
	return r.BrokerEpoch
}

// createUnderReplicated creates a single-partition topic with two replicas, one of them on a broker
// that is not running.
func (n *node) createUnderReplicated(name string) {
	n.t.Helper()
	const absent = 9
	n.clientAt(n.broker.ControllerAddr()).registerFenced(absent, n.broker.Identity().ClusterID)
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, absent}}}
	both := kmsg.NewCreateTopicsRequestTopicConfig()
	both.Name, both.Value = "min.insync.replicas", str("2")
	topic.Configs = append(topic.Configs, both)
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	if made := n.client().roundTrip(req).(*kmsg.CreateTopicsResponse).Topics[0]; made.ErrorCode != 0 {
		n.t.Fatalf("create %s: %s", name, kafka.ErrorCode(made.ErrorCode))
	}
}

// registerAbsent registers and unfences a broker that is not running.
func (c *client) registerAbsent(id int32, clusterID string) {
	c.t.Helper()
	epoch := c.registerFenced(id, clusterID)
	for fenced := true; fenced; {
		beat := kmsg.NewPtrBrokerHeartbeatRequest()
		beat.Version, beat.BrokerID, beat.BrokerEpoch, beat.CurrentMetadataOffset = 1, id, epoch, epoch
		a := c.roundTrip(beat).(*kmsg.BrokerHeartbeatResponse)
		if a.ErrorCode != 0 {
			c.t.Fatalf("heartbeat of %d: %s", id, kafka.ErrorCode(a.ErrorCode))
		}
		fenced = a.IsFenced
	}
}

// elsewhere returns a topic with three replicas on brokers that are not running. For the first
// topic, the first replicas are on broker 1.
func elsewhere(i int, partitions int32) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = fmt.Sprint("topic-", i), -1, -1
	for p := range partitions {
		replicas := []int32{11 + p%3, 11 + (p+1)%3, 11 + (p+2)%3}
		if i == 0 {
			replicas[0] = 1
		}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: replicas})
	}
	return topic
}

// In a cluster of 100,000 partitions, a node with both roles that leads a hundred of them and a
// broker-only node each use at most 100 MB of live heap.
func TestMemoryOfManyPartitions(t *testing.T) {
	if testing.Short() {
		t.Skip("uses much memory")
	}
	const topics, partitions, atOnce = 1000, 100, 20
	t.Chdir(t.TempDir())
	empty := liveHeap()
	c := newCluster(t)
	c.files = osfs.New() // in-memory files would count as heap
	longSession := config.Property{Name: "broker.session.timeout.ms", Value: "3600000"}
	both := c.begin(1, config.Property{Name: "log.dirs", Value: "data-1"}, longSession)
	both.awaitReady()
	at := both.clientAt(both.broker.ControllerAddr())
	for id := int32(11); id <= 13; id++ {
		at.registerAbsent(id, both.broker.Identity().ClusterID)
	}
	cl := both.client()
	for first := 0; first < topics; first += atOnce {
		req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000}
		for i := range atOnce {
			req.Topics = append(req.Topics, elsewhere(first+i, partitions))
		}
		for _, made := range cl.roundTrip(req).(*kmsg.CreateTopicsResponse).Topics {
			if code := kafka.ErrorCode(made.ErrorCode); code != kafka.ErrNone {
				t.Fatalf("create %s: %s", made.Topic, code)
			}
		}
	}
	one := liveHeap()
	t.Logf("controller and broker: %.1f MB", one-empty)
	alone := c.begin(2, config.Property{Name: "log.dirs", Value: "data-2"}, longSession, config.Property{Name: "process.roles", Value: "broker"},
		config.Property{Name: "listeners", Value: "PLAINTEXT://n2:9092"},
		config.Property{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)})
	alone.awaitReady()
	if !alone.client().hasTopic(fmt.Sprint("topic-", topics-1)) {
		t.Error("the broker does not know all topics")
	}
	two := liveHeap()
	t.Logf("broker alone: %.1f MB", two-one)
	if one-empty > heapMax || two-one > heapMax {
		t.Errorf("%.1f MB and %.1f MB, want %d MB each at most", one-empty, two-one, heapMax)
	}
	c.stopAll()
}
