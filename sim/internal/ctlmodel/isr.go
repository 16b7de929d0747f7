package ctlmodel

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

type isrChange = kmsg.AlterPartitionRequestTopicPartition

// sender draws a partition, and the broker that sends a request about it. That is usually the leader.
func (w *world) sender() (p *partition, id int32, epoch int64) {
	if len(w.partitions) == 0 {
		return nil, 0, 0
	}
	p = pick(w, w.partitions...)
	id = mostly(w, max(p.leader, 0), pick(w, p.replicas...), unknownBroker)
	return p, id, w.epochOf(id)
}

// epochOf returns the epoch of a broker, and sometimes a wrong one.
func (w *world) epochOf(id int32) int64 {
	return w.brokers[id].epoch + mostly[int64](w, 0, -1, 1, 0, 0)
}

func (w *world) stale(id int32, epoch int64) causes {
	return when(!w.brokers[id].registered || w.brokers[id].epoch != epoch, kafka.ErrStaleBrokerEpoch)
}

func (w *world) topicID(p *partition) kafka.UUID {
	return mostly(w, p.topic.id, p.topic.id, kafka.UUID{9})
}

// alterPartition proposes ISRs for some partitions of one topic (C2).
func (w *world) alterPartition() {
	p, id, epoch := w.sender()
	if p == nil {
		return
	}
	defer w.verify()
	req := &kmsg.AlterPartitionRequest{Version: mostly[int16](w, 3, 2), BrokerID: id, BrokerEpoch: epoch}
	changes := []isrChange{w.drawISR(req, p)}
	for _, other := range p.topic.partitions {
		if other != p && other.leader == id || w.oneIn(30) {
			changes = append(changes, w.drawISR(req, other))
		}
	}
	topicID := w.topicID(p)
	req.Topics = []kmsg.AlterPartitionRequestTopic{{TopicID: topicID, Partitions: changes}}
	reply, _ := w.request(req, w.stale(id, epoch)).(*kmsg.AlterPartitionResponse)
	if reply == nil {
		return
	}
	items := names(changes, func(c isrChange) string { return fmt.Sprint(c.Partition) })
	for i, code := range codes(reply, items) {
		c, t := &changes[i], w.topicByID(topicID)
		p := t.partition(c.Partition)
		found := when(slices.Index(items, items[i]) < i, kafka.ErrInvalidRequest).or(t == nil, kafka.ErrUnknownTopicID).or(t != nil && p == nil, kafka.ErrUnknownTopicOrPartition)
		if p != nil && found == nil {
			found = w.isrCauses(req, p, c)
		}
		if found.accepts(items[i], code) {
			w.applyISR(p, c)
			w.checkState(p, reply, i)
		}
	}
}

func (w *world) drawISR(req *kmsg.AlterPartitionRequest, p *partition) isrChange {
	c := isrChange{
		Partition: mostly(w, p.id, p.id, 99), LeaderEpoch: p.was.LeaderEpoch + mostly[int32](w, 0, -1, 1), PartitionEpoch: p.was.PartitionEpoch + mostly[int32](w, 0, -1, 1),
		LeaderRecoveryState: mostly[int8](w, metaimage.Recovered, metaimage.Recovering, metaimage.Recovering, 2),
	}
	all, leader := setOf(p.replicas...), setOf(req.BrokerID)
	healthy := all & w.brokersWith((*broker).live)
	members := mostly(w, pick(w, healthy, healthy, healthy, w.subset(healthy), w.subset(p.isr))|leader, all, w.subset(all)).list()
	if p.recovery == metaimage.Recovering && w.oneIn(3) {
		members, c.LeaderRecoveryState = pick(w, members, leader.list()), metaimage.Recovering
	}
	if w.oneIn(25) {
		members = append(members, pick(w, w.peers...).id)
	}
	if req.Version < 3 {
		c.NewISR = members
		return c
	}
	for _, b := range members {
		m := kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: b, BrokerEpoch: w.epochOf(b)}
		if w.oneIn(2) {
			metarecord.SetUndoubt(&m)
		}
		c.NewEpochISR = append(c.NewEpochISR, m)
	}
	return c
}

func membersOf(c *isrChange) []int32 {
	members := slices.Clone(c.NewISR)
	for _, m := range c.NewEpochISR {
		members = append(members, m.BrokerID)
	}
	return members
}

// isrCauses follows Kafka's ReplicationControlManager. A wrong epoch takes precedence, because the
// leader reacts to it differently.
func (w *world) isrCauses(req *kmsg.AlterPartitionRequest, p *partition, c *isrChange) causes {
	found := when(c.LeaderEpoch > p.was.LeaderEpoch || c.PartitionEpoch > p.was.PartitionEpoch, kafka.ErrNotController).
		or(c.LeaderEpoch < p.was.LeaderEpoch, kafka.ErrFencedLeaderEpoch).
		or(req.BrokerID != p.leader, kafka.ErrInvalidRequest).
		or(c.PartitionEpoch < p.was.PartitionEpoch, kafka.ErrInvalidUpdateVersion)
	if found != nil {
		return found[:1]
	}
	members := membersOf(c)
	isr := setOf(members...)
	mayRecover := p.recovery == metaimage.Recovering && len(members) == 1
	found = when(isr.len() != len(members) || isr&^setOf(p.replicas...) != 0 || !isr.has(p.leader), kafka.ErrInvalidRequest).
		or(c.LeaderRecoveryState != metaimage.Recovered && (c.LeaderRecoveryState != metaimage.Recovering || !mayRecover), kafka.ErrInvalidRequest)
	for _, b := range members {
		found = found.or(!w.brokers[b].live() || !p.isr.has(b) && (req.Version < 3 || w.offline(p, b)), kafka.ErrIneligibleReplica)
	}
	for _, m := range c.NewEpochISR {
		found = found.or(m.BrokerEpoch != w.brokers[m.BrokerID].epoch, kafka.ErrIneligibleReplica)
	}
	return found
}

func (w *world) applyISR(p *partition, c *isrChange) {
	w.setISR(p, setOf(membersOf(c)...))
	var whole set
	for i := range c.NewEpochISR {
		if metarecord.Undoubt(&c.NewEpochISR[i]) {
			whole |= setOf(c.NewEpochISR[i].BrokerID)
		}
	}
	p.unmark(whole)
	p.recovery, p.written = c.LeaderRecoveryState, true
}

// checkState compares an accepted item of an AlterPartition response with the partition.
func (w *world) checkState(p *partition, reply *kmsg.AlterPartitionResponse, item int) {
	got := reply.Topics[0].Partitions[item]
	if reply.Topics[0].TopidID != p.topic.id || got.LeaderID != p.leader || setOf(got.ISR...) != p.isr || !p.newEpoch && got.LeaderRecoveryState != p.recovery ||
		got.LeaderEpoch != p.was.LeaderEpoch+int32(number(p.newEpoch)) || got.PartitionEpoch != p.was.PartitionEpoch+1 {
		failf("the response describes %s as %+v", p, got)
	}
}

// handOver asks for a clean election among the replicas that a leader names (R2).
func (w *world) handOver() {
	p, id, epoch := w.sender()
	if p == nil {
		return
	}
	defer w.verify()
	successors := w.subset(setOf(p.replicas...)) | setOf(pick(w, p.replicas...))
	key, leaderEpoch := kafka.TopicPartition{Topic: p.topic.id, Partition: mostly(w, p.id, 99)}, p.was.LeaderEpoch+mostly[int32](w, 0, -1, 1)
	reply, _ := w.request(kafka.HandOverRequest(id, epoch, key, leaderEpoch, successors.list()), w.stale(id, epoch)).(*kmsg.AlterPartitionResponse)
	if reply == nil {
		return
	}
	next := w.successor(p, successors&p.isr&^setOf(id)&^w.active.stalled(p))
	found := when(key.Partition != p.id, kafka.ErrUnknownTopicOrPartition).
		or(id != p.leader || leaderEpoch != p.was.LeaderEpoch, kafka.ErrFencedLeaderEpoch).or(next == none, kafka.ErrEligibleLeadersNotAvailable)
	if key.Partition == p.id {
		s := w.session(id)
		s.rebalanceDue[key] = s.started.Add(handOverPause)
	}
	if found.accepts(p, codes(reply, []string{fmt.Sprint(key.Partition)})[0]) {
		w.lead(p, next)
		w.checkState(p, reply, 0)
	}
}

// assignDirs reports the directory of some replicas, or their loss (KIP-858).
func (w *world) assignDirs() {
	if len(w.partitions) == 0 {
		return
	}
	defer w.verify()
	p := pick(w, w.partitions...)
	id, topicID := pick(w, p.replicas...), w.topicID(p)
	dir := pick[int32](w, 1, 1, 2, 2, 3, dirLost)
	type item = kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition
	items := several(w, func() item { return item{Partition: w.anyPartition(p.topic)} })
	req := &kmsg.AssignReplicasToDirsRequest{BrokerID: id, BrokerEpoch: w.epochOf(id), Directories: []kmsg.AssignReplicasToDirsRequestDirectory{
		{ID: dirID(id, dir), Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{TopicID: topicID, Partitions: items}}},
	}}
	reply, _ := w.request(req, w.stale(id, req.BrokerEpoch)).(*kmsg.AssignReplicasToDirsResponse)
	if reply == nil {
		return
	}
	list := names(items, func(p item) string { return fmt.Sprint(p.Partition) })
	for i, code := range codes(reply, list) {
		t := w.topicByID(topicID)
		p := t.partition(items[i].Partition)
		found := when(slices.Index(list, list[i]) < i, kafka.ErrInvalidRequest).or(t == nil, kafka.ErrUnknownTopicID).or(t != nil && p == nil, kafka.ErrUnknownTopicOrPartition).
			or(p != nil && !slices.Contains(p.replicas, id), kafka.ErrNotLeaderOrFollower).or(dir != dirLost && !w.brokers[id].dirs.has(dir), kafka.ErrLogDirNotFound)
		if found.accepts(list[i], code) {
			if p.dirs[id] = dir; dir == dirLost {
				w.evict(p, id)
			}
		}
	}
	if got := reply.Directories[0]; got.ID != dirID(id, dir) || got.Topics[0].TopicID != topicID {
		failf("the response names another directory or topic")
	}
}
