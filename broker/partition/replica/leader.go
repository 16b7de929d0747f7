package replica

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// leaderState is what a replica needs to lead. lead renews the parts that belong to one leader epoch.
type leaderState struct {
	epochStart int64      // offset at which this leader epoch began
	followers  []follower // the other Replicas, in order
	recopying  []int32    // the followers that must discard their logs; see logCopied
	isr        isrChange
	handOver   handOver
	markers    markerSearch
	// uncleanEpoch is the latest leader epoch in which the partition was recovering from an unclean
	// election, or 0. A restart forgets it.
	uncleanEpoch int32
	keepFrom     int64 // see KeepUploaded
	wantStart    int64 // the log start offset that DeleteRecords requested for a tiered log
}

// FollowerFetch serves a follower's fetch. It returns what may be read up to LEO (rule L2), or the
// point at which the follower's log diverges. It records the follower's position according to rule
// L4.
func (r *Replica) FollowerFetch(now Times, p Position, f Fetch, ready *Ready) (answer FetchAnswer) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
		defer r.auditFollowerFetch(p, f, &answer)
	}
	if r.state == roleElected && r.held() {
		r.compareLogs(now, &p, &f, ready)
	}
	if code := r.checkFollower(&p); code != kafka.ErrNone {
		return fetchError(code)
	}
	if r.mustDiscardLog(p.Broker, f.LastFetchedEpoch) {
		return r.discardLog(f.LastFetchedEpoch)
	}
	if r.role.isKafka(p.Broker) {
		return r.kafkaFetch(now, p, f, ready)
	}
	p.LEO = f.Offset
	p.LastEpoch = f.LastFetchedEpoch
	r.recordRequest(now, p, ready)
	return r.offerStream(r.toFollower(&f, p.LogStart < 0), p.Broker)
}

// checkFollower returns an error unless the sender is a follower of this replica in this leader epoch.
func (r *Replica) checkFollower(p *Position) kafka.ErrorCode {
	epoch := NoEpoch
	// A follower in another epoch may copy another leader's log.
	if r.enforces(guard.L4LeaderEpoch) {
		epoch = p.LeaderEpoch
	}
	if code := r.checkRole(epoch, true); code != kafka.ErrNone {
		return code
	}
	if r.follower(p.Broker) == nil {
		return kafka.ErrNotLeaderOrFollower
	}
	return kafka.ErrNone
}

// toFollower builds the response to a follower's fetch. bare is set if the follower's log is empty
// and needs producer state.
func (r *Replica) toFollower(f *Fetch, bare bool) FetchAnswer {
	a := FetchAnswer{
		HighWatermark: r.hw, LastStable: r.lastStable(), LogStart: r.log.LogStart(),
		Diverging: EpochEnd{Epoch: NoEpoch, Offset: -1},
	}
	switch {
	case bare, r.mustRestart(f):
		// The follower will never see the batches below the log start offset. It needs their producer
		// state, because producers may retry their last batches when it becomes the leader.
		a.Code = kafka.ErrOffsetOutOfRange
		a.LogStart = r.followerStart()
		a.Producers = r.log.Producers().Below(a.LogStart)
		return a
	case f.LastFetchedEpoch == NoEpoch && f.Offset > r.leo:
		a.Diverging = EpochEnd{Epoch: r.role.LeaderEpoch, Offset: r.leo}
		return a
	case f.LastFetchedEpoch != NoEpoch:
		epoch, end := r.log.EpochEnd(f.LastFetchedEpoch, r.leo)
		if epoch < 0 {
			return fetchError(kafka.ErrOffsetOutOfRange) // no earlier leader can have had this epoch
		}
		// Suppose that the follower has offsets 0 to 9 of epoch 1, and that epoch 2 begins at 7 here.
		// Records from offset 10 on would follow three records that this log does not have (P3).
		if r.enforces(guard.L2Diverging) && (epoch < f.LastFetchedEpoch || end < f.Offset) {
			a.Diverging = EpochEnd{Epoch: epoch, Offset: end}
			return a
		}
	}
	r.plan(&a, f, r.sendableEnd())
	return a
}

// sendableEnd returns the offset below which followers may read. They need not wait for the leader's sync,
// so that all disks sync in parallel.
func (r *Replica) sendableEnd() int64 {
	// A full disk rolls back the offsets that are only assigned. Other records then get them in the same
	// epoch, and no follower could notice the difference (P3).
	if r.enforces(guard.L2Written) {
		return r.leo
	}
	return r.log.Next()
}

// mustRestart reports whether a follower must restart its log at followerStart, because it has no
// record that this log still has.
func (r *Replica) mustRestart(f *Fetch) bool {
	start := r.log.LogStart()
	if f.Offset != start {
		return f.Offset < start
	}
	// The follower's records are all deleted here, so only their epoch can show the same history.
	if !r.onLog(f.Offset, f.LastFetchedEpoch) {
		return true
	}
	// An empty follower need not copy the records that are in the object store (rule T4).
	return f.LastFetchedEpoch == NoEpoch && f.Offset < r.followerStart()
}

// plan fills in what may be read below upTo.
func (r *Replica) plan(a *FetchAnswer, f *Fetch, upTo int64) {
	if f.Offset >= upTo {
		return
	}
	a.Available = r.log.BytesBetween(f.Offset, upTo)
	a.Plan = seglog.ReadPlan{
		From: f.Offset, UpTo: upTo, MaxBytes: f.MaxBytes, AtLeastOne: f.AtLeastOne,
		Start: r.log.StartOf(f.Offset), End: r.log.EndOf(upTo), Epochs: r.role.LeaderEpoch + 1,
	}
}
