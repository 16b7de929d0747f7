package group

import (
	"flag"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// deeper increases the search depth of TestExplore.
var deeper = flag.Int("explore.deeper", 0, "moves beyond the usual depth of TestExplore")

// exploreMax is the maximum number of states that one exploration may visit.
const exploreMax = 200_000

// move is one action of a client, the coordinator or the clock.
type move struct {
	name  string
	actor int // -1 for the coordinator or the clock
	do    func(m *model, a *actor)
}

func moves(actors int) []move {
	var out []move
	for i := range actors {
		out = append(out,
			move{"step", i, func(m *model, a *actor) { m.step(a) }},
			move{"restart", i, func(m *model, a *actor) { *a = actor{name: a.name, instance: a.instance} }},
			move{"leave", i, func(m *model, a *actor) {
				r := kmsg.NewPtrLeaveGroupRequest()
				r.Group = m.groupID
				r.Members = []kmsg.LeaveGroupRequestMember{{MemberID: a.id, InstanceID: a.instance}}
				m.track(a, r, 5, false)
				*a = actor{name: a.name, instance: a.instance}
			}},
		)
	}
	return append(out,
		move{"next-deadline", -1, func(m *model, _ *actor) {
			at, ok := m.rt.Deadline()
			if in := max(at.Sub(m.world.t.Mono), 0); ok && in < time.Hour {
				m.pass(in)
			}
		}},
		move{"hold", -1, func(m *model, _ *actor) { m.hold = true }},
		move{"take-over", -1, func(m *model, _ *actor) { m.takeOver() }},
		move{"crash", -1, func(m *model, _ *actor) {
			m.hold = false
			m.load()
		}},
	)
}

// run returns the model that results from a sequence of moves.
func run(t *testing.T, all []move, actors, static int, path []int) *model {
	m := newModel(t, testConfig(), actors, static)
	for _, i := range path {
		var a *actor
		if all[i].actor >= 0 {
			a = m.actors[all[i].actor]
		}
		all[i].do(m, a)
		m.checkCounters()
	}
	return m
}

var (
	anyID    = regexp.MustCompile(`[a-d]#[0-9]+|i[a-d]#[0-9]+`)
	anySince = regexp.MustCompile(` since=[0-9]+`)
)

// normal normalizes a fingerprint. It numbers IDs by first appearance and removes wall times.
func normal(fingerprint string) string {
	seen := map[string]string{}
	s := anyID.ReplaceAllStringFunc(short(fingerprint), func(id string) string {
		if seen[id] == "" {
			seen[id] = fmt.Sprintf("<%d>", len(seen))
		}
		return seen[id]
	})
	return anySince.ReplaceAllString(s, "")
}

// TestExplore visits every state that a group with a few failing members can reach within a limited
// number of moves. It checks that no state is stuck: from each state, the group becomes stable once
// all members follow the protocol.
func TestExplore(t *testing.T) {
	if testing.Short() {
		t.Skip("explores many states")
	}
	for _, world := range []struct{ actors, static, depth int }{
		{2, 0, 7}, {2, 1, 6}, {2, 2, 6}, {3, 0, 5}, {3, 1, 5},
	} {
		t.Run(fmt.Sprintf("actors=%d,static=%d", world.actors, world.static), func(t *testing.T) {
			depth := world.depth + *deeper
			all := moves(world.actors)
			seen := map[string]bool{}
			frontier := [][]int{nil}
			for d := 0; d <= depth; d++ {
				var next [][]int
				for _, path := range frontier {
					m := run(t, all, world.actors, world.static, path)
					print := normal(m.fingerprint())
					if seen[print] {
						continue
					}
					seen[print] = true
					if len(seen) > exploreMax {
						t.Fatalf("more than %d states at depth %d", exploreMax, d)
					}
					m.checkReload()
					m.hold = false
					m.commit()
					m.converge()
					m.checkReload()
					if left := m.rt.Waiting(); left != 0 {
						t.Fatalf("%d requests have no response although the group is stable", left)
					}
					for i := range all {
						next = append(next, append(path[:len(path):len(path)], i))
					}
				}
				frontier = next
			}
			t.Logf("%d states", len(seen))
		})
	}
}
