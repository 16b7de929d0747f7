package linearizability

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// checkRegisters searches for a linearization of the operations that offsets do not order. Each
// config and each committed offset is a separate register. Topics change in only one direction and
// need no search. It also repeats the log-order check on short histories with a different method.
func checkRegisters(r *run) {
	settings, offsets := map[string]*register{}, map[string]*register{}
	var deletions []*history.Op // group deletions
	for _, op := range r.ops {
		switch op.Kind {
		case history.KindAlterConfig, history.KindDescribeConfig:
			if op.Config != nil {
				name := op.Config.Resource + " " + op.Config.Name
				take(settings, name, op, settingValue(op.Config), op.Kind == history.KindAlterConfig)
			}
		case history.KindCommitOffset, history.KindFetchOffset:
			// The groups checker handles responses from replaced coordinators.
			if op.Offset != nil && r.topicLives(op) && (op.Kind == history.KindCommitOffset || !op.Offset.Replaced) {
				name := fmt.Sprintf("group %s offset of %s", op.Offset.Group, r.name(history.TopicPartition{Topic: op.Topic, Partition: op.Partition}))
				take(offsets, name, op, offsetValue(op.Offset), op.Kind == history.KindCommitOffset)
			}
		case history.KindDeleteGroup:
			deletions = append(deletions, op)
		}
	}
	for _, reg := range sorted(settings) {
		if r.options.StaleConfigs || r.nodes > 1 { // each node follows the controller at its own pace and has caught up by the end
			r.writtenOnly(reg)
			reg.ops = slices.DeleteFunc(reg.ops, func(a access) bool { return !a.write && !a.op.Config.Final })
			r.addFirstAttempts(reg)
		}
		r.search(reg, unknownFirst, nil)
	}
	for _, reg := range sorted(offsets) {
		group := reg.ops[0].op.Offset.Group
		for _, op := range deletions {
			if op.Group != nil && op.Group.Group == group {
				reg.take(op, none, true)
			}
		}
		slices.SortStableFunc(reg.ops, func(a, b access) int { return cmp.Compare(a.op.Invoke, b.op.Invoke) })
		r.search(reg, none, r.forgetting(group))
	}
	r.checkTopics()
	for _, p := range r.parts {
		r.crossCheck(p)
	}
}

// addFirstAttempts adds a write with an unknown outcome for each successful write during which the
// active controller changed. As in Kafka, a broker forwards such a request again, and its first
// attempt may still arrive later.
func (r *run) addFirstAttempts(reg *register) {
	var ops []access
	for _, a := range reg.ops {
		ops = append(ops, a)
		if a.write && !a.maybe && slices.ContainsFunc(r.events, func(e *history.Event) bool {
			return e.Kind == history.EventOffice && a.op.Invoke <= e.At && e.At <= a.op.Return
		}) {
			a.maybe, a.returnsBy = true, never
			ops = append(ops, a)
		}
	}
	reg.ops = ops
}

// topicLives reports whether an operation finished before its topic could have been deleted. A
// group drops the offsets of a deleted topic.
func (x *index) topicLives(op *history.Op) bool {
	p := x.byKey[history.TopicPartition{Topic: op.Topic, Partition: op.Partition}]
	return p == nil || (op.Return != history.Never && op.Return < p.deletedAt)
}

// register is a value that is written and read atomically.
type register struct {
	name string
	ops  []access // sorted by invocation time
}

// access is one write or read of a register.
type access struct {
	op        *history.Op
	value     string
	write     bool
	maybe     bool  // a write with an unknown outcome
	returnsBy int64 // time by which it took effect, or never if that is unknown
}

// unknownFirst is the placeholder for an unknown initial value of a register.
const unknownFirst = "\x00any"

func settingValue(c *history.Config) string {
	if c.Unset {
		return "unset"
	}
	return "=" + c.Value
}

// none is the register value for a missing committed offset.
const none = "-1"

func offsetValue(o *history.Offset) string {
	if o.Value < 0 {
		return none
	}
	return fmt.Sprintf("%d %s", o.Value, o.Metadata)
}

func take(registers map[string]*register, name string, op *history.Op, value string, write bool) {
	if op.Outcome == history.OutcomeFailed || (!write && !op.OK()) {
		return
	}
	if registers[name] == nil {
		registers[name] = &register{name: name}
	}
	registers[name].take(op, value, write)
}

func (reg *register) take(op *history.Op, value string, write bool) {
	if op.Outcome == history.OutcomeFailed {
		return
	}
	a := access{op: op, value: value, write: write, maybe: !op.OK(), returnsBy: op.Return}
	if a.maybe {
		a.returnsBy = never
	}
	reg.ops = append(reg.ops, a)
}

func sorted(registers map[string]*register) []*register {
	all := make([]*register, 0, len(registers))
	for _, reg := range registers {
		all = append(all, reg)
	}
	slices.SortFunc(all, func(a, b *register) int { return cmp.Compare(a.name, b.name) })
	return all
}

// forgetting returns the times at which a group's partition of __consumer_offsets has lost records, so
// that its committed offsets may revert to any earlier value.
func (r *run) forgetting(group string) (times []int64) {
	for _, event := range r.events {
		if event.Kind == history.EventGroupReset && event.Name == group {
			times = append(times, event.At)
		}
	}
	return times
}

// writtenOnly checks a register that allows stale reads. Every value that is read must have been
// written.
func (r *run) writtenOnly(reg *register) {
	first := map[string]int64{}
	for _, a := range reg.ops {
		if a.write {
			if at, there := first[a.value]; !there || a.op.Invoke < at {
				first[a.value] = a.op.Invoke
			}
		}
	}
	var before string // the initial value, which all early reads must agree on
	for _, a := range reg.ops {
		if at, written := first[a.value]; a.write || (written && at <= a.op.Return) {
			continue
		}
		if before == "" {
			before = a.value
		}
		if before != a.value {
			r.violation("unwritten", []*history.Op{a.op}, "%s: value %q was read but never written", reg.name, a.value)
		}
	}
}
