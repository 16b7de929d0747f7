package ctlmodel

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// minInsync returns the ISR size that a partition needs. It never exceeds the replication factor.
func (w *world) minInsync(p *partition) int {
	return min(w.policy(p.topic.name).MinInsync, p.factor())
}

// offline reports whether the directory of a replica is unavailable.
func (w *world) offline(p *partition, b int32) bool {
	return w.brokers[b].registered && p.dirs[b] != dirUnassigned && !w.brokers[b].dirs.has(p.dirs[b])
}

// onlyDir returns the directory for a new replica. A broker with several chooses one itself.
func onlyDir(dirs set) int32 {
	if dirs.len() == 1 {
		return dirs.list()[0]
	}
	return dirUnassigned
}

// setISR changes the ISR. Members that leave are eligible while the ISR is too small (C3).
func (w *world) setISR(p *partition, isr set) {
	p.isr, p.elr = isr, (p.elr|p.isr)&^isr
	if isr.len() >= w.minInsync(p) {
		p.elr = 0
	}
}

// unmark clears the marks of some replicas, and of all that are in neither the ISR nor the ELR.
func (p *partition) unmark(replicas set) {
	p.marked &= (p.isr | p.elr) &^ replicas
	for b := range p.marks {
		if !p.marked.has(int32(b)) {
			p.marks[b] = logEnd{}
		}
	}
}

// evict removes a damaged replica from the ISR and the ELR (S5-damaged), and repairs the partition.
func (w *world) evict(p *partition, b int32) {
	if p.isr|p.elr == setOf(b) {
		p.lastLeader = b
	}
	p.isr, p.elr = p.isr&^setOf(b), p.elr&^setOf(b)
	last, led := p.lastLeader, p.leader == b
	w.repair(p, 0)
	if led && p.leader == none {
		p.lastLeader = last // a damaged log is not worth waiting for
	}
}

// repair removes brokers from the ISR, and elects a leader if the partition needs one.
func (w *world) repair(p *partition, leaving set) {
	w.setISR(p, p.isr&^leaving)
	if !p.isr.has(p.leader) {
		w.elect(p, w.policy(p.topic.name).Unclean, false)
	}
	w.tidy(p)
}

// tidy drops obsolete marks. If a leader has the data, it replaces directories that are offline.
func (w *world) tidy(p *partition) {
	p.unmark(0)
	for _, b := range p.replicas {
		if p.leader != none && w.offline(p, b) && p.dirs[b] != dirLost {
			p.dirs[b] = onlyDir(w.brokers[b].dirs)
		}
	}
}

// successor returns the first replica among the candidates that is known to have all committed
// records (S5-marked), or none.
func (w *world) successor(p *partition, candidates set) int32 {
	members := p.isr | p.elr
	for _, b := range p.replicas {
		longest := members&^p.marked == 0 && !slices.ContainsFunc(members.list(), func(o int32) bool { return p.marks[o].after(p.marks[b]) })
		if candidates.has(b) && w.brokers[b].live() && !w.offline(p, b) && (!p.marked.has(b) || longest) {
			return b
		}
	}
	return none
}

// lead completes a clean election.
func (w *world) lead(p *partition, b int32) {
	w.setISR(p, p.isr|setOf(b))
	p.leader, p.lastLeader, p.newEpoch = b, none, true
	p.unmark(setOf(b))
}

// elect applies C1 to a partition without a valid leader.
func (w *world) elect(p *partition, unclean, forced bool) {
	for _, members := range []set{p.isr, p.elr} {
		if b := w.successor(p, members); b != none {
			w.lead(p, b)
			return
		}
	}
	live, online := w.brokersWith((*broker).live), set(0)
	for _, b := range p.replicas {
		if !w.offline(p, b) {
			online |= setOf(b)
		}
	}
	lastIsBack := p.isr|p.elr == 0 && w.policy(p.topic.name).Durability == kafka.DurabilityOS && (live & online).has(p.lastLeader)
	for _, rule := range []struct {
		applies    bool
		candidates set
	}{{lastIsBack, online}, {unclean, live & online}, {forced, live}} {
		if b := w.longestLog(p, rule.candidates); rule.applies && live.has(b) {
			if !online.has(b) {
				p.dirs[b] = onlyDir(w.brokers[b].dirs)
			}
			p.leader, p.lastLeader, p.isr, p.elr, p.recovery, p.newEpoch = b, none, setOf(b), 0, metaimage.Recovering, true
			p.unmark(p.marked)
			w.unclean = append(w.unclean, controller.UncleanElection{Topic: p.topic.name, Partition: p.id, Leader: b})
			return
		}
	}
	if p.leader != none {
		if p.isr|p.elr != 0 {
			p.lastLeader = p.leader
		}
		p.leader, p.newEpoch = none, true
	}
}

// skipsEpoch reports whether a partition would have no leader in an epoch that marks a restore or a recovery.
func (p *partition) skipsEpoch() bool {
	return p.newEpoch && p.leader == none && (p.was.LeaderEpoch+1)%(controller.RestoredEpochStep/2) == 0
}

// longestLog returns the candidate that reported the longest log, or none. The last known leader
// wins a tie, and then a live broker.
func (w *world) longestLog(p *partition, candidates set) int32 {
	rank := func(b int32) []int64 {
		end := logEnd{none, none}
		if p.marked.has(b) {
			end = p.marks[b]
		}
		for _, e := range w.ends[b] {
			if e.TopicID == p.topic.id && e.PartitionID == p.id {
				end = logEnd{e.LastEpoch, e.End}
			}
		}
		return []int64{int64(end.epoch), end.offset, number(b == p.lastLeader), number(w.brokers[b].live())}
	}
	best := int32(none)
	for _, b := range p.replicas {
		if candidates.has(b) && (best == none || slices.Compare(rank(b), rank(best)) > 0) {
			best = b
		}
	}
	return best
}

func number(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// checkUncleanElections checks that exactly the leaders from outside the ISR and the ELR are reported.
func (w *world) checkUncleanElections() {
	want := slices.DeleteFunc(w.unclean, func(e controller.UncleanElection) bool {
		was := w.topic(e.Topic).partitions[e.Partition].loaded
		return (was.isr | was.elr).has(e.Leader)
	})
	got := controller.UncleanElections(w.last().before, w.last().records)
	if len(got) != len(want) || slices.ContainsFunc(got, func(e controller.UncleanElection) bool { return !slices.Contains(want, e) }) {
		failf("the unclean elections are reported as %v instead of %v", got, want)
	}
	w.unclean = nil
}

// electLeaders requests preferred or unclean elections (KIP-460).
func (w *world) electLeaders() {
	defer w.verify()
	req := &kmsg.ElectLeadersRequest{Version: pick[int16](w, 0, 1, 2)}
	if req.Version > 0 {
		req.ElectionType = mostly(w, pick[int8](w, 0, 1), 2, -1)
	}
	var items []string
	if !w.oneIn(3) {
		req.Topics = several(w, func() kmsg.ElectLeadersRequestTopic {
			name := w.anyTopicName()
			return kmsg.ElectLeadersRequestTopic{Topic: name, Partitions: several(w, func() int32 {
				id := w.anyPartition(w.topic(name))
				items = append(items, fmt.Sprint(name, id))
				return id
			})}
		})
	}
	invalid := when(req.ElectionType < 0 || req.ElectionType > 1, kafka.ErrInvalidRequest)
	reply := w.request(req, invalid, items...)
	if reply == nil {
		for _, code := range codes(w.last().reply, items) {
			invalid.accepts("an unknown election type", code)
		}
		return
	}
	outcomes := map[string]causes{}
	run := func(name string, id int32) causes {
		item := fmt.Sprint(name, id)
		if _, repeated := outcomes[item]; !repeated {
			outcomes[item] = w.requestedElection(w.topic(name).partition(id), req.ElectionType == 1)
		}
		return outcomes[item]
	}
	for _, t := range req.Topics {
		for _, id := range t.Partitions {
			run(t.Topic, id)
		}
	}
	for _, p := range w.partitions {
		if req.Topics == nil && !slices.Contains(run(p.topic.name, p.id), kafka.ErrElectionNotNeeded) {
			items = append(items, fmt.Sprint(p.topic.name, p.id))
		}
	}
	for i, code := range codes(reply, items) {
		outcomes[items[i]].accepts(items[i], code)
	}
}

func (w *world) requestedElection(p *partition, unclean bool) causes {
	switch {
	case p == nil:
		return causes{kafka.ErrUnknownTopicOrPartition}
	case unclean && p.leader != none, !unclean && p.leader == p.replicas[0]:
		return causes{kafka.ErrElectionNotNeeded}
	case unclean:
		if w.elect(p, true, true); p.leader != none {
			w.tidy(p)
		}
		return when(p.leader == none, kafka.ErrEligibleLeadersNotAvailable)
	case !w.preferredIsReady(p):
		return causes{kafka.ErrPreferredLeaderNotAvailable}
	}
	w.electPreferred(p)
	return nil
}

func (w *world) preferredIsReady(p *partition) bool {
	return p.leader != p.replicas[0] && w.successor(p, p.isr&setOf(p.replicas[0])) != none
}
