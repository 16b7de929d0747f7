package recovery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// startExchanges continues a repair that was replacing several segments together. It returns the
// partition directory's files afterwards.
func (p *partition) startExchanges(infos []vfs.Info) ([]vfs.Info, error) {
	if !slices.ContainsFunc(infos, func(i vfs.Info) bool { return i.Name == seglog.ExchangeFile }) {
		return infos, nil
	}
	var bases []int64
	for _, info := range infos {
		name, cleaned := strings.CutSuffix(info.Name, seglog.CleanedSuffix)
		if base, suffix, ok := seglog.ParseFileName(name); cleaned && ok && suffix == seglog.LogSuffix {
			bases = append(bases, base)
		}
	}
	// After a kill the marker may not be durable yet. This sync guarantees that it is before any rename.
	if err := p.Disk.SyncDir(p.Path, durable.PromiseSwap); err != nil {
		return nil, err
	}
	if err := p.Disk.StartExchanges(p.Path, bases); err != nil {
		return nil, err
	}
	return p.Disk.FS.List(p.Path)
}

// endExchanges cleans up after an interrupted cleaner. It finishes an exchange that had started and
// removes partially written segments. It reports whether it changed anything.
func (p *partition) endExchanges(infos []vfs.Info) (changed bool, err error) {
	for _, info := range infos {
		name, swap := strings.CutSuffix(info.Name, seglog.SwapSuffix)
		base, suffix, ok := seglog.ParseFileName(name)
		if !swap || !ok || suffix != seglog.LogSuffix {
			continue
		}
		changed = true
		if err := p.endExchange(infos, base, info); err != nil {
			return changed, err
		}
	}
	for _, info := range infos {
		if name, cleaned := strings.CutSuffix(info.Name, seglog.CleanedSuffix); cleaned {
			if _, _, ok := seglog.ParseFileName(name); ok {
				changed = true
				if err := durable.IgnoreMissing(p.Disk.FS.Remove(p.Path + "/" + info.Name)); err != nil {
					return changed, err
				}
			}
		}
	}
	return changed, nil
}

// endExchange finishes the exchange of the segment at base, whose new .log is swap. If the batches
// in swap are not contiguous up to its end, the file is corrupt, and the old segments are kept if
// they still exist.
func (p *partition) endExchange(infos []vfs.Info, base int64, swap vfs.Info) error {
	next, err := p.EndOf(p.Path+"/"+swap.Name, base, swap.Size)
	if err != nil {
		return err
	}
	before := seglog.FileName(base, seglog.LogSuffix)
	if next < 0 && slices.ContainsFunc(infos, func(i vfs.Info) bool { return i.Name == before }) {
		if err := p.Disk.FS.Remove(p.Path + "/" + swap.Name); err != nil {
			return err
		}
		return p.Disk.SyncDir(p.Path, durable.PromiseSwapped)
	}
	var gone []int64
	for _, info := range infos {
		if b, suffix, ok := seglog.ParseFileName(info.Name); ok && suffix == seglog.LogSuffix && b > base && b < next {
			gone = append(gone, b)
		}
	}
	// After a kill the name of swap may not be durable yet, and swap is about to become the only copy.
	if err := p.Disk.SyncDir(p.Path, durable.PromiseSwap); err != nil {
		return err
	}
	p.entriesChanged = true
	return p.Disk.FinishExchange(p.Path, base, gone)
}

// exchanged updates the resume point for closed segments that the cleaner has exchanged since the
// marks were written. It reads each such segment once. The segment is valid if its batches lead
// without a gap to the base offset of the next segment, which is never true of a torn segment. It
// reports whether all of them are valid.
func (p *partition) exchanged() bool {
	x := p.resume
	active := *x.Last()
	files := p.from(0)
	files = files[:len(files)-len(p.from(active.Base))]
	var closed []seglog.Segment
	for i, f := range files {
		next := active.Base
		if i+1 < len(files) {
			next = files[i+1].Base
		}
		if next <= p.start {
			continue // deleted
		}
		k := slices.IndexFunc(x.Segments, func(s seglog.Segment) bool { return s.Base == f.Base })
		if k >= 0 && f.Size == x.Segments[k].Size && x.Segments[k+1].Base == next {
			closed = append(closed, x.Segments[k])
			continue
		}
		info, ok := p.reread(f, next)
		if !ok {
			return false
		}
		closed = append(closed, info)
	}
	first := active.Base
	if known := p.closedOf(x); len(known) > 0 {
		first = known[0].Base
	}
	if slices.Concat(closed, []seglog.Segment{active})[0].Base > first {
		return false // the first segment is missing
	}
	p.resume = &journal.Resume{End: x.End, Segments: append(closed, active), Epochs: x.Epochs, Producers: x.Producers}
	return true
}

// reread describes a closed segment from its batches, if they lead from its base offset to the
// offset next.
func (p *partition) reread(f File, next int64) (seglog.Segment, bool) {
	s := &scanned{scanner: seglog.NewScanner(seglog.ScanConfig{Next: f.Base, IndexInterval: indexIntervalDefault, Epochs: p.resume.Epochs, EpochsFrom: p.start})}
	done, err := p.scanSegment(s, f, seglog.EmptySegment(f.Base, p.Clock.Wall()))
	if p.readErr = cmp.Or(p.readErr, err); err != nil || done || s.cut != nil || s.scanner.Next() != next {
		return seglog.Segment{}, false
	}
	seg := s.scanner.Segment()
	s.rebuilt[0].next = next // keep the cleaner's durable indexes, the only record of which transactions were aborted
	if err := p.rebuildIndex(&seg, s.rebuilt[0], false); err != nil {
		p.readErr = cmp.Or(p.readErr, err)
		return seg, false
	}
	return seg, true
}
