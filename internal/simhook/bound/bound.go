//go:build !moldau_sim

// Package bound lets the simulator replace the broker's bounds and the initial values of its
// counters. A simulated run is too short to fill a buffer or to exhaust a counter of production
// size. In production, each function is inlined and returns the production value.
//
// Names must be string literals of the form "area.bound", because tests read them from the source.
package bound

// Of returns value, which bounds a size or a count. The simulator may choose a value between least
// and most instead, and keeps that value on all nodes for the whole run. The code must be correct
// and must make progress with each of these values.
func Of[T Integer](name string, value, least, most T) T { return value }

// Raise returns value, which is the value of a counter. The simulator may choose a minimum at or
// slightly below one of the edges, and keeps that minimum on all nodes for the whole run.
func Raise[T Integer](name string, value T, edges ...T) T { return value }

// Set installs the simulator's choices.
func Set(Chooser) {}
