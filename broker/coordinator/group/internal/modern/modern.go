// Package modern contains what the three heartbeat protocols have in common: consumer groups
// (KIP-848), share groups (KIP-932) and streams groups (KIP-1071).
//
// Each protocol has three kinds of epochs. The group epoch advances when the members, their
// subscriptions or the subscribed topics change. The target assignment has the group epoch for
// which it was computed. A member's epoch advances to the target's epoch when the member has
// reconciled its assignment with the target.
package modern

import (
	"maps"
	"slices"
)

// Special member epochs in a heartbeat.
const (
	EpochJoin        = 0
	EpochLeave       = -1
	EpochLeaveStatic = -2 // a static member leaves and intends to return
)

// EpochInitial is the group epoch and the target assignment epoch of a new group.
const EpochInitial = 1

// SortedKeys returns the keys of m in ascending order.
func SortedKeys[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m)) //det:ok sorted
}
