package streams

import (
	"context"
	"sync"
	"time"
)

// pacer makes a session commit early when other instances are waiting for it. The group can
// rebalance only between two commits, and a task that has moved was stalled during the rebalance.
type pacer struct {
	mu         sync.Mutex
	urgent     bool
	wake       context.CancelFunc // cancels the current poll
	rebalanced chan struct{}      // closed when the rebalance completes; nil if none is in progress
}

// requestCommit cancels the current poll and makes the session commit its work.
func (p *pacer) requestCommit() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.urgent = true
	if p.wake != nil {
		p.wake()
	}
}

// interrupt cancels the current poll, so that the tasks run.
func (p *pacer) interrupt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.wake != nil {
		p.wake()
	}
}

func (p *pacer) commitRequested() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.urgent
}

// clearRequest is called when there is nothing left to commit.
func (p *pacer) clearRequest() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.urgent = false
}

// pollContext returns the context for a poll. The context is canceled when a commit is requested.
func (p *pacer) pollContext(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, d)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.urgent {
		cancel()
	}
	p.wake = cancel
	return ctx, cancel
}

// joining is called when the instance starts to join the group.
func (p *pacer) joining() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rebalanced == nil {
		p.rebalanced = make(chan struct{})
	}
}

func (p *pacer) joined() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rebalanced != nil {
		close(p.rebalanced)
		p.rebalanced = nil
	}
}

// awaitGroup waits until the rebalance completes. Nothing can be committed before then. The work of
// a task that moves would be wasted, along with everything else in its transaction. awaitGroup
// returns after joinWait in any case, because the session must poll to see errors.
func (p *pacer) awaitGroup(ctx context.Context) {
	p.mu.Lock()
	settle := p.rebalanced
	p.mu.Unlock()
	if settle == nil {
		return
	}
	select {
	case <-settle:
	case <-ctx.Done():
	case <-time.After(joinWait):
	}
}
