package soak

import (
	"slices"
	"testing"
	"time"
)

func TestScheduleDependsOnlyOnSeedAndDuration(t *testing.T) {
	first := plan(1, time.Hour, true).String()
	if plan(1, time.Hour, true).String() != first {
		t.Error("one seed has two schedules")
	}
	if plan(2, time.Hour, true).String() == first {
		t.Error("two seeds have the same schedule")
	}
}

func TestEveryScheduleIsCompleteAndSurvivable(t *testing.T) {
	for _, duration := range []time.Duration{time.Second, 2 * time.Minute, 15 * time.Minute, time.Hour} {
		for seed := range uint64(100) {
			for _, withUpgrade := range []bool{true, false} {
				s := plan(seed, duration, withUpgrade)
				problem := scheduleProblem(s, duration, withUpgrade)
				if problem != "" {
					t.Fatalf("seed %d for %s: %s\n%s", seed, duration, problem, s)
				}
			}
		}
	}
}

// scheduleProblem returns the first rule that a schedule breaks.
func scheduleProblem(s schedule, duration time.Duration, withUpgrade bool) string {
	missing := []kind{kill, pause, fillDisk, stopStore, freezeStore, addBroker, rotateKeys, rewriteKeys}
	if withUpgrade {
		missing = append(missing, upgrade, finalize)
	} else {
		missing = append(missing, restart, renewCertificates)
	}
	running := slices.Concat(voters, others)
	old := slices.Clone(running)
	for i, step := range s.steps {
		nodes := 0
		for _, e := range step.events {
			missing = slices.DeleteFunc(missing, func(k kind) bool { return k == e.kind })
			if e.kind == addBroker {
				running = append(running, e.target)
			}
			if e.kind == addBroker && len(old) > 0 {
				old = append(old, e.target)
			}
			if e.kind == upgrade {
				old = slices.DeleteFunc(old, func(name string) bool { return name == e.target })
			}
			if e.target != "" && !slices.Contains(others, e.target) {
				nodes++
			}
			switch {
			case e.target != "" && !slices.Contains(running, e.target):
				return e.String() + ": the process does not run"
			case e.kind == finalize && len(old) > 0:
				return "the finalization precedes the upgrade of " + old[0]
			case e.kind == fillDisk && e.target != s.victim:
				return e.String() + ": the node has no small disk"
			case i >= s.steady && (e.kind == upgrade || e.kind == restart || e.kind == addBroker || e.kind == kill && e.target != s.victim):
				return e.String() + ": a process starts in a steady step"
			}
		}
		if nodes > 1 || step.at >= duration {
			return step.String() + ": the step affects two nodes, or starts after the end"
		}
	}
	if len(missing) > 0 {
		return "no step has the event " + string(missing[0])
	}
	return ""
}
