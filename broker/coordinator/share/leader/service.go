// Package leader serves share consumers on the leader of a topic partition (KIP-932). It keeps the
// share sessions, loads a share partition while sessions use it, reads the log for acquisitions,
// stores state through the share coordinators and writes dead letters. Package window makes the
// decisions.
//
// A share partition has a mutex for its window, and one goroutine that writes its state and ends
// its locks. The window runs ahead of the stored state, but a client sees a result only after the
// success of a write that started later:
//
//   - An acknowledgement is confirmed after it is stored.
//   - Acquired records are sent after a write, although locks are not stored. The coordinator
//     rejects the write of a replaced leader, which therefore cannot deliver a record that was
//     acknowledged to its successor.
//
// One write covers all earlier changes, so a ShareFetch request with acknowledgements needs one.
//
// Service.mu is never acquired while a partition's mutex is held.
package leader

import (
	"cmp"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/groupconfig"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/remote/tier"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/responsemem"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// Host is the part of a broker that a Service uses. Its methods may block, except for Send.
type Host interface {
	// Replica returns this broker's replica of a partition, or an error code.
	Replica(t *metaimage.Topic, partition int32) (*shard.Handle, kafka.ErrorCode)
	// OffsetAt performs ListOffsets for a timestamp. The offset is -1 if no record is that new.
	OffsetAt(hd *shard.Handle, timestamp int64) (int64, kafka.ErrorCode)
	// ReadError returns the error code for a failed read of the log.
	ReadError(err error) kafka.ErrorCode
	// Records calls visit for each record of an encoded batch. The record is valid during the call.
	// If the batch is malformed, Records returns an error before the first call.
	Records(h batch.Header, raw []byte, visit func(*batch.Record)) error
	// Body is like Records, but calls use once with all decompressed records.
	Body(h batch.Header, raw []byte, use func(body []byte) error) error
	// StateTopic returns __share_group_state. It creates the topic if create is true. If the topic
	// is missing, it returns nil and the reason.
	StateTopic(create bool) (*metaimage.Topic, string)
	// CreateTopic creates a topic, unless it exists.
	CreateTopic(t kmsg.CreateTopicsRequestTopic) error
	// TopicPolicy returns the policy that applies to a topic name.
	TopicPolicy(name string) tenant.Policy
	// Send sends a request to a broker. done receives the response, or nil.
	Send(to int32, req kmsg.Request, done func(kmsg.Response))
}

// Config configures a Service. All fields are required, except for Life, Stop and RecordBytes.
type Config struct {
	Settings *config.Broker
	Clock    clock.Clock
	Events   event.Sink
	Manager  *shard.Manager
	Host     Host
	Tier     *tier.Service // may be nil if no partition is tiered
	// RecordBytes is the node's memory for the records of responses, or 0 for the default.
	RecordBytes int64
	// Layers returns the configuration layers of a topic.
	Layers func(img *metaimage.Image, topic string) config.Layers
	// CatchUp waits until the committed metadata has been applied, and reports whether it was.
	CatchUp func() bool
	// Stop is closed when the node shuts down, and Life ends when the node is abandoned.
	Stop <-chan struct{}
	Life *life.Life
}

// Service holds the share sessions and share partitions of a broker. It is safe for concurrent use.
type Service struct {
	cfg     Config
	wg      sync.WaitGroup
	unsent  responsemem.Pool // the verified batches of responses
	decoded decodedCache

	mu         sync.Mutex
	closed     bool
	configs    *groupconfig.Cache
	sessions   map[member]*Session
	byConn     map[any][]*Session
	entries    int // partitions in all sessions
	partitions map[state.Key]*partition
	totals     Totals
}

// New returns a Service. It starts goroutines only for the share partitions that are in use.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, configs: groupconfig.New(cfg.Settings.NodeID, cfg.Settings.Static),
		sessions: map[member]*Session{}, byConn: map[any][]*Session{}, partitions: map[state.Key]*partition{},
	}
	s.unsent.SetSize(cfg.RecordBytes)
	s.decoded.clock, s.decoded.limit = cfg.Clock, int(cmp.Or(cfg.RecordBytes/decodedShare, decodedBytesDefault))
	return s
}

// Close waits for the goroutines, which exit when Config.Stop is closed.
func (s *Service) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.wg.Wait()
}

// settings is the current configuration of a group.
type settings struct {
	*config.ShareGroup
	rules window.Rules
}

func (s *Service) settingsOf(group string) *settings {
	img := s.cfg.Manager.Image()
	s.mu.Lock()
	c := &s.configs.Of(img, group).Share
	s.mu.Unlock()
	letters := c.DeadLetterDefault || (c.DeadLetterTopic != "" && groupconfig.DeadLettersEnabled(img))
	return &settings{c, window.Rules{
		LockDuration: c.RecordLockDuration, DeliveryLimit: int16(c.DeliveryCountLimit), LocksMax: int64(c.PartitionMaxRecordLocks),
		Renew: c.RenewAcknowledge, DeadLetters: letters, LockDoublingsMax: lockDoublings(c),
		Backoff: c.RedeliveryBackoff, BackoffMax: c.RedeliveryBackoffMax,
		Order: window.OrderRules{Enabled: c.Ordered, Header: c.OrderHeader, WaitingMax: int64(c.OrderWaitingMax)},
	}}
}

// LockDuration returns the duration of a group's acquisition locks.
func (s *Service) LockDuration(group string) time.Duration {
	return s.settingsOf(group).RecordLockDuration
}

func (s *Service) now() window.Now {
	return window.Now{Mono: s.cfg.Clock.Mono(), Wall: s.cfg.Clock.Wall()}
}

// stopped reports whether the node is shutting down or has been abandoned.
func (s *Service) stopped() bool {
	select {
	case <-s.cfg.Stop:
		return true
	default:
		return s.cfg.Life.Ended()
	}
}

// receive returns the next value of ch, or the zero value if the node stops first.
func receive[T any](s *Service, ch <-chan T) (v T) {
	select {
	case v = <-ch:
	case <-s.cfg.Stop:
	case <-s.cfg.Life.Over():
	}
	return v
}

// signal wakes the receiver of a channel with capacity 1.
func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// Totals counts the records that had each outcome since the broker started.
type Totals struct {
	window.Counts
	Acquired, DeadLettered int64
}

func (t *Totals) add(o Totals) {
	t.Accepted += o.Accepted
	t.Released += o.Released
	t.Rejected += o.Rejected
	t.Renewed += o.Renewed
	t.Expired += o.Expired
	t.Exhausted += o.Exhausted
	t.Acquired += o.Acquired
	t.DeadLettered += o.DeadLettered
}

// Stats is a snapshot of the Service for metrics.
type Stats struct {
	Totals
	Sessions, Partitions int
	// Locked, Delayed and Archiving are the numbers of records that are locked by a consumer, wait
	// for their delivery time, and wait for the dead-letter topic.
	Locked, Delayed, Archiving int64
	// Waiting is the number of records that wait for an earlier record of their key.
	Waiting int64
}

// Stats returns the current statistics.
func (s *Service) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := Stats{Totals: s.totals, Sessions: len(s.sessions), Partitions: len(s.partitions)}
	for _, p := range s.partitions { //det:ok only sums
		p.mu.Lock()
		if p.window != nil {
			st.add(p.totals)
			st.Waiting += p.window.Waiting()
			locked, delayed, archiving := p.window.Held()
			st.Locked, st.Delayed, st.Archiving = st.Locked+locked, st.Delayed+delayed, st.Archiving+archiving
		}
		p.mu.Unlock()
	}
	return st
}

// Held returns the counts of Stats for one share partition. They are zero while it is not loaded.
func (s *Service) Held(key state.Key) (locked, delayed, archiving int64) {
	s.mu.Lock()
	p := s.partitions[key]
	s.mu.Unlock()
	if p == nil {
		return 0, 0, 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.window == nil {
		return 0, 0, 0
	}
	return p.window.Held()
}
