package replica

import (
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file applies rule T6. The object store knows the outcome of each transaction that it has records
// of. After an unclean election, the leader accepts no transactional batch or marker until its log has
// the markers of those transactions, because a producer's next marker would otherwise end them.

// markerSearch is the state of that wait.
type markerSearch struct {
	due   bool  // the markers have not been found yet; see lacksMarkers
	end   int64 // the offset below which the log may have them
	vital bool  // the recovery lasts until the ISR has them; see recoveredWith
}

// expectMarkers starts the wait for the markers at the start of a leader epoch. An unfinished wait
// continues.
func (r *Replica) expectMarkers(ready *Ready) {
	r.markers.due = r.markers.due || r.role.Recovering
	r.markers.end = r.log.Next()
	r.markers.due = r.lacksMarkers()
	r.markers.vital = r.markers.due && r.log.Producers().Transactional()
	ready.Tier = ready.Tier || r.markers.due
}

// recoveredWith reports whether the recovery from an unclean election may end with a replica whose log
// is durable up to an offset. Only the recovery state makes the next leader search for the markers, so
// it lasts until the whole ISR has them. A partition without transactional producers does not wait,
// because it would accept no write with acks=all during an outage of the store.
func (r *Replica) recoveredWith(durable int64) bool {
	if !r.role.Recovering || !r.markers.vital {
		return true
	}
	return !r.lacksMarkers() && min(durable, r.committable()) >= min(r.markers.end, r.log.Next())
}

// lacksMarkers reports whether the log may be missing markers that the object store can supply. A mirror
// copies them from its source instead.
func (r *Replica) lacksMarkers() bool {
	return r.markers.due && r.tieredRoot() != nil && !r.role.Root.Empty() && !r.readOnly()
}

// takesMarkers reports whether the log can be searched for the markers, and can take them.
func (r *Replica) takesMarkers() bool {
	return r.leading() && r.logState != logFull && !r.readOnly() && r.leo >= min(r.markers.end, r.log.Next())
}

func (r *Replica) awaitsMarkers() bool { return r.takesMarkers() && r.lacksMarkers() }

// RestoreMarkers appends the markers that a search up to the offset searched did not find. It uses
// their producers and types. The wait ends when none is missing, so a failed append is repeated.
//
// Without a wait, this log's cleaner has removed the markers. Their producers may have started new
// transactions during the search, which such a marker must not end.
//
// searched is -1 if an object is missing or corrupt. The recovery then ends without the markers, because a
// rebuild of the objects can need a high watermark that only a larger ISR advances.
func (r *Replica) RestoreMarkers(now Times, leaderEpoch int32, searched int64, markers []seglog.Batch, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
	}
	if !r.takesMarkers() || leaderEpoch != r.role.LeaderEpoch {
		return
	}
	if searched < 0 {
		r.markers.vital = false
		return
	}
	waits := r.lacksMarkers()
	r.markers.due = waits && len(markers) > 0
	if len(markers) == 0 || searched < min(r.markers.end, r.log.Next()) {
		return
	}
	producers := r.log.Producers().Entries()
	for _, m := range markers[:min(len(markers), max(seglog.OutstandingMax-r.log.Outstanding(), 0))] {
		if !waits && r.log.Producers().OpenSince(m.ProducerID) >= 0 {
			continue
		}
		var known seglog.ProducerEntry // a marker must not lower the epochs of its producer
		if i := slices.IndexFunc(producers, func(e seglog.ProducerEntry) bool { return e.ProducerID == m.ProducerID }); i >= 0 {
			known = producers[i]
		}
		control := batch.ControlCommit
		if m.Marker == seglog.MarkerAbort {
			control = batch.ControlAbort
		}
		r.appendMarker(now, control, m.ProducerID, max(m.ProducerEpoch, known.Epoch), max(known.CoordinatorEpoch, 0), ready)
	}
	r.markers.end = r.log.Next()
}
