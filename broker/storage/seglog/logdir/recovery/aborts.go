package recovery

import (
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// rebuildAborts rebuilds a log's transaction indexes from its batches, once, if the marks come from
// a release whose truncations left stale index entries. Such an index becomes unreadable when the
// marker is written again, and nothing else checks the indexes of closed segments. A log that
// cannot be read up to the resume point keeps its indexes and is not truncated for that reason.
func (p *partition) rebuildAborts() error {
	has := func(f File) bool {
		_, ok := p.names[seglog.FileName(f.Base, seglog.TxnIndexSuffix)]
		return ok
	}
	if !p.OldAborts || p.resume == nil || !slices.ContainsFunc(p.files, has) { // without a resume point everything is scanned anyway
		return nil
	}
	dirty := slices.Clone(p.dirty)
	s := p.scanAborts()
	if s.scanner.Next() < p.resume.End {
		s = p.scanAborts() // the first read may have had a flipped bit
	}
	p.dirty = dirty // files that were only read need no sync
	if s.scanner.Next() < p.resume.End {
		return nil
	}
	for _, re := range s.rebuilt {
		if err := p.rebuildTxnIndex(&seglog.Segment{Base: re.base}, re); err != nil {
			return err
		}
		if file := seglog.FileName(re.base, seglog.TxnIndexSuffix); len(re.aborted) > 0 || p.names[file] > 0 {
			p.names[file] = int64(len(re.aborted)) * seglog.TxnEntryLen
		}
	}
	return nil
}

// scanAborts scans the log as far as it is readable.
func (p *partition) scanAborts() *scanned {
	first := p.files[0].Base
	s := &scanned{producers: seglog.NewProducerTable(0, p.producersAt(first))}
	s.producers.HighWatermark(p.resume.End) // no marker below it can be undone, so none has to be kept
	s.scanner = seglog.NewScanner(seglog.ScanConfig{
		Next: first, IndexInterval: indexIntervalDefault, Epochs: p.resume.Epochs, EpochsFrom: p.start, Producers: s.producers,
	})
	for _, f := range p.files {
		if done, err := p.scanSegment(s, f, seglog.EmptySegment(f.Base, p.Clock.Wall())); err != nil || done {
			break // a later read of that position will report the error
		}
	}
	return s
}
