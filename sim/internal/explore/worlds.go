package explore

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
)

// abc returns all brokers.
func abc() []int { return []int{0, 1, 2} }

// Small returns the worlds that can be searched completely within seconds. Continuous integration
// uses them.
func Small() []World {
	return []World{
		{Name: "small: two values", Appends: 2, Crashes: 1, Elections: 1},
		{Name: "small: three members", ISR: abc(), Appends: 1, Crashes: 2, Elections: 2},
		{Name: "small: os", ISR: abc(), Durability: kafka.DurabilityOS, Appends: 1, Crashes: 2, Elections: 2},
		{Name: "small: rot", Appends: 1, Crashes: 1, Elections: 1, Rots: 1, Torn: true},
		{Name: "small: another disk", Appends: 1, Crashes: 1, Elections: 1, Replaced: 1},
		{Name: "small: a message held back", Appends: 1, Elections: 1, Held: 1},
		{Name: "small: shrinking", Appends: 1, Lags: 1, Elections: 1, Alters: 1},
		{Name: "small: deletion", Appends: 1, Deletes: 1, Fences: 1, Elections: 1, Alters: 1, SlowLogStart: true},
		{Name: "small: min.insync.replicas", Appends: 1, Operator: 1, MinISRs: []int{1}, Fences: 1, Elections: 1},
		{Name: "small: a replica moves", Order: []int{0, 1}, MoveTo: []int{1, 2}, Appends: 1, Crashes: 1, Replaced: 1, Operator: 1, Elections: 2, Alters: 1},
		{Name: "small: unclean", Unclean: true, Appends: 1, Fences: 2, Elections: 3},
		{Name: "small: half broken", ISR: abc(), Appends: 1, Reported: 1, Elections: 1, Alters: 1},
		{Name: "small: a stream", Order: []int{0, 1}, Streams: true, SlowWrites: true, Reports: true, Appends: 2, Held: 1, Failures: 1},
		{Name: "small: Kafka's controller", Mixed: true, Durability: kafka.DurabilityOS, Appends: 1, Crashes: 2,
			Elections: 2, Alters: 1},
		joining(),
	}
}

// joining returns a world in which a follower leaves and rejoins the ISR during appends, and the
// high watermark waits for it. The leader can commit alone, because otherwise it would wait in any
// case.
func joining() World {
	return World{Name: "small: joining during appends", Arrivals: true, Order: []int{0, 1}, MinISR: 1,
		Appends: 2, Crashes: 1, Lags: 1, Fences: 1, Elections: 1, Alters: 1}
}

// Full returns all worlds.
func Full() []World {
	return slices.Concat(Small(), Model(), Large())
}

// Model returns worlds with the same faults and budgets as the abstract model in which the contract
// was designed.
func Model() []World {
	return []World{
		{Name: "two members, two crashes, rot", Appends: 1, Crashes: 2, Elections: 1, Fences: 1, Alters: 1, Rots: 1, Torn: true, Hints: true},
		{Name: "two members, two elections, another disk", Appends: 1, Crashes: 1, Elections: 2, Fences: 1, Alters: 1, Replaced: 1,
			Reports: true, Marks: true, Torn: true, Hints: true},
		{Name: "two values, two crashes, rot", Appends: 2, Crashes: 2, Elections: 2, Rots: 1, Torn: true, Hints: true},
		{Name: "three members, os, joining", ISR: abc(), Durability: kafka.DurabilityOS, Appends: 1, Crashes: 2, Elections: 2, Fences: 1, Alters: 1,
			Torn: true, Hints: true},
		{Name: "three members, two crashes, a message held back", ISR: abc(), Appends: 1, Crashes: 2, Elections: 2, Held: 1, Torn: true, Hints: true},
		{Name: "three members, three crashes, rot, another disk", ISR: abc(), Appends: 1, Crashes: 3, Elections: 1, Rots: 1, Replaced: 1,
			Torn: true, Hints: true},
		{Name: "a message held back", Appends: 1, Crashes: 1, Elections: 1, Fences: 1, Alters: 1, Held: 1, Torn: true, Hints: true},
		{Name: "three members, rot, joining", ISR: abc(), Appends: 1, Crashes: 2, Elections: 2, Fences: 1, Alters: 1, Rots: 1, Torn: true, Hints: true},
		{Name: "min.insync.replicas 1", MinISR: 1, Appends: 1, Crashes: 2, Elections: 2, Fences: 2, Alters: 2, Torn: true, Hints: true},
		{Name: "two values, two crashes, rot, joining", Appends: 2, Crashes: 2, Elections: 2, Fences: 1, Alters: 1, Rots: 1, Torn: true, Hints: true},
	}
}

// Large returns larger worlds, and worlds with events that the abstract model does not have.
func Large() []World {
	return []World{
		{Name: "shrinking", Appends: 1, Crashes: 1, Lags: 1, Fences: 1, Elections: 2, Alters: 2},
		{Name: "shrinking, messages held back", Appends: 1, Crashes: 1, Lags: 1, Fences: 1, Elections: 2, Alters: 2, Held: 2},
		{Name: "slow truncation", Appends: 2, Crashes: 2, Fences: 1, Elections: 3, Alters: 1, SlowCut: true, Hints: true},
		{Name: "deletions", Appends: 2, Crashes: 1, Deletes: 1, Fences: 1, Elections: 2, Alters: 1, SlowLogStart: true},
		{Name: "acks=all", AcksAll: true, Appends: 2, Crashes: 1, Fences: 1, Elections: 2, Alters: 1, Lags: 1},
		{Name: "min.insync.replicas", Appends: 1, Operator: 1, MinISRs: []int{1}, Fences: 2, Elections: 2},
		{Name: "settings", Appends: 1, Crashes: 1, Operator: 2, MinISRs: []int{1, 2, 3}, Fences: 2, Elections: 3, Alters: 1},
		{Name: "unclean elections", Unclean: true, Appends: 2, Crashes: 1, Fences: 2, Elections: 4, Alters: 1, Operator: 1},
		{Name: "a replica moves", Order: []int{0, 1}, MoveTo: []int{1, 2}, Appends: 1, Crashes: 1, Replaced: 1, Fences: 1, Operator: 1, Elections: 3, Alters: 2,
			Torn: true},
		{Name: "broken links and slow disks", ISR: abc(), Appends: 1, Reported: 2, Lags: 1, Elections: 2, Alters: 1},
		{Name: "a broken link and a crash", ISR: abc(), Appends: 1, Reported: 1, Crashes: 1, Elections: 2, Alters: 1, Torn: true},
		{Name: "streams and full disks", Order: []int{0, 1}, Streams: true, SlowWrites: true, Reports: true, Appends: 3, Held: 1, Failures: 2},
		{Name: "streams and elections", Order: []int{0, 1}, MinISR: 1, Streams: true, SlowWrites: true, Reports: true, Appends: 2, Held: 1, Crashes: 1,
			Elections: 2, Alters: 1},
		{Name: "Kafka's controller, another disk", Mixed: true, Appends: 1, Crashes: 2, Replaced: 1, Elections: 2,
			Alters: 1},
		{Name: "Kafka's controller and brokers", Mixed: true, KafkaPeers: true, Durability: kafka.DurabilityOS,
			Clean:   true,
			Appends: 1, Crashes: 2, Elections: 2, Alters: 1},
		{Name: "Kafka's controller, messages held back", Mixed: true, Durability: kafka.DurabilityOS,
			Appends: 1, Lags: 1, Elections: 1, Alters: 2, Held: 1},
		{Name: "three values", Appends: 3, Crashes: 2, Elections: 2},
		{Name: "clean stops, os", ISR: abc(), Durability: kafka.DurabilityOS, Clean: true, Appends: 2, Crashes: 2, Elections: 3, Fences: 1},
		{Name: "three elections, rot", Appends: 1, Crashes: 3, Elections: 3, Fences: 1, Alters: 1, Rots: 1, Torn: true},
		{Name: "three elections, os", ISR: abc(), Durability: kafka.DurabilityOS, Appends: 2, Crashes: 2, Elections: 3, Fences: 1, Alters: 1, Torn: true},
		{Name: "three elections, messages held back", ISR: abc(), Appends: 1, Crashes: 2, Elections: 3, Fences: 1, Held: 2},
	}
}
