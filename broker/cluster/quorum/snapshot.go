package quorum

import (
	"cmp"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// maybeSnapshot starts a snapshot when enough bytes have been committed since the last one, or when
// the interval has passed and anything has been committed. The snapshot runs concurrently with the
// loop. Raft takes one at a time. A full disk makes snapshots more frequent.
func (l *loop) maybeSnapshot(now clock.Mono) {
	old := l.cfg.SnapshotInterval > 0 && l.feed.sinceSnap > 0 && now.Sub(l.snapshotAt) >= l.cfg.SnapshotInterval
	l.cfg.Store.NoteGrowth(l.feed.sinceSnap)
	l.compactBytes = l.cfg.Store.CompactBytes()
	full := l.feed.sinceSnap >= l.compactBytes
	due := old || full || l.feed.sinceSnap >= l.cfg.SnapshotBytes
	if !due || now < l.snapshotNext || l.snapshotting || l.stop != nil || l.cfg.Holder.Load().InTransaction() {
		return
	}
	l.snapshotting = true
	l.snapshotCovers = l.feed.sinceSnap
	l.helpers.Add(1)
	r := l.raft()
	go func() {
		defer l.helpers.Done()
		err := r.Snapshot().Error()
		if err == nil && full {
			err = l.cfg.Store.DropCovered()
		}
		l.inbox.Offer(snapshotDone{err})
	}()
}

// outrunsSnapshot reports whether proposals must wait for the snapshot in progress. On a full disk, the log
// would otherwise take the space that the snapshot needs, and could then never be compacted.
func (l *loop) outrunsSnapshot() bool {
	return l.snapshotting && l.feed.sinceSnap-l.snapshotCovers >= l.compactBytes
}

func (l *loop) snapshotEnded(err error) {
	l.snapshotting = false
	l.snapshotAt = l.cfg.Clock.Mono()
	if err != nil {
		l.snapshotNext = l.cfg.Clock.Mono().Add(snapshotRetry)
		leaving := errors.Is(err, raft.ErrRaftShutdown) || errors.Is(err, raft.ErrLeadershipTransferInProgress)
		if !errors.Is(err, raft.ErrNothingNewToSnapshot) && !leaving && !raftmeta.Superseded(err) && !raftmeta.Postponed(err) {
			mark.Hit("quorum.snapshot-failed")
			l.cfg.Events.Emit(SnapshotFailed{Err: err})
		}
		return
	}
	if id, ok := l.cfg.Store.Snapshots.Latest(); ok {
		l.feed.trim(id.EndOffset, max(0, cmp.Or(l.cfg.TrailingBytes, feedTrailingBytes)))
		l.cfg.Events.Emit(SnapshotWritten{Name: id.String()})
	}
}
