// Package uplink connects the broker role to the controllers. It follows the metadata log with
// Fetch requests, registers the broker, sends heartbeats, allocates producer ids and forwards admin
// requests. It always uses connections to the controller listener. Within one process these are
// in-process connections with the same frames, so there is no second code path.
//
// Each controller receives heartbeats on a separate connection. The controller that accepts them is
// the active one, and requests that wait for another controller are redirected to it.
//
// The Uplink owns the connections, the broker epoch and the producer id blocks. The metadata image
// is in package metaimage.
//
// Invariants:
//   - The published image only moves forward.
//   - A producer id is issued at most once in the cluster's lifetime. A block is never reused after
//     a restart.
//   - Requests carry only the broker epoch of the current registration.
package uplink
