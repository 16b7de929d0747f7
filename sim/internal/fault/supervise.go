package fault

import (
	"time"

	"github.com/moldau/moldau/sim/internal/world"
)

// nodeLocks ensures that only one fault at a time starts and stops a node's processes.
type nodeLocks struct {
	held map[*world.Node]chan struct{} // capacity 1
}

func newNodeLocks(w *world.World) *nodeLocks {
	k := &nodeLocks{held: map[*world.Node]chan struct{}{}}
	for _, n := range w.Nodes() {
		k.held[n] = make(chan struct{}, 1)
	}
	return k
}

// Keep reserves the node's processes for this fault until release is called. It returns false if
// another fault has reserved them.
func (s *Site) Keep() (release func(), ok bool) {
	slot := s.locks.held[s.Node]
	select {
	case slot <- struct{}{}:
		return func() { <-slot }, true
	default:
		return nil, false
	}
}

// superviseAfter is the delay before restarting a process that exited on its own or lost a log
// directory.
const superviseAfter = time.Second

// supervise restarts a node whose process exited on its own or lost a log directory, as an operator
// would.
func (in *Injector) supervise(n *world.Node) {
	w, slot, stop := in.cfg.World, in.locks.held[n], in.cfg.Stop
	for {
		select {
		case <-stop:
			return
		case <-n.Ended():
		case <-n.Lacking():
		}
		if !w.Sleep(superviseAfter, stop) {
			return
		}
		select {
		case slot <- struct{}{}:
		case <-stop:
			return
		}
		lostDir := Renew(w, n)
		<-slot
		if lostDir && in.cfg.Renewed != nil {
			in.cfg.Renewed(n, stop)
		}
	}
}

// Renew starts a node that has no process, and restarts a node that has lost a log directory. It
// reports whether the node had lost a directory.
func Renew(w *world.World, n *world.Node) (lostDir bool) {
	select {
	case <-n.Lacking():
		lostDir = true
		if n.Running() && n.Stop(gracefulMax) != nil {
			n.Kill()
		}
	default:
	}
	if n.Running() {
		return lostDir
	}
	if err := n.Start(); err != nil {
		w.Trace("inject", err.Error())
	}
	return lostDir
}
