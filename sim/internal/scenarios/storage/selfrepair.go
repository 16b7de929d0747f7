package storage

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// baseOffsetBytes is the size of the first field of a batch.
const baseOffsetBytes = 8

// SelfRepair corrupts the logs of all nodes, but at most one copy of any record. No operator acts.
//
// Only one node crashes, because recovery truncates a log at corruption in its newest data. Another
// node's compacted logs stay intact, because replicas that have compacted differently need one intact
// log.
func SelfRepair() harness.Scenario {
	return harness.Scenario{
		Name:  "self-repair",
		About: "bits rot on all nodes, in at most one copy of any record, while one node crashes and the network fails: the brokers repair everything without an operator",
		Plan: harness.Preset(func(g *harness.Generator) {
			g.Topics, g.Faults = draws.ReplicatedTopics(g.Rand, 2, 3, 2), g.Swarm(slices.Concat(draws.NetworkFaults[:], []string{"disk-slow"})...)
			if g.Rand.IntN(2) == 0 {
				draws.Cleaning(g.Rand, g.Nodes)
				draws.Compacted(g.Rand, g.Topics[1:])
				alone := g.Rand.IntN(2) == 0 // the replicas differ as much as older releases let them
				g.Tune(func(set *world.Settings) { set.Tuning.CleansAlone = alone })
			}
			Scrub(g)
			g.AddClients(draws.ClusterClients)
			g.Script = func(s *harness.Stage) { RotAndCrash(s, false) }
		}),
	}
}

// Scrub prepares a plan for RotAndCrash.
func Scrub(g *harness.Generator) {
	for i := range g.Nodes {
		g.Nodes[i].Own = append(g.Nodes[i].Own, config.Property{Name: "moldau.scrub.interval.ms", Value: draws.OneOf(g.Rand, "1000", "4000")})
	}
	g.CrashesOne = true
}

// RotAndCrash corrupts replicas while one node crashes. If keepsOffsets is set, it spares the base offsets
// in the clients' topics.
func RotAndCrash(s *harness.Stage, keepsOffsets bool) {
	nodes := s.World.Nodes()
	first := s.Rand.IntN(len(nodes))
	if s.FailingDisk != nil { // an I/O error ends the process too
		first = slices.Index(nodes, s.World.Node(*s.FailingDisk))
	}
	crashing, spared := nodes[first], nodes[(first+1)%len(nodes)]
	wait := s.Spawn("crashes", func(s *harness.Stage) {
		for s.Next(s.Between(2*time.Second, 10*time.Second)) {
			f := draws.Faults(draws.OneOf(s.Rand, "kill", "power", "kill-at"))[0]
			f.Strike(s.Injector.Site(f.Name, crashing))
		}
	})
	defer wait()
	for s.Next(s.Between(100*time.Millisecond, time.Second)) {
		topic := s.Topics[s.Rand.IntN(len(s.Topics))]
		f, compacted := harness.PartitionKey{Topic: topic.Spec.Name, Partition: s.Rand.Int32N(topic.Spec.Partitions)}, topic.Spec.Compacted
		if offsets := partitionsOf(spared, harness.GroupsTopic); len(offsets) > 0 && s.Rand.IntN(5) == 0 {
			f, compacted = draws.OneOf(s.Rand, offsets...), true
		}
		for _, n := range nodes {
			if s.Rand.IntN(2) == 0 && (!compacted || n != spared && slices.Contains(replicasOf(s, f), spared.ID)) {
				rot(s, n, f, (keepsOffsets || topic.Spec.Compacted) && f.Topic != harness.GroupsTopic)
			}
		}
	}
}

// replicasOf returns the replicas of a partition, or nil if no node knows them.
func replicasOf(s *harness.Stage, f harness.PartitionKey) []int32 {
	if t := s.Image().TopicByName(f.Topic); t != nil {
		return t.Partition(f.Partition).Replicas
	}
	return nil
}

// partitionsOf returns a node's replicas of a topic that have records.
func partitionsOf(n *world.Node, topic string) (list []harness.PartitionKey) {
	for _, dir := range n.LogDirs() {
		list = append(list, slices.DeleteFunc(harness.PartitionsIn(n, dir), func(f harness.PartitionKey) bool { return f.Topic != topic || harness.EmptyCopy(n, f) })...)
	}
	return list
}

// rot corrupts one batch of a node's replica, if all other replicas have a good copy of its offsets. If
// sparse is set it spares the base offset, which no checksum covers. A consumer notices a wrong base
// offset only in a log whose records have consecutive offsets.
func rot(s *harness.Stage, n *world.Node, f harness.PartitionKey, sparse bool) {
	batches, _ := harness.ValidBatches(n, f)
	replicas := replicasOf(s, f)
	if len(batches) == 0 || !slices.Contains(replicas, n.ID) {
		return
	}
	if s.Rand.IntN(2) == 0 { // clients and followers are reading the newest batches
		batches = batches[max(0, len(batches)-5):]
	}
	b := draws.OneOf(s.Rand, batches...)
	for _, other := range replicas {
		if theirs, _ := harness.ValidBatches(s.World.Node(other), f); !cover(theirs, &b.Header) {
			return
		}
	}
	at := s.Rand.IntN(draws.OneOf(s.Rand, batch.HeaderSize, len(b.Raw), len(b.Raw)))
	if sparse {
		at = max(at, baseOffsetBytes)
	}
	damage := []byte{b.Raw[at] ^ 1<<s.Rand.IntN(8)}
	if s.Rand.IntN(5) == 0 {
		damage = append(damage, make([]byte, len(b.Raw)-at-1)...)
	}
	file, err := n.Disk.Peek().Open(b.File)
	if err != nil {
		return
	}
	defer file.Close()
	s.World.Trace("inject", fmt.Sprintf("rot: %s %s, byte %d of the batch with offsets %d to %d", n.Host, b.File, at, b.BaseOffset, b.LastOffset()))
	b.Raw = slices.Clone(b.Raw)
	copy(b.Raw[at:], damage)
	s.Rotted(harness.RottenBatch{ReplicaKey: harness.ReplicaKey{Node: n.ID, PartitionKey: f}, Batch: b})
	file.(memfs.Damager).Damage(damage, b.Position+int64(at))
}

// cover reports whether batches have all offsets of h, in its leader epoch.
func cover(batches []harness.FileBatch, h *batch.Header) bool {
	next := h.BaseOffset
	for i := range batches {
		if b := &batches[i]; b.BaseOffset <= next && next <= b.LastOffset() && b.LeaderEpoch == h.LeaderEpoch {
			next = b.NextOffset()
		}
	}
	return next > h.LastOffset()
}
