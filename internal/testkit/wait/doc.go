// Package wait polls for a condition in tests and benchmarks. Use it for state that sends no
// notification, such as that of another process.
//
// Every function checks the condition at least once, on the caller's goroutine. A timeout does not
// interrupt a check, so a check that can block needs its own limit.
package wait
