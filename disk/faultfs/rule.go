package faultfs

import (
	"path"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Op is a kind of call.
type Op string

// The kinds of calls that rules can select.
const (
	OpCreate    Op = "create"
	OpOpen      Op = "open" // Open, OpenRead and OpenDirect
	OpRead      Op = "read"
	OpWrite     Op = "write" // WriteAt and WriteVecAt
	OpReserve   Op = "reserve"
	OpTruncate  Op = "truncate"
	OpSync      Op = "sync" // also a synchronous write, after its OpWrite
	OpRemove    Op = "remove"
	OpRemoveAll Op = "removeall"
	OpRename    Op = "rename" // matched by its old name
	OpMkdirAll  Op = "mkdirall"
	OpList      Op = "list"
	OpStat      Op = "stat"
	OpSyncDir   Op = "syncdir"
	OpLock      Op = "lock"
	OpUsage     Op = "usage"
)

// Rule selects calls and defines the fault to inject. A zero selector matches all calls, and a zero
// action does nothing.
type Rule struct {
	// Ops lists the kinds of calls to select.
	Ops []Op
	// Pattern is matched with path.Match against the last element of the name, or against the whole
	// name if it contains a slash. Add panics on a malformed pattern.
	Pattern string
	// Byte, if positive, selects only the reads that cover that byte of a file.
	Byte int64
	// Nth selects only the nth matching call, counting from 1.
	Nth int

	// Delay is how long the call sleeps on the clock before it continues.
	Delay time.Duration
	// Hold blocks the call until the channel is closed.
	Hold <-chan struct{}
	// Err fails the call, which then does not reach the underlying file system.
	Err error
	// PartBytes is the number of bytes that a write completes before it fails with Err. A direct
	// write completes only whole pages.
	PartBytes int64
}

// rules is the list of active rules.
type rules struct {
	clock clock.Clock
	mu    sync.Mutex
	list  []*activeRule
}

// call describes a call for matching. For a read, [from, to) is the byte range.
type call struct {
	op       Op
	name     string
	from, to int64
}

// activeRule is a rule with the number of calls that have matched it.
type activeRule struct {
	Rule
	matched int
}

func (r *rules) add(rule Rule) (remove func()) {
	_, err := path.Match(rule.Pattern, "")
	invariant.Check(err == nil, "fault rule with pattern %q", rule.Pattern)
	active := &activeRule{Rule: rule}
	active.Ops = slices.Clone(rule.Ops)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = append(r.list, active)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.list = slices.DeleteFunc(r.list, func(a *activeRule) bool { return a == active })
	}
}

// pick counts the call against every rule and returns those that apply.
func (r *rules) pick(c call) (applied []Rule) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rule := range r.list {
		if !rule.matches(c) {
			continue
		}
		rule.matched++
		if rule.Nth == 0 || rule.Nth == rule.matched {
			applied = append(applied, rule.Rule)
		}
	}
	return applied
}

func (rule *activeRule) matches(c call) bool {
	if len(rule.Ops) > 0 && !slices.Contains(rule.Ops, c.op) || rule.Byte > 0 && (rule.Byte < c.from || rule.Byte >= c.to) {
		return false
	}
	if rule.Pattern == "" {
		return true
	}
	whole, _ := path.Match(rule.Pattern, c.name) // the pattern was checked
	last, _ := path.Match(rule.Pattern, path.Base(c.name))
	return whole || last
}

// apply delays and blocks the call. It returns the error to inject and the number of bytes to write
// first.
func (r *rules) apply(c call) (partBytes int64, err error) {
	for _, rule := range r.pick(c) {
		if rule.Delay > 0 {
			r.clock.Sleep(rule.Delay, nil)
		}
		if rule.Hold != nil {
			<-rule.Hold
		}
		if err == nil && rule.Err != nil {
			partBytes, err = rule.PartBytes, rule.Err
		}
	}
	return partBytes, err
}
