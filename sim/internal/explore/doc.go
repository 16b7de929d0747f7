// Package explore is a model checker for replication. It visits every reachable state of a small
// world of replicas and checks the replication contract in each state.
//
// A world is one partition on three brokers. It consists of the production state machines of
// broker/partition/replica and broker/cluster/controller, a model of a disk that loses unsynced data, and a budget
// for each kind of fault. The search is breadth-first, so a counterexample has the fewest possible
// steps. A mixed world has a model of Apache Kafka's controller instead.
//
// This package is not a simulation and has no runtime, sockets, files or scheduler. Package world
// provides those. docs/replication.md lists what the model omits.
//
// # State representation
//
// A state is a tuple of parts: the controller, each broker, the delayed messages, and the
// guarantees given so far. Each distinct part is interned by its full encoding, so a state is eight
// numbers. Two states are equal if those numbers are equal, and hash collisions cannot affect the
// result. Parts are immutable. A step clones a part, drives the clone and interns the result. The
// effect of a step on the parts that it depends on is an edge, and edges are cached. The state
// machines therefore run only for new combinations, and millions of states consist of thousands of
// parts.
//
// States with the same future are merged where that is cheap:
//   - Replicas receive only the metadata that they use (World.relevantRole).
//   - No time passes unless a follower is to lag, and followers fetch once more from their durable
//     end offset D (broker.settle), so that leaders hold the same state about them.
//   - Epochs are only compared, so they are renumbered. A broker epoch counts registrations, and
//     the partition epoch restarts with each leader epoch.
//   - A state covers another state that has the same parts and has spent more of the budgets.
//
// # Invariants
//
// Equal encodings imply equal futures: everything that affects behavior is in replica.AppendState
// or in the metadata records. One test compares random walks with and without the cache of
// outcomes. Another test compares the observable states of small worlds with those of worlds in
// which replicas receive all metadata.
//
// Every state is checked for recovery after healing, most of them through a successor state
// (worker.calm).
package explore
