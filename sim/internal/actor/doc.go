// Package actor has what all clients of a simulated run share: their environment, connections,
// metadata, batches and fetches, and the writers of the history. Package sim/internal/workload describes the
// rules that every client follows.
package actor
