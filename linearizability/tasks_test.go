package linearizability

import (
	"testing"

	"github.com/moldau/moldau/linearizability/history"
)

func TestTasksChecker(t *testing.T) {
	task := func(p int32, role history.Role) history.Task {
		return history.Task{Subtopology: "0", Partition: p, Role: role}
	}
	hold := func(client, process string, from, to int64, tasks ...history.Task) history.Op {
		return history.Op{Client: client, Kind: history.KindHoldTasks, Invoke: from, Return: to, Outcome: history.OutcomeOK, Tasks: &history.Tasks{Group: "g", Process: process, Held: tasks}}
	}
	commit := func(op history.Op) history.Op { op.Kind = history.KindCommitTasks; return op }
	final := func(client string, tasks ...history.Task) history.Op {
		op := hold(client, client, 90, 90, tasks...)
		op.Tasks.Final = &history.Application{Stateful: []string{"0"}, Partitions: 2, Standbys: 1}
		return op
	}
	a0, a1, s0, s1 := task(0, history.RoleActive), task(1, history.RoleActive), task(0, history.RoleStandby), task(1, history.RoleStandby)
	for _, c := range []struct {
		want string
		ops  []history.Op
	}{
		{"", []history.Op{hold("a", "p", 0, 10, a0), hold("b", "p", 10, 20, a0), hold("c", "q", 0, 20, s0), commit(hold("a", "p", 9, 12, a0)), final("a", a0, s1), final("b", a1, s0)}},
		{"two-owners", []history.Op{hold("a", "p", 0, 11, a0), hold("b", "q", 10, 20, a0)}},
		{"twice-in-process", []history.Op{hold("a", "p", 0, 11, s0), hold("b", "p", 10, 20, a0)}},
		{"zombie-commit", []history.Op{hold("b", "q", 10, 20, a0), commit(hold("a", "p", 11, 12, a0))}},
		{"not-converged", []history.Op{final("a", a0, s1), final("b", s0)}},
		{"unbalanced", []history.Op{final("a", a0, a1), final("b", s0, s1)}},
	} {
		for i := range c.ops {
			c.ops[i].ID = int64(i + 1)
		}
		got := ""
		for _, v := range Check(&history.History{Ops: c.ops, End: 100}, Options{Only: []string{"tasks"}}).Verdicts {
			if v.Checker == "tasks" {
				got += v.Anomaly
			}
		}
		if got != c.want {
			t.Errorf("got anomaly %q, want %q", got, c.want)
		}
	}
}

func TestTasksConvergeOnlyIfTheClientsOutlastTheFaults(t *testing.T) {
	idle := history.Op{ID: 1, Client: "a", Kind: history.KindHoldTasks, Invoke: 90, Return: 90, Outcome: history.OutcomeOK, Tasks: &history.Tasks{
		Group: "g", Process: "p", Final: &history.Application{Stateful: []string{"0"}, Partitions: 1},
	}}
	for want, clients := range map[Status][]string{StatusOK: nil, StatusViolation: {"a"}} {
		healed := history.Event{Kind: history.EventHealed, At: 50, Node: history.Unknown, Clients: clients, DeadlineNs: 10}
		report := Check(&history.History{Ops: []history.Op{idle}, Events: []history.Event{healed}, End: 100}, Options{Only: []string{"tasks"}})
		got := report.Verdict()
		if got.Status != want {
			t.Errorf("with the clients %v: got %v, want %v", clients, got, want)
		}
	}
}
