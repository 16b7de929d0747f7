// Package compare runs the same loads alternately against Moldau and Apache Kafka and summarizes
// the results.
//
//	round 1:  moldau (os)  kafka          moldau (sync)
//	round 2:  kafka        moldau (sync)  moldau (os)
//	...
//
// A Layout selects other systems, such as the default settings or an earlier build.
//
// All servers are warmed up with the same loads, and a cluster is paused while another is measured.
// Ratios are computed within a
// round, and the median ratio is reported. If other processes use too much CPU during a run, the
// run is retried a few times and then discarded. If too few rounds remain, the table shows "host
// too busy" instead of a number.
package compare
