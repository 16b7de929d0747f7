package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/wire"
)

// Config configures a Manager.
type Config struct {
	Host *service.Host
	// Client acts as the service.
	Client *kgo.Client
	// Stopping is canceled when the proxy stops.
	Stopping                                    context.Context
	InstancesMax, InstancesPerUserMax           int
	IdleTimeout, SessionTimeout, CommitInterval time.Duration
	// PollInterval is how long a rebalance waits for the next poll of an instance.
	PollInterval time.Duration
	Isolation    int8 // as in a Fetch request
	// Expired counts the instances that were deleted after IdleTimeout, and Returned counts records.
	Expired, Returned prometheus.Counter
}

// ID identifies an instance. Each user has separate names, and cannot find the instances of other users.
type ID struct{ Owner, Group, Name string }

// Manager holds the instances of one proxy. It is safe for concurrent use.
type Manager struct {
	config Config

	mu        sync.Mutex
	instances map[ID]*Instance
	byOwner   map[string]int
}

// ErrNotFound reports that this proxy does not have an instance.
var ErrNotFound = errors.New("the consumer instance does not exist")

// ErrExists reports that the name of an instance is in use.
var ErrExists = errors.New("the consumer instance exists")

// NewManager returns a Manager without instances.
func NewManager(config Config) *Manager {
	return &Manager{config: config, instances: map[ID]*Instance{}, byOwner: map[string]int{}}
}

// Count returns the number of instances.
func (m *Manager) Count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.instances)
}

// Has reports whether an instance exists.
func (m *Manager) Has(id ID) bool { return m.find(id) != nil }

func (m *Manager) find(id ID) *Instance {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.instances[id]
}

// Create creates an instance.
func (m *Manager) Create(id ID, options Options) error {
	now := m.config.Host.Clock.Mono()
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.instances[id] != nil:
		return ErrExists
	case len(m.instances) >= m.config.InstancesMax:
		return wire.Errorf(http.StatusTooManyRequests, "The proxy has %d consumer instances (moldau.rest.consumers.max). Delete unused instances.", len(m.instances))
	case id.Owner != "" && m.byOwner[id.Owner] >= m.config.InstancesPerUserMax:
		return wire.Errorf(http.StatusTooManyRequests, "You have %d consumer instances (moldau.rest.consumers.per.user.max). Delete unused instances.", m.byOwner[id.Owner])
	}
	m.instances[id] = &Instance{
		Options: options, id: id, config: &m.config, used: now,
		busy: make(chan struct{}, 1), committing: make(chan struct{}, 1), slow: map[int32]bool{},
	}
	m.byOwner[id.Owner]++
	return nil
}

// Use calls use with exclusive access to an instance, which acts as the caller in ctx.
func (m *Manager) Use(ctx context.Context, id ID, use func(*Instance) error) error {
	in := m.find(id)
	if in == nil {
		return ErrNotFound
	}
	select {
	case in.busy <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("another request is using the consumer instance: %w", ctx.Err())
	}
	defer func() {
		in.used = m.config.Host.Clock.Mono()
		<-in.busy
	}()
	if m.find(id) != in {
		return ErrNotFound
	}
	if err := in.actAs(service.CallerOf(ctx)); err != nil {
		return err
	}
	return use(in)
}

// Delete deletes an instance that is in use, at its client's request. The instance is deleted even if its last
// automatic commit fails.
func (m *Manager) Delete(ctx context.Context, in *Instance) error {
	in.confirm()
	return m.remove(ctx, in)
}

func (m *Manager) remove(ctx context.Context, in *Instance) error {
	err := in.autoCommit(ctx)
	in.leave()
	m.config.Host.CloseClient(in.client.Load())
	in.calls.discard()
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.instances, in.id)
	m.byOwner[in.id.Owner]--
	if m.byOwner[in.id.Owner] == 0 {
		delete(m.byOwner, in.id.Owner)
	}
	if err != nil {
		return fmt.Errorf("the consumer instance was deleted, but its offsets were not committed: %w", err)
	}
	return nil
}

// Run deletes idle instances until ctx is canceled. Then it deletes all instances that are not in use.
func (m *Manager) Run(ctx context.Context) {
	for m.config.Host.Clock.Sleep(min(m.config.IdleTimeout, time.Second), ctx.Done()) {
		m.config.Expired.Add(float64(m.expire(m.config.IdleTimeout)))
	}
	m.expire(0)
}

func (m *Manager) expire(idle time.Duration) (expired int) {
	h := m.config.Host
	m.mu.Lock()
	all := slices.Collect(maps.Values(m.instances)) //det:ok the instances close concurrently
	m.mu.Unlock()
	var closing sync.WaitGroup
	for _, in := range all {
		select {
		case in.busy <- struct{}{}:
		default:
			continue
		}
		if h.Clock.Mono().Sub(in.used) > callTimeout { // releases the responses that no poll has taken
			in.calls.discard()
		}
		if h.Clock.Mono().Sub(in.used) < idle || m.find(in.id) != in {
			<-in.busy
			continue
		}
		expired++
		closing.Go(func() {
			defer func() { <-in.busy }()
			err := m.remove(h.Life, in)
			if err != nil {
				h.Logger.Warn("cannot commit the offsets of an idle consumer instance", "group", in.id.Group, "error", err)
			}
		})
	}
	closing.Wait()
	return expired
}
