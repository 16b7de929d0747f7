package moves

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// model is a cluster that executes requests. A reassignment completes when the test lets it.
type model struct {
	Observation
	s *Scheduler
}

func newModel(t *testing.T, plan []Move, limits Limits) *model {
	m := &model{Observation: Observation{Brokers: []int32{1, 2, 3, 4, 5}, Partitions: map[Key]Partition{}}}
	for _, move := range plan {
		m.Partitions[move.Key()] = Partition{Leader: move.From[0], Replicas: move.From, ISR: move.From}
	}
	m.restart(t, plan, limits)
	return m
}

func (m *model) restart(t *testing.T, plan []Move, limits Limits) {
	var err error
	if m.s, err = NewScheduler(plan, limits); err != nil {
		t.Fatal(err)
	}
}

// step runs one step a second later and executes its requests.
func (m *model) step() Requests {
	m.At += time.Second
	r := m.s.Step(&m.Observation)
	for key, to := range r.Reassign {
		p := m.Partitions[key]
		if to == nil {
			to = p.Original()
		}
		p.Adding, p.Removing = without(to, p.Original()), without(p.Original(), to)
		p.Replicas = slices.Concat(to, p.Removing)
		m.Partitions[key] = p
		m.s.Accepted(key)
	}
	for _, key := range r.Elect {
		p := m.Partitions[key]
		p.Leader = p.Replicas[0]
		m.Partitions[key] = p
	}
	return r
}

func (m *model) complete(key Key) {
	p := m.Partitions[key]
	to := p.Target()
	if !slices.Contains(to, p.Leader) {
		p.Leader = to[len(to)-1]
	}
	m.Partitions[key] = Partition{Leader: p.Leader, Replicas: to, ISR: to}
}

func (m *model) moving() (keys []Key) {
	for _, key := range slices.SortedFunc(maps.Keys(m.Partitions), Key.Compare) {
		if m.Partitions[key].Reassigning() {
			keys = append(keys, key)
		}
	}
	return keys
}

func toBroker4(n int) (plan []Move) {
	for i := range int32(n) {
		plan = append(plan, Move{Topic: "t", Partition: i, From: []int32{1, 2}, To: []int32{1, 4}, Bytes: 100})
	}
	return plan
}

// Random plans reach their targets within the limits and with throttles, although the executor crashes.
func TestPlansComplete(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		replicas := func() (ids []int32) {
			for _, i := range r.Perm(5)[:1+r.IntN(3)] {
				ids = append(ids, int32(i+1))
			}
			return ids
		}
		var plan []Move
		for i := range int32(20) {
			plan = append(plan, Move{Topic: "t", Partition: i, From: replicas(), To: replicas()})
		}
		limits := Limits{Throttle: 1000, PerBroker: 1 + r.IntN(3), Total: 1 + r.IntN(6)}
		m := newModel(t, plan, limits)
		for steps := 0; !m.s.Progress().Finished(); steps++ {
			if r.IntN(10) == 0 {
				m.restart(t, plan, limits)
			}
			throttles, copies, receiving := m.step().Throttles, 0, map[int32]int{}
			for _, key := range m.moving() {
				p := m.Partitions[key]
				copies += min(len(p.Adding), 1)
				for _, id := range p.Adding {
					if receiving[id]++; receiving[id] > limits.PerBroker || throttles.Rate == 0 || !slices.Contains(throttles.Receivers[key], id) {
						t.Fatalf("seed %d: broker %d receives %d replicas with %+v", seed, id, receiving[id], throttles)
					}
				}
				if r.IntN(3) == 0 {
					m.complete(key)
				}
			}
			if copies > limits.Total || steps > 1000 {
				t.Fatalf("seed %d: %d copies at step %d", seed, copies, steps)
			}
		}
		for _, move := range plan {
			if p := m.Partitions[move.Key()]; !slices.Equal(p.Replicas, move.To) || p.Leader != move.To[0] {
				t.Fatalf("seed %d: %+v ended as %+v", seed, move, p)
			}
		}
		if th := m.step().Throttles; len(th.Receivers) > 0 || m.s.Progress().Done != len(plan) {
			t.Fatalf("seed %d: ended with %+v and %+v", seed, th, m.s.Progress())
		}
	}
}

func TestSlowsDownAndRecovers(t *testing.T) {
	for reason, trouble := range map[string]func(m *model, on bool){
		"under-replicated": func(m *model, on bool) {
			m.Partitions[Key{"other", 0}] = Partition{Leader: 1, Replicas: []int32{1, 2}, ISR: map[bool][]int32{true: {1}, false: {1, 2}}[on]}
		},
		"broker 1 responds": func(m *model, on bool) {
			m.Latency = map[int32]time.Duration{1: map[bool]time.Duration{true: time.Second, false: time.Millisecond}[on]}
		},
	} {
		m := newModel(t, toBroker4(20), Limits{Throttle: 1000, PerBroker: 4})
		m.Partitions[Key{"dead", 0}] = Partition{Leader: 1, Replicas: []int32{1, 9}, ISR: []int32{1}} // older than the plan
		for _, phase := range []struct {
			on     bool
			rate   int64
			moving int
		}{{false, 1000, 4}, {true, 250, 1}, {false, 1000, 4}} {
			trouble(m, phase.on)
			for range 40 {
				m.step()
			}
			for _, key := range m.moving() {
				m.complete(key)
			}
			if rate, slowed := m.step().Throttles.Rate, m.s.Progress().Slowed; rate != phase.rate || len(m.moving()) != phase.moving || strings.Contains(slowed, reason) != phase.on {
				t.Errorf("%s %t: rate %d, %d moves, %q", reason, phase.on, rate, len(m.moving()), slowed)
			}
		}
	}
}

func TestMovesThatDoNotComplete(t *testing.T) {
	first := Key{"t", 0}
	for _, c := range []struct {
		name   string
		do     func(m *model)
		states [2]State
		text   string
	}{
		{"cancel", func(m *model) { m.s.Cancel() }, [2]State{Canceled, Canceled}, ""},
		{"drain", func(m *model) { m.s.Drain(); m.complete(first) }, [2]State{Done, Canceled}, ""},
		{"stall", func(*model) {}, [2]State{Failed, Failed}, "write rate"},
		{"dead target", func(m *model) { m.Brokers = []int32{1, 2} }, [2]State{Failed, Failed}, "broker 4 is not in service"},
		{"target known to be dead", func(m *model) { m.Brokers = []int32{1, 2}; m.s.SetDead([]int32{4}) }, [2]State{Canceled, Canceled}, "broker 4 is dead"},
		{"dead target is back", func(m *model) { m.s.SetDead([]int32{4}) }, [2]State{Failed, Failed}, "write rate"},
		{"sources known to be dead", func(m *model) {
			p := m.Partitions[first]
			p.Leader, m.Brokers = -1, []int32{4}
			m.Partitions[first] = p
			m.s.SetDead([]int32{1, 2})
		}, [2]State{Canceled, Failed}, "broker 1 is dead"},
		{"deleted topic", func(m *model) { clear(m.Partitions) }, [2]State{Failed, Failed}, "does not exist"},
		{"foreign cancel", func(m *model) {
			m.Partitions[first] = Partition{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}
		}, [2]State{Canceled, Canceled}, "another client"},
	} {
		m := newModel(t, toBroker4(2), Limits{Total: 1, Stall: time.Minute})
		m.step()
		c.do(m)
		for range 200 {
			m.step()
		}
		got := m.s.Progress().Moves
		if got[0].State != c.states[0] || got[1].State != c.states[1] || !strings.Contains(got[0].Error, c.text) || len(m.moving()) > 0 {
			t.Errorf("%s: %+v, still moving: %v", c.name, got, m.moving())
		}
	}
}

func TestMoveDoesNotWaitForAnImpairedLeader(t *testing.T) {
	m := newModel(t, []Move{{Topic: "t", From: []int32{1, 2, 3}, To: []int32{3, 1, 2}}}, Limits{})
	m.Partitions[Key{Topic: "t"}] = Partition{Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}}
	m.step()
	m.step()
	m.Impaired = m.s.AwaitedLeaders(&m.Observation)
	if !slices.Equal(m.Impaired, []int32{3}) {
		t.Fatalf("the move awaits the leaders %v", m.Impaired)
	}
	m.step()
	if got := m.s.Progress(); got.Done != 1 {
		t.Errorf("got %+v, want a complete move", got)
	}
}

func TestMoveOfAPinnedPartitionDoesNotWaitForItsFirstReplica(t *testing.T) {
	move := Move{Topic: "t", From: []int32{1, 2}, To: []int32{2, 1}}
	m := newModel(t, []Move{move}, Limits{})
	for range 5 {
		m.step()
		p := m.Partitions[move.Key()]
		p.Leader = 1
		m.Partitions[move.Key()] = p
	}
	if m.s.Progress().Finished() {
		t.Fatal("the move has finished without its election")
	}
	m.s.Pinned(move.Key())
	m.step()
	if m.s.Progress().Done != 1 {
		t.Errorf("got %+v", m.s.Progress())
	}
}
