package truth

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/sim/internal/records"
)

// This file compares restore points with the history.

// RestorePoint is the contents of a restore point.
type RestorePoint struct {
	Name string
	// TimeMs is the time at which the backup began, by the clock of one node.
	TimeMs int64
	Whole  bool
	Logs   []SavedLog
}

// SavedLog is a partition in a restore point. It has the offsets from Start to End-1, and the object store has
// the earlier offsets of a tiered log.
type SavedLog struct {
	TopicID    [16]byte
	Index      int32
	Start, End int64
	// Stale is set if the log is from an earlier restore point.
	Stale   bool
	Batches []*records.Batch
}

// commit is a rise of a partition's high watermark.
type commit struct {
	prefix
	serial int64 // of the latest batch of any partition
	number int   // counts the rises of all partitions
}

// noteRise records a rise of the high watermark.
func (p *partition) noteRise(hw prefix) {
	p.ledger.riseCount++
	p.rises = append(p.rises, commit{hw, p.ledger.serial, p.ledger.riseCount})
}

// BackupStarted records the start of a backup whose restore point would have a time. A clock may show a time twice.
func (l *Ledger) BackupStarted(timeMs int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := l.cfg.NowMs(); len(l.jumps) == 0 && timeMs > now {
		l.cfg.Report("wrong-restore-point", fmt.Sprintf("a backup that starts at %d has the time %d, although all clocks are correct", now, timeMs))
	}
	if _, known := l.backups[timeMs]; !known {
		l.backups[timeMs] = l.riseCount
	}
}

// CheckRestorePoint checks that each log of a restore point is a log that a leader had. Unless a log is stale, it must
// have all records that were committed before the backup began, or before any record of the point was appended.
func (l *Ledger) CheckRestorePoint(point *RestorePoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.checks["restore-points"]++
	saved, stale, newest := map[*partition]prefix{}, map[*partition]bool{}, int64(0)
	for _, p := range l.partitions {
		i := slices.IndexFunc(point.Logs, func(log SavedLog) bool { return log.TopicID == p.TopicID && log.Index == p.Index })
		if i < 0 {
			continue
		}
		log := &point.Logs[i]
		tip, why := p.tipOf(log)
		if why != "" {
			p.violation("wrong-restore-point", "the restore point %s %s", point.Name, why)
		}
		saved[p], stale[p] = prefix{tip, log.End}, log.Stale && !point.Whole
		if tip != nil && !log.Stale {
			newest = max(newest, tip.serial)
		}
	}
	rises, started := l.backups[point.TimeMs]
	if !started {
		l.cfg.Report("wrong-restore-point", fmt.Sprintf("no backup has started at the time of the restore point %s", point.Name))
	}
	for _, p := range l.partitions {
		due := p.committedBefore(newest, rises)
		if !stale[p] && !saved[p].covers(due) && p.unclean < 0 && !l.cfg.Deleted(p.TopicID) {
			p.violation("incomplete-restore-point", "the restore point %s ends at offset %d, but it must have the committed records below offset %d", point.Name, saved[p].end, due.end)
		}
	}
}

// tipOf returns the last batch of a saved log, which is nil for an empty log. why describes a difference from every
// log that a leader had.
func (p *partition) tipOf(log *SavedLog) (tip *batch, why string) {
	if log.Start > p.startMax && !p.tiered {
		return nil, fmt.Sprintf("starts at offset %d, but no leader has deleted records above offset %d", log.Start, p.startMax)
	}
	next := log.Start
	for _, h := range log.Batches {
		b := p.batches[position{h.LeaderEpoch, h.LastOffset() + 1}]
		switch {
		case h.LastOffset() < log.Start:
			continue
		case h.BaseOffset > next:
			return nil, fmt.Sprintf("has no batch at offset %d", next)
		case b == nil, b.crc != h.CRC && !p.cleaned(b) && h.Codec != sealedCodec: // the cleaner and a new key rewrite batches
			return nil, fmt.Sprintf("has a batch at offset %d in epoch %d that no leader has appended", h.BaseOffset, h.LeaderEpoch)
		case tip != nil && (b.end <= tip.end || b.at(tip.base) != nil && !b.has(tip)):
			return nil, fmt.Sprintf("has offset %d of epoch %d after offset %d of epoch %d, which that leader never had", h.BaseOffset, h.LeaderEpoch, tip.base, tip.branch.epoch)
		}
		tip, next = b, b.end
	}
	if next != log.End {
		return nil, fmt.Sprintf("has batches up to offset %d, but claims to end at %d", next, log.End)
	}
	return tip, ""
}

// committedBefore returns the records that were committed before the batch with a serial number was appended, or
// within the first rises.
func (p *partition) committedBefore(serial int64, rises int) prefix {
	for _, c := range slices.Backward(p.rises) {
		if c.serial < serial || c.number <= rises {
			return c.prefix
		}
	}
	return prefix{}
}
