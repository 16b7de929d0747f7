package producer

import (
	"context"
	"fmt"
	"slices"
	"sync"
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
	// sessionLifetime limits the use of a producer ID, which a restored cluster can assign again.
	sessionLifetime = 10 * time.Minute
)

// session is a producer ID with its sequence numbers. One request uses it at a time.
type session struct {
	id        int64
	epoch     int16
	created   clock.Mono
	sequences map[partitionID]*sequence
	retired   bool // the ID must not be used for another request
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
type sessions struct {
	mu   sync.Mutex
	idle []*session
}

func (all *sessions) take(ctx context.Context, client *kgo.Client, clk clock.Clock) (_ *session, err error) {
	now := clk.Mono()
	if s := all.pop(); s != nil && now.Sub(s.created) < sessionLifetime {
		return s, nil
	}
	for range backoff().Attempts(clk, ctx.Done()) {
		var resp *kmsg.InitProducerIDResponse
		if resp, err = kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, client); err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err == nil {
			return &session{id: resp.ProducerID, epoch: resp.ProducerEpoch, created: now, sequences: map[partitionID]*sequence{}}, nil
		}
		if !wire.Retriable(err) {
			break
		}
	}
	return nil, fmt.Errorf("cannot obtain a producer ID: %w", err)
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
