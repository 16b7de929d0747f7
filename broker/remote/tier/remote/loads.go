package remote

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/yield"
)

const (
	// pendingMax is the maximum number of requested loads that have no memory yet.
	pendingMax = 4096
	// windowMax is the maximum number of blocks of one log that are read ahead.
	windowMax = 16
	// failureTime is how long the error of a load is returned before the load is tried again.
	failureTime = time.Second
)

// failure is the error of a load of the offsets in [start, end).
type failure struct {
	log        logID
	start, end int64
	err        error
	until      clock.Mono
}

// recentFailure returns the error with which a load of an offset has just failed, or nil. The caller
// holds the mutex.
func (r *Reader) recentFailure(at position, now clock.Mono) error {
	r.failures = slices.DeleteFunc(r.failures, func(f failure) bool { return f.until <= now })
	for _, f := range r.failures {
		if f.log == at.log && f.start <= at.offset && at.offset < f.end {
			return f.err
		}
	}
	return nil
}

// newBlock returns the block that contains an offset, without data. It blocks on the store.
func (r *Reader) newBlock(root *metarecord.Root, offset int64) (*block, error) {
	defer yield.Begin(yield.RemoteRead, root.TopicID, root.PartitionID).End()
	ref, index, err := r.cfg.Catalog.Locate(root, offset)
	if p := r.cfg.Image().Partition(root.ID()); errors.Is(err, object.ErrNotFound) && p != nil && p.Root != nil && p.Root.Sequence == root.Sequence {
		ref, index, err = r.cfg.Catalog.locateLater(root, offset, err)
	}
	if err != nil {
		return nil, err
	}
	first := index.Find(offset) / blockChunks * blockChunks
	b := &block{root: root, object: r.cfg.Catalog.FullName(root, ref.Name), chunks: slices.Clone(index.Chunks[first:min(first+blockChunks, len(index.Chunks))])}
	b.aborted = format.Overlapping(index.Aborted, b.start(), b.end())
	return b, nil
}

// locate finds the block of a requested offset and queues it.
func (r *Reader) locate(root *metarecord.Root, offset int64) {
	b, err := r.newBlock(root, offset)
	if err != nil {
		r.fail(root, offset, offset+1, err)
	}
	at, now := position{idOf(root), offset}, r.clock.Mono()
	r.mu.Lock()
	defer r.mu.Unlock()
	waiting := r.locating[at]
	delete(r.locating, at)
	if err != nil || r.blocks.find(at.log, offset) != nil {
		waiting.wake()
		return
	}
	b.demanded, b.waiters = true, *waiting
	r.blocks.add(b)
	r.blocks.queue = append(r.blocks.queue, b)
	r.startQueued(now)
}

// startQueued starts the loads for which there is memory. The caller holds the mutex.
func (r *Reader) startQueued(now clock.Mono) {
	for _, b := range r.blocks.admit(now) {
		go r.load(b)
	}
}

// load reads a block that has memory.
func (r *Reader) load(b *block) {
	defer yield.Begin(yield.RemoteRead, b.root.TopicID, b.root.PartitionID).End()
	if !r.pacer.Wait(r.clock, r.stop, b.size(), func() float64 { return float64(r.cfg.BytesPerSecond()) }) {
		return
	}
	data, err := r.cfg.Catalog.Chunks(b.object, b.chunks)
	if err != nil {
		r.fail(b.root, b.start(), b.end(), err)
	}
	now := r.clock.Mono()
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.blocks.remove(b)
		r.startQueued(now)
	} else {
		r.blocks.loaded(b, data, now)
	}
	b.waiters.wake()
}

// startAhead widens the window of a log that is read sequentially, and starts to fill it from the
// offset next on. The caller holds the mutex and has pinned a block of the log.
func (r *Reader) startAhead(root *metarecord.Root, next int64) {
	l := r.blocks.logs[idOf(root)]
	l.window = min(2*l.window+1, bound.Of("tier.read-ahead", windowMax, 1, 2))
	missing := l.window
	for b := r.blocks.find(idOf(root), next); b != nil && missing > 0; b = r.blocks.find(idOf(root), next) {
		next, missing = b.end(), missing-1
	}
	if missing > 0 && next < root.End && !l.readingAhead && len(r.blocks.queue) == 0 {
		l.readingAhead = true
		go r.readAhead(l, root, next, missing)
	}
}

// readAhead starts to load n blocks from an offset on, as far as memory permits. It leaves errors to
// the fetch that requests the offset.
func (r *Reader) readAhead(l *cachedLog, root *metarecord.Root, offset int64, n int) {
	for ; n > 0 && offset < root.End; n-- {
		b, err := r.newBlock(root, offset)
		if err != nil || !r.loadAhead(b) {
			break
		}
		offset = b.end()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	l.readingAhead = false
}

func (r *Reader) loadAhead(b *block) bool {
	at, now := position{idOf(b.root), b.start()}, r.clock.Mono()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.blocks.find(at.log, at.offset) != nil {
		return true
	}
	if r.recentFailure(at, now) != nil || !r.blocks.reserveAhead(b, now) {
		return false
	}
	r.blocks.add(b)
	go r.load(b)
	return true
}

// fail records the error of a load of the offsets in [start, end).
func (r *Reader) fail(root *metarecord.Root, start, end int64, err error) {
	if !r.report(root, start, err) {
		return
	}
	until := r.clock.Mono().Add(failureTime)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failures = append(r.failures[max(0, len(r.failures)-pendingMax):], failure{idOf(root), start, end, err, until})
}

// report reports the error of a read at an offset. It returns false if there is nothing to report,
// because the node is stopping or because the object may have been deleted with an outdated root.
func (r *Reader) report(root *metarecord.Root, offset int64, err error) bool {
	img := r.cfg.Image()
	p := img.Partition(root.ID())
	if p == nil || r.cfg.Catalog.client.Context.Err() != nil || errors.Is(err, object.ErrNotFound) && (p.Root == nil || p.Root.Sequence != root.Sequence) {
		return false
	}
	if Damaged(err) {
		r.Damaged.Add(1)
		err = WithRemedy(err, img.Topic(root.TopicID).Name, root.PartitionID)
	}
	r.cfg.Events.Emit(ReadFailed{Topic: img.Topic(root.TopicID).Name, Partition: root.PartitionID, Offset: offset, Err: err})
	return true
}

// ReadFailed reports that records could not be read from the object store.
type ReadFailed struct {
	Topic     string
	Partition int32
	Offset    int64
	Err       error
}

// Kind implements event.Event.
func (ReadFailed) Kind() string { return "tier-read-failed" }

// Level returns Error if an object is missing or corrupt, which no retry fixes.
func (e ReadFailed) Level() slog.Level {
	if Damaged(e.Err) {
		return slog.LevelError
	}
	return slog.LevelWarn
}

// Attrs implements event.Event.
func (e ReadFailed) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Int64("offset", e.Offset), slog.Any("error", e.Err)}
}

// Lasts implements event.Lasting. Consumers retry continuously.
func (e ReadFailed) Lasts() (string, bool) {
	if Damaged(e.Err) {
		return "tier object damaged: " + e.Topic, true
	}
	return "tier read failed", true
}
