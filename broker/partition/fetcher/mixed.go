package fetcher

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/mixed"
)

// This file adapts the fetch session to an Apache Kafka leader. Such a leader handles one request at a time, so a
// later request cannot release a waiting one. It responds for every partition of the session, whether or not the
// follower has requested it again. It also ends a session that has no partitions.

// busyWait is the maximum wait of a fetch that omits a replica which will soon need another.
const busyWait = 20 * time.Millisecond

// isKafka reports whether the peer runs Apache Kafka.
func (p *peer) isKafka() bool {
	img := p.f.image.Load()
	return p.f.cfg.Mixed && img != nil && mixed.IsKafka(img.Broker(p.id))
}

// mayFetchKafka reports whether the previous request has ended, and the next would leave a replica in the session.
func (p *peer) mayFetchKafka(l *link) bool {
	return l.outstanding == 0 && slices.ContainsFunc(p.parts, func(x *part) bool {
		return x.armed || (x.queued && x.requestable())
	})
}

// forgetUnarmed removes the replicas that expect no response from the session, and returns the maximum wait of the
// request that does so.
func (p *peer) forgetUnarmed(asks []sentFetch) time.Duration {
	if len(p.forgets) > 0 { // Kafka applies them after the additions
		added := make(map[kafka.TopicPartition]bool, len(asks))
		for i := range asks {
			added[asks[i].h.ID] = true
		}
		p.forgets = slices.DeleteFunc(p.forgets, func(id kafka.TopicPartition) bool { return added[id] })
	}
	wait := p.f.cfg.WaitMax
	for _, x := range p.parts {
		if x.inSession && !x.armed {
			p.forgets = append(p.forgets, x.h.ID)
		}
		x.inSession = x.armed
		switch {
		case x.armed:
		case x.pausing:
			wait = min(wait, max(x.until.Sub(p.now), busyWait))
		default:
			wait = min(wait, busyWait)
		}
	}
	return wait
}
