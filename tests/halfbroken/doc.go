// Package halfbroken tests that a cluster keeps writing while one of its hosts or zones is half broken.
//
// Each case starts a new cluster on test hosts, injects one fault, and leaves it in place. Probes time the writes of
// several clients, and a ledger checks that nothing is lost. The tests measure real time, so they run one at a time and
// need a machine that is otherwise idle. `make half-broken` runs them.
package halfbroken
