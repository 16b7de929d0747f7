// Package regex matches regular expressions in Java's syntax.
//
// A pattern runs on Go's regexp package, in linear time, wherever that gives Java's result. Other
// patterns, such as those with lookaround or back references, run on a backtracking engine with a
// time limit. A search that exceeds the limit returns ErrTimeout.
package regex
