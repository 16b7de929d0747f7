// Package prober measures a broker's surroundings: which peers it can reach, whether it is cut off from
// the cluster, and how fast its disks and its network are. Heartbeats carry the results to the controller.
//
// A probe is one request on a new connection, because an old connection can outlive a firewall rule.
// Package peerhealth decides when to probe and what the results mean. One goroutine drives those
// state machines, and each probe runs on its own.
package prober
