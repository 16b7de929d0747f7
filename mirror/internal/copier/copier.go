// Package copier copies the batches of partitions from a source to mirror topics.
//
// Each partition belongs to a lane, which is a pair of Kafka clients. A lane has one link for each source
// broker. A link is a goroutine that fetches the next batches while the previous batches are appended.
// After any error of a partition, the link reads the target's log end offset again and verifies the last
// batch against the source. A stopped partition is checked in the same way at intervals.
package copier

import (
	"context"
	"errors"
	"hash/crc32"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// Config configures a Copier. All fields are required.
type Config struct {
	Lanes       []mirroring.Link
	Clock       clock.Clock
	BufferBytes int64
	// Timeout is the time within which a broker must respond.
	Timeout time.Duration
	// Outdated reports that the tasks may name the wrong leaders. It must not block.
	Outdated func()
}

// Task is a partition to copy.
type Task struct {
	Source, Target mirroring.Ref
	// Token is the value of mirrorapi.SourceConfig.
	Token     string
	Compacted bool
	// DeleteRetention is the topic's delete.retention.ms.
	DeleteRetention time.Duration
	// Blocked is the reason why the partition cannot be copied now. Stop reports that an operator must act.
	Blocked string
	Stop    bool
	// Inherited is the partition's status under its previous owner, or nil.
	Inherited *mirrorinfo.PartitionStatus
}

type key struct {
	topic     string
	partition int32
}

func (t *Task) key() key { return key{t.Target.Topic, t.Target.Partition} }

// Spread returns which of n workers is responsible for a partition. The partitions of a topic are
// spread evenly.
func Spread(topic string, partition int32, n int) int {
	return int((uint64(crc32.ChecksumIEEE([]byte(topic))) + uint64(partition)) % uint64(n))
}

// Copier copies the partitions that Assign gives it.
type Copier struct {
	cfg    Config
	copied atomic.Int64
	busy   atomic.Int64 // links whose last response was large

	// Only the caller of Assign and Wait uses these fields.
	links   map[linkID]*link
	running sync.WaitGroup

	mu       sync.Mutex // guards the map and its values
	progress map[key]*progress
}

type linkID struct {
	lane   int
	broker int32
}

// New returns a Copier without partitions.
func New(cfg Config) *Copier {
	return &Copier{cfg: cfg, links: map[linkID]*link{}, progress: map[key]*progress{}}
}

// Assign replaces the partitions to copy. Copying continues until ctx is canceled.
func (c *Copier) Assign(ctx context.Context, tasks []Task) {
	states, shares, n := c.track(tasks), map[linkID][]assignment{}, 0
	for i, t := range tasks {
		if i == 0 || t.Target.Topic != tasks[i-1].Target.Topic {
			n = 0
		}
		if n++; t.Blocked != "" {
			continue
		}
		id := linkID{Spread(t.Target.Topic, int32(n), len(c.cfg.Lanes)), t.Source.Leader}
		if shares[id] = append(shares[id], assignment{t, states[i]}); c.links[id] == nil {
			l := newLink(c, c.cfg.Lanes[id.lane], id.broker)
			c.links[id] = l
			c.running.Go(func() { l.run(ctx) })
		}
	}
	for id, l := range c.links { //det:ok the links are independent
		l.assign(shares[id])
	}
}

// track returns the progress of each task, and forgets the other partitions.
func (c *Copier) track(tasks []Task) []*progress {
	now, states, all := c.cfg.Clock.Mono(), make([]*progress, len(tasks)), make(map[key]*progress, len(tasks))
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range tasks {
		t := &tasks[i]
		p := c.progress[t.key()]
		if p == nil || p.generation != t.Token {
			if p = newProgress(t.Token, now); t.Inherited != nil {
				p.inherit(t.Inherited)
			}
		}
		if t.Stop {
			p.fail(stopError{errors.New(t.Blocked)})
		} else if t.Blocked != "" {
			p.fail(errors.New(t.Blocked))
		}
		states[i], all[t.key()] = p, p
	}
	c.progress = all
	return states
}

// Wait waits until copying has ended.
func (c *Copier) Wait() { c.running.Wait() }

// CopiedBytes returns the size of all batches that were copied.
func (c *Copier) CopiedBytes() int64 { return c.copied.Load() }

// Status returns the status of a partition, and a warning about it. ok is false if the partition is not
// assigned.
func (c *Copier) Status(topic string, partition int32, now clock.Mono) (s mirrorinfo.PartitionStatus, warning string, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.progress[key{topic, partition}]; p != nil {
		return p.status(partition, now), p.doubt, true
	}
	return s, "", false
}

// update calls f, which may access progress.
func (c *Copier) update(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}
