package broker

import (
	"bytes"
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// placementRetryAfter is the pause between two attempts to report replica directories to the
// controller. The attempts continue until the node stops, because a replica is not created until
// its directory is recorded.
const placementRetryAfter = 100 * time.Millisecond

// placementTimeout limits one attempt. A controller that loses power leaves the connection silent,
// and may be active again before this broker notices a change.
const placementTimeout = 5 * time.Second

// placementsPerRequest is the maximum number of replicas in one request.
const placementsPerRequest = 10_000

// placements holds the directory assignments, of new and of lost replicas, that the controller has
// not acknowledged yet. It holds at most one assignment per replica.
type placements struct {
	mu      sync.Mutex
	pending map[kafka.TopicPartition]placement
	puts    uint64
	wake    chan struct{} // capacity 1
}

func newPlacements() *placements {
	return &placements{pending: make(map[kafka.TopicPartition]placement), wake: make(chan struct{}, 1)}
}

// put queues the assignment of replicas to a directory.
func (p *placements) put(ids []kafka.TopicPartition, dir kafka.UUID) {
	p.mu.Lock()
	p.puts++
	for _, id := range ids {
		p.pending[id] = placement{id, dir, p.puts}
	}
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// placement assigns one replica to a directory.
type placement struct {
	id  kafka.TopicPartition
	dir kafka.UUID
	put uint64 // sequence number of the call to put
}

// next returns the assignments for the next request, sorted by directory and partition.
func (p *placements) next() []placement {
	p.mu.Lock()
	list := make([]placement, 0, len(p.pending))
	for _, t := range p.pending { //det:ok sorted below
		list = append(list, t)
	}
	p.mu.Unlock()
	slices.SortFunc(list, func(a, b placement) int {
		return cmp.Or(bytes.Compare(a.dir[:], b.dir[:]), bytes.Compare(a.id.Topic[:], b.id.Topic[:]), cmp.Compare(a.id.Partition, b.id.Partition))
	})
	return list[:min(len(list), placementsPerRequest)]
}

// acknowledge removes the assignments that the controller has responded to. It keeps those that
// were put again during the request, even with the same directory, because the controller may have
// dropped the assignment in between.
func (p *placements) acknowledge(list []placement) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range list {
		if p.pending[t.id] == t {
			delete(p.pending, t.id)
		}
	}
}

// place requests the assignment of new replicas to directories. The replicas are opened when a
// metadata image shows the assignment.
func (b *Broker) place(where map[*logdir.Dir][]kafka.TopicPartition) {
	for _, d := range b.identity.Directories {
		if ids := where[b.dirByPath(d.Path)]; len(ids) > 0 {
			b.placements.put(ids, d.ID)
		}
	}
}

// reportLost asks the controller to mark a damaged replica as lost and to elect another leader
// (K4).
func (b *Broker) reportLost(id kafka.TopicPartition) {
	lost := kafka.DirLost
	if b.underKafka() {
		lost = mixed.KafkaLost
	}
	b.placements.put([]kafka.TopicPartition{id}, lost)
}

// placeLoop sends placements to the controller until the node stops.
func (b *Broker) placeLoop() {
	defer b.wg.Done()
	for {
		select {
		case <-b.placements.wake:
		case <-b.stop:
			return
		}
		for list := b.placements.next(); len(list) > 0; list = b.placements.next() {
			if err := b.sendPlacements(list); err == nil {
				b.placements.acknowledge(list)
			} else if !b.cfg.Clock.Sleep(placementRetryAfter, b.stop) {
				return
			}
		}
	}
}

// sendPlacements sends AssignReplicasToDirs (KIP-858). If the controller rejects a replica, the
// replica no longer belongs to this broker or its directory is offline. A later metadata image
// reflects that.
func (b *Broker) sendPlacements(list []placement) error {
	req := kmsg.NewPtrAssignReplicasToDirsRequest()
	req.BrokerID, req.BrokerEpoch = b.cfg.Settings.NodeID, b.uplink.BrokerEpoch()
	for _, t := range list {
		if n := len(req.Directories); n == 0 || kafka.UUID(req.Directories[n-1].ID) != t.dir {
			dir := kmsg.NewAssignReplicasToDirsRequestDirectory()
			dir.ID = t.dir
			req.Directories = append(req.Directories, dir)
		}
		dir := &req.Directories[len(req.Directories)-1]
		if n := len(dir.Topics); n == 0 || kafka.UUID(dir.Topics[n-1].TopicID) != t.id.Topic {
			topic := kmsg.NewAssignReplicasToDirsRequestDirectoryTopic()
			topic.TopicID = t.id.Topic
			dir.Topics = append(dir.Topics, topic)
		}
		part := kmsg.NewAssignReplicasToDirsRequestDirectoryTopicPartition()
		part.Partition = t.id.Partition
		topic := &dir.Topics[len(dir.Topics)-1]
		topic.Partitions = append(topic.Partitions, part)
	}
	resp, err := b.uplink.Forward(req, min(placementTimeout, b.cfg.Settings.RequestTimeout))
	if err != nil {
		return err
	}
	if r, ok := resp.(*kmsg.AssignReplicasToDirsResponse); ok && r.ErrorCode != 0 {
		return kafka.ErrorCode(r.ErrorCode)
	}
	return nil
}
