package core

import (
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
)

// AuditedType is the part of a Type that only the simulator calls.
type AuditedType interface {
	// AuditStep is called before a step that concerns a group. req is nil if the step handles no
	// request. The result is called after the step, unless it is nil. Its argument is nil if the request
	// has no response yet.
	AuditStep(group string, req *coord.Request) func(kmsg.Response)
}

// AuditedGroup is the part of a Group that only the simulator calls.
type AuditedGroup interface {
	// AuditState compares the group's indexes and timers with its members.
	AuditState()
	// Stored returns the state that a load must reproduce, or nil if that is the state of a missing
	// group. ok is false while the group has changes that the log does not store.
	Stored() (state []any, ok bool)
	// View describes the group without using its indexes.
	View() View
}

// LoadAuditor is a Group that checks its timers directly after a load.
type LoadAuditor interface{ AuditLoad() }

// View is the state of a group that the rules of all group types depend on.
type View struct {
	Listing
	Members map[string]MemberView
	// Topics lists the subscribed topics, unless TopicsUnknown is set.
	Topics        []string
	TopicsUnknown bool
	Timers        []*Timer
	// EmptySince is the wall time in ms at which a classic or consumer group lost its last member, or at most 0.
	EmptySince int64
	// Waiting is the number of requests that the group holds. It is unknown if Busy is set.
	Waiting int
	Busy    bool
}

// MemberView is the state of a member that decides whether it may commit offsets.
type MemberView struct {
	InstanceID *string
	Epoch      int32
	Classic    bool
	// Session is the timer that a commit restarts with SessionTimeout. It is nil outside a classic group.
	Session        *Timer
	SessionTimeout time.Duration
	// Since returns the epoch since which the member owns a partition. It is nil in a classic group.
	Since func(topic string, partition int32) (epoch int32, owns bool)
}

// Identify returns the error for a request that names a member (KIP-345).
func (v View) Identify(id string, instanceID *string) kafka.ErrorCode {
	_, known := v.Members[id]
	switch holder := v.Holder(instanceID); {
	case holder != "" && holder != id:
		return kafka.ErrFencedInstanceID
	case !known || instanceID != nil && holder == "":
		return kafka.ErrUnknownMemberID
	}
	return kafka.ErrNone
}

// Holder returns the ID of the member with an instance ID, or "".
func (v View) Holder(instanceID *string) (holder string) {
	for id, m := range v.Members { //det:ok at most one member matches
		if instanceID != nil && m.InstanceID != nil && *m.InstanceID == *instanceID {
			holder = id
		}
	}
	return holder
}

// ViewOf returns the view of a group, or the zero View if the group does not exist.
func (s *Step) ViewOf(id string) View {
	if g := s.Groups.Find(id); g != nil {
		return g.(AuditedGroup).View()
	}
	return View{}
}

// Want reports a violation unless got and want are Alike.
func Want(group, what string, got, want any) {
	if !Alike(got, want) {
		invariant.Check(false, "group %q: %s is %+v, want %+v", group, what, got, want)
	}
}

// Require reports a violation of a rule.
func Require(group string, holds bool, rule string) {
	if !holds {
		invariant.Check(false, "group %q violates the rule: %s", group, rule)
	}
}

// WantDeadline reports a violation unless the current step has set t to fire after d.
func (s *Step) WantDeadline(group, what string, t *Timer, d time.Duration) {
	Require(group, t.armed, what+" has a deadline")
	Want(group, what, t.at.Sub(s.Now.Mono), d)
}

// WantUnmoved reports a violation unless t has the deadline of its earlier copy old.
func WantUnmoved(group, what string, t, old *Timer) {
	if t.armed != old.armed || t.armed && t.at != old.at {
		Require(group, false, what+" keeps its deadline")
	}
}

// Expired reports whether t is due in the current step.
func (s *Step) Expired(t *Timer) bool { return t.armed && t.at <= s.Now.Mono }

// Alike is like reflect.DeepEqual, but it ignores the names of types, and empty slices and maps equal nil.
func Alike(a, b any) bool { return alike(reflect.ValueOf(a), reflect.ValueOf(b)) }

func alike(a, b reflect.Value) bool {
	switch {
	case a.CanInt() && b.CanInt():
		return a.Int() == b.Int()
	case a.Kind() != b.Kind():
		return false
	}
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		return alike(a.Elem(), b.Elem())
	case reflect.Struct:
		return allAlike(a.NumField(), b.NumField(), a.Field, b.Field)
	case reflect.Slice, reflect.Array:
		if a.Type() == b.Type() && a.Kind() == reflect.Slice && a.Type().Elem().Kind() == reflect.Uint8 {
			return string(a.Bytes()) == string(b.Bytes())
		}
		return allAlike(a.Len(), b.Len(), a.Index, b.Index)
	case reflect.Map:
		for it := a.MapRange(); it.Next(); { //det:ok any difference decides
			if !alike(it.Value(), b.MapIndex(it.Key())) {
				return false
			}
		}
		return a.Len() == b.Len()
	case reflect.Uint8:
		return a.Uint() == b.Uint()
	}
	return a.Equal(b)
}

func allAlike(n, m int, a, b func(int) reflect.Value) bool {
	for i := range min(n, m) {
		if !alike(a(i), b(i)) {
			return false
		}
	}
	return n == m
}

// Audit checks the order of the queue, and returns the timers that will fire.
func (q *TimerQueue) Audit() map[*Timer]bool {
	armed := map[*Timer]bool{}
	for i, e := range q.heap {
		up := q.heap[max(i-1, 0)/2]
		invariant.Check(i == 0 || up.at < e.at || up.at == e.at && up.seq < e.seq, "the group timers are out of order")
		if t := e.timer; t.armed && t.queued && t.queuedAt == e.at && e.at <= t.at {
			armed[t] = true
		}
	}
	return armed
}

// MayBeDue reports whether the current step may fire a timer.
func (s *Step) MayBeDue() bool { return len(s.Timers.heap) > 0 && s.Timers.heap[0].at <= s.Now.Mono }
