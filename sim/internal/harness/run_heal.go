package harness

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the phases in which the faults end and the clients must make progress.

// heal ends all faults and restarts the nodes, sometimes except for a minority. Like an operator,
// it requests unclean elections for partitions without an intact replica. A leaderless partition
// that has an intact replica is left to the cluster and to the liveness checker.
func (r *run) heal() error {
	r.dead = r.leaveDead()
	r.restore()
	if f, found := r.heldUp(); found {
		r.trace("run", "restarting the dead nodes, because the others may be missing records of "+f.Name())
		if err := r.rejoin(); err != nil {
			return err
		}
	}
	if r.plan.Driller != nil {
		resetStreak(r.plan.Driller)
	}
	r.endCalm()
	r.trace("run", "healed")
	return nil
}

// living returns the nodes that are not left dead.
func (r *run) living() (nodes []*world.Node) {
	for _, n := range r.world.Nodes() {
		if !slices.Contains(r.dead, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// revive waits until the living nodes are ready, and restarts any whose process exits. A node that
// was starting when the faults ended may still have been affected. revive starts all nodes before
// it waits, because a node may need the others to become ready.
func (r *run) revive() {
	waiting := r.living()
	for until := r.recorder.Now() + int64(startMax); len(waiting) > 0 && r.recorder.Now() < until; {
		for _, n := range waiting {
			fault.Renew(r.world, n)
		}
		var not []*world.Node
		for _, n := range waiting {
			if !r.world.Await(n.Ready(), reviveEvery) {
				not = append(not, n)
			}
		}
		waiting = not
	}
	for _, n := range waiting {
		r.trace("run", fmt.Sprintf("%s is not ready %v after all was healed", n.Host, startMax))
	}
}

// reviveEvery is the interval at which revive checks for exited processes.
const reviveEvery = time.Second

// progress waits until each client has made progress.
func (r *run) progress() error {
	healed, hosts := r.recorder.Now(), r.running()
	r.recorder.Event(history.Event{Kind: history.EventHealed, At: healed, Node: history.Unknown, Clients: hosts, DeadlineNs: int64(ProgressMax)})
	for r.recorder.Now()-healed <= int64(ProgressMax) {
		all := true
		for _, host := range hosts {
			all = all && r.recorder.Progressed(host, healed)
		}
		if all && !r.plan.Settle {
			return nil
		}
		r.world.Sleep(progressEvery, nil)
		r.tend()
	}
	return nil // the checkers report the clients without progress
}

// converge waits until the groups have converged. The clients must stop immediately afterwards.
// A run that has waited for the whole deadline gives no more time, so that endless rebalances are noticed.
func (r *run) converge() error {
	if r.plan.Settle {
		return nil
	}
	for waited := time.Duration(0); waited < ProgressMax && !r.recorder.Converged(r.running()); waited += progressEvery {
		r.world.Sleep(progressEvery, nil)
		r.tend()
	}
	return nil // the checkers report a group that has not converged
}

// tend performs an operator's ongoing repairs. It restarts a node that was still shutting down after
// an injected disk error when the faults ended. In some scenarios corruption may be detected at any
// time. There it deletes a replica that clients or followers report as corrupt if other replicas exist,
// restarts a node that detects corruption, and requests unclean elections for damaged partitions.
func (r *run) tend() {
	if slices.ContainsFunc(r.living(), func(n *world.Node) bool { return errors.Is(n.Failure(), simfs.ErrIO) }) {
		r.restore()
	}
	if r.plan.CopiesLostMax == 0 {
		return
	}
	r.replaceReported()
	for _, n := range r.world.Nodes() {
		select {
		case <-n.Lacking():
			fault.Renew(r.world, n)
			if r.world.Await(n.Ready(), startMax) {
				r.electUnclean(n, nil)
			}
		default:
		}
	}
}

// progressEvery is the interval at which the runner checks the clients' progress.
const progressEvery = 100 * time.Millisecond
