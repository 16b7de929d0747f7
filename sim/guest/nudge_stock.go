//go:build !moldau_sim

package main

// nudge does nothing without the simulator's runtime, whose schedule no seed determines.
func nudge(int) {}
