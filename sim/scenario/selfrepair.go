package scenario

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/batch"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/sim/world"
)

// baseOffsetBytes is the size of the first field of a batch.
const baseOffsetBytes = 8

// selfRepair corrupts the logs of all nodes, but at most one copy of any record. No operator acts.
//
// Only one node crashes, because recovery truncates a log at corruption in its newest data. Another
// node's compacted logs stay intact, because replicas that have compacted differently need one intact
// log.
func selfRepair() Scenario {
	return Scenario{
		Name:  "self-repair",
		About: "bits rot on all nodes, in at most one copy of any record, while one node crashes and the network fails: the brokers repair everything without an operator",
		Plan: preset(func(g *generator) {
			g.Topics, g.Faults = replicated(g.Rand, 2, 3, 2), g.swarm(slices.Concat(networkFaults[:], []string{"disk-slow"})...)
			if g.Rand.IntN(2) == 0 {
				cleaning(g.Rand, g.Nodes)
				compacted(g.Rand, g.Topics[1:])
				alone := g.Rand.IntN(2) == 0 // the replicas differ as much as older releases let them
				g.tune(func(set *world.Settings) { set.Tuning.CleansAlone = alone })
			}
			g.scrub()
			g.addClients(clusterClients)
			g.Script = func(s *Stage) { rotAndCrash(s, false) }
		}),
	}
}

// scrub prepares a plan for rotAndCrash.
func (g *generator) scrub() {
	for i := range g.Nodes {
		g.Nodes[i].Own = append(g.Nodes[i].Own, config.Property{Name: "moldau.scrub.interval.ms", Value: OneOf(g.Rand, "1000", "4000")})
	}
	g.crashesOne = true
	g.keepsRecords = true // brokers do not repair deleted batches, but the final scan reads them
}

// rotAndCrash corrupts replicas while one node crashes. If keepsOffsets is set, it spares the base offsets
// in the clients' topics.
func rotAndCrash(s *Stage, keepsOffsets bool) {
	nodes := s.World.Nodes()
	first := s.Rand.IntN(len(nodes))
	crashing, spared := nodes[first], nodes[(first+1)%len(nodes)]
	wait := s.spawn("crashes", func(s *Stage) {
		for s.next(s.between(2*time.Second, 10*time.Second)) {
			f := named(OneOf(s.Rand, "kill", "power", "kill-at"))[0]
			f.Strike(s.Injector.Site(f.Name, crashing))
		}
	})
	defer wait()
	for s.next(s.between(100*time.Millisecond, time.Second)) {
		topic := s.Topics[s.Rand.IntN(len(s.Topics))]
		f, compacted := partitionKey{topic.Spec.Name, s.Rand.Int32N(topic.Spec.Partitions)}, topic.Spec.Compacted
		if offsets := partitionsOf(spared, groupsTopic); len(offsets) > 0 && s.Rand.IntN(5) == 0 {
			f, compacted = OneOf(s.Rand, offsets...), true
		}
		for _, n := range nodes {
			if s.Rand.IntN(2) == 0 && (!compacted || n != spared && slices.Contains(s.replicasOf(f), spared.ID)) {
				s.rot(n, f, (keepsOffsets || topic.Spec.Compacted) && f.topic != groupsTopic)
			}
		}
	}
}

// replicasOf returns the replicas of a partition, or nil if no node knows them.
func (s *Stage) replicasOf(f partitionKey) []int32 {
	if t := s.image().TopicByName(f.topic); t != nil {
		return t.Partition(f.partition).Replicas
	}
	return nil
}

// partitionsOf returns a node's replicas of a topic that have records.
func partitionsOf(n *world.Node, topic string) (list []partitionKey) {
	for _, dir := range n.LogDirs() {
		list = append(list, slices.DeleteFunc(partitionsIn(n, dir), func(f partitionKey) bool { return f.topic != topic || emptyCopy(n, f) })...)
	}
	return list
}

// rot corrupts one batch of a node's replica, if all other replicas have a good copy of its offsets. If
// sparse is set it spares the base offset, which no checksum covers. A consumer notices a wrong base
// offset only in a log whose records have consecutive offsets.
func (s *Stage) rot(n *world.Node, f partitionKey, sparse bool) {
	batches, _ := validBatches(n, f)
	replicas := s.replicasOf(f)
	if len(batches) == 0 || !slices.Contains(replicas, n.ID) {
		return
	}
	if s.Rand.IntN(2) == 0 { // clients and followers are reading the newest batches
		batches = batches[max(0, len(batches)-5):]
	}
	b := OneOf(s.Rand, batches...)
	for _, other := range replicas {
		if theirs, _ := validBatches(s.World.Node(other), f); !cover(theirs, &b.Header) {
			return
		}
	}
	at := s.Rand.IntN(OneOf(s.Rand, batch.HeaderSize, len(b.raw), len(b.raw)))
	if sparse {
		at = max(at, baseOffsetBytes)
	}
	damage := []byte{b.raw[at] ^ 1<<s.Rand.IntN(8)}
	if s.Rand.IntN(5) == 0 {
		damage = append(damage, make([]byte, len(b.raw)-at-1)...)
	}
	file, err := n.Disk.Peek().Open(b.file)
	if err != nil {
		return
	}
	defer file.Close()
	s.World.Trace("inject", fmt.Sprintf("rot: %s %s, byte %d of the batch with offsets %d to %d", n.Host, b.file, at, b.BaseOffset, b.LastOffset()))
	b.raw = slices.Clone(b.raw)
	copy(b.raw[at:], damage)
	s.rotted(rottenBatch{replicaKey{n.ID, f}, b})
	file.(memfs.Damager).Damage(damage, b.position+int64(at))
}

// fileBatch is a batch in a segment file.
type fileBatch struct {
	batch.Header
	file     string
	position int64
	raw      []byte
}

// validBatches returns the batches of a node's replica that precede the first corrupt batch of their
// segments. It also returns the number of segments with such a batch.
func validBatches(n *world.Node, f partitionKey) (list []fileBatch, corrupt int64) {
	for _, dir := range n.LogDirs() {
		at := path.Join(dir, f.name())
		infos, _ := n.Disk.Peek().List(at) // the replica may be in another directory
		for _, info := range infos {
			next, suffix, ok := seglog.ParseFileName(info.Name)
			if !ok || suffix != seglog.LogSuffix {
				continue
			}
			file := path.Join(at, info.Name)
			raw, _ := vfs.ReadFile(n.Disk.Peek(), file, scanBytesMax) // the cleaner may have removed it
			for position := 0; position < len(raw); {
				h, b, _, err := batch.Next(raw[position:])
				if err != nil || batch.CheckCRC(b) != nil || h.BaseOffset != next {
					corrupt++
					break
				}
				list = append(list, fileBatch{h, file, int64(position), b})
				position, next = position+len(b), h.NextOffset()
			}
		}
	}
	return list, corrupt
}

// cover reports whether batches have all offsets of h, in its leader epoch.
func cover(batches []fileBatch, h *batch.Header) bool {
	next := h.BaseOffset
	for i := range batches {
		if b := &batches[i]; b.BaseOffset <= next && next <= b.LastOffset() && b.LeaderEpoch == h.LeaderEpoch {
			next = b.NextOffset()
		}
	}
	return next > h.LastOffset()
}
