package copier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// call returns an operation on the partition's mirror topic.
func (p *partition) call(op mirrorapi.Op) *mirroring.Call {
	return &mirroring.Call{Ref: p.Target, Request: mirrorapi.Request{Op: op, State: mirrorapi.Following, Source: p.Token}}
}

// appends holds the appends for one fetch response.
type appends struct {
	calls []*mirroring.Call
	of    []appended
	took  time.Duration
	done  chan struct{}
}

// appended describes a partition after its append.
type appended struct {
	partition *partition
	progress  *progress
	epoch     int32
}

// add adds an append, which also passes on the source's log start offset. That offset is adopted only up
// to the end of the earlier appends, which are committed.
func (a *appends) add(p *partition, data []byte) {
	call := p.call(mirrorapi.OpAppend)
	if call.Records, call.Offset = data, p.start; len(data) == 0 {
		p.followed = min(p.start, p.next)
	}
	a.calls, a.of = append(a.calls, call), append(a.of, appended{p, p.progress, p.epoch})
}

// startAppends sends appends in the background.
func (l *link) startAppends(ctx context.Context, a *appends) {
	if len(a.calls) == 0 {
		return
	}
	l.appending, a.done = a, make(chan struct{})
	go func() {
		defer close(a.done)
		began := l.clock.Mono()
		l.Target.Apply(ctx, a.calls)
		a.took = l.clock.Mono().Sub(began)
		l.copier.update(func() {
			for i, call := range a.calls {
				if p := a.of[i].progress; call.Err == nil && len(call.Records) > 0 {
					l.copier.copied.Add(int64(len(call.Records)))
					p.appended(call.End, a.of[i].epoch)
					p.err = nil
				}
				call.Records = nil // frees the response
			}
		})
	}()
}

// finishAppends waits for the appends in progress, and handles their errors.
func (l *link) finishAppends() {
	a := l.appending
	if a == nil {
		return
	}
	<-a.done
	l.appending = nil
	for i, call := range a.calls {
		p := a.of[i].partition
		if call.Err != nil {
			l.targetFailed(p, call)
		} else {
			p.backoff, p.followed = 0, max(p.followed, call.Start)
		}
	}
	if a.took > l.copier.cfg.Timeout/2 {
		l.bytesMax = max(l.bytesMax/8, fetchBytesMin) // resize may multiply it by four
	}
}

func (l *link) targetFailed(p *partition, call *mirroring.Call) {
	if !errors.As(call.Err, new(*kerr.Error)) {
		l.Target.Client.ForceMetadataRefresh() // the broker may have another address
	}
	l.fail(p, fmt.Errorf("target broker %d: %w", call.Leader, call.Err))
}

// probe sets the cursors of the partitions that are due from the end of their mirror topics.
func (l *link) probe(ctx context.Context) {
	now := l.clock.Mono()
	var due []*partition
	var calls []*mirroring.Call
	for _, p := range l.partitions {
		if !p.ready && now >= p.retryAt {
			due, calls = append(due, p), append(calls, p.call(mirrorapi.OpEnd))
		}
	}
	if len(due) == 0 {
		return
	}
	l.Target.Apply(ctx, calls)
	l.readLastBatches(ctx, calls)
	for i, p := range due {
		call := calls[i]
		if call.Err != nil {
			l.targetFailed(p, call)
			continue
		}
		p.cursor = cursor{next: call.End, last: call.Batch, hasLast: call.End > call.Start, verify: true, epoch: -1, compacted: p.Compacted}
		p.ready, p.followed, p.sourceEnd, p.sent.offset = true, call.Start, -1, -1
		l.copier.update(func() {
			if p.progress.targetEnd == call.End {
				p.epoch = p.progress.epoch
			}
			p.progress.appended(call.End, p.epoch)
		})
		if p.inSession { // a session does not repeat a high watermark
			l.session.reset()
		}
	}
}

// readLastBatches sets the Batch of the successful calls whose logs are not empty.
func (l *link) readLastBatches(ctx context.Context, calls []*mirroring.Call) {
	calls = slices.DeleteFunc(slices.Clone(calls), func(call *mirroring.Call) bool { return call.Err != nil || call.End <= call.Start })
	for _, call := range calls {
		call.Offset = call.End - 1
	}
	for before := len(calls) + 1; len(calls) > 0 && len(calls) < before; {
		before = len(calls)
		l.Target.FetchHeaders(ctx, calls)
		calls = slices.DeleteFunc(calls, func(call *mirroring.Call) bool { return !errors.Is(call.Err, mirroring.ErrIncomplete) })
	}
}
