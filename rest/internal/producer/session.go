package producer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	idleSessionsMax = 256
	sequencesMax    = 2048 // per idle session
	epochMax        = 30_000
	topicsMax       = 50_000
	// sessionLifetime limits the use of a producer ID.
	sessionLifetime = 10 * time.Minute
)

// session is a producer ID with its sequence numbers. One request uses it at a time.
type session struct {
	id         int64
	epoch      int16
	created    clock.Mono
	generation uint64 // of the pool, before the ID was requested
	sequences  map[partitionID]*sequence
	retired    bool // the ID must not be used for another request
}

type partitionID struct {
	metadata.Key
	topicID [16]byte
}

// sequence is the state of a producer in one partition. Brokers track the epoch of an idempotent
// producer per partition, and accept a higher epoch that starts at sequence number zero (KIP-360).
type sequence struct {
	epoch int16
	next  int32
}

func (s *session) sequence(topic *kmsg.MetadataResponseTopic, partition int32) *sequence {
	id := partitionID{metadata.Key{Topic: *topic.Topic, Partition: partition}, topic.TopicID}
	if s.sequences[id] == nil {
		s.sequences[id] = &sequence{epoch: s.epoch}
	}
	return s.sequences[id]
}

// sessions holds the idle sessions.
//
// The brokers' address can move to another cluster, such as a mirror. There, an old producer ID belongs to another
// producer, and a broker would acknowledge a batch as a duplicate without writing it. A session therefore writes
// only to the topic IDs that were known before it was created.
type sessions struct {
	// byName is set when a broker has received a Produce request without topic IDs. Such a broker cannot
	// reject a topic of another cluster, so each request then looks its topic up again.
	byName atomic.Bool

	mu         sync.Mutex
	idle       []*session
	topics     map[string]knownTopic
	generation uint64 // increases with each new topic ID
}

type knownTopic struct {
	id         [16]byte
	generation uint64
}

// observe returns the oldest generation that may write to a topic, and the current generation.
func (all *sessions) observe(topic *kmsg.MetadataResponseTopic) (oldest, current uint64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	known, ok := all.topics[*topic.Topic]
	if ok && known.id == topic.TopicID {
		return known.generation, all.generation
	}
	if ok || all.topics == nil || len(all.topics) >= topicsMax { // after a changed ID, the other topics may be those of the previous cluster
		all.topics = map[string]knownTopic{}
	}
	all.generation++
	all.topics[*topic.Topic] = knownTopic{topic.TopicID, all.generation}
	return all.generation, all.generation
}

func (all *sessions) take(ctx context.Context, client *kgo.Client, clk clock.Clock, topic *kmsg.MetadataResponseTopic) (_ *session, err error) {
	now := clk.Mono()
	oldest, current := all.observe(topic)
	if s := all.pop(); s != nil && s.generation >= oldest && now.Sub(s.created) < sessionLifetime {
		return s, nil
	}
	for range backoff().Attempts(clk, ctx.Done()) {
		var resp *kmsg.InitProducerIDResponse
		if resp, err = kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, client); err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err == nil {
			return &session{id: resp.ProducerID, epoch: resp.ProducerEpoch, created: now, generation: current, sequences: map[partitionID]*sequence{}}, nil
		}
		if !wire.Retriable(err) {
			break
		}
	}
	return nil, fmt.Errorf("cannot obtain a producer ID: %w", err)
}

// metadataAge returns the maximum age of the metadata for a write, which is at most the given age.
func (all *sessions) metadataAge(age time.Duration) time.Duration {
	if all.byName.Load() {
		return metadata.Fresh
	}
	return age
}

func (all *sessions) pop() *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	last := len(all.idle) - 1
	if last < 0 {
		return nil
	}
	s := all.idle[last]
	all.idle = slices.Delete(all.idle, last, last+1)
	return s
}

func (all *sessions) put(s *session) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if !s.retired && len(s.sequences) <= sequencesMax && len(all.idle) < idleSessionsMax {
		all.idle = append(all.idle, s)
	}
}
