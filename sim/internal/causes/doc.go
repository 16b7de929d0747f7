// Package causes checks that each error that a simulated client receives has a cause.
//
// A Log collects the evidence of a run: every request and response, the time and the place of each
// effect of a fault, each node's metadata and events, the offsets and producers of each replica, and the
// groups of each coordinator. At the end of the run, Log.Check finds every error code at any depth of a
// response, and every timeout, closed connection and failed connection attempt. It looks each up
// in the table in rules.go.
//
//   - An error without a row for its code and API is the violation "no-rule".
//   - An error for which no cause of its rows holds is the violation "no-cause".
//
// The check does not depend on the client's reaction. A client that resets its offset, rejoins or gets a
// new producer ID therefore hides nothing.
//
// A cause shows that an error was possible, not that it was necessary. Other checkers verify the state
// that a cause relies on, such as the log start offset, the producers and the elections.
package causes
