package tablestest

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/internal/service"
)

// Cluster holds the catalog's topic. Change its exported fields only while no request is running.
type Cluster struct {
	ID       string
	Records  []journal.Entry
	TopicIDs map[string][16]byte
	Active   map[string]bool // the connectors that are not stopped
	IsDrill  bool
	// DeniesClaims makes the cluster deny the transactional ID.
	DeniesClaims bool
	// AfterWrite, if set, returns the error of a write that has succeeded.
	AfterWrite func() error
	// Ahead is added to the workers' clocks.
	Ahead atomic.Int64

	mu     sync.Mutex
	writer *log
}

// Worker returns the catalog of a new worker.
func (c *Cluster) Worker(warehouse string, store tables.Store, defaults map[string]string) *tables.Catalog {
	catalog := tables.New(tables.Config{
		Warehouse: warehouse, Store: store, ClientDefaults: defaults, Topic: "_moldau-tables",
		Clock: shifted{sysclock.New(), &c.Ahead}, Entropy: sysclock.Entropy{}, Logger: slog.New(slog.DiscardHandler),
	})
	catalog.Attach(tables.Cluster{
		ID: c.ID, Log: &log{cluster: c, take: catalog.Take}, Access: service.ConnectorsOf("connect-configs"),
		TopicIDs: func(context.Context, []string) (map[string][16]byte, error) { return c.TopicIDs, nil },
		IsDrill:  func(context.Context) (bool, error) { return c.IsDrill, nil },
		IsActive: func(_ context.Context, name string) (bool, error) { return c.Active[name], nil },
	})
	return catalog
}

type shifted struct {
	clock.Clock
	ahead *atomic.Int64
}

func (s shifted) Wall() int64 { return s.Clock.Wall() + time.Duration(s.ahead.Load()).Milliseconds() }

// log is a worker's view of the topic. It receives records only when the worker waits for them.
type log struct {
	cluster *Cluster
	take    func(key, value []byte, at int64)
	next    int
	claimed bool
}

func (l *log) CatchUp(ctx context.Context) error {
	c := l.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; l.next < len(c.Records); l.next++ {
		l.take([]byte(c.Records[l.next].Key), c.Records[l.next].Value, int64(l.next))
	}
	return ctx.Err()
}

func (l *log) Barrier(ctx context.Context) error { return l.CatchUp(ctx) }

func (l *log) Claim(context.Context, string) error {
	c := l.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	l.claimed = !c.DeniesClaims
	if l.claimed {
		c.writer = l
	}
	return nil
}

func (l *log) IsClaimed() bool { return l.claimed }

func (l *log) Write(ctx context.Context, entries ...journal.Entry) error {
	c := l.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writer != l {
		return journal.ErrFenced
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	c.Records = append(c.Records, entries...)
	if c.AfterWrite != nil {
		return c.AfterWrite()
	}
	return nil
}
