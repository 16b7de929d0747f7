// Package due is a model of the work that a cluster without faults owes: retention, compaction, uploads,
// deletions, expiries, assignments and deliveries.
//
// The model is pure, and shares no code with the broker. Its input describes files, objects, the
// coordinators' logs and the clients' operations. Its output is a list of tasks. An Agenda follows those
// tasks over time, and reports the first that misses its deadline.
//
// The rules are those of the manual, and they are lower bounds: a broker may work sooner. Other checkers
// report work that is done too early. All times are in milliseconds. They are floating-point numbers, so
// that extreme settings do not overflow and an unlimited setting is infinite.
package due
