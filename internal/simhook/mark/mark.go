//go:build !moldau_sim

// Package mark names rare states of the broker, so that a seed sweep can report the states that no
// seed reached. In production, a mark is an empty inlined function.
package mark

// Hit marks a rare state. The name must be a string literal of the form "area.state", because the
// simulator reads the list of marks from the source.
func Hit(name string) {}

// Observe adds a function that the simulator's build calls for every hit.
func Observe(func(name, process string)) {}

// Attribute names the process to which the calling goroutine belongs.
func Attribute(process string) {}
