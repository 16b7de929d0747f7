// Package tenancy tracks the tenants of a cluster and what they use (ADR 0039).
//
// A Set holds the tenants of one metadata image. Each broker has a Meter, which counts the local
// usage and decides on throttling. The broker sends its Report in a heartbeat, and the active
// controller responds with the sum of the other brokers' reports. Limits therefore apply to the
// whole cluster, with a delay of one round.
//
// The package has no clock and no locks. Callers pass the time and serialize their calls.
package tenancy
