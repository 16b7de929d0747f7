package transactions

import (
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/moldau/moldau/sim/internal/explore"
)

// node represents a state by its parent and the step from the parent.
type node struct {
	parent int32
	by     step
}

// stopEvery is the number of states between calls of Options.Stop.
const stopEvery = 256

// Explore searches a world breadth-first.
func Explore(w World, o explore.Options) explore.Result {
	r := explore.Result{World: w.Name}
	nodes, seen := []node{{parent: -1}}, map[[sha256.Size]byte]struct{}{newWorld(w).state(): {}}
	for from := 0; ; r.Depth++ {
		to := len(nodes)
		if from == to {
			r.Complete = true
			return r
		}
		for at := from; at < to; at++ {
			if at%stopEvery == 0 && o.Stop != nil && o.Stop() || o.StatesMax > 0 && len(nodes) > o.StatesMax {
				return r
			}
			path := history(nodes, at)
			for _, s := range replay(w, path).steps() {
				x := replay(w, path)
				x.do(s)
				key := x.state()
				if _, known := seen[key]; known && x.violation == "" {
					continue
				}
				seen[key] = struct{}{}
				nodes = append(nodes, node{int32(at), s})
				r.States, r.Healed = len(nodes), r.Healed+1
				if violation := x.heal(); violation != "" {
					r.Wrong = violation
					for _, s := range append(path, s) {
						r.Steps = append(r.Steps, s.String())
					}
					r.Trace = strings.Join(r.Steps, "\n") + "\n"
					return r
				}
			}
		}
		from, r.Frontier = to, len(nodes)-to
		if o.Progress != nil {
			o.Progress(r)
		}
	}
}

// history returns the steps that lead to a state.
func history(nodes []node, at int) (path []step) {
	for ; nodes[at].parent >= 0; at = int(nodes[at].parent) {
		path = append(path, nodes[at].by)
	}
	slices.Reverse(path)
	return path
}

func replay(w World, path []step) *world {
	x := newWorld(w)
	for _, s := range path {
		x.do(s)
	}
	return x
}

// Small returns the worlds that can be searched completely within seconds. Continuous integration
// uses them.
func Small() []World {
	return []World{
		{Name: "transactions, small: the coordinator moves", Partitions: 2, Producers: 1, Transactions: 1, Moves: 1, Repeats: 1},
		{Name: "transactions, small: a zombie", Partitions: 1, Producers: 2, Transactions: 1, Repeats: 1, Late: 1},
		{Name: "transactions, small: too late", Partitions: 1, Producers: 1, Transactions: 2, Expiries: 1, Repeats: 1, Late: 1, EpochLast: 1},
		{Name: "transactions, small: after an error", Partitions: 1, Producers: 1, Transactions: 2, Renewals: 1, Repeats: 1, Late: 1, EpochLast: 1},
		{Name: "transactions, small: after an error the coordinator moves", Partitions: 1, Producers: 1, Transactions: 2, Renewals: 1, Repeats: 1, Moves: 1, EpochLast: 1},
	}
}

// Full returns all worlds.
func Full() []World {
	return append(Small(),
		World{Name: "transactions: zombies and moves", Partitions: 2, Producers: 2, Transactions: 1, Moves: 1, Repeats: 1, Late: 1},
		World{Name: "transactions: epochs run out", Partitions: 1, Producers: 2, Transactions: 2, Expiries: 1, Repeats: 2, Late: 1, EpochLast: 2},
		World{Name: "transactions: everything", Partitions: 2, Producers: 2, Transactions: 2, Moves: 1, Expiries: 1, Repeats: 2, Late: 2, EpochLast: 2},
	)
}
