package replica

// Marks holds the values that a watcher compares to detect changes in a replica.
type Marks struct {
	LEO           int64
	HighWatermark int64
	LogStart      int64
	LeaderEpoch   int32
	Leader        int32 // -1 for none
	// Leading reports that this replica is the leader and is online.
	Leading bool
}

// Marks returns the current values.
func (r *Replica) Marks() Marks {
	return Marks{
		LEO: r.leo, HighWatermark: r.hw, LogStart: r.log.LogStart(),
		LeaderEpoch: r.role.LeaderEpoch, Leader: r.role.Leader, Leading: r.leading(),
	}
}
