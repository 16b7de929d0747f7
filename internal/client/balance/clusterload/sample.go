// Package clusterload collects the state and load of any Kafka cluster for the planner. It uses only
// the Kafka protocol, so brokers need no plugin.
//
// DescribeLogDirs reports the sizes of replicas and disks. The growth of a partition between two
// samples is its inbound rate. The outbound rate is an estimate: the inbound rate times the number
// of consumer groups that read the partition. Consumers that commit no offsets are not counted.
package clusterload

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
)

// Sample is the state of a cluster at one time.
type Sample struct {
	// Cluster has sizes but no rates. Its brokers and partitions are sorted.
	Cluster balance.Cluster
	// Reassigning is the number of partitions that are being reassigned. They are Fixed, and have
	// their target replicas.
	Reassigning int

	at       clock.Mono
	index    map[key]int // the position in Cluster.Partitions and in counters
	counters []counters
}

type key struct {
	topic     string
	partition int32
}

// counters holds the values from which the rates of a partition are computed.
type counters struct {
	start, end int64 // offsets, or -1 if they are unknown
	readers    int   // consumer groups that have members and a committed offset
}

// Read returns the current state of a cluster. It fails if a broker that is in service does not
// report its log directories, because a plan must not be based on missing sizes.
func Read(ctx context.Context, client *admin.Client, on clock.Clock) (*Sample, error) {
	s, err := ReadPlacement(ctx, client)
	if err != nil {
		return nil, err
	}
	s.at = on.Mono()
	s.readOffsets(ctx, client.Kafka())
	s.readGroups(ctx, client.Kafka())
	if err := s.readMaintenance(ctx, client); err != nil {
		return nil, err
	}
	if err := s.readLeaderRacks(ctx, client); err != nil {
		return nil, err
	}
	s.readImpaired(ctx, client)
	s.sortBrokers()
	return s, ctx.Err()
}

// ReadPlacement is like Read, but omits the offsets, the groups, the leader racks, and whether brokers are in maintenance or impaired.
func ReadPlacement(ctx context.Context, client *admin.Client) (*Sample, error) {
	s := &Sample{index: map[key]int{}}
	raw := client.Kafka()
	for _, read := range []func(context.Context, *kgo.Client) error{s.readMetadata, s.readReassignments, s.readLogDirs} {
		if err := read(ctx, raw); err != nil {
			return nil, err
		}
	}
	s.readFencedBrokers(ctx, raw)
	s.sortBrokers()
	return s, ctx.Err()
}

func (s *Sample) sortBrokers() {
	slices.SortFunc(s.Cluster.Brokers, func(a, b balance.Broker) int { return cmp.Compare(a.ID, b.ID) })
}

func failure(what string, err error) error {
	return fmt.Errorf("cannot read %s: %w", what, admin.RequestError(err, ""))
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// broker returns the broker with an ID. It adds an unknown broker as offline.
func (s *Sample) broker(id int32) *balance.Broker {
	i := slices.IndexFunc(s.Cluster.Brokers, func(b balance.Broker) bool { return b.ID == id })
	if i < 0 {
		i, s.Cluster.Brokers = len(s.Cluster.Brokers), append(s.Cluster.Brokers, balance.Broker{ID: id, Offline: true})
	}
	return &s.Cluster.Brokers[i]
}

// partition returns a partition, or nil if it was not in the metadata.
func (s *Sample) partition(topic string, partition int32) *balance.Partition {
	if i, ok := s.index[key{topic, partition}]; ok {
		return &s.Cluster.Partitions[i]
	}
	return nil
}

func (s *Sample) readMetadata(ctx context.Context, client *kgo.Client) error {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
	if err != nil {
		return failure("the metadata", err)
	}
	known := map[int32]bool{}
	for _, b := range resp.Brokers {
		*s.broker(b.NodeID), known[b.NodeID] = balance.Broker{ID: b.NodeID, Host: b.Host, Rack: text(b.Rack)}, true
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			s.Cluster.Partitions = append(s.Cluster.Partitions, balance.Partition{
				Topic: text(t.Topic), Partition: p.Partition, Replicas: p.Replicas, ISR: append([]int32{}, p.ISR...), Leader: p.Leader,
			})
			for _, id := range p.Replicas {
				if !known[id] {
					s.broker(id)
					known[id] = true
				}
			}
		}
	}
	slices.SortFunc(s.Cluster.Partitions, func(a, b balance.Partition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	for i, p := range s.Cluster.Partitions {
		s.index[key{p.Topic, p.Partition}] = i
		s.counters = append(s.counters, counters{start: -1, end: -1})
	}
	return nil
}

// readFencedBrokers adds the racks of offline brokers. Clusters before Kafka 4.0 do not report them.
func (s *Sample) readFencedBrokers(ctx context.Context, client *kgo.Client) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return
	}
	for _, described := range resp.Brokers {
		if b := s.broker(described.NodeID); b.Offline {
			b.Host, b.Rack = described.Host, text(described.Rack)
		}
	}
}

func (s *Sample) readReassignments(ctx context.Context, client *kgo.Client) error {
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return failure("the reassignments", err)
	}
	for _, t := range resp.Topics {
		for _, r := range t.Partitions {
			if p := s.partition(t.Topic, r.Partition); p != nil {
				p.Fixed = true
				p.Replicas = slices.DeleteFunc(r.Replicas, func(id int32) bool { return slices.Contains(r.RemovingReplicas, id) })
				s.Reassigning++
			}
		}
	}
	return nil
}

func (s *Sample) readLogDirs(ctx context.Context, client *kgo.Client) error {
	shards := client.RequestSharded(ctx, kmsg.NewPtrDescribeLogDirsRequest())
	for _, b := range s.Cluster.Brokers {
		if b.Offline {
			continue
		}
		i := slices.IndexFunc(shards, func(shard kgo.ResponseShard) bool { return shard.Meta.NodeID == b.ID })
		var err error = kerr.BrokerNotAvailable
		if i >= 0 {
			err = shards[i].Err
		}
		if err == nil {
			err = s.addLogDirs(s.broker(b.ID), shards[i].Resp.(*kmsg.DescribeLogDirsResponse))
		}
		if err != nil {
			return failure(fmt.Sprintf("the log directories of broker %d", b.ID), err)
		}
	}
	return nil
}

// addLogDirs records the capacity of a broker and the sizes of its replicas. The capacity excludes
// the directories that are offline or cordoned.
func (s *Sample) addLogDirs(b *balance.Broker, resp *kmsg.DescribeLogDirsResponse) error {
	b.Cordoned = true
	other, known := int64(0), true
	for _, described := range resp.Dirs {
		dir := balance.Dir{Broker: b.ID, Path: described.Dir, Offline: described.ErrorCode != 0, Cordoned: described.IsCordoned}
		if described.TotalBytes > 0 {
			dir.CapacityBytes, dir.UsedBytes = described.TotalBytes, described.TotalBytes-described.UsableBytes
		}
		held := s.addReplicas(&dir, described.Topics)
		if s.Cluster.Dirs = append(s.Cluster.Dirs, dir); !dir.Offline && !dir.Cordoned {
			b.Cordoned, known = false, known && dir.CapacityBytes > 0
			b.CapacityBytes, other = b.CapacityBytes+dir.CapacityBytes, other+dir.UsedBytes-held
		}
	}
	if b.OtherBytes = max(other, 0); !known {
		b.CapacityBytes, b.OtherBytes = 0, 0
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// addReplicas records the replicas of a directory and returns their size. The size of a partition is
// that of its largest replica.
func (s *Sample) addReplicas(dir *balance.Dir, topics []kmsg.DescribeLogDirsResponseDirTopic) (bytes int64) {
	for _, t := range topics {
		for _, r := range t.Partitions {
			i, known := s.index[key{t.Topic, r.Partition}]
			if !known || r.IsFuture {
				continue
			}
			p := &s.Cluster.Partitions[i]
			if p.Bytes = max(p.Bytes, r.Size); slices.Contains(p.Replicas, dir.Broker) {
				dir.Partitions, bytes = append(dir.Partitions, i), bytes+r.Size
			}
		}
	}
	return bytes
}

// readMaintenance demotes the brokers that are in maintenance.
func (s *Sample) readMaintenance(ctx context.Context, client *admin.Client) error {
	ids, err := client.BrokersInMaintenance(ctx)
	if err != nil {
		return failure("the configs of the brokers", err)
	}
	for _, id := range ids {
		s.broker(id).Demoted = true
	}
	return nil
}

// readLeaderRacks adds the racks that the topics prefer for their leaders, if any broker has a rack.
func (s *Sample) readLeaderRacks(ctx context.Context, client *admin.Client) error {
	if !slices.ContainsFunc(s.Cluster.Brokers, func(b balance.Broker) bool { return b.Rack != "" }) {
		return nil
	}
	var topics []string
	for _, p := range s.Cluster.Partitions {
		topics = append(topics, p.Topic)
	}
	racks, err := client.LeaderRacks(ctx, slices.Compact(topics))
	if err != nil {
		return failure("the configs of the topics", err)
	}
	for i := range s.Cluster.Partitions {
		p := &s.Cluster.Partitions[i]
		p.LeaderRacks = racks[p.Topic]
	}
	return nil
}

// readImpaired marks the brokers that the controller has demoted or avoids.
func (s *Sample) readImpaired(ctx context.Context, client *admin.Client) {
	var ids []int32
	for _, b := range s.Cluster.Brokers {
		if !b.Offline {
			ids = append(ids, b.ID)
		}
	}
	for _, id := range client.ImpairedBrokers(ctx, ids) {
		s.broker(id).Impaired = true
	}
}
