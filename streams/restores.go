package streams

import (
	"context"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/base/budget"
)

const (
	// restoresMax is the number of tasks that an instance opens concurrently. Each has its own client and buffers.
	restoresMax = 8
	// restoreStall is how long a task that cannot read its changelogs delays the other tasks. It is longer than the
	// transaction of a killed instance stays open, for which all tasks must wait anyway.
	restoreStall = 15 * time.Second
	// restoreWeight is the memory for each buffered byte of a changelog. Applying it makes two more copies.
	restoreWeight = 3
)

// restores limits the memory with which an instance reads changelogs.
type restores struct {
	slots   chan struct{}
	account *budget.Account
}

func (r *restores) open(m *Memory) {
	r.slots, r.account = make(chan struct{}, restoresMax), m.Open(budget.Buffers)
}

// restoreTurn is the permission to open one task.
type restoreTurn struct {
	stall   *time.Timer
	release func()
}

// enter waits for a turn. The caller must call leave.
func (r *restores) enter(ctx context.Context) (restoreTurn, error) {
	select {
	case r.slots <- struct{}{}:
	case <-ctx.Done():
		return restoreTurn{}, ctx.Err()
	}
	release := sync.OnceFunc(func() { <-r.slots })
	return restoreTurn{time.AfterFunc(restoreStall, release), release}, nil
}

func (t restoreTurn) progressed() { t.stall.Reset(restoreStall) }

func (t restoreTurn) leave() {
	t.stall.Stop()
	t.release()
}

// restoreBytes returns how many bytes of its changelog one store may fetch or buffer.
func (a *App) restoreBytes() int {
	stores := 0
	a.mu.Lock()
	for _, r := range a.replicas { //det:ok a sum
		if r.behind.Load() > warmLenMax {
			stores += len(r.sub.Stores)
		}
	}
	a.mu.Unlock()
	if stores == 0 {
		a.restores.account.Reset()
		return restoreBytesNear
	}
	granted := a.restores.account.Fit(min(stores, restoresMax) * gatherBytesMax)
	return min(gatherBytesMax, granted/restoreWeight/stores)
}

// restoreBytesNear is the result of restoreBytes while no store is known to be far behind.
const restoreBytesNear = 4 << 20
