//go:build moldau_sim

package aim

import (
	"runtime"
	"strings"
	"sync"

	"github.com/moldau/moldau/internal/simhook/mark"
	"github.com/moldau/moldau/internal/simhook/yield"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	// jobsReported is true if the nodes report their background jobs.
	jobsReported = true
	// stackDepth is the number of callers that identify a yield point.
	stackDepth = 5
	// modulePath is the prefix of the functions of this module.
	modulePath = "github.com/moldau/moldau/"
)

// stack holds the callers of a yield point.
type stack [stackDepth]uintptr

// pointNames caches the names of stacks. A guest has one thread, so it needs no lock.
var pointNames = map[stack]string{}

// stalling is true while a round of Stall waits for a yield point.
var stalling bool

// observePoints passes the nodes' goroutines at yield points to visit, until stop is called.
func (a *Aimer) observePoints() (stop func()) {
	yield.Visit, stalling = a.atPoint, true
	return func() { stalling = false }
}

// atPoint implements yield.Visit.
func (a *Aimer) atPoint() {
	p := a.jobs.following()
	if p == nil && !stalling {
		return
	}
	n := a.process(mark.Process())
	if n == nil {
		return
	}
	var s stack
	runtime.Callers(3, s[:]) // without Callers, this function and yield.Point
	name, known := pointNames[s]
	if !known {
		name = s.name()
		pointNames[s] = name
	}
	switch {
	case name == "":
	case p != nil:
		a.pauseAt(p, name)
	default:
		a.visit(n, name)
	}
}

// observeJobs passes the nodes' background jobs to the rounds of Overlap.
func (a *Aimer) observeJobs() {
	a.jobs.points = map[yield.Kind]int{}
	yield.Visit = a.atPoint
	yield.Started = func(kind yield.Kind, topic [16]byte, partition int32, pausable bool) func() {
		j := job{kind, a.process(mark.Process()), topic, partition}
		if j.node == nil {
			return nil
		}
		var p *pause
		if pausable && a.jobs.following() == nil {
			p = a.jobs.begin(j, a.Now(), mark.Fork)
		}
		if p != nil {
			a.pauseAt(p, "its start")
		}
		return func() { a.jobs.end(j, p) }
	}
}

// pauseAt blocks a goroutine of a followed job if the job has reached the point of its pause.
func (a *Aimer) pauseAt(p *pause, point string) {
	if a.jobs.pass(p, point) {
		a.block(p.job.node, p.resumed)
	}
}

// block blocks a goroutine of a node until it is released or its process ends, and reports that time.
func (a *Aimer) block(n *world.Node, released <-chan struct{}) {
	from := a.Now()
	select {
	case <-released:
	case <-n.Ended():
	}
	a.World.Marks.Counter("aim.stall").Lasted(n.Host, "", from, a.Now())
}

// visit offers a goroutine at the named point to the lottery, and blocks it if a round takes it.
func (a *Aimer) visit(n *world.Node, name string) {
	var released chan struct{}
	a.points.offer(name, pointWeight(name), func() moment {
		ch := make(chan struct{})
		released = ch
		return moment{node: n, control: isControl(name), text: "on " + n.Host, release: sync.OnceFunc(func() { close(ch) })}
	})
	if released != nil {
		a.block(n, released)
	}
}

// observeMessages offers the messages within nodes, and blocks the sender of each that a round takes.
func (a *Aimer) observeMessages() {
	yield.Deliver = func(kind string) {
		n := a.process(mark.Process())
		if n == nil {
			return
		}
		var release func()
		released := make(chan struct{})
		a.offer(kind, weightMax, weightMax, func() moment {
			release = sync.OnceFunc(func() { close(released) })
			return moment{node: n, peer: n, text: "(within " + n.Host + ")", release: release}
		})
		if release != nil {
			defer a.World.Timebase().AfterFunc(stallMax, release).Stop() // a graceful stop waits for the goroutine
			a.block(n, released)
		}
	}
}

// pointWeight favors the workers that act on the state of a partition or a coordinator. It favors
// the main loops of those workers most, because the rest of the node queues work for them, and a
// coordinator's load, which otherwise takes no virtual time.
func pointWeight(name string) int {
	switch area, _, _ := strings.Cut(strings.TrimPrefix(name, "shard.(*Manager).Image in "), "."); area {
	case "shard", "cleaner", "courier", "logdir", "fetcher", "leader":
		if strings.HasSuffix(name, ").loop") || strings.HasSuffix(name, "Shard).run") || strings.HasPrefix(name, "shard.(*loader)") {
			return 8 * weightMax
		}
		return weightMax
	case "api", "access", "fetchsession", "tier":
		return 3
	}
	return 1
}

// name returns the two innermost functions of the broker in the stack. It returns "" if the
// goroutine may hold a lock of the simulator, or is reporting to the checkers.
func (s stack) name() string {
	var found []string
	clock := false
	for frames, more := runtime.CallersFrames(s[:]), true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		path := strings.TrimPrefix(f.Function, modulePath)
		switch {
		case len(found) == 0 && clock && strings.HasPrefix(path, "disk/"), strings.HasPrefix(path, "disk/memfs"), strings.HasPrefix(path, "sim/"):
			return ""
		case strings.HasPrefix(path, "clock/"):
			clock = true
		case strings.HasPrefix(path, "broker") && !strings.HasPrefix(path, "broker/metadata/metaimage") && len(found) < 2:
			found = append(found, path[strings.LastIndexByte(path, '/')+1:])
		}
	}
	return strings.Join(found, " in ")
}
