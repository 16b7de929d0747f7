package recovery

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
)

// makeMarks fills the new marks table with the found and the lost logs.
func (r *run) makeMarks() {
	t := &r.out.Marks
	t.Head = journal.MarksHead{Generation: r.Journal.Generation, Sequence: r.Journal.Sequence}
	if r.out.Unsynced != nil {
		t.Head.Sequence = r.Head.Sequence
	}
	found := make(map[kafka.TopicPartition]bool, len(r.out.Logs))
	for i := range r.out.Logs {
		l := &r.out.Logs[i]
		if l.Senseless != nil {
			continue
		}
		found[l.ID] = true
		e := entryOf(l, r.sequence)
		if l.State.Evidence.SyncedThrough == 0 && r.Unknown(e.Id) {
			e.Synced = 0 // until it is adopted: see logdir.Dir.MovedHere
		}
		t.Put(e, 0)
	}
	r.findLost(found)
}

// entryOf returns the marks entry of a recovered log that is entirely durable.
func entryOf(l *Log, sequence uint64) *journal.MarksEntry {
	st := &l.State
	return &journal.MarksEntry{Id: l.ID, Synced: st.End, Start: st.LogStart, AsOf: sequence, Resume: &journal.Resume{
		End: st.End, Segments: st.Segments, Epochs: st.Epochs, Producers: st.Producers,
	}}
}

// findLost records the logs that had synced records here, according to the marks or the journal,
// and that no longer have a directory. They keep their marks so that every later recovery reports
// them too, because the controller may not have learned of the loss yet.
func (r *run) findLost(found map[kafka.TopicPartition]bool) {
	r.out.Lost = map[kafka.TopicPartition]int64{}
	for id := range r.Marks { //det:ok builds a set
		if !found[id] {
			r.noteLost(id)
		}
	}
	for id := range r.Journal.Items { //det:ok builds a set
		if !found[id] {
			r.noteLost(id)
		}
	}
}

// noteLost records a log without a directory as lost if it had synced records.
func (r *run) noteLost(id kafka.TopicPartition) {
	if r.out.Lost[id] > 0 {
		return
	}
	e := journal.MarksEntry{Id: id, AsOf: r.Journal.Sequence}
	if m := r.Marks[id]; m != nil {
		e.Synced, e.Start = m.Synced, m.Start
	}
	for _, it := range r.Journal.Items[id] {
		switch it.Kind {
		case journal.ItemEntry: // no mark may have followed yet
			e.Synced = max(e.Synced, it.Last+1)
		case journal.ItemCut:
			e.Synced = min(e.Synced, it.Offset)
		case journal.ItemLogStart:
			e.Start = it.Offset
		case journal.ItemMark: // a deletion leaves a mark of 0
			e.Synced = it.Offset
		}
	}
	if e.Synced > 0 {
		r.out.Lost[id] = e.Synced
		r.out.Marks.Put(&e, 0)
	}
}
