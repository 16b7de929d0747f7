// Package invariant provides assertions that stay enabled in production. They check cheap
// conditions whose failure means a bug in Moldau. A violation panics, and only the top level of the
// process recovers, to log it and exit. Invalid input must cause an error, never a violation.
package invariant

import "fmt"

// Violation is the value that a failed Check panics with.
type Violation struct{ Text string }

func (v Violation) Error() string { return "invariant violated: " + v.Text }

// Check panics with a Violation if holds is false. The arguments are always evaluated, so keep them
// cheap.
func Check(holds bool, format string, args ...any) {
	if !holds {
		fail(format, args)
	}
}

// Unreachable panics with a Violation. Call it where control must never arrive.
func Unreachable(format string, args ...any) { fail("unreachable: "+format, args) }

//go:noinline
func fail(format string, args []any) {
	panic(Violation{Text: fmt.Sprintf(format, args...)})
}
