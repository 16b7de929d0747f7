package world

import (
	"sync/atomic"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/simnet"
)

// Config configures a World.
type Config struct {
	Timebase simcore.Timebase
	// Streams is the source of the world's random streams. Each component of each host derives its
	// own.
	Streams simcore.Streams
	// Trace receives trace lines by lane ("n1", "net", "disk", "inject"). It may be called from any
	// goroutine and must not block.
	Trace func(lane, what string)
	// Event receives the node events for the checkers. It fills in At.
	Event func(history.Event)
	// CopiesLostMax is the number of nodes that may lose their replica of a partition
	// simultaneously.
	CopiesLostMax int
	// Out is the set of replication rules that are disabled on all nodes.
	Out guard.Set
	// DiskMarked is called with the name of each mark of a node's disk, such as "full". It is like DiskStruck otherwise.
	DiskMarked func(n *Node, mark, path string)
	// DiskStruck is called with the affected file for every failed read and every silent disk
	// fault. Like the next two callbacks, it may be nil, must not block and must not act on a node.
	DiskStruck func(n *Node, kind simfs.Kind, path string)
	// DirectoryGone is called when a process takes a log directory offline, or with replaced set
	// when a directory is about to be emptied.
	DirectoryGone func(n *Node, dir string, replaced bool)
	// Elected is called for every unclean election that a controller decides.
	Elected func(topic string, partition int32)
	// Unsound is called whenever a follower receives corrupt records from a leader.
	Unsound func(leader int32, topic string, partition int32)
	// LogCut is called for every log that a node truncates at startup. Leaderless is called with
	// the partitions that have no leader when a node becomes ready.
	LogCut     func(topic string, partition int32)
	Leaderless func(topic string, partitions []int32)
	// Controls is called when a node becomes the active controller or steps down.
	Controls func(n *Node, active bool)
	// Leads is called when a node becomes a partition's leader in a leader epoch. It is called with
	// leads false and the next epoch when the node steps down.
	Leads func(n *Node, topic string, partition, epoch int32, leads bool)
	// Observe returns the observer of the replicas of a process that starts, or nil.
	Observe func(n *Node, process int, alive func() bool) probe.Open
	// Granted is called with a node's metadata when the node becomes a partition's leader.
	Granted func(n *Node, img *metaimage.Image, topic string, partition int32)
}

// World holds all hosts of a run. Create one with New.
type World struct {
	Marks  *simcore.Marks
	Fabric *simnet.Fabric
	Atlas  *simfs.Atlas
	// Emitted, if not nil, is called for every event of a running node. It must be set before a node
	// starts, and must not block or act on a node.
	Emitted func(n *Node, e event.Event)

	watchers   []DiskWatcher
	cfg        Config
	nodes      []*Node
	faults     atomic.Int64
	leakChecks leakChecks
}

// New returns a world without nodes.
func New(cfg Config) *World {
	invariant.Check(cfg.Timebase != nil && cfg.Trace != nil && cfg.Event != nil, "world without timebase, trace or events")
	w := &World{cfg: cfg, Atlas: simfs.NewAtlas(cfg.CopiesLostMax)}
	w.Marks = simcore.NewMarks(w.onFault)
	w.Fabric = simnet.New(simnet.Config{Timebase: cfg.Timebase, Streams: cfg.Streams.Sub("net"), Marks: w.Marks})
	return w
}

// Timebase returns the true time.
func (w *World) Timebase() simcore.Timebase { return w.cfg.Timebase }

// Streams returns the world's random streams.
func (w *World) Streams() simcore.Streams { return w.cfg.Streams }

// Trace writes a line of the trace.
func (w *World) Trace(lane, what string) { w.cfg.Trace(lane, what) }

// Event records an event for the checkers and fills in At.
func (w *World) Event(e history.Event) { w.cfg.Event(e) }

// Nodes returns all nodes in the order in which they were added.
func (w *World) Nodes() []*Node { return w.nodes }

// Node returns the node with the given ID, or nil.
func (w *World) Node(id int32) *Node {
	for _, n := range w.nodes {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// Struck returns the number of faults that have had an effect, excluding continuous faults.
func (w *World) Struck() int64 { return w.faults.Load() }

// onFault is called for every fault that has an effect.
func (w *World) onFault(name, detail string) {
	w.faults.Add(1)
	if detail == "" {
		w.cfg.Trace("fault", name)
	} else {
		w.cfg.Trace("fault", name+" "+detail)
	}
	w.noteDisk(name, detail)
}
