package consumer

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	// partitionsMax limits the partitions or topics that a caller may list for an instance.
	partitionsMax = 10_000
	// batchBytesMax limits a decompressed batch.
	batchBytesMax = 32 << 20
)

// Options are the settings of an instance.
type Options struct {
	Format     formats.Format
	Reset      string // earliest, latest or none
	AutoCommit bool
	MinBytes   int64
	Timeout    time.Duration // the default for a poll
}

// Instance is a consumer instance. Its methods may be called only within Manager.Use.
type Instance struct {
	Options
	id     ID
	config *Config

	busy            chan struct{} // a semaphore that guards the following fields
	used, committed clock.Mono
	calls           calls
	meter           *meter         // of client
	topics          topicsByName   // the result of the last lookup
	slow            map[int32]bool // the leaders whose last fetch was late
	caller          *service.Caller
	subscription    *subscription // nil unless the instance has subscribed
	turn            int           // selects the partition that a poll serves first
	stale           bool          // the last fetch failed, so the leaders may have changed

	client atomic.Pointer[kgo.Client]

	// committing is a semaphore that orders the commits, so that an older one never replaces a newer one.
	committing chan struct{}

	mu         sync.Mutex // guards the following fields, which rebalances use
	positions  map[metadata.Key]*position
	state      assignmentState
	responding bool // a poll has records by which the positions have not advanced yet
}

// position is the next offset of an assigned partition. A new assignment creates a new position, so a
// poll that overlaps a rebalance cannot advance it.
type position struct {
	place
	dirty   bool     // changed since the last commit
	topicID [16]byte // zero until the first poll
	// unconfirmed is the start of the records that the client may still be processing, or nil. The client
	// confirms them when it polls, commits or releases its partitions. An automatic commit stops here,
	// because the group would otherwise skip the records of a client that has crashed.
	unconfirmed *place
}

// place is an offset in one history of a partition. With its leader epoch, a leader reports whether its
// log has lost records before the offset, as it can after a restore or an unclean leader election.
type place struct {
	offset int64 // or unresolved, or outOfRange
	epoch  int32 // of the last batch before offset, or of a leader that has accepted offset, or noEpoch
}

const noEpoch = -1

// The offsets of positions that need a lookup.
const (
	unresolved = -1
	outOfRange = -2
)

// actAs replaces the client if the caller's credentials have changed.
func (in *Instance) actAs(caller *service.Caller) error {
	if in.client.Load() != nil && caller.SameCredentials(in.caller) {
		return nil
	}
	base := in.config.Client
	if caller != nil {
		base = caller.Client
	}
	meter := &meter{}
	options := append(meter.options(base), kgo.MaxDecompressBatchBytes(batchBytesMax), kgo.DisableClientMetrics())
	client, err := in.config.Host.ClientAs(caller, options...)
	if err != nil {
		return err
	}
	in.caller = caller
	in.meter = meter
	in.calls.discard() // they fail with the old client
	in.config.Host.CloseClient(in.client.Swap(client))
	return nil
}

// Assignment returns the assigned partitions.
func (in *Instance) Assignment() []metadata.Key {
	in.mu.Lock()
	defer in.mu.Unlock()
	return metadata.Sorted(in.positions)
}

// Assign replaces the manual assignment. Partitions that stay assigned keep their positions.
func (in *Instance) Assign(ctx context.Context, keys []metadata.Key) error {
	switch {
	case len(keys) == 0:
		return in.Unsubscribe(ctx)
	case in.subscription != nil:
		return wire.Errorf(wire.IllegalState, "The instance has a subscription. Delete it before you assign partitions.")
	case len(keys) > partitionsMax:
		return wire.Errorf(http.StatusUnprocessableEntity, "An instance can have at most %d partitions.", partitionsMax)
	}
	if err := in.autoCommit(ctx); err != nil {
		return err
	}
	in.assign(keys)
	return nil
}

func (in *Instance) assign(keys []metadata.Key) {
	in.mu.Lock()
	defer in.mu.Unlock()
	next := make(map[metadata.Key]*position, len(keys))
	for _, key := range keys {
		next[key] = cmp.Or(in.positions[key], &position{place: place{unresolved, noEpoch}})
	}
	in.positions = next
}

// SeekTo sets the positions of assigned partitions.
func (in *Instance) SeekTo(ctx context.Context, offsets map[metadata.Key]int64) error {
	if err := in.awaitAssignment(ctx); err != nil {
		return err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	keys := metadata.Sorted(offsets)
	for _, key := range keys {
		if in.positions[key] == nil {
			return wire.Errorf(wire.IllegalState, "The partition %s is not assigned to the instance.", key)
		}
	}
	for _, key := range keys {
		*in.positions[key] = position{place: place{offsets[key], noEpoch}, dirty: true}
	}
	return nil
}

// SeekEnds seeks to metadata.Start or metadata.End. Without keys, it applies to all assigned partitions.
func (in *Instance) SeekEnds(ctx context.Context, keys []metadata.Key, end int64) error {
	if err := in.awaitAssignment(ctx); err != nil {
		return err
	}
	if len(keys) == 0 {
		keys = in.Assignment()
	}
	timestamps := map[metadata.Key]int64{}
	for _, key := range keys {
		timestamps[key] = end
	}
	offsets, err := in.OffsetsAt(ctx, timestamps)
	if err != nil {
		return err
	}
	return in.SeekTo(ctx, offsets)
}

// OffsetsAt returns the offsets for timestamps. A timestamp after the last record selects the end.
func (in *Instance) OffsetsAt(ctx context.Context, timestamps map[metadata.Key]int64) (map[metadata.Key]int64, error) {
	ends := map[metadata.Key]int64{}
	for _, key := range metadata.Sorted(timestamps) {
		if timestamps[key] >= 0 {
			ends[key] = metadata.End
		}
	}
	ends, err := metadata.Offsets(ctx, in.client.Load(), in.config.Isolation, ends) // first, so that no new record is skipped
	if err != nil {
		return nil, err
	}
	offsets, err := metadata.Offsets(ctx, in.client.Load(), in.config.Isolation, timestamps)
	for _, key := range metadata.Sorted(offsets) {
		if offsets[key] < 0 {
			offsets[key] = ends[key]
		}
	}
	return offsets, err
}
