package recovery

import (
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
)

// takeCheckpointStart raises the log start offset to that in Kafka's checkpoint. The checkpoint has no
// checksum, so it deletes records only if the leader epoch file agrees. Kafka and a clean shutdown both
// move the first entry of that file to the log start offset.
func (p *partition) takeCheckpointStart() {
	start := p.Starts[p.PartitionName]
	isLogStart := func(it journal.Item) bool { return it.Kind == journal.ItemLogStart }
	if start <= p.start || slices.ContainsFunc(p.Journal.Items[p.id], isLogStart) { // the journal is newer
		return
	}
	first := slices.IndexFunc(p.files, func(f File) bool { return f.Size > 0 })
	confirmed := len(p.hadEpoch) > 0 && p.hadEpoch[0].Offset == start
	deletesNothing := first >= 0 && start <= p.files[first].Base
	// A restore from a backup leaves neither marks nor epochs, and an empty log has no segment that shows its start.
	isOnlySource := p.NoMarks && (len(p.hadEpoch) == 0 || first < 0)
	switch {
	case confirmed, deletesNothing, isOnlySource:
		p.start = start
		return
	case p.NoMarks: // nothing else records that the earlier segments were deleted
		p.start = p.files[first].Base
	}
	p.Events.Emit(startIgnored{Dir: p.Dir, Topic: p.Topic, Partition: p.Partition, Checkpoint: start, Start: p.start})
}
