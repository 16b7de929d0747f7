package logdir

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// Cleaned is a segment that the cleaner is writing to replace others: see Exchange. Its files have Kafka's suffix
// .cleaned, and recovery removes such files.
type Cleaned struct {
	p        *Partition
	base     int64
	file     vfs.File
	scanner  *seglog.Scanner
	index    []byte
	times    []byte
	aborted  []byte
	unsynced int64
	expires  bool // it omits expired tombstones or markers
}

const (
	// cleanedSyncBytes is the number of bytes written between two syncs if the file does not
	// support WriteBack. More dirty bytes make producers wait longer for their own syncs.
	cleanedSyncBytes = 4 << 20
)

// Create starts the segment that will replace the view's segment at index first, and possibly later
// segments.
func (v *CleanView) Create(first int, indexInterval int64) (*Cleaned, error) {
	p, base := v.p, v.Segments[first].Base
	c := &Cleaned{p: p, base: base, scanner: seglog.NewScanner(seglog.ScanConfig{Next: base, IndexInterval: indexInterval})}
	info := seglog.EmptySegment(base, v.Segments[first].Created)
	if err := c.scanner.Begin(info); err != nil {
		return nil, err
	}
	f, err := p.d.files.Create(c.name(seglog.LogSuffix))
	if err != nil {
		return nil, fmt.Errorf("clean %s-%d: %w", p.topic, p.id.Partition, err)
	}
	c.file = f
	return c, nil
}

func (c *Cleaned) name(suffix string) string {
	return c.p.path() + "/" + seglog.FileName(c.base, suffix) + seglog.CleanedSuffix
}

// Append adds whole batches to the segment, and their aborted transactions to its index.
func (c *Cleaned) Append(b []byte, aborted []seglog.AbortedTxn) error {
	at := c.scanner.Segment().Size
	for rest := b; len(rest) > 0; {
		s, n, err := c.addBatch(rest)
		if err != nil { // the cleaner's output is not a valid log
			return fmt.Errorf("clean %s-%d: %w", c.p.topic, c.p.id.Partition, err)
		}
		if s.HasIndex {
			c.index = seglog.AppendIndexEntry(c.index, c.base, s.Index)
		}
		if s.HasTime {
			c.times = seglog.AppendTimeEntry(c.times, c.base, s.Time)
		}
		rest = rest[n:]
	}
	for _, x := range aborted {
		c.aborted = seglog.AppendTxnEntry(c.aborted, x)
	}
	if _, err := c.file.WriteAt(b, at); err != nil {
		return err
	}
	if w, ok := c.file.(vfs.WriterBack); ok {
		return w.WriteBack(at, int64(len(b)))
	}
	if c.unsynced += int64(len(b)); c.unsynced < bound.Of[int64]("cleaner.sync-bytes", cleanedSyncBytes, 1, 2048) {
		return nil
	}
	c.unsynced = 0
	return c.file.Sync() // rebuildable: nothing depends on the file until the exchange
}

// addBatch validates and accounts for the first batch of b. Its checksum has just been verified or
// computed.
func (c *Cleaned) addBatch(b []byte) (s seglog.Scanned, n int, err error) {
	h, b, _, err := batch.Next(b)
	if err != nil {
		return s, 0, err
	}
	d, err := seglog.ReadBatch(&h, b)
	if err == nil {
		s, err = c.scanner.Batch(&d)
	}
	return s, len(b), err
}

// Size returns the number of bytes written.
func (c *Cleaned) Size() int64 { return c.scanner.Segment().Size }

// Next returns the offset after the last batch.
func (c *Cleaned) Next() int64 { return c.scanner.Next() }

// finish writes the indexes and makes all files durable.
func (c *Cleaned) finish() (seglog.Segment, error) {
	info := c.scanner.Segment()
	if info.MaxTimestamp > info.IndexedTimestamp { // as at a roll
		c.times = seglog.AppendTimeEntry(c.times, c.base, seglog.TimeEntry{Timestamp: info.MaxTimestamp, Offset: info.MaxTimestampOffset})
		info.IndexedTimestamp = info.MaxTimestamp
		info.TimeEntries++
	}
	d := c.p.d
	err := d.disk.Sync(c.file, durable.PromiseCleaned) // P1: after the exchange the retained records exist only here
	err = cmp.Or(err, c.file.Close())
	c.file = nil
	if err == nil {
		// This sync guarantees that the last rename of an earlier exchange is durable. Otherwise recovery
		// would repeat that exchange with the incomplete indexes of this segment.
		err = d.disk.SyncDir(c.p.path(), durable.PromiseCleaned)
	}
	for suffix, b := range map[string][]byte{seglog.IndexSuffix: c.index, seglog.TimeIndexSuffix: c.times, seglog.TxnIndexSuffix: c.aborted} { //det:ok separate files
		// A transaction index that has lost all its entries is replaced by an empty file, so that recovery can
		// repeat the steps of the exchange.
		if err == nil && (len(b) > 0 || suffix != seglog.TxnIndexSuffix || c.hadTransactions()) {
			err = c.write(suffix, b)
		}
	}
	return info, err
}

func (c *Cleaned) hadTransactions() bool {
	_, err := c.p.d.cfg.FS.Stat(c.p.path() + "/" + seglog.FileName(c.base, seglog.TxnIndexSuffix))
	return err == nil
}

func (c *Cleaned) write(suffix string, b []byte) error {
	f, err := c.p.d.files.Create(c.name(suffix))
	if err != nil {
		return err
	}
	if len(b) > 0 {
		_, err = f.WriteAt(b, 0)
	}
	if err == nil {
		err = c.p.d.disk.Sync(f, durable.PromiseCleaned) // P1: readers must still learn which transactions were aborted
	}
	return cmp.Or(err, f.Close())
}

// Abandon removes the files written so far.
func (c *Cleaned) Abandon() error {
	var err error
	if c.file != nil {
		err = c.file.Close()
		c.file = nil
	}
	for _, suffix := range seglog.SegmentSuffixes() {
		err = errors.Join(err, durable.IgnoreMissing(c.p.d.cfg.FS.Remove(c.name(suffix))))
	}
	return err
}
