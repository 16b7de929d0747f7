// Package harness executes a scenario. It defines what a scenario is, and knows none of them.
//
//	Scenario.Plan(Draw) ─► Plan: nodes, topics, clients, faults, script
//	Run: start ► topics ► clients + faults for the duration ► heal ► progress
//	     ► quiet ► final reads ► clean stop ► leftovers ► done line
//
// This package does not check results. The checkers run outside the guest, on the history that a
// run writes. A run only reports whether it could be executed (ErrBroken).
//
// All random choices of a plan come from the seed's streams.
package harness
