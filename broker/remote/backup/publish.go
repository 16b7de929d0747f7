package backup

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/remote/backup/restore"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// missingMax is the maximum number of partitions that a partial cut lists by name.
const missingMax = 100

// base is the newest committed cut, which the next cut continues.
type base struct {
	state catalog.State
	// version is the next version of the state's entry, and sequence is the next cut's number.
	version, sequence int64

	logs  map[kafka.TopicPartition]catalog.Log
	stale map[kafka.TopicPartition]bool
	// drafts holds the extents of earlier attempts at the next cut, so a long upload resumes.
	drafts map[kafka.TopicPartition][]catalog.Extent
	pages  catalog.Pages
	sealed bool // the metadata pages are encrypted

	points    []backupapi.Point // those in the store
	expiredAt clock.Mono        // when the next cut advances state.Oldest
}

func (b *base) setLogs(logs []catalog.Log) {
	b.logs, b.stale = make(map[kafka.TopicPartition]catalog.Log, len(logs)), map[kafka.TopicPartition]bool{}
	b.drafts = map[kafka.TopicPartition][]catalog.Extent{}
	for _, l := range logs {
		if b.logs[l.ID] = l; l.Stale {
			b.stale[l.ID] = true
		}
	}
}

// listPoints reads the restore points of a base from the store.
func (s *Service) listPoints(b *base) error {
	points, err := s.archive.Points(s.ctx)
	if err != nil {
		return err
	}
	b.points = points
	s.update(func(v *view) { v.setPoints(points) })
	return nil
}

// loadBase reads the cut that an image names. If that cut is lost, the next cut is a full copy.
func (s *Service) loadBase(img *metaimage.Image) (b *base, lost bool, err error) {
	b = &base{version: img.NextEntry(catalog.EntryState, nil).Version}
	b.setLogs(nil)
	b.state, err = catalog.StateOf(img)
	if err == nil {
		err = s.listPoints(b)
	}
	if err != nil {
		return nil, false, err
	}
	b.sequence = b.state.Newest.Sequence + 1
	if n := len(b.points); n > 0 && b.points[n-1].Sequence >= b.sequence {
		// Older metadata was put back. Its leader epochs may be used again, so no extent is valid.
		b.sequence = b.points[n-1].Sequence + 1
		b.state.Resumed = b.sequence
		return b, false, nil
	}
	if b.state.Newest.Sequence == 0 {
		return b, false, nil
	}
	var logs []catalog.Log
	cut, err := s.archive.OpenAt(s.ctx, b.state.Head)
	if err == nil {
		logs, err = cut.ReadLogs(s.ctx)
	}
	lost = archive.Damaged(err)
	if lost {
		s.cfg.Events.Emit(Failed{Err: fmt.Errorf("the newest backup is damaged, so all logs are uploaded again: %w", err)})
	} else if err != nil {
		return nil, false, err
	}
	b.setLogs(logs)
	return b, lost, nil
}

// publish performs step 5 of a cut. problem is the reason why a log is stale.
func (c *coordinator) publish(x *instant, logs []catalog.Log, problem error) error {
	s, b := c.s, c.base
	head := catalog.Head{Point: backupapi.Point{Sequence: b.sequence, TimeMs: x.timeMs}}
	missing := 0
	for i := range logs {
		if logs[i].Stale {
			if missing++; missing <= missingMax {
				head.Missing = append(head.Missing, partitionName(x.img, logs[i].ID))
			}
		}
	}
	head.Point.Partial = missing > 0
	damaged, err := c.checkCut(x.img, logs)
	if err != nil {
		return err
	}
	at, pages, err := c.writeIndex(&head, x.img, logs)
	if err != nil {
		return err
	}
	state := catalog.State{Newest: head.Point, Head: at, Whole: b.state.Whole, Oldest: c.oldestKept(), Resumed: b.state.Resumed}
	if !head.Point.Partial {
		state.Whole = head.Point
	}
	if _, err := s.commit(metarecord.Entry{Key: catalog.EntryState, Version: b.version, Value: catalog.Encode(state)}, requestTimeout); err != nil {
		return err
	}
	b.state, b.version, b.sequence, b.pages, c.full = state, b.version+1, b.sequence+1, pages, false
	b.setLogs(logs)
	point := head.Point
	if damaged {
		point.Damaged = true
		err = s.archive.Mark(s.ctx, backupapi.Range{From: point.Sequence, To: point.Sequence})
	}
	if err != nil {
		return err
	}
	// The point is written last, so that only committed cuts can be restored.
	if err := s.archive.Put(s.ctx, head.Point.Name(s.archive.Cluster), catalog.Encode(at)); err != nil {
		return err
	}
	// No verification covers an expired point. After a failure, expire deletes it and reports errors.
	_ = s.deletePoints(b.points, state.Oldest)
	b.points = append(slices.DeleteFunc(b.points, func(p backupapi.Point) bool { return p.Sequence < state.Oldest.Sequence }), point)
	s.update(func(v *view) { v.setPoints(b.points); v.missing = head.Missing })
	if head.Point.Partial {
		return partialError{missing, problem}
	}
	return nil
}

// checkCut reports whether the next cut needs a lost piece, which only the tier or a stale log can
// cause. Unless the cut continues an undamaged restore point, it verifies the tiered objects.
func (c *coordinator) checkCut(img *metaimage.Image, logs []catalog.Log) (damaged bool, err error) {
	b, d := c.base, damageOf(img)
	continues := !c.full && len(b.logs) > 0 && len(b.points) > 0 && !b.points[len(b.points)-1].Damaged
	if continues && d.Point == 0 {
		return false, nil
	}
	parts, err := restore.Partitions(img, logs, func(kafka.TopicPartition) bool { return true })
	if err == nil && d.Point != 0 {
		damaged, err = c.s.needs(parts, &d)
	}
	if err != nil || damaged || continues {
		return damaged, err
	}
	return c.s.verifyTiered(parts, b.sequence)
}

// partialError is the outcome of a cut that was published without some partitions.
type partialError struct {
	partitions int
	cause      error
}

func (e partialError) Error() string {
	return fmt.Sprintf("the backup does not cover %d partitions: %v", e.partitions, e.cause)
}

// writeIndex stores the new pages and the head. It returns the place of the head and all pages.
func (c *coordinator) writeIndex(head *catalog.Head, img *metaimage.Image, logs []catalog.Log) (at catalog.Ref, pages catalog.Pages, err error) {
	s, b := c.s, c.base
	if sealed := s.cfg.Keys.Active(); sealed != b.sealed || c.full {
		b.pages, b.sealed = nil, sealed
	}
	index := catalog.Index{Object: catalog.NewObject(b.sequence, s.cfg.Entropy), Before: b.pages, After: catalog.Pages{}}
	content, err := catalog.EncodeImage(img)
	if err != nil {
		return at, nil, err
	}
	if head.Metadata, err = index.Add(content, s.cfg.Keys.SealBlob); err != nil {
		return at, nil, err
	}
	content = content[:0]
	for i := range logs {
		content = catalog.AppendLog(content, &logs[i])
	}
	if head.Logs, err = index.Add(content, nil); err != nil {
		return at, nil, err
	}
	at = index.Append(catalog.Encode(head))
	// The newest image has every key that has sealed a page.
	if err := keyring.Publish(s.ctx, s.archive.Retrying(), s.archive.Cluster, s.cfg.Metadata.Load()); err != nil {
		return at, nil, err
	}
	return at, index.After, s.archive.Put(s.ctx, index.Object.Name(s.archive.Cluster), index.Data)
}

// oldestKept applies the retention to the published points, at most once per expiryInterval.
func (c *coordinator) oldestKept() backupapi.Point {
	s, b := c.s, c.base
	now, skewed := s.wall()
	if len(b.points) == 0 || skewed || s.cfg.Clock.Mono() < b.expiredAt {
		return b.state.Oldest
	}
	pinned, err := s.archive.Pinned(s.ctx, now)
	if err != nil {
		s.cfg.Events.Emit(ExpiryFailed{Err: err})
		return b.state.Oldest
	}
	_, restoring := unfinishedRestores(s.cfg.Metadata.Load())
	if restoring > 0 && (pinned == 0 || restoring < pinned) {
		pinned = restoring
	}
	b.expiredAt = s.cfg.Clock.Mono().Add(s.expiryInterval())
	oldest := catalog.OldestKept(b.points, b.state.Oldest, now-s.rules().policy.RetentionMs, now, pinned)
	if oldest != b.state.Oldest {
		s.cfg.Events.Emit(Expiring{Oldest: oldest.Sequence})
	}
	return oldest
}

// expiryInterval returns the interval at which expired cuts are deleted. Each deletion lists the
// objects of the oldest kept cut.
func (s *Service) expiryInterval() time.Duration {
	const longestMs = 10 * 60 * 1000
	return time.Duration(min(s.rules().policy.RetentionMs/4, longestMs)) * time.Millisecond
}

// partitionsOf yields all partitions of an image in a fixed order.
func partitionsOf(img *metaimage.Image) iter.Seq2[kafka.TopicPartition, *metaimage.Partition] {
	return func(yield func(kafka.TopicPartition, *metaimage.Partition) bool) {
		for _, t := range img.Topics() {
			for index, p := range t.Partitions() {
				if !yield(kafka.TopicPartition{Topic: t.ID, Partition: index}, p) {
					return
				}
			}
		}
	}
}

func partitionName(img *metaimage.Image, id kafka.TopicPartition) string {
	return fmt.Sprintf("%s-%d", img.Topic(id.Topic).Name, id.Partition)
}
