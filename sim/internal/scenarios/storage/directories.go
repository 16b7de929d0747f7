package storage

import (
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// The duration of a directory stall. It exceeds moldau.disk.stall.ms (1 s), and may be shorter or
// longer than the replica lag limit.
const (
	stallLeast = 1500 * time.Millisecond
	stallMost  = 3 * time.Second
	// failedMax is the time within which appends resume after a directory fails, for every seed.
	// The node reports the failure immediately, so no leader waits for the affected replicas.
	failedMax = 3 * time.Second
)

// DirectoryFails fails one of the two log directories of a leader or a follower.
func DirectoryFails() harness.Scenario {
	return harness.Scenario{
		Name:  "directory-fails",
		About: "one of two log directories of a leader or follower fails, stalls or hangs: other replicas take over, and appends continue, even with automatic preferred leader election",
		Plan: func(d *harness.Draw) harness.Plan {
			p := harness.CalmCluster(d, func(s *harness.Stage) { s.Repeat(func() { failDirectory(s) }) })
			for i := range p.Nodes {
				p.Nodes[i].LogDirs = []string{"d1", "d2"}
				p.Nodes[i].Own = append(p.Nodes[i].Own, config.Property{Name: "leader.imbalance.check.interval.seconds", Value: "1"})
			}
			for i := range p.Topics {
				p.Topics[i].Partitions += 2 // so that each directory has some
			}
			return p
		},
	}
}

// failDirectory fails the directory in which a partition's leader, or another node, stores the
// partition. The first directory also holds the metadata.
func failDirectory(s *harness.Stage) {
	topic := s.Topics[0]
	partition := s.Rand.Int32N(topic.Spec.Partitions)
	node := s.Leader(topic, partition)
	if nodes := s.World.Nodes(); s.Rand.IntN(2) == 0 {
		node = nodes[s.Rand.IntN(len(nodes))]
	}
	dir := logDirOf(node, harness.PartitionKey{Topic: topic.Spec.Name, Partition: partition})
	if dir == "" {
		return // the replica has just moved
	}
	inside := func(name string) bool { return strings.HasPrefix(strings.TrimPrefix(name, "/")+"/", dir+"/") }
	switch s.Rand.IntN(3) {
	case 0:
		announceDirectory(s, "failed", node, dir, topic, partition, failedMax)
		release := func() {}
		if s.Rand.IntN(2) == 0 { // do not restart the node, which still serves its other directory
			release = s.Keep([]*world.Node{node})
		}
		node.Disk.LoseDir(dir)
		s.Apart()
		node.Disk.ReturnDir(dir)
		release()
	case 1:
		announceDirectory(s, "stalled", node, dir, topic, partition, harness.LaggingMax)
		release := node.Disk.Hang(inside)
		s.World.Sleep(s.Between(stallLeast, stallMost), s.Stop)
		release()
	default:
		announceDirectory(s, "hung", node, dir, topic, partition, harness.LaggingMax)
		release := node.Disk.Hang(inside)
		s.World.Sleep(s.Between(harness.LaggingMax, harness.LaggingMax+harness.ApartMost), s.Stop)
		release()
	}
	s.World.Await(node.Ready(), harness.RestartWait)
}

func announceDirectory(s *harness.Stage, how string, node *world.Node, dir string, topic *actor.Topic, partition int32, within time.Duration) {
	s.World.Trace("inject", "directory-fails: "+dir+" of "+node.Host+" "+how)
	s.Available(topic, partition, "directory "+dir+" of "+node.Host+", "+how, within)
}

// logDirOf returns the log directory that holds a node's replica of a partition, or "".
func logDirOf(n *world.Node, f harness.PartitionKey) string {
	for _, dir := range n.LogDirs() {
		if slices.Contains(harness.PartitionsIn(n, dir), f) {
			return dir
		}
	}
	return ""
}
