// Command verify implements `make verify`. It runs the checks that are too slow for continuous
// integration, and prints the result and the duration of each step.
//
// A step is named AREA/KIND, such as broker/race, and has one log in out/verify. steps.go and outside.go
// define the steps. budget.go divides each step into parts, and determines which steps run concurrently.
// A commit selects one part of each step, and -full runs all parts.
//
// A step consists of commands, each of which has a time limit. A command that passes completely is
// recorded with a hash of the source tree, and a later run on the same tree does not repeat it. The
// latest result of each step is also kept for the sample, so a report includes the runs before a fix.
//
// A skipped test is reported as "not run", unless .ci/skips lists its reason. The exit status is 0 if
// everything passed, 1 if a step failed, 2 if the run could not start, and 3 if the run is incomplete.
package main
