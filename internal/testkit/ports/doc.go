// Package ports reserves loopback TCP ports for the servers of tests and benchmarks. A server that can
// listen on port 0, reports its address and never restarts does not need it.
//
// A reservation is a UDP socket with the same port number. It excludes the callers in all processes, does
// not block a TCP listener, and disappears with its process. The ports are below the ephemeral range, so
// that no outgoing connection takes a port while its server is down.
package ports
