package main

import (
	"path"
	"strings"

	"github.com/moldau/moldau/linearizability"
)

// panicChecker is the checker of the verdict that describes a panic.
const panicChecker = "no-panic"

// panicVerdict describes the panic in a guest's standard error, if there is one. The anomaly is the
// function that panicked. It identifies the panic across runs, whose messages may differ.
func panicVerdict(stderr string) (v linearizability.Verdict, ok bool) {
	_, rest, ok := strings.Cut("\n"+stderr, "\npanic: ")
	if !ok {
		return v, false
	}
	v = linearizability.Verdict{Status: linearizability.StatusViolation, Checker: panicChecker}
	v.Text, _, _ = strings.Cut(rest, "\n")
	_, stack, _ := strings.Cut(rest, "\ngoroutine ")
	stack, _, _ = strings.Cut(stack, "\n\n")
	for line := range strings.Lines(stack) {
		arguments := strings.LastIndex(line, "(")
		if arguments < 0 || !strings.HasSuffix(strings.TrimSpace(line), ")") {
			continue
		}
		function := path.Base(line[:arguments])
		if pkg, _, _ := strings.Cut(function, "."); pkg != "panic" && pkg != "runtime" && pkg != "invariant" {
			v.Anomaly = function
			break
		}
	}
	return v, true
}
