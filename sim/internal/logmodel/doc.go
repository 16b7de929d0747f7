// Package logmodel simulates the storage engine without the rest of the broker, and compares it with a
// model. A restart then costs a millisecond instead of seconds, so one run crashes hundreds of times.
//
// An episode plays the replicas of a few logs. It sends random operations through seglog.Log to real
// log directories on a file system in memory. The model is the list of appended batches (history.go).
// The segment files must match that list (files.go), and each query must match a scan of those files
// (reads.go). In most episodes, busy logs keep their newest bytes in memory (tails.go).
//
// Faults aim at call stacks that the run has rarely hit (disk.go), so that a rare error path gets as
// many faults as a common one. After a crash, recovery must find everything that was acknowledged
// (recover.go). Copies of the disk also get the damage that the documentation covers (damage.go).
package logmodel
