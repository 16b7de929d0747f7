package api

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/consumerread"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
)

// This file reads the records for a consumer's fetch.

// read opens the byte ranges, within the limits of the request. awaited is the memory that the fetch already
// holds. read returns the memory without which the response stays empty, or 0.
func (c *fetchCall) read(awaited int) (needed int) {
	budget := c.h.responseBudget(c.req.maxBytes)
	c.log = consumerLog{c: c, memory: fetchClaim{claim: c.claim, held: awaited}}
	if c.h.cfg.Keys.InUse() {
		budget.left = min(budget.left, c.log.memory.allowance())
	}
	for i := range c.parts {
		p := &c.parts[i]
		if (p.isLocal() || p.isRemote()) && !budget.full() {
			c.readPartition(p, &budget)
			c.excuseUpload(p)
		}
	}
	c.claim.Hold(c.log.memory.used)
	if budget.empty {
		needed = c.log.memory.needed
	}
	c.log = consumerLog{}
	return needed
}

// excuseUpload empties the response for a partition whose segment was removed during the read because it
// is in the object store. The next fetch reads it there, so the consumer need not look for another leader.
func (c *fetchCall) excuseUpload(p *fetchPartition) {
	if p.code != kafka.ErrNotLeaderOrFollower {
		return
	}
	state := c.h.newestImage().Partition(p.handle.ID)
	if state == nil || state.Root == nil || p.offset < state.Root.Start || p.offset >= state.Root.End {
		return
	}
	if p.extent != nil {
		p.extent.Release()
	}
	p.extent = nil
	p.abort = nil
	p.code = kafka.ErrNone
}

func (p *fetchPartition) isLocal() bool {
	return p.code == kafka.ErrNone && p.handle != nil && p.result.Available > 0
}

// readPartition sets the extent and the aborted transactions of a partition, or its error.
func (c *fetchCall) readPartition(p *fetchPartition, budget *responseBudget) {
	c.log.p = p
	c.log.prepared = p.offset
	root, progress := c.resume(p)
	plan := p.plan(budget)
	var resp consumerread.Response
	var err error
	if p.isRemote() { // the next record may be on disk
		plan.UpTo = c.upperBound(p)
		c.log.prepared = max(p.offset, progress.SkippedTo)
		plan.Start = seglog.Unknown()
		plan.End = seglog.Unknown()
	}
	if c.req.exact {
		resp, err = consumerread.ReadExact(&c.log, plan)
	} else {
		fetch := consumerread.Fetch{Version: c.req.Version, LogStart: p.result.LogStart, Progress: progress}
		if p.isRemote() {
			fetch.FinalTo = root.End
		}
		resp, err = consumerread.Read(&c.log, plan, fetch, &c.h.fetchMemory)
		if resp.Extent == nil && root != nil && resp.Progress != progress {
			c.h.cfg.Tier.Reader().NoteProgress(root, p.offset, resp.Progress)
		}
	}
	if err != nil && !errors.Is(err, errNoMemory) {
		p.code = readError(err)
	}
	if resp.Extent == nil {
		return
	}
	built := resp.Extent.InMemory() && resp.Extent.Unsealed() == nil // by consumerread, without Unseal
	if built && !c.log.memory.take(int(resp.Extent.Len)) {
		resp.Extent.Release()
		return
	}
	p.extent = resp.Extent
	budget.left -= int(p.extent.Len)
	budget.empty = false
	if p.inTier(resp.From) {
		c.log.tierBytes += int(p.extent.Len)
	}
	if p.result.Aborted && resp.From < resp.To {
		p.listAborted(resp.From, resp.To)
	}
}

// listAborted lists the aborted transactions that overlap the offsets in [from, to).
func (p *fetchPartition) listAborted(from, to int64) {
	list := p.extent.Aborted()
	if !p.inTier(from) {
		var err error
		list, err = p.handle.Partition().AbortedTransactions(from, to)
		if err != nil {
			p.code = readError(err)
			return
		}
	}
	for _, t := range list {
		if t.FirstOffset < to {
			p.abort = append(p.abort, abortedTransaction{t.ProducerID, t.FirstOffset})
		}
	}
	// The indexes are in the order of the markers, but KafkaJS examines only the first remaining entry.
	slices.SortStableFunc(p.abort, func(a, b abortedTransaction) int { return cmp.Compare(a.firstOffset, b.firstOffset) })
}

// inTier reports whether the fetch reads an offset from the object store.
func (p *fetchPartition) inTier(offset int64) bool {
	return p.result.Remote != nil && offset < p.result.Remote.End
}

// consumerLog implements consumerread.Log for the partitions of one fetch, one after the other.
type consumerLog struct {
	c         *fetchCall
	p         *fetchPartition
	memory    fetchClaim
	prepared  int64      // the offset for which gather has waited
	tierBytes int        // size of the tiered records in the response so far
	deadline  clock.Mono // for loads from the object store; 0 until the first is needed
}

// Read implements consumerread.Log.
func (l *consumerLog) Read(plan seglog.ReadPlan) (*extent, error) {
	p := l.p
	if p.inTier(plan.From) {
		return l.readTier(p.result.Remote, plan)
	}
	ext, err := p.handle.Read(plan)
	if plan.From >= p.offset || !errors.Is(err, logdir.ErrOutOfRange) {
		return ext, err
	}
	// The fetch offset is on disk, but the last records before it are not.
	state := l.c.h.newestImage().Partition(p.handle.ID)
	if state == nil || state.Root == nil || plan.From < state.Root.Start || plan.From >= state.Root.End {
		return nil, err
	}
	return l.readTier(state.Root, plan)
}

func (l *consumerLog) readTier(root *metarecord.Root, plan seglog.ReadPlan) (*extent, error) {
	reader := l.c.h.cfg.Tier.Reader()
	plan.UpTo = min(plan.UpTo, root.End)
	plan.MaxBytes = min(plan.MaxBytes, min(reader.ResponseBytesMax(), l.memory.allowance())-l.tierBytes)
	if plan.From == l.prepared {
		return reader.Read(root, plan), nil
	}
	ext, err := reader.ReadWithin(root, plan, l.loadWait())
	if err != nil {
		return nil, errTierRead
	}
	return ext, nil
}

// loadWait returns how long a read may wait for the object store. A slow store must not delay other
// partitions' records. The load then continues in the background, and a later fetch uses it.
func (l *consumerLog) loadWait() time.Duration {
	for i := range l.c.parts {
		p := &l.c.parts[i]
		if p != l.p && (p.extent != nil || p.isLocal()) {
			return 0
		}
	}
	cfg := &l.c.h.cfg
	now := cfg.Clock.Mono()
	if l.deadline == 0 {
		l.deadline = now.Add(cfg.Tier.Settings().FetchWait)
	}
	return l.deadline.Sub(now)
}

// Unseal implements consumerread.Log. It charges the memory of an extent that is not sent from a file, and
// copies tiered records, so that a stalled client holds nothing in the tier cache.
func (l *consumerLog) Unseal(ext *extent, plan seglog.ReadPlan) error {
	h, copied := l.c.h, ext.Unsealed()
	sealed := h.cfg.Keys.InUse()
	inMemory := sealed || copied != nil || ext.InMemory()
	if inMemory && !l.memory.take(max(cap(copied), buffer.ClassSize(int(ext.Len)))) {
		return errNoMemory
	}
	if !sealed && copied == nil && ext.InMemory() {
		b := h.fetchMemory.Borrow(int(ext.Len))[:ext.Len]
		_, _ = ext.File.ReadAt(b, ext.Off) // a read from memory cannot fail
		ext.Replace(b, h.fetchMemory.Return)
	}
	return l.p.handle.Unseal(ext, plan)
}

// WithBody implements consumerread.Log.
func (l *consumerLog) WithBody(h batch.Header, raw []byte, use func(body []byte) error) error {
	return l.c.h.unpack.withBody(h, raw, use)
}
