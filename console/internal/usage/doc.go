// Package usage keeps one day of the traffic, latency, CPU time and memory of a cluster's brokers and
// services, and derives the console's charts from it (ADR 0125).
//
//	services ─ health reports ─► brokers ─ counters ─► Monitor ─► History ─► charts, marks, busiest
//
// Processes report totals. A History turns consecutive totals into rates, and stores them in frames that
// all processes share. When it is full, it averages adjacent frames, the oldest most often.
//
// This package makes no authorization decisions.
package usage
