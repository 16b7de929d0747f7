package tables

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/service"
)

const (
	// claimsMax is how often a write is repeated because other workers have claimed the topic.
	claimsMax = 20
	// claimPause is the growth of the longest pause after each fenced write.
	claimPause = 25 * time.Millisecond
)

// Store holds the files of the warehouse. Its methods take whole locations, and are safe for concurrent use.
type Store interface {
	// Put stores a file durably.
	Put(ctx context.Context, location string, data []byte) error
	Get(ctx context.Context, location string) ([]byte, error)
	// List returns the files at any depth in a directory, whose location ends with a slash.
	List(ctx context.Context, directory string) ([]string, error)
	// Remove deletes the files that exist.
	Remove(ctx context.Context, locations []string) error
}

// Log is the catalog's topic. See journal.Journal. Its reader passes the records to Catalog.Take.
type Log interface {
	CatchUp(ctx context.Context) error
	Barrier(ctx context.Context) error
	Claim(ctx context.Context, id string) error
	IsClaimed() bool
	Write(ctx context.Context, entries ...journal.Entry) error
}

// Config configures a Catalog. All fields are required.
type Config struct {
	// Warehouse is the location of a directory, without a final slash.
	Warehouse string
	Store     Store
	// ClientDefaults holds the properties with which readers find the store. They include no credentials.
	ClientDefaults map[string]string
	// Topic is the name of the catalog's topic, and also its transactional ID.
	Topic   string
	Clock   clock.Clock
	Entropy clock.Entropy
	Logger  *slog.Logger
}

// Cluster is what a Catalog needs from a worker that has reached its cluster. All fields except Tasks are required.
type Cluster struct {
	ID     string
	Log    Log
	Access service.Connectors
	// TopicIDs returns the IDs of the topics that exist.
	TopicIDs func(ctx context.Context, names []string) (map[string][16]byte, error)
	IsDrill  func(ctx context.Context) (bool, error)
	// IsActive reports whether a connector exists and is not stopped.
	IsActive func(ctx context.Context, connector string) (bool, error)
	Tasks    Tasks
}

// Catalog is a worker's instance of the built-in catalog. It is safe for concurrent use.
type Catalog struct {
	Config
	cluster Cluster
	state   state
	// verified is the owner under which the topic was compared with the warehouse.
	verified atomic.Pointer[owner]

	writing longlock.Lock
	// isCurrent means that the state has all writes before this worker's last claim. It is guarded by writing.
	isCurrent bool
}

// New returns a Catalog, which can only Take records until Attach is called.
func New(c Config) *Catalog {
	return &Catalog{Config: c, state: state{tables: map[string]*table{}, damaged: map[string]bool{}}}
}

// Attach must be called once, before the catalog receives a request.
func (c *Catalog) Attach(cluster Cluster) { c.cluster = cluster }

// refresh reads the topic to its end.
func (c *Catalog) refresh(ctx context.Context) error {
	if err := c.cluster.Log.CatchUp(ctx); err != nil {
		return fmt.Errorf("read the topic %s: %w", c.Topic, err)
	}
	return c.state.check()
}

// write writes the entries that decide derives from the state, unless another worker has written since.
// It then calls decide again. That may also follow a write that has succeeded, if its response was lost.
func (c *Catalog) write(ctx context.Context, decide func() ([]journal.Entry, error)) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	log := c.cluster.Log
	for try := range time.Duration(claimsMax) {
		if !c.Clock.Sleep(try*claimPause*time.Duration(c.random()[0])/256, ctx.Done()) {
			return ctx.Err()
		}
		if err := c.claim(ctx); err != nil {
			return err
		}
		entries, err := decide()
		if err != nil || len(entries) == 0 {
			return err
		}
		if err = log.Write(ctx, entries...); err == nil {
			err = log.CatchUp(ctx)
		}
		c.isCurrent = err == nil
		if !errors.Is(err, journal.ErrFenced) {
			return err
		}
	}
	return fmt.Errorf("other workers write to the topic %s too often", c.Topic)
}

func (c *Catalog) claim(ctx context.Context) error {
	if c.isCurrent {
		return nil
	}
	log := c.cluster.Log
	if err := log.Claim(ctx, c.Topic); err != nil {
		return err
	}
	if !log.IsClaimed() {
		return forbidden("the catalog needs transactions: allow the worker to use the transactional ID %s", c.Topic)
	}
	err := log.Barrier(ctx)
	c.isCurrent = err == nil
	return err
}

func (c *Catalog) random() (b [16]byte) {
	c.Entropy.Read(b[:])
	return b
}

// digestOf returns the digest of a topic ID that the sink's positions contain.
func digestOf(id [16]byte) int64 {
	return int64((binary.BigEndian.Uint64(id[:8]) ^ binary.BigEndian.Uint64(id[8:])) >> 1)
}
