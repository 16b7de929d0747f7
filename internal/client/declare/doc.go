// Package declare brings a Kafka cluster, its Schema Registry and its Connect workers to the state that
// resources describe. It works with any cluster that supports the Kafka protocol.
//
// [Prepare] reads the current state and computes a [Plan]. The comparison is a pure function of the
// desired and the observed state. Prepare then lets the cluster validate the plan, so that an invalid
// resource is reported before anything changes. [Execute] runs the plan. [Export] returns the current
// state as resources.
//
// The package stores nothing outside the objects that it manages. The settings of a declared object
// follow its resource, and whole objects are deleted only within the [Scope] that the caller prunes
// (ADR 0059). Plans and errors contain no secrets.
package declare
