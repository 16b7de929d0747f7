// Package task defines the tasks of a streams group and the assignment of one member.
package task

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ID identifies a task: one partition of the input topics of one subtopology.
type ID struct {
	Subtopology string
	Partition   int32
}

// Compare orders tasks by subtopology and then by partition.
func (t ID) Compare(u ID) int {
	return cmp.Or(strings.Compare(t.Subtopology, u.Subtopology), cmp.Compare(t.Partition, u.Partition))
}

// Role is what a member does with a task.
type Role int8

const (
	// Active means that the member processes the task's input.
	Active Role = iota
	// Standby means that the member keeps a replica of the task's state.
	Standby
	// Warmup means that the member restores the task's state in order to become active.
	Warmup
)

// Entry is a task in a role.
type Entry struct {
	ID
	Role Role
	// Epoch is the member epoch at which the member received an active task. It is set only in a
	// member's current assignment.
	Epoch int32
}

func (e Entry) compare(f Entry) int { return cmp.Or(e.ID.Compare(f.ID), cmp.Compare(e.Role, f.Role)) }

// Assignment is a set of entries, sorted by task and role. It is not modified after it is built.
type Assignment []Entry

// NewAssignment sorts list in place and removes its duplicates.
func NewAssignment(list []Entry) Assignment {
	slices.SortStableFunc(list, Entry.compare)
	return slices.CompactFunc(list, func(a, b Entry) bool { return a.compare(b) == 0 })
}

// FromWire returns the assignment that consists of the given tasks.
func FromWire(active, standby, warmup []kmsg.TaskIDs) Assignment {
	var list []Entry
	for role, tasks := range [...][]kmsg.TaskIDs{Active: active, Standby: standby, Warmup: warmup} {
		for _, t := range tasks {
			for _, p := range t.Partitions {
				list = append(list, Entry{ID: ID{t.SubtopologyID, p}, Role: Role(role)})
			}
		}
	}
	return NewAssignment(list)
}

// Wire returns the tasks that have a role, grouped by subtopology. The result is never nil.
func (a Assignment) Wire(role Role) []kmsg.TaskIDs {
	out := []kmsg.TaskIDs{}
	for _, e := range a {
		if e.Role != role {
			continue
		}
		if len(out) == 0 || out[len(out)-1].SubtopologyID != e.Subtopology {
			out = append(out, kmsg.TaskIDs{SubtopologyID: e.Subtopology})
		}
		last := &out[len(out)-1]
		last.Partitions = append(last.Partitions, e.Partition)
	}
	return out
}

// Find returns the entry of a task. If the task has several roles, Active comes first.
func (a Assignment) Find(t ID) (Entry, bool) {
	i, ok := slices.BinarySearchFunc(a, t, func(e Entry, t ID) int { return e.ID.Compare(t) })
	if !ok {
		return Entry{}, false
	}
	return a[i], true
}

// Contains reports whether the assignment has the task of e in the role of e.
func (a Assignment) Contains(e Entry) bool {
	_, ok := slices.BinarySearchFunc(a, e, Entry.compare)
	return ok
}

// ContainsAny reports whether the assignment contains at least one entry of b.
func (a Assignment) ContainsAny(b Assignment) bool { return slices.ContainsFunc(b, a.Contains) }

// ContainsAll reports whether the assignment contains every entry of b.
func (a Assignment) ContainsAll(b Assignment) bool {
	return !slices.ContainsFunc(b, func(e Entry) bool { return !a.Contains(e) })
}

// Equal reports whether both assignments have the same entries.
func (a Assignment) Equal(b Assignment) bool { return slices.Equal(a, b) }
