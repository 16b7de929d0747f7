package replica

import (
	"log/slog"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file applies the rules T2 to T4 of the replication contract. For a tiered partition, the
// start of the seglog.Log is the local start: the first offset on disk. Followers adopt it like any
// log start offset. The log start offset that clients see is the start of the root.

// TierConfig holds the settings of a tiered replica. A limit of -1 means unlimited.
type TierConfig struct {
	LocalRetentionMs, LocalRetentionBytes int64
	// FollowFromEnd makes a follower that must restart its log restart at the root's end.
	FollowFromEnd bool
}

// tieredRoot returns the root if it determines the log start offset, or nil.
func (r *Replica) tieredRoot() *metarecord.Root {
	if root := r.role.Root; root != nil && root.Tiered {
		return root
	}
	return nil
}

// tiered reports whether the log start offset may move only through the root. That starts before
// the first root exists, so that the start of that root is not outdated when it is committed.
func (r *Replica) tiered() bool { return r.role.Tiered || r.tieredRoot() != nil }

// logStart returns the log start offset for clients.
func (r *Replica) logStart() int64 {
	local, root := r.log.LogStart(), r.tieredRoot()
	if root == nil {
		return local
	}
	// A former leader may have deleted more records on this replica before tiering began.
	deletedEarlier := local > root.Next() && (local <= root.Since || root.Empty())
	if deletedEarlier && r.leading() && !r.awaitsRebuild() {
		return local
	}
	return root.Start
}

// awaitsRebuild reports whether the log starts above a root that dates from before a recovery of the
// quorum. The store probably has the offsets between them, so consumers wait instead of skipping them.
func (r *Replica) awaitsRebuild() bool {
	root := r.tieredRoot()
	return root != nil && root.LeaderEpoch < 0 && r.log.LogStart() > root.Next()
}

// committedStart returns the log start offset that every later leader of a tiered log will have.
func (r *Replica) committedStart() int64 {
	if root := r.tieredRoot(); root != nil {
		return root.Start
	}
	return -1
}

// rootChanged prepares for the root of a role that is about to be applied.
func (r *Replica) rootChanged(role *Role, ready *Ready) {
	if role.Root != r.role.Root && (role.Tiered || r.tiered()) {
		r.timers.retentionSoon, ready.Advanced = true, true
	}
}

// followRoot raises a leader's local start to the log start offset. If tiering was disabled, it
// executes the deletions that were waiting for the root. The local start stops at the high watermark,
// which a new leader may not have raised as far as its predecessor.
func (r *Replica) followRoot(ready *Ready) {
	start := r.wantStart
	if r.tiered() {
		start = r.committedStart()
	}
	if r.leading() {
		r.raiseLogStart(min(start, r.hw), 0, ready)
	}
}

// KeepUploaded makes a leader keep the segments that end above an offset, although they are uploaded.
// Segments below the log start offset are removed in any case.
func (r *Replica) KeepUploaded(from int64) {
	r.timers.retentionSoon = r.timers.retentionSoon || (from > r.keepFrom && r.tiered())
	r.keepFrom = from
}

// expiredLocally returns the segments that a tiered leader may remove from its disk. They are below
// the log start offset, or below both the root's end and keepFrom (rule T2).
func (r *Replica) expiredLocally(now Times, keepFrom int64) seglog.Expiry {
	root, wall := r.tieredRoot(), now.Wall
	if root == nil {
		return r.log.BelowStart()
	}
	if now.Astray {
		wall = 0
	}
	upTo := max(min(root.Next(), keepFrom), r.log.LogStart())
	return r.log.ExpiredLocally(wall, min(r.hw, upTo), r.cfg.Tier.LocalRetentionMs, r.cfg.Tier.LocalRetentionBytes)
}

// FreeSpace removes the closed segments that are in the object store, regardless of the local
// retention.
func (r *Replica) FreeSpace(ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
	}
	root := r.tieredRoot()
	if root == nil || !r.writable() {
		return
	}
	// Only a log that is known to have the same records as the object store may drop them.
	if r.start == startUnverified || !r.holdsRoot(root) {
		return
	}
	upTo := min(r.hw, r.committable(), root.End)
	if r.leading() { // a follower leaves the last copy to its leader
		upTo = min(upTo, r.keepFrom)
	}
	if x := r.log.ExpiredLocally(0, upTo, -1, 0); len(x.Bases) > 0 {
		r.raiseLogStart(x.LogStart, len(x.Bases), ready)
		r.deleteSegments(x.Bases, ready)
	}
}

// holdsRoot reports whether the log continues the root's objects and does not contradict them.
func (r *Replica) holdsRoot(root *metarecord.Root) bool {
	if r.leo < root.Next() {
		return false
	}
	return root.Empty() || root.End <= r.log.LogStart() || r.log.EpochBefore(root.End) == root.LastEpoch()
}

// behindTier reports whether this replica must restart its log before it can lead (rule T3).
func (r *Replica) behindTier() bool {
	root := r.tieredRoot()
	return root != nil && !r.holdsRoot(root)
}

// RestartAtRoot restarts the log of an elected replica at the end of root, if the replica is still
// waiting for that. producers is the producer state there.
func (r *Replica) RestartAtRoot(now Times, root *metarecord.Root, producers []seglog.ProducerEntry, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
	}
	if r.awaitsTier() && root == r.role.Root && r.settled() {
		r.restart(now, root.Next(), producers, ready)
	}
}

func (r *Replica) awaitsTier() bool {
	return r.state == roleElected && !r.truncating() && r.behindTier()
}

// followerStart returns the offset at which a follower without usable records starts (rule T4).
func (r *Replica) followerStart() int64 {
	if root := r.tieredRoot(); root != nil && r.cfg.Tier.FollowFromEnd && !root.Empty() && root.End <= r.hw {
		return max(root.End, r.log.LogStart())
	}
	return r.log.LogStart()
}

// planRemote fills in the plan for an offset below the local start.
func (r *Replica) planRemote(a *FetchAnswer, f *Fetch, upTo int64) {
	root := r.tieredRoot()
	if f.Offset >= root.End && !r.leading() { // the metadata of this broker is behind the leader's
		*a = fetchError(kafka.ErrOffsetNotAvailable)
		return
	}
	if upTo = min(upTo, root.End); f.Offset < upTo {
		a.Remote, a.Aborted = root, f.ReadCommitted
		a.Plan = seglog.ReadPlan{From: f.Offset, UpTo: upTo, MaxBytes: f.MaxBytes, AtLeastOne: f.AtLeastOne}
	}
}

// allEpochs returns the leader epochs from the log start offset on, including the tier's.
func (r *Replica) allEpochs() seglog.EpochCache {
	root, local := r.tieredRoot(), r.log.Epochs()
	if root == nil || root.Empty() || root.Start >= r.log.LogStart() {
		return local
	}
	var entries []seglog.EpochStart
	for _, e := range root.Epochs {
		if e.Offset < r.log.LogStart() {
			entries = append(entries, seglog.EpochStart{Epoch: e.Epoch, Offset: e.Offset})
		}
	}
	all := seglog.NewEpochCache(entries)
	for _, e := range local.Entries() {
		all = all.Assign(e.Epoch, e.Offset)
	}
	return all.TruncateStart(root.Start)
}

func (r *Replica) uploadedTo() int64 {
	if root := r.tieredRoot(); root != nil {
		return root.Next()
	}
	return -1
}

func (r *Replica) remoteBytes() int64 {
	if root := r.tieredRoot(); root != nil && !root.Empty() {
		return root.Bytes
	}
	return 0
}

// readableSize estimates the size of the records from the log start offset on, in both tiers.
func (r *Replica) readableSize() int64 {
	root := r.tieredRoot()
	switch {
	case root == nil || root.Empty() || root.Start >= r.log.LogStart():
		return r.log.ReadableSize()
	case root.End >= r.leo:
		return root.Bytes
	}
	return root.Bytes + r.log.BytesBetween(max(root.End, r.log.LogStart()), r.leo)
}

// TierState is the state of a replica from which uploads and retention are planned.
type TierState struct {
	Leading bool
	// AwaitsRestart reports that the replica is elected and needs RestartAtRoot.
	AwaitsRestart bool
	// AwaitsMarkers reports that the replica leads after an unclean election and needs RestoreMarkers.
	AwaitsMarkers bool
	Mirrored      bool // only a mirror may write
	LeaderEpoch   int32
	Tiered        bool             // remote.storage.enable
	Root          *metarecord.Root // nil if there is none

	// WantStart is the log start offset, or the higher offset that DeleteRecords requested.
	WantStart                      int64
	LocalStart                     int64
	LastStable, HighWatermark, LEO int64
	// ExpiredTo is the end of the leader's segments that the local retention would remove; see KeepUploaded.
	ExpiredTo int64
	// Segments are the leader's segments that end above the root's end, and the active segment.
	Segments []seglog.Segment
	// LocalTimestamps holds seglog.Log.LocalTimestamp for each of Segments.
	LocalTimestamps []int64
	Now             Times
}

// TierState returns the current state.
func (r *Replica) TierState(now Times) TierState {
	s := TierState{
		Leading: r.leading(), AwaitsRestart: r.awaitsTier(), AwaitsMarkers: r.awaitsMarkers(), Mirrored: r.readOnly(),
		LeaderEpoch: r.role.LeaderEpoch, Tiered: r.role.Tiered, Root: r.role.Root,
		WantStart: max(r.wantStart, r.logStart()), LocalStart: r.log.LogStart(), LastStable: r.lastStable(), HighWatermark: r.hw, LEO: r.leo, Now: now,
	}
	if !r.leading() {
		return s
	}
	expired := r.expiredLocally(now, math.MaxInt64)
	s.ExpiredTo = expired.LogStart
	if expired.Roll {
		s.ExpiredTo = r.log.Next()
	}
	segments, first := r.log.Segments(), 0
	for s.Root != nil && first+1 < len(segments) && segments[first+1].Base <= s.Root.Next() {
		first++
	}
	s.Segments = slices.Clone(segments[first:])
	for n := first; n < len(segments); n++ {
		s.LocalTimestamps = append(s.LocalTimestamps, r.log.LocalTimestamp(n))
	}
	return s
}

// localStartMoved reports that a replica removed records from its disk that are in the object store.
type localStartMoved struct{ LogStartMoved }

func (localStartMoved) Kind() string      { return "local-start-moved" }
func (localStartMoved) Level() slog.Level { return slog.LevelDebug }
