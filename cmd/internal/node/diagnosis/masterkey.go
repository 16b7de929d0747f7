package diagnosis

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/security/identity"
)

const (
	// keyFresh is how long the result of a probe is reused, because a key server may charge for each call.
	keyFresh = 15 * time.Second
	// keyWait is how long a report waits for a probe.
	keyWait = time.Second
)

// watchedKey remembers the ring key that the node last wrapped or unwrapped. A running node rarely needs
// its master key, so only a probe finds a loss before the next start fails.
type watchedKey struct {
	broker.MasterKey
	owner context.Context // receives the reports about its credentials

	mu      sync.Mutex
	wrapped []byte
	id      string
	probe   *keyProbe
}

type keyProbe struct {
	began clock.Mono
	done  chan struct{}
	err   error // set before done is closed
}

// WatchKey returns the master key that the node must use for the reports to cover it. key may be nil.
func (h *Handler) WatchKey(ctx context.Context, key broker.MasterKey) broker.MasterKey {
	if key == nil {
		return nil
	}
	h.key.MasterKey = key
	h.key.owner, _ = identity.WithOwner(context.WithoutCancel(ctx), health.MasterKeyOwner) // lasts as long as the monitor
	return &h.key
}

func (k *watchedKey) Wrap(ctx context.Context, key []byte) ([]byte, string, error) {
	wrapped, id, err := k.MasterKey.Wrap(ctx, key)
	if err == nil {
		k.remember(wrapped, id)
	}
	return wrapped, id, err
}

func (k *watchedKey) Unwrap(ctx context.Context, wrapped []byte, id string) ([]byte, error) {
	key, err := k.MasterKey.Unwrap(ctx, wrapped, id)
	if err == nil {
		k.remember(wrapped, id)
	}
	return key, err
}

func (k *watchedKey) remember(wrapped []byte, id string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.wrapped, k.id, k.probe = bytes.Clone(wrapped), id, nil
}

// check returns the reason why the master key no longer unwraps the ring key. known is false while the
// key server has not responded.
func (k *watchedKey) check(clk clock.Clock) (known bool, err error) {
	p := k.recentProbe(clk.Mono())
	if p == nil {
		return true, nil
	}
	clk.Sleep(keyWait, p.done)
	select {
	case <-p.done:
		return true, p.err
	default:
		return false, nil
	}
}

// recentProbe starts a probe if necessary. It returns nil if the node has not used a master key.
func (k *watchedKey) recentProbe(now clock.Mono) *keyProbe {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.wrapped == nil || k.probe != nil && now.Sub(k.probe.began) < keyFresh {
		return k.probe
	}
	p, wrapped, id := &keyProbe{began: now, done: make(chan struct{})}, k.wrapped, k.id
	k.probe = p
	go func() {
		defer close(p.done)
		_, p.err = k.MasterKey.Unwrap(k.owner, wrapped, id) // each provider has a timeout
		identity.Report(k.owner, "probe", time.Time{}, p.err)
	}()
	return p
}
