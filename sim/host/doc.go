// Command host runs the simulator. It builds the guest (sim/guest) for an engine (sim/internal/engine) and
// runs it once per seed and scenario. It checks the history of each run with package
// linearizability, and saves the files that are needed to read and replay a failure.
//
//	seeds × scenarios ─► engine.Run ─► stdout of the guest ─┬─ hash of all of it
//	                                                        ├─ history ─► checkers
//	                                                        └─ trace ──► text and a timeline, for people
//
// The commands are run, ci, determinism, hunt, compare, coverage, scenarios, plants, regressions,
// mutants and explore. A run is reported in one line:
//
//	seed=7 scenario=mixed virtual=60s events=12345 faults=17 ops=890 acked=801 trace=<16 hex> verdict=ok
//
// With -shrink, the host searches for a smaller run with the same violation (sim/internal/shrink).
// Without seeds, hunt runs the plans that sim/internal/search proposes.
//
// The exit status is 1 after a violation, and 2 after a broken run or a usage error. A run is
// broken if it is inconclusive: the guest crashed, hung or exceeded a budget, the checkers timed
// out, or two runs of one seed differed.
//
// Package linearizability alone defines which histories are correct. The only persistent state is
// the files in the -out directory, and the stored regressions in sim/corpus.
package main
