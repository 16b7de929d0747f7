package footprint

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestFiguresPartitions measures one node with ten large topics.
func TestFiguresPartitions(t *testing.T) {
	measuring(t)
	small, large := chosenSizes(10_000, 100_000)
	compare(t, small, large, func(m *meter, size int) { measureNode(m, newTopics("large", 10, size/10)) })
}

// TestFiguresTopics measures one node whose topics have one partition each.
func TestFiguresTopics(t *testing.T) {
	measuring(t)
	small, large := chosenSizes(10_000, 100_000)
	compare(t, small, large, func(m *meter, size int) { measureNode(m, newTopics("small", size, 1)) })
}

func measureNode(m *meter, all topics) {
	n := node.Start(m.t, node.Options{})
	m.nodes = []*node.Node{n}
	size := all.size()
	m.cpu("create", size, func() { m.create(all, 1) })
	m.idle("empty", size)
	written := all.writable()
	m.cpu("produce a record", written.size(), func() { m.produce(written) })
	m.cpu("fetch a record", written.size(), func() { m.fetch(written) })
	m.idle("written", size)
	m.repeated("Metadata", size, func() { m.request(8, kmsg.NewPtrMetadataRequest()) })
	m.oneMoreTopic(1)
	m.cpu("scrape", size, func() { m.scrape() })
	m.command(size, "topic", "list")
	m.command(size, "doctor")
	m.console(size, "topics", all.names[0])
	m.peak(size)

	restart := func() {
		n = node.Start(m.t, node.Options{Data: n.Data, ReadyTimeout: settleTimeout})
		m.nodes = []*node.Node{n}
		m.awaitLeaders(all, 1)
	}
	n.Kill()
	m.nodes = nil
	m.cpu("start after a kill", size, restart)
	m.fetch(written)
	m.addTime("clean stop", stopTime(m.t, n), size)
	m.nodes = nil
	m.cpu("start after a clean stop", size, restart)
	m.fetch(written)
	m.cpu("delete", size, func() { m.delete(all) })
}

// TestFiguresReplicas measures three nodes that each have a replica of every partition.
func TestFiguresReplicas(t *testing.T) {
	measuring(t)
	small, large := chosenSizes(1_000, 10_000)
	compare(t, small, large, func(m *meter, size int) {
		// With the default timeouts, a busy host would cause failovers in the other steps.
		c := node.StartCluster(m.t, node.SetFlags("moldau.raft.heartbeat.ms=2000", "moldau.raft.lease.ms=2000",
			"controller.quorum.election.timeout.ms=2000", "broker.session.timeout.ms=9000")...)
		m.nodes = []*node.Node{c.Node(1), c.Node(2), c.Node(3)}
		all := newTopics("large", 10, size/10)
		m.cpu("create", size, func() { m.create(all, 3) })
		m.idle("empty", size)
		written := all.writable()
		m.cpu("produce a record", written.size(), func() { m.produce(written) })
		m.cpu("fetch a record", written.size(), func() { m.fetch(written) })
		m.idle("written", size)
		m.oneMoreTopic(3)
		m.peak(size)
		m.nodes = m.nodes[:2]
		m.cpu("fail over", size, func() {
			c.Kill(3)
			m.awaitLeaders(all, 2)
		})
		m.fetch(written)
		m.cpu("rejoin the ISR", size, func() {
			err := c.Restart(3)
			if err != nil {
				m.t.Fatal(err)
			}
			m.nodes = append(m.nodes, c.Node(3))
			m.awaitLeaders(all, 3)
		})
		m.cpu("delete", size, func() { m.delete(all) })
	})
}

// topics is a set of topics with the same number of partitions.
type topics struct {
	names      []string
	partitions int
}

func newTopics(prefix string, count, partitions int) topics {
	ts := topics{partitions: partitions}
	for i := range count {
		ts.names = append(ts.names, fmt.Sprintf("%s-%06d", prefix, i))
	}
	return ts
}

func (ts topics) size() int { return len(ts.names) * ts.partitions }

// writable returns as many topics as the open file limit allows. A partition with records needs a file.
func (ts topics) writable() topics {
	ts.names = ts.names[:min(len(ts.names), openFilesMax()*3/4/ts.partitions)]
	return ts
}

// batches splits the topics into the parts that are created or deleted with one request.
func (ts topics) batches() [][]string {
	const partitionsPerRequest = 1000
	return slices.Collect(slices.Chunk(ts.names, max(1, partitionsPerRequest/ts.partitions)))
}

// request sends a request to the first node.
func (m *meter) request(version int16, req kmsg.Request) kmsg.Response {
	return requestTo(m.nodes[0].Kafka, version, req)
}

func (m *meter) check(what string, code int16) {
	m.t.Helper()
	if code != 0 {
		m.t.Fatalf("%s fails with error %d", what, code)
	}
}

func (m *meter) create(ts topics, replicas int) {
	for _, names := range ts.batches() {
		req := &kmsg.CreateTopicsRequest{TimeoutMillis: requestTimeoutMs}
		for _, name := range names {
			req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(ts.partitions), ReplicationFactor: int16(replicas)})
		}
		for _, topic := range m.request(4, req).(*kmsg.CreateTopicsResponse).Topics {
			m.check("CreateTopics", topic.ErrorCode)
		}
		m.awaitLeaders(topics{names, ts.partitions}, replicas)
	}
}

// oneMoreTopic records the cost of a change whose size does not depend on the size of the cluster.
// One garbage collection or checkpoint of a large node would dominate a mean.
func (m *meter) oneMoreTopic(replicas int) {
	const count = 50
	var costs []time.Duration
	for _, name := range newTopics("more", count, 1).names {
		before := m.cpuTime()
		m.create(topics{[]string{name}, 1}, replicas)
		costs = append(costs, m.cpuTime()-before)
	}
	slices.Sort(costs)
	m.addTime("one more topic, median", costs[count/2], 1)
}

// delete deletes the topics, and waits until the nodes have applied a later change.
func (m *meter) delete(ts topics) {
	for _, names := range ts.batches() {
		for _, topic := range m.request(3, &kmsg.DeleteTopicsRequest{TopicNames: names, TimeoutMillis: requestTimeoutMs}).(*kmsg.DeleteTopicsResponse).Topics {
			m.check("DeleteTopics", topic.ErrorCode)
		}
	}
	m.create(newTopics("last", 1, 1), len(m.nodes))
}

func describe(address string, ts topics) *kmsg.MetadataResponse {
	req := kmsg.NewPtrMetadataRequest()
	for i := range ts.names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &ts.names[i]})
	}
	return requestTo(address, 8, req).(*kmsg.MetadataResponse)
}

// awaitLeaders waits until each node reports a leader and the given ISR size for all partitions.
func (m *meter) awaitLeaders(ts topics, inSync int) {
	for _, n := range m.nodes {
		m.until(func() error {
			ready := 0
			for _, topic := range describe(n.Kafka, ts).Topics {
				for _, p := range topic.Partitions {
					if p.Leader >= 0 && len(p.ISR) == inSync {
						ready++
					}
				}
			}
			return wait.Expect(ready == ts.size(), "%d of %d partitions are ready", ready, ts.size())
		})
	}
}

// ledTopic lists the partitions of a topic that one broker leads.
type ledTopic struct {
	name       string
	partitions []int32
}

// byLeader groups the partitions by the address of their leader.
func (m *meter) byLeader(ts topics) map[string][]ledTopic {
	resp := describe(m.nodes[0].Kafka, ts)
	led := map[string][]ledTopic{}
	for _, b := range resp.Brokers {
		address := net.JoinHostPort(b.Host, fmt.Sprint(b.Port))
		for _, topic := range resp.Topics {
			own := ledTopic{name: *topic.Topic}
			for _, p := range topic.Partitions {
				if p.Leader == b.NodeID {
					own.partitions = append(own.partitions, p.Partition)
				}
			}
			led[address] = append(led[address], own)
		}
	}
	return led
}

// produce appends a record to each partition, with one request per leader.
func (m *meter) produce(ts topics) {
	batch := oneRecord()
	for address, led := range m.byLeader(ts) {
		req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: requestTimeoutMs}
		for _, own := range led {
			topic := kmsg.ProduceRequestTopic{Topic: own.name}
			for _, p := range own.partitions {
				topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
			}
			req.Topics = append(req.Topics, topic)
		}
		for _, topic := range requestTo(address, 8, req).(*kmsg.ProduceResponse).Topics {
			for _, p := range topic.Partitions {
				m.check("Produce", p.ErrorCode)
			}
		}
	}
}

// fetch reads the first record of each partition, with one request per leader.
func (m *meter) fetch(ts topics) {
	m.until(func() error {
		read := 0
		for address, led := range m.byLeader(ts) {
			req := &kmsg.FetchRequest{ReplicaID: -1, MaxBytes: 50 << 20}
			for _, own := range led {
				topic := kmsg.FetchRequestTopic{Topic: own.name}
				for _, p := range own.partitions {
					topic.Partitions = append(topic.Partitions, kmsg.FetchRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, PartitionMaxBytes: 1 << 20})
				}
				req.Topics = append(req.Topics, topic)
			}
			for _, topic := range requestTo(address, 11, req).(*kmsg.FetchResponse).Topics {
				for _, p := range topic.Partitions {
					if len(p.RecordBatches) > 0 {
						read++
					}
				}
			}
		}
		return wait.Expect(read == ts.size(), "%d of %d partitions return their record", read, ts.size())
	})
}
