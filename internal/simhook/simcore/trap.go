package simcore

import (
	"slices"

	"github.com/moldau/moldau/internal/base/invariant"
)

// Op is a kind of I/O call, such as "disk.sync" or "net.write".
type Op string

// Where is the point in a call at which a trap fires.
type Where int

const (
	// Before fires before the call does anything.
	Before Where = iota
	// Within fires after a part of the call's work. It applies only to writes to files and
	// connections, and to sendfile.
	Within
	// After fires when the call has done all its work, before it returns.
	After
)

// Trap runs an action on the goroutine of a matching I/O call, usually a crash at that exact point.
// A field with the zero value matches every call.
type Trap struct {
	Ops   []Op
	Match func(name string) bool
	// Nth selects the nth matching call, counting from 1. Zero means 1.
	Nth   int
	Where Where
	// Do runs once. If it is nil, the trap crashes the incarnation with Ending.
	Do     func()
	Ending Ending
}

// trap is an armed Trap and the number of matching calls that remain until it fires.
type trap struct {
	Trap
	left int
}

// Arm sets a trap and returns a function that removes it. The trap fires at most once.
func (f *Fence) Arm(t Trap) (disarm func()) {
	invariant.Check(f != nil && t.Nth >= 0, "trap at call %d", t.Nth)
	armed := &trap{Trap: t, left: max(t.Nth, 1)}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended {
		return func() {}
	}
	f.traps = append(f.traps, armed)
	f.attention.Store(true)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.remove(armed)
	}
}

// remove removes a trap. The caller must hold mu.
func (f *Fence) remove(t *trap) {
	f.traps = slices.DeleteFunc(f.traps, func(other *trap) bool { return other == t })
	f.attention.Store(f.ended || f.resumed != nil || len(f.traps) > 0)
}

// take counts the call against each trap, and returns the first trap that fires.
func (f *Fence) take(where Where, op Op, name string) *trap {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range f.traps {
		if t.Where != where || (len(t.Ops) > 0 && !slices.Contains(t.Ops, op)) || (t.Match != nil && !t.Match(name)) {
			continue
		}
		if t.left--; t.left == 0 {
			f.remove(t)
			f.marks.Counter("process.trap").Hit(string(op) + " " + name)
			return t
		}
	}
	return nil
}

func (f *Fence) spring(where Where, op Op, name string) {
	if t := f.take(where, op, name); t != nil {
		f.run(t)
	}
}

func (f *Fence) run(t *trap) {
	if t.Do != nil {
		t.Do()
		return
	}
	f.Crash(t.Ending)
}
