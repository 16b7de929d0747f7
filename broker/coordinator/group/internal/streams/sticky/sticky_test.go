package sticky

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
)

// group feeds each result back into the members. A member has the state of all its tasks, and its
// warm-up tasks catch up when settle is called.
type group struct {
	members []Member
	subs    []Subtopology
	cfg     Config
}

func (g *group) assign(t *testing.T, warm bool) (changed bool) {
	t.Helper()
	for i := range g.members {
		m := &g.members[i]
		m.Stored = nil
		for _, e := range m.Previous {
			m.Stored = append(m.Stored, State{Task: e.ID, CaughtUp: warm || e.Role != task.Warmup})
		}
	}
	for i, a := range Assign(g.members, g.subs, g.cfg) {
		changed = changed || !a.Equal(g.members[i].Previous)
		g.members[i].Previous = a
	}
	g.check(t)
	return changed
}

// settle assigns until no warm-up task remains.
func (g *group) settle(t *testing.T) {
	t.Helper()
	for round := 0; g.count(task.Warmup) > 0; round++ {
		if g.assign(t, true); round > 100 {
			t.Fatal("the warm-up tasks do not end")
		}
	}
}

func count(a task.Assignment, role task.Role) int {
	return len(slices.DeleteFunc(slices.Clone(a), func(e task.Entry) bool { return e.Role != role }))
}

func (g *group) count(role task.Role) (n int) {
	for _, m := range g.members {
		n += count(m.Previous, role)
	}
	return n
}

func (g *group) owners() map[task.ID]string {
	owners := map[task.ID]string{}
	for _, m := range g.members {
		for _, e := range m.Previous {
			if e.Role == task.Active {
				owners[e.ID] = m.Tags["id"]
			}
		}
	}
	return owners
}

// check checks what holds for every assignment.
func (g *group) check(t *testing.T) {
	t.Helper()
	roles, holders, processes := map[task.Entry]int{}, map[string]int{}, map[string]bool{}
	least, most := 1<<30, 0
	for _, m := range g.members {
		processes[m.Process] = true
		least, most = min(least, count(m.Previous, task.Active)), max(most, count(m.Previous, task.Active))
		for _, e := range m.Previous {
			roles[e]++
			if holders[fmt.Sprint(m.Process, e.ID)]++; holders[fmt.Sprint(m.Process, e.ID)] > 1 {
				t.Fatalf("process %s has %v twice", m.Process, e.ID)
			}
		}
	}
	for _, s := range g.subs {
		for p := range s.Tasks {
			of := func(role task.Role) int {
				return roles[task.Entry{ID: task.ID{Subtopology: s.ID, Partition: p}, Role: role}]
			}
			standbys := min(g.cfg.Standbys, len(processes)-1-of(task.Warmup))
			if !s.Stateful {
				standbys = 0
			}
			if of(task.Active) != 1 || of(task.Standby) != standbys || !s.Stateful && of(task.Warmup) > 0 {
				t.Fatalf("task %s_%d has %d active, %d standby and %d warm-up replicas", s.ID, p, of(task.Active), of(task.Standby), of(task.Warmup))
			}
		}
	}
	if warmups := g.count(task.Warmup); warmups > g.cfg.Warmups || warmups == 0 && most-least > 1 {
		t.Fatalf("%d warm-up tasks, and between %d and %d active tasks per member", warmups, least, most)
	}
}

func newMember(id, process int, reports bool) Member {
	return Member{Process: fmt.Sprint("p", process), ReportsProgress: reports, Tags: map[string]string{"id": fmt.Sprint(id), "zone": fmt.Sprint(process % 3)}}
}

func TestRandomMembershipChanges(t *testing.T) {
	for seed := range uint64(300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			g := &group{cfg: Config{Standbys: r.IntN(3), Warmups: r.IntN(3), RackTags: []string{"zone"}[:r.IntN(2)]}}
			for i := range 1 + r.IntN(3) {
				g.subs = append(g.subs, Subtopology{ID: fmt.Sprint(i), Tasks: 1 + r.Int32N(9), Stateful: r.IntN(3) > 0})
			}
			for id := range 12 {
				before, allowed := g.owners(), 0
				if len(g.members) > 1 && r.IntN(3) == 0 {
					i := r.IntN(len(g.members))
					allowed = count(g.members[i].Previous, task.Active)
					g.members = slices.Delete(g.members, i, i+1)
				} else {
					g.members = append(g.members, newMember(id, r.IntN(5), r.IntN(4) > 0))
					allowed = len(before) / len(g.members)
				}
				g.assign(t, false)
				if g.assign(t, false) && g.cfg.Standbys == 0 {
					t.Fatal("the assignment changed although no warm-up task caught up")
				}
				g.settle(t)
				moved, after := 0, g.owners()
				for id, owner := range before {
					if after[id] != owner {
						moved++
					}
				}
				// A substitute may keep a task of a removed member and give up one of its own instead.
				if moved > allowed && (g.cfg.Warmups == 0 || moved > 2*allowed) {
					t.Fatalf("%d tasks moved, but the change required %d", moved, allowed)
				}
			}
		})
	}
}

func TestNewMemberWarmsUpFirst(t *testing.T) {
	g := &group{members: []Member{newMember(0, 0, true)}, subs: []Subtopology{{"0", 6, true}}, cfg: Config{Warmups: 2}}
	g.assign(t, false)
	g.members = append(g.members, newMember(1, 1, true))
	for _, want := range [][2]int{{0, 2}, {2, 1}, {3, 0}} {
		g.assign(t, true)
		if a := g.members[1].Previous; count(a, task.Active) != want[0] || count(a, task.Warmup) != want[1] {
			t.Fatalf("the new member has %v, want %d active and %d warm-up tasks", a, want[0], want[1])
		}
	}
}

func TestStandbyTakesOver(t *testing.T) {
	g := &group{subs: []Subtopology{{"0", 12, true}}, cfg: Config{Standbys: 1, Warmups: 2}}
	for id := range 4 {
		g.members = append(g.members, newMember(id, id, true))
	}
	g.assign(t, false)
	g.members = g.members[1:]
	before := slices.Clone(g.members)
	g.assign(t, false)
	for i, m := range g.members {
		for _, e := range m.Previous {
			if _, had := before[i].Previous.Find(e.ID); e.Role == task.Active && !had {
				t.Errorf("member %d runs %v without its state", i, e.ID)
			}
		}
	}
}

func TestReplicasSpreadOverZones(t *testing.T) {
	g := &group{subs: []Subtopology{{"0", 12, true}}, cfg: Config{Standbys: 2, RackTags: []string{"zone"}}}
	for id := range 6 {
		g.members = append(g.members, newMember(id, id, false))
	}
	g.assign(t, false)
	zones := map[string]bool{}
	for _, m := range g.members {
		for _, e := range m.Previous {
			zones[fmt.Sprint(e.ID, m.Tags["zone"])] = true
		}
	}
	if len(zones) != 3*12 {
		t.Errorf("the replicas cover %d pairs of task and zone, want 36", len(zones))
	}
	if g.assign(t, false) {
		t.Error("the assignment changed without a reason")
	}
}

func BenchmarkAssign(b *testing.B) {
	members := make([]Member, 500)
	for i := range members {
		members[i] = newMember(i, i/4, true)
	}
	for b.Loop() {
		Assign(members, []Subtopology{{"0", 2500, false}, {"1", 2500, true}}, Config{Standbys: 1, Warmups: 2})
	}
}
