// Package balance plans the moves of replicas and leaders that balance a cluster. [Compute] is a
// pure function from the state and load of a cluster to a [Plan]. Package clusterload collects its
// input, and package executor runs its output.
//
// # Goals
//
// The hard goals are [Drain], [Racks] and [Capacity]. A plan never creates a violation of a hard
// goal, and explains each violation that it cannot remove.
//
// Each soft goal defines a band around the even share of a broker. The penalty of a broker grows
// with the square of its distance from the band, and is zero inside it. The planner makes only moves
// that lower the total penalty, so it stops when all brokers have entered their bands.
//
// # Search
//
// One pass has these steps:
//
//  1. Move the replicas that violate a hard goal, largest first (hard.go).
//  2. Even out disks, inbound traffic, replicas and topics by moving replicas (placement.go).
//  3. Even out leaders and outbound traffic by changing leaders. Move data for these goals only if
//     no leader change helps (leaders.go).
//  4. On a small cluster, improve the result by branch and bound (exact.go).
//
// A pass depends only on the assignment that it starts from. Compute repeats passes until one
// changes nothing, so a plan for the result of a plan is empty.
package balance
