package copier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/client/mirroring"
)

const (
	// The delay after an error doubles from backoffMin to backoffMax.
	backoffMin, backoffMax = 100 * time.Millisecond, time.Second
	// stoppedBackoff is the interval at which a stopped partition is checked.
	stoppedBackoff = 3 * time.Second
	// The size of a response adapts to the speed of the link within these limits.
	fetchBytesMin, fetchBytesFirst, fetchBytesMax = 64 << 10, 1 << 20, 32 << 20
	// buffersPerLink counts the response that arrives, the previous response, and the request that
	// carries its batches.
	buffersPerLink = 3
)

type assignment struct {
	Task
	progress *progress
}

// partition is the state of a partition in a link.
type partition struct {
	assignment
	cursor
	// ready reports that the cursor is valid. Otherwise the target is read again at retryAt.
	ready   bool
	retryAt clock.Mono
	backoff time.Duration
	// sourceEnd is the source's high watermark, or -1 before the first response.
	sourceEnd int64
	// followed is the log start offset that the target has, or has been asked to adopt.
	followed int64
	bytesMax int32

	inSession bool
	sent      position
}

// link copies the partitions of one lane that one source broker leads.
type link struct {
	mirroring.Link
	copier   *Copier
	clock    clock.Clock
	broker   int32
	assigned chan []assignment // holds the latest assignment until the link takes it

	partitions []*partition
	byName     map[key]*partition
	names      map[[16]byte]string // of the source topics
	session    session
	bytesMax   int32
	busy       bool
	backoff    time.Duration
	appending  *appends      // nil if no append is in progress
	checking   longlock.Lock // lets checkReplaced read one partition at a time
}

func newLink(c *Copier, lane mirroring.Link, broker int32) *link {
	return &link{Link: lane, copier: c, clock: c.cfg.Clock, broker: broker, assigned: make(chan []assignment, 1), bytesMax: fetchBytesFirst}
}

func (l *link) assign(list []assignment) {
	select {
	case <-l.assigned:
	default:
	}
	l.assigned <- list
}

func (l *link) run(ctx context.Context) {
	defer l.finishAppends()
	for ctx.Err() == nil {
		select {
		case list := <-l.assigned:
			l.adopt(list)
		default:
		}
		l.probe(ctx)
		req := l.session.request(l.partitions, l.bytesMax)
		if req == nil {
			l.idle(ctx)
			continue
		}
		began := l.clock.Mono()
		resp, err := req.RequestWith(ctx, l.Source.Client.Broker(int(l.broker)))
		took := l.clock.Mono().Sub(began)
		l.finishAppends()
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			l.fetchFailed(ctx, err, took)
			continue
		}
		l.backoff = 0
		l.session.responded(resp.SessionID)
		l.resize(l.handle(ctx, resp), took)
	}
}

// idle waits for an assignment, or until a partition may be due.
func (l *link) idle(ctx context.Context) {
	l.finishAppends()
	l.resize(0, 0)
	var due <-chan struct{}
	if len(l.partitions) > 0 {
		timer := l.clock.NewTimer(backoffMin)
		defer timer.Stop()
		due = timer.C()
	}
	select {
	case list := <-l.assigned:
		l.adopt(list)
	case <-due:
	case <-ctx.Done():
	}
}

// adopt replaces the link's partitions. It keeps the state of those that still have the same topics.
func (l *link) adopt(list []assignment) {
	old, kept := l.byName, 0
	l.partitions, l.byName, l.names = make([]*partition, len(list)), make(map[key]*partition, len(list)), map[[16]byte]string{}
	for i, a := range list {
		p := old[a.key()]
		if p != nil && p.progress == a.progress && p.Source.ID == a.Source.ID && p.Target.ID == a.Target.ID {
			kept++
		} else {
			p = &partition{bytesMax: fetchBytesMax}
		}
		if p.Source.Epoch != a.Source.Epoch || p.Target.Leader != a.Target.Leader {
			p.verify, p.retryAt = true, 0
		}
		p.assignment, p.compacted = a, a.Compacted
		l.partitions[i], l.byName[a.key()], l.names[a.Source.ID] = p, p, a.Source.Topic
	}
	if kept < len(old) {
		l.session.reset()
	}
}

// fetchFailed handles the failure of a whole request. The source may have restarted since its last response.
func (l *link) fetchFailed(ctx context.Context, err error, took time.Duration) {
	l.session.reset()
	expired := errors.Is(err, kerr.FetchSessionIDNotFound) || errors.Is(err, kerr.InvalidFetchSessionEpoch)
	err = fmt.Errorf("cannot fetch from source broker %d: %w", l.broker, err)
	l.copier.update(func() {
		for _, p := range l.partitions {
			if p.verify, p.sourceEnd = true, -1; !expired && ctx.Err() == nil {
				p.progress.fail(err)
			}
		}
	})
	l.resize(0, took)
	if l.backoff > 0 || !expired {
		l.Source.Client.ForceMetadataRefresh() // the broker may have another address
		l.copier.cfg.Outdated()
		l.clock.Sleep(max(l.backoff, backoffMin), ctx.Done())
	}
	l.backoff = retry.Between(backoffMin, backoffMax).Next(l.backoff)
}

// resize adapts the size of responses. A larger response hides the round trip, but it must arrive within
// the timeout and fit into the link's share of the memory.
func (l *link) resize(bytes int, took time.Duration) {
	cfg, busy := &l.copier.cfg, bytes >= int(l.bytesMax)/2
	if busy && !l.busy {
		l.copier.busy.Add(1)
	} else if l.busy && !busy {
		l.copier.busy.Add(-1)
	}
	size := int64(l.bytesMax)
	switch l.busy = busy; {
	case took > cfg.Timeout/2+mirroring.FetchWaitMs*time.Millisecond:
		size /= 2
	case busy && took < cfg.Timeout/8:
		size *= 4
	case !busy && size > fetchBytesFirst: // an idle link must not keep a share that it had alone
		size = max(fetchBytesFirst, size/2, 4*int64(bytes))
	}
	l.bytesMax = int32(max(fetchBytesMin, min(size, fetchBytesMax, cfg.BufferBytes/buffersPerLink/max(l.copier.busy.Load(), 1))))
}

// handle starts the appends for a response, and returns the size of its batches.
func (l *link) handle(ctx context.Context, resp *kmsg.FetchResponse) (bytes int) {
	var lost []*partition
	work := &appends{}
	for _, t := range resp.Topics {
		if t.Topic == "" {
			t.Topic = l.names[t.TopicID]
		}
		for i := range t.Partitions {
			fetched := &t.Partitions[i]
			bytes += len(fetched.RecordBatches)
			p := l.byName[key{t.Topic, fetched.Partition}]
			if p == nil || !p.ready || !p.inSession {
				continue
			}
			switch err := kerr.ErrorForCode(fetched.ErrorCode); {
			case errors.Is(err, kerr.OffsetOutOfRange), err == nil && fetched.DivergingEpoch.EndOffset < 0 && fetched.HighWatermark < p.next:
				lost = append(lost, p)
			case err != nil:
				l.fail(p, fmt.Errorf("cannot fetch from source broker %d: %w", l.broker, err))
			default:
				l.take(ctx, p, fetched, work)
			}
		}
	}
	l.locate(ctx, lost)
	l.observe(work)
	l.startAppends(ctx, work)
	return bytes
}

// take adds the batches of one partition to work.
func (l *link) take(ctx context.Context, p *partition, fetched *kmsg.FetchResponseTopicPartition, work *appends) {
	if end := fetched.DivergingEpoch.EndOffset; end >= 0 {
		if err := p.diverged(end); err != nil {
			l.fail(p, err)
		}
		return
	}
	from, last := p.next, p.last
	out, err := p.take(fetched)
	if p.sourceEnd = fetched.HighWatermark; err != nil {
		l.fail(p, err)
		return
	}
	doubt := out.match.Doubt(p.Target, from-1)
	if doubt != "" {
		l.copier.update(func() { p.progress.doubt = cmp.Or(p.progress.doubt, doubt) })
	}
	if out.unconfirmed {
		l.checkReplaced(ctx, p.assignment, last)
	}
	if out.consumed > 0 { // do not fetch more than one append can take
		p.bytesMax = int32(max(out.consumed, fetchBytesFirst))
	}
	if out.batches > 0 {
		work.add(p, out.data)
	}
	if out.cleaned && p.compacted && from > 0 {
		l.checkTombstones(p, from)
	}
}

// checkTombstones warns if the source has been ahead for so long that its cleaner may have removed
// tombstones or transaction markers that the target needs.
func (l *link) checkTombstones(p *partition, from int64) {
	now := l.clock.Mono()
	l.copier.update(func() {
		if now.Sub(p.progress.synced) > p.DeleteRetention && p.progress.doubt == "" {
			p.progress.doubt = fmt.Sprintf("partition %s lagged for longer than delete.retention.ms and may have missed tombstones after offset %d: run moldau mirror verify", p.Target, from)
		}
	})
}

// observe records the source's ends after a response, and adds the log start offsets that have moved to work.
func (l *link) observe(work *appends) {
	now := l.clock.Mono()
	l.copier.update(func() {
		for _, p := range l.partitions {
			if !p.ready || !p.inSession || p.sourceEnd < 0 {
				continue
			}
			p.progress.fetched(now, p.sourceEnd)
			if p.next != p.progress.targetEnd || p.overlaps() || p.next < p.start {
				continue // the append, or a later response, shows whether the partition follows
			}
			if p.progress.err, p.backoff = nil, 0; p.followed < min(p.start, p.next) {
				work.add(p, nil)
			}
		}
	})
}

// locate reads the source's offsets of partitions whose fetch offsets are outside its log.
func (l *link) locate(ctx context.Context, lost []*partition) {
	if len(lost) == 0 {
		return
	}
	starts, ends := make([]*mirroring.Call, len(lost)), make([]*mirroring.Call, len(lost))
	for i, p := range lost {
		starts[i], ends[i] = &mirroring.Call{Ref: p.Source}, &mirroring.Call{Ref: p.Source}
	}
	l.Source.List(ctx, starts, mirroring.LogStart())
	l.Source.List(ctx, ends, mirroring.HighWatermark())
	for i, p := range lost {
		err, before := errors.Join(starts[i].Err, ends[i].Err), p.cursor
		if p.sourceEnd = -1; err != nil {
			err = fmt.Errorf("cannot list the offsets of source broker %d: %w", l.broker, err)
		} else if err = p.located(starts[i].End, ends[i].End); err == nil && p.cursor == before {
			err = fmt.Errorf("source broker %d does not serve offset %d", l.broker, p.offset())
		}
		if err != nil {
			l.fail(p, err)
		}
	}
}

// fail makes a partition start again from the target's log end offset after a delay.
func (l *link) fail(p *partition, err error) {
	stop := errors.As(err, new(stopError))
	p.backoff = retry.Between(backoffMin, backoffMax).Next(p.backoff)
	if stop {
		p.backoff = stoppedBackoff
	} else {
		l.copier.cfg.Outdated()
	}
	p.ready, p.retryAt = false, l.clock.Mono().Add(p.backoff)
	l.copier.update(func() {
		if p.progress.fail(err); stop && p.sourceEnd >= 0 {
			p.progress.sourceEnd = p.sourceEnd
		}
	})
}
