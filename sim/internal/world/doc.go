// Package world implements the simulated hosts. Each node runs the real broker on a simulated
// clock, network and disk. A caller can start, kill, power off, pause and stop a node, and restart
// it with different settings.
//
//	World ── Fabric (net/simnet), Atlas, Marks, true time
//	  └─ Node (one host: clock, address, disk, settings; outlives its processes)
//	       └─ incarnation (one process: fence, Broker) ── ended ─► the next process
//
// This package does not decide when faults happen and has no clients. See sim/internal/fault and
// sim/internal/harness.
//
// All actions on a node go through its fence and its simulated devices. Nothing calls into a
// crashed incarnation. A process that exits on its own, for example after its metadata disk fails,
// stays down until a caller restarts it.
//
// A process must leave nothing behind. All of its goroutines carry a label. Ten seconds after the
// process ends, the world reports any remaining goroutines to the checkers. The world keeps no
// reference to the process's memory.
//
// Each Node has one mutex, which is never held during a call into a broker.
package world
