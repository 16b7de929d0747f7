package recovery

import (
	"cmp"
	"errors"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
)

// group decides which logs are synced now and which have their tails committed, and creates the
// blocks for those commits.
func (r *run) group(left []Leftover) (now []Leftover, groups [][]Leftover, err error) {
	// Half of the journal stays free for new appends.
	blocks := max(1, int(r.cfg.BlocksMax)/2)
	now, groups = split(left, r.cfg.BlockBytes, blocks)
	for r.blocks < len(groups) {
		if err := r.cfg.Worker.AddBlock(); err != nil { // without space, more files are synced now
			now, groups = split(left, r.cfg.BlockBytes, r.blocks)
			return now, groups, durable.IgnoreGoneOrFull(err)
		}
		r.blocks++
	}
	return now, groups, nil
}

// split packs the tails into at most blocks groups, each of which fits one block. It returns the
// other logs in now.
func split(left []Leftover, blockBytes int64, blocks int) (now []Leftover, groups [][]Leftover) {
	room := int64(0)
	for _, l := range left {
		cost := int64(journal.MarkItemLen)
		if l.Tail.Size > 0 {
			cost += l.Tail.Size + journal.EntryHeadLen + journal.ListEntryLen + journal.OffsetItemLen
		}
		switch {
		case l.Changed || l.Unknown || l.Tail.Split || cost > blockBytes-journal.HeadLen:
			now = append(now, l)
			continue
		case cost > room && len(groups) == blocks:
			now = append(now, l)
			continue
		case cost > room:
			groups = append(groups, nil)
			room = blockBytes - journal.HeadLen
		}
		room -= cost
		groups[len(groups)-1] = append(groups[len(groups)-1], l)
	}
	return now, groups
}

// commitTails writes the tails of a group into the journal, with a new mark for each log that has grown.
// If the disk has no space for that, it syncs the logs.
func (r *run) commitTails(left []Leftover) error {
	tails := make([]TailCommit, len(left))
	err := durable.Parallel(len(left), r.cfg.Lanes, func(i int) (err error) {
		l := &left[i]
		tails[i] = TailCommit{ID: l.ID, End: l.End, Grown: l.End > l.Marked}
		tails[i].Bytes, err = r.readTail(l)
		return err
	})
	if err != nil {
		return err
	}
	r.sequence, err = r.cfg.Worker.CommitTails(tails)
	if errors.Is(err, journal.ErrFull) {
		return r.syncLeft(left)
	}
	return err
}

// readTail reads a tail and rewrites it. It returns nil for an empty tail.
func (r *run) readTail(l *Leftover) (_ *journal.Entry, err error) {
	t := &l.Tail
	if t.Size == 0 {
		return nil, nil
	}
	f, err := r.Disk.FS.Open(l.Path + "/" + seglog.FileName(t.Segment, seglog.LogSuffix))
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	data := make([]byte, t.Size)
	if err := durable.ReadTwice(f, data, make([]byte, len(data)), t.Position); err != nil {
		return nil, err
	}
	if err := r.Disk.Overwrite(f, [][]byte{data}, t.Position); err != nil { // see rewriteTail
		return nil, err
	}
	return &journal.Entry{Segment: t.Segment, Position: t.Position, First: t.First, Last: l.End - 1, Data: buffer.Own(data)}, nil
}
