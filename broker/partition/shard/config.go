package shard

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// TopicConfig is the part of a topic's configuration that applies to its replicas.
type TopicConfig struct {
	Replica  replica.Config // all fields except ID, Topic and NodeID
	Options  logdir.Options
	Settings Settings
	// AcceptsLoss is unclean.leader.election.enable.
	AcceptsLoss bool
	// WasOS is set if the last run may have written the logs with durability `os`, whatever they have now.
	WasOS bool
}

// Config configures a Manager. All fields must be set unless their comments allow otherwise.
type Config struct {
	NodeID int32
	Shards int
	Clock  clock.Clock
	Events event.Sink
	Dirs   []*logdir.Dir
	// Topic resolves a topic's configuration in an image.
	Topic func(img *metaimage.Image, topic string) TopicConfig
	// Directory returns the open log directory with the ID, or nil if it is lost.
	Directory func(id kafka.UUID) *logdir.Dir
	// Cordoned returns the log directories that get no new replicas while other directories are
	// available. A nil function means none.
	Cordoned func(img *metaimage.Image) []*logdir.Dir
	// Place reports to the controller the log directories of new replicas that the metadata has not
	// assigned yet, and retries until it succeeds. It must not block. The replicas are created when
	// an image shows their directory.
	Place func(map[*logdir.Dir][]kafka.TopicPartition)
	// Lose reports to the controller that a replica is damaged and out of service although its
	// directory is online, and retries until it succeeds. It must not block.
	Lose func(id kafka.TopicPartition)
	// Fetcher fetches for follower replicas.
	Fetcher Fetcher
	// BrokerEpoch returns the epoch under which this process is registered.
	BrokerEpoch func() int64
	// Time corrects a reading of Clock. It returns the wall time to use and whether the clock may
	// be badly skewed, in which case nothing may expire by wall time. If Time is nil, readings are
	// used as they are.
	Time func(wall int64, mono clock.Mono) (ms int64, skewed bool)
	// ISRs sends ISR changes to the controller.
	ISRs ISRs
	// Coordinators lists the kinds of coordinator that internal topics host.
	Coordinators coord.Kinds
	// Send sends a request to a broker, which may be this one, and calls the callback with the
	// response, or with nil if there is none. It must not block. It may be nil if no coordinator
	// sends requests.
	Send func(to int32, req kmsg.Request, done func(kmsg.Response))
	// Admit asks a transaction coordinator to verify a partition. It must not block.
	Admit func(Admission)
	// WakeTier reports that a client is waiting for the tier service. It must not block, and may be
	// nil.
	WakeTier func()
	// KeepsUploaded returns the offset from which a tiered leader keeps its uploaded segments. It must
	// not block, and may be nil.
	KeepsUploaded func(*Handle) int64
	// Stall is how long a disk step may take before the disk counts as stalled and the Manager
	// stops waiting for it (moldau.disk.stall.ms).
	Stall time.Duration
	// MoveRate returns the rate at which replicas are copied between log directories, in bytes per
	// second. A nil function means no limit.
	MoveRate func() int64
	// MoveThreads is the number of replicas that are copied concurrently, or 0 for one per directory.
	MoveThreads int
	// Mixed is set if Kafka's controllers have registered this incarnation.
	Mixed bool
	// OfflineAtStart is set if a configured log directory is missing from Dirs.
	OfflineAtStart bool
	// Probe lets a simulator observe the replicas. It is nil in production.
	Probe probe.Open
	// Life cancels all waits when the node terminates. If it is nil, waits are never canceled.
	Life *life.Life
}
