package access

import (
	"context"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/client/admin"

	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// idleMax is the time after which the pool closes an unused client.
const idleMax = 10 * time.Minute

// Pool shares one client for each cluster, so that thousands of topics do not each authenticate.
// The zero value is ready for use.
type Pool struct {
	mu      sync.Mutex
	clients map[poolKey]*pooled
}

// poolKey includes the login, so a changed CA or password leads to a new client.
type poolKey struct {
	names render.Names
	login Login
}

type pooled struct {
	client *admin.Client
	idle   *time.Timer
}

// Client returns the client of a cluster. The caller must not close it, and must not use it for longer than a few minutes.
func (p *Pool) Client(ctx context.Context, names render.Names, login Login) (*admin.Client, error) {
	key := poolKey{names, login}
	if client := p.use(key, nil); client != nil {
		return client, nil
	}
	fresh, err := login.Connect(ctx, names.Bootstrap())
	if err != nil {
		return nil, err
	}
	client := p.use(key, fresh)
	if client != fresh {
		fresh.Close()
	}
	return client, nil
}

// use returns the client for a key and postpones its expiry. If there is none, it stores and returns fresh.
func (p *Pool) use(key poolKey, fresh *admin.Client) *admin.Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	if entry := p.clients[key]; entry != nil && entry.idle.Stop() {
		entry.idle.Reset(idleMax)
		return entry.client
	}
	if fresh == nil {
		return nil
	}
	if p.clients == nil {
		p.clients = map[poolKey]*pooled{}
	}
	entry := &pooled{client: fresh}
	entry.idle, p.clients[key] = time.AfterFunc(idleMax, func() { p.expire(key, entry) }), entry
	return fresh
}

func (p *Pool) expire(key poolKey, entry *pooled) {
	p.mu.Lock()
	if p.clients[key] == entry {
		delete(p.clients, key)
	}
	p.mu.Unlock()
	entry.client.Close()
}
