// Package cuts is a model checker for the backup protocol (ADR 0043). It visits every reachable
// state of three small models:
//
//   - Hold checks that a cut is a state that the cluster could have had.
//   - Compaction checks that the copy of a compacted log has the right value for every key.
//   - Deletion checks that no kept cut loses an object.
//
// Each model accepts a Bug, which removes one rule. The tests require a counterexample for each.
//
// The models contain no production code. The scenario "backup" runs the implementation.
package cuts
