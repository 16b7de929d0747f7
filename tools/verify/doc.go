// Command verify implements `make verify`. It runs the checks that are too slow for continuous
// integration, and prints the result and the duration of each step.
//
// A step is named AREA/KIND, such as broker/race, and has one log in out/verify. It consists of
// commands: one for each package, fuzz target or planted bug. A command that passes completely is
// recorded with a hash of the source tree, and a later run on the same tree does not repeat it.
//
// A skipped test is reported as "not run", unless .ci/skips lists its reason. The exit status is 0 if
// everything passed, 1 if a step failed, 2 if the run could not start, and 3 if the run is incomplete.
package main
