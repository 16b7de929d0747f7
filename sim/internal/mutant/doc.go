// Package mutant measures how many small mechanical changes to the broker the simulator and the
// package tests detect. ADR 0070 explains the design.
//
//	Load ─► Sample ─► Rewrite ─┬─ one guest ───────────────────► Search ─┬─► Journal ─► Report
//	                           └─ one test binary per package ─► Tests ──┘
//
// The rewritten source contains every sampled mutant behind a switch, so each binary is built once.
// The switch also reports when a run infects a mutant, which means that the mutant would have
// changed a value. Only runs that infect a mutant can catch it.
//
// Variants puts handwritten changes, the planted bugs, behind the same switch.
//
// This package does not modify the source files, and it does not know how a guest is built or
// checked. The host provides that.
package mutant
