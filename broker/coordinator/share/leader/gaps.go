package leader

import (
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/storage/batch"
)

// This file completes an acquisition that has only transaction markers and compacted offsets. Consumers
// acknowledge such offsets as gaps, but librdkafka does so only if the response also has a record.
// A paced member would then be stuck. Without pacing, a member receives such offsets, as in Kafka.

// hasRecord reports whether an acquired offset has a record in the verified and decrypted batches. It returns
// true if it cannot tell.
func (f *fetch) hasRecord(pt *part, batches []byte) bool {
	for len(batches) > 0 {
		h, raw, rest, err := batch.Next(batches)
		if err != nil {
			return true
		}
		batches = rest
		parts, offsets := acquiredIn(pt.Acquired, window.Range{First: h.BaseOffset, Last: h.LastOffset()})
		if offsets == 0 || h.IsControl() {
			continue
		}
		if absent := int64(h.LastOffsetDelta) + 1 - int64(h.Count); offsets > absent {
			return true
		}
		d, err := f.decode(pt.p, h, raw, f.reserve)
		if err != nil || d.sparseSize(parts) > batch.HeaderSize {
			return true
		}
	}
	return false
}

// archiveAcquired acknowledges the acquired offsets as gaps, and removes them from the response.
func (f *fetch) archiveAcquired(pt *part) {
	gaps := make([]window.Ack, len(pt.Acquired))
	for i, a := range pt.Acquired {
		gaps[i] = window.Ack{Range: a.Range, Types: []int8{window.Gap}}
	}
	pt.p.change(f.set, func(w *window.Window, now window.Now) {
		// If the locks have ended meanwhile, a later fetch finds the offsets again.
		w.Acknowledge(f.ss.member.id, gaps, &f.set.rules, now)
	})
	pt.Acquired = nil
	signal(pt.p.kick)
}
