package core

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/clock"
)

// TestTimerQueue compares the queue with a map of deadlines. Each armed timer fires once, at its latest
// deadline, and no timer fires before a timer with an earlier deadline.
func TestTimerQueue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q TimerQueue
		timers, deadlines := make([]Timer, 8), map[*Timer]clock.Mono{}
		pick := func(t *rapid.T) *Timer { return &timers[rapid.IntRange(0, len(timers)-1).Draw(t, "timer")] }
		moment := func(t *rapid.T) clock.Mono { return clock.Mono(rapid.IntRange(0, 20).Draw(t, "time")) }
		earliest := func() (first clock.Mono, ok bool) {
			for _, at := range deadlines {
				if !ok || at < first {
					first, ok = at, true
				}
			}
			return first, ok
		}
		t.Repeat(map[string]func(*rapid.T){
			"arm": func(t *rapid.T) {
				for range rapid.IntRange(1, 4).Draw(t, "timers") {
					timer, at := pick(t), moment(t)
					q.Arm(timer, at)
					deadlines[timer] = at
				}
			},
			"stop": func(t *rapid.T) {
				timer := pick(t)
				timer.Stop()
				delete(deadlines, timer)
			},
			"fire": func(t *rapid.T) {
				now := moment(t)
				first, armed := earliest()
				if at, ok := q.First(); at != first || ok != armed {
					t.Fatalf("the first deadline is %d, %t, want %d, %t", at, ok, first, armed)
				}
				timer := q.Due(now)
				if at, due := deadlines[timer]; due != (armed && first <= now) || due != (timer != nil) || due && (at != first || timer.Armed()) {
					t.Fatalf("at %d the due timer is %+v, but the first deadline is %d, %t", now, timer, first, armed)
				}
				delete(deadlines, timer)
			},
		})
	})
}

// TestExtendedTimerHasOneEntry checks that heartbeats do not make the queue grow.
func TestExtendedTimerHasOneEntry(t *testing.T) {
	var q TimerQueue
	var session Timer
	for at := range clock.Mono(100) {
		q.Arm(&session, at/2)
	}
	if q.Len() != 1 {
		t.Errorf("%d entries", q.Len())
	}
}

func TestEqualDeadlinesFireInArmingOrder(t *testing.T) {
	var q TimerQueue
	timers := make([]Timer, 10)
	for i := range timers {
		q.Arm(&timers[i], 1)
	}
	for i := range timers {
		if q.Due(1) != &timers[i] {
			t.Fatalf("timer %d is out of order", i)
		}
	}
}
