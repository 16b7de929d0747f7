package storage

import (
	"fmt"
	"runtime"
	"time"
	"weak"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// Times and limits of the attrition scenario.
const (
	attritionLife = 400 * time.Millisecond // maximum lifetime of a process before its trap is armed
	attritionTrap = time.Second            // maximum wait for the trapped call
	attritionDown = 200 * time.Millisecond // maximum delay before the next process starts
	attritionCall = 600                    // maximum number of calls that a trap skips
	attritionWarm = 30                     // crashes before the first memory measurement
	// attritionQuiet is the time between the last crash and a memory measurement. The remains of a
	// process may persist that long.
	attritionQuiet = 11 * time.Second
	// attritionPeers is the maximum number of unused connections that a client still has open to
	// dead processes.
	attritionPeers = 2
	// attritionGrowthBytes is the allowed memory growth between two measurements, excluding the
	// disk.
	attritionGrowthBytes = 4 << 20
)

// RepeatedCrashes crashes processes one after another under load, thousands in a long run, and measures
// the memory that they leave behind.
func RepeatedCrashes() harness.Scenario {
	return harness.Scenario{
		Name:  "repeated-crashes",
		About: "processes crash one after another, at any call, under load: memory use must not grow",
		Plan: func(d *harness.Draw) harness.Plan {
			topics := draws.Topics(d.Rand, 3)
			for i := range topics {
				topics[i].RetentionMs, topics[i].RetentionBytes = 10_000, 40_000
			}
			return harness.Plan{
				Nodes: draws.OneNode(d.Rand), Topics: topics, Net: draws.AnyNet(d.Rand),
				Faults: d.Swarm("disk-slow", "net-delay", "net-fragments", "net-resets"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return []actor.Actor{
						draws.IdempotentProducer(d.Rand, topics), draws.PlainProducer(d.Rand, topics), draws.Consumer(d.Rand, topics), draws.SessionConsumer(d.Rand, topics),
						draws.Member(d.Rand, "g", topics), draws.Member(d.Rand, "g", topics),
					}
				},
				Script: crashRepeatedly,
			}
		},
	}
}

// crashRepeatedly crashes processes until the run is over.
func crashRepeatedly(s *harness.Stage) {
	node := s.World.Nodes()[0]
	var dead remains
	first, crashes := int64(0), 0
	for s.Next(time.Duration(s.Rand.Int64N(int64(attritionLife)))) {
		dead.note(node)
		crashAtRandomCall(s, node)
		if crashes++; crashes == attritionWarm {
			s.World.Sleep(attritionQuiet, nil)
			first = heapWithoutDisk(s, node)
		}
		s.World.Sleep(time.Duration(s.Rand.Int64N(int64(attritionDown))), s.Stop)
		if err := node.Start(); err != nil {
			s.World.Trace("inject", err.Error())
		}
	}
	dead.note(node)
	node.Kill()
	s.World.Sleep(attritionQuiet, nil)
	last := heapWithoutDisk(s, node)
	s.World.Trace("inject", fmt.Sprintf("%d processes ended: %d bytes excluding the disk after %d, %d now", crashes, first, attritionWarm, last))
	if crashes < attritionWarm {
		return
	}
	s.Leave(history.Leftover{What: "bytes of memory more than after the first crashes", Count: max(last-first, 0), Allowed: attritionGrowthBytes})
	for _, left := range dead.left(attritionPeers * len(s.Clients)) {
		s.Leave(left)
	}
}

// crashAtRandomCall crashes the node's process at a random call, or soon after.
func crashAtRandomCall(s *harness.Stage, node *world.Node) {
	ending := draws.OneOf(s.Rand, simcore.Kill, simcore.PowerLoss)
	disarm := node.Fence().Arm(simcore.Trap{Nth: 1 + s.Rand.IntN(attritionCall), Where: simcore.Where(s.Rand.IntN(3)), Ending: ending})
	defer disarm()
	if !s.World.Await(node.Ended(), attritionTrap) {
		node.Fence().Crash(ending)
	}
}

// remains holds weak pointers to the state of crashed processes.
type remains struct {
	fences []weak.Pointer[simcore.Fence] // all of a process's I/O interfaces refer to its fence
	disks  []weak.Pointer[memfs.FS]      // the disk as each process left it; the next process has a copy
}

func (r *remains) note(n *world.Node) {
	r.fences, r.disks = append(r.fences, weak.Make(n.Fence())), append(r.disks, weak.Make(n.Disk.Peek()))
}

// left counts the objects that are still referenced. The world may reference the last fence, and
// each of the given number of stale client connections may reference one more.
func (r *remains) left(connections int) []history.Leftover {
	fences, disks := int64(0), int64(0)
	for i := range r.fences {
		if r.fences[i].Value() != nil {
			fences++
		}
		if r.disks[i].Value() != nil {
			disks++
		}
	}
	return []history.Leftover{
		{What: "processes in memory", Count: fences, Allowed: int64(1 + connections)}, {What: "disks of ended processes in memory", Count: disks, Allowed: 0},
	}
}

// heapWithoutDisk returns the bytes of memory in use, excluding the contents of the disk and the checkers' copy of
// the metadata log. It collects garbage twice to empty the pools.
func heapWithoutDisk(s *harness.Stage, n *world.Node) int64 {
	checks := s.PackChecks()
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc) - n.Disk.Peek().HeldBytes() - checks
}
