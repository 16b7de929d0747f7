package ctlmodel

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
)

// usable returns the brokers that may get new replicas (KIP-1066).
func (w *world) usable() (unfenced, fenced set) {
	open := w.brokersWith(func(b *broker) bool { return b.dirs&^b.cordoned != 0 })
	return open & w.brokersWith((*broker).live), open &^ w.unfenced()
}

func (w *world) defaultFactor() int {
	if w.cfg.DefaultReplicationFactor > 0 {
		return int(w.cfg.DefaultReplicationFactor)
	}
	return max(min(w.registered().len(), 3), 1)
}

func (w *world) placementCauses(factor int) causes {
	unfenced, fenced := w.usable()
	return when(unfenced == 0 || factor > (unfenced|fenced).len(), kafka.ErrInvalidReplicationFactor)
}

func (w *world) assignmentCauses(replicas []int32, factor int) causes {
	all := setOf(replicas...)
	return when(all == 0 || all.len() != len(replicas) || len(replicas) != factor || all&^w.registered() != 0, kafka.ErrInvalidReplicaAssignment)
}

// anyReplicas draws a manual assignment, which is sometimes invalid.
func (w *world) anyReplicas(n int) []int32 {
	replicas := []int32{}
	for _, i := range w.draw.Perm(len(w.peers))[:min(mostly(w, n, 0, n+1), len(w.peers))] {
		replicas = append(replicas, mostly(w, int32(i), int32(i), 0, unknownBroker))
	}
	return replicas
}

// inRack counts the replicas in the rack of a broker.
func (w *world) inRack(replicas set, b int32) int {
	return count(replicas.list(), func(o int32) bool { return w.brokers[o].rack == w.brokers[b].rack })
}

// checkPlacement checks that no exchange of two brokers improves the placement of new partitions. The
// goals are, in order: unfenced brokers, different racks, and even numbers of replicas and leaders.
func (w *world) checkPlacement(all [][]int32, factor int) {
	unfenced, fenced := w.usable()
	var load, led [brokersMax]int
	for _, replicas := range all {
		chosen := setOf(replicas...)
		if len(replicas) != factor || chosen&^(unfenced|fenced) != 0 || (chosen&unfenced).len() != min(factor, unfenced.len()) || !unfenced.has(replicas[0]) {
			failf("the replicas %v are not %d of the usable brokers %v, or else %v", replicas, factor, unfenced.list(), fenced.list())
		}
		led[replicas[0]]++
		for _, b := range replicas {
			load[b]++
		}
	}
	for _, replicas := range all {
		chosen := setOf(replicas...)
		for _, b := range replicas {
			others, rest := unfenced, chosen&unfenced&^setOf(b)
			if fenced.has(b) {
				others, rest = fenced, chosen&^setOf(b)
			}
			for _, o := range (others &^ chosen).list() {
				if gain := w.inRack(rest, b) - w.inRack(rest, o); gain > 0 || gain == 0 && unfenced.has(b) && load[b] > load[o]+1 {
					failf("broker %d is better than broker %d for the replicas %v of %v", o, b, replicas, all)
				}
			}
			if unfenced.has(b) && led[replicas[0]] > led[b]+1 {
				failf("broker %d is the better leader for the replicas %v of %v", b, replicas, all)
			}
		}
	}
}

// raiseInternal checks that the internal topic gets the default replication factor when there are enough
// brokers. One decision may widen only some partitions.
func (w *world) raiseInternal(take nextDecision) {
	unfenced, _ := w.usable()
	t, factor := w.topic(internalTopic), min(w.defaultFactor(), unfenced.len())
	short := func(p *partition) bool { return len(p.replicas) < factor && !p.moving() && p.leader != none }
	if t == nil || factor == 2 && w.cfg.DefaultReplicationFactor == 0 || !slices.ContainsFunc(t.partitions, short) {
		return
	}
	take("add replicas to the internal topic")
	for _, p := range t.partitions {
		target := w.log.Partition(p.key()).Replicas
		if !short(p) || slices.Equal(target, p.replicas) {
			continue
		}
		old, all := setOf(p.replicas...), setOf(target...)
		if len(target) != factor || old&^all != 0 || all&^old&^unfenced != 0 {
			failf("%s is widened from %v to %v, but needs %d replicas on %v", p, p.replicas, target, factor, unfenced.list())
		}
		w.checkWidened(p, target, unfenced)
		w.retarget(p, target)
	}
	w.verify()
}

// checkWidened checks that the added replicas prefer unused racks and then brokers with few replicas, and
// that the preferred leader is the replica with the fewest other partitions to lead.
func (w *world) checkWidened(p *partition, target []int32, usable set) {
	load := func(b int32) int {
		return count(p.topic.partitions, func(o *partition) bool { return slices.Contains(o.replicas, b) })
	}
	led := func(b int32) int {
		return count(p.topic.partitions, func(o *partition) bool { return o != p && o.replicas[0] == b })
	}
	all := setOf(target...)
	for _, b := range target {
		if led(b) < led(target[0]) {
			failf("broker %d is the better leader for the replicas %v of %s", b, target, p)
		}
		rest := all & usable &^ setOf(b)
		for _, o := range (usable &^ all).list() {
			gain := min(w.inRack(rest, b), 1) - min(w.inRack(rest, o), 1)
			if !slices.Contains(p.replicas, b) && (gain > 0 || gain == 0 && load(o) < load(b)) {
				failf("broker %d is better than broker %d for the replicas %v of %s", o, b, target, p)
			}
		}
	}
}
