package replica

import (
	"slices"

	"github.com/moldau/moldau/internal/simhook/mark"
)

// logCopied records that a repair has replaced the log below upTo with the log of another replica. That
// replica may have removed tombstones or markers of records that an incomplete follower has already
// fetched (ADR 0076). The leader is the same, so the follower cannot notice the new source.
func (r *Replica) logCopied(upTo int64) {
	for i := range r.followers {
		f := &r.followers[i]
		current := r.inMaximalISR(f.broker) || max(f.leo, f.durable) >= min(upTo, r.hw)
		if !f.complete && !current && !slices.Contains(r.recopying, f.broker) {
			r.recopying = append(slices.Clip(r.recopying), f.broker) // clones of the replica share the slice
		}
	}
}

// mustDiscardLog reports whether a follower still has records from before logCopied. lastEpoch is the
// epoch of its last batch.
func (r *Replica) mustDiscardLog(broker, lastEpoch int32) bool {
	if !slices.Contains(r.recopying, broker) {
		return false
	}
	if lastEpoch == NoEpoch {
		r.endRecopy(broker)
		return false
	}
	mark.Hit("replica.follower-recopies")
	return true
}

// endRecopy lets a follower keep its log.
func (r *Replica) endRecopy(broker int32) {
	if i := slices.Index(r.recopying, broker); i >= 0 {
		r.recopying = slices.Concat(r.recopying[:i], r.recopying[i+1:])
	}
}

// discardLog returns the response that makes a follower outside the ISR and ELR restart its log.
func (r *Replica) discardLog(lastEpoch int32) FetchAnswer {
	return FetchAnswer{
		HighWatermark: r.hw, LastStable: r.lastStable(), LogStart: r.log.LogStart(), Diverging: EpochEnd{Epoch: lastEpoch},
	}
}
