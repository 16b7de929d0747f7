package logdir

import "github.com/moldau/moldau/broker/storage/seglog"

// Order is one operation from a replica's state machine, with its partition.
type Order struct {
	P  *Partition
	Op seglog.Op
}

// Completion is one result for the replica that was bound under Key.
type Completion struct {
	Key  uint64
	Done seglog.Done
}

// Sink receives completions. A shard posts them to its inbox. DiskDone is called from worker
// goroutines, must not block, and must not keep the slice. The completions of one replica
// arrive in order across all calls.
type Sink interface {
	DiskDone(completions []Completion)
}
