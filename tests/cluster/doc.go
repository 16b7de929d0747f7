// Package cluster tests a cluster of three real processes. The tests kill, stop and pause nodes
// under load. They record the clients' operations as a history and verify it with the simulator's
// checkers. TestPowerLoss instead cuts the power of real file systems, and checks a ledger after each loss.
package cluster
