//go:build moldau_sim

package aim

import (
	"runtime"
	"strings"
	"sync"

	"github.com/moldau/moldau/internal/simhook/mark"
	"github.com/moldau/moldau/internal/simhook/yield"
	"github.com/moldau/moldau/sim/world"
)

const (
	// stackDepth is the number of callers that identify a yield point.
	stackDepth = 5
	// modulePath is the prefix of the functions of this module.
	modulePath = "github.com/moldau/moldau/"
)

// stack holds the callers of a yield point.
type stack [stackDepth]uintptr

// pointNames caches the names of stacks. A guest has one thread, so it needs no lock.
var pointNames = map[stack]string{}

// observePoints passes the nodes' goroutines at yield points to visit, until stop is called.
func (a *Aimer) observePoints() (stop func()) {
	yield.Visit = func() {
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
		if name != "" {
			a.visit(n, name)
		}
	}
	return func() { yield.Visit = nil }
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
		select {
		case <-released:
		case <-n.Ended():
		}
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
			select {
			case <-released:
			case <-n.Ended():
			}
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
		case strings.HasPrefix(path, "broker") && !strings.HasPrefix(path, "broker/metaimage") && len(found) < 2:
			found = append(found, path[strings.LastIndexByte(path, '/')+1:])
		}
	}
	return strings.Join(found, " in ")
}
