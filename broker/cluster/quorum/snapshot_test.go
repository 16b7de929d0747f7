package quorum

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/vfs"
)

// A snapshot is written after metadata.log.max.snapshot.interval.ms, even with few records.
func TestSnapshotByTime(t *testing.T) {
	n := mustStart(t, newFS(), 1, func(c *Config) { c.SnapshotInterval = time.Millisecond })
	defer n.q.Kill()
	n.unfence(n.register())
	n.create("a", 1)
	for deadline := time.Now().Add(time.Minute); ; {
		if _, ok := n.q.cfg.Store.Snapshots.Latest(); ok {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("no snapshot")
		}
		n.call(kmsgDescribe()).(*kmsg.DescribeQuorumResponse).SetVersion(0) // force another loop iteration
	}
}

// A metadata transaction can begin just after a snapshot was requested. That is not a disk failure,
// and the snapshot is tried again.
func TestPostponedSnapshotIsNoFailure(t *testing.T) {
	for cause, want := range map[error]int{raftmeta.ErrInTransaction: 0, vfs.ErrNoSpace: 1} { //det:ok the cases are independent
		var events countingSink
		l := &loop{Quorum: &Quorum{cfg: Config{Clock: sysclock.New(), Events: &events}}, snapshotting: true}
		l.snapshotEnded(errors.New("failed to start snapshot: " + cause.Error())) // as Raft reports it
		if int(events) != want || l.snapshotting || l.snapshotNext == 0 {
			t.Errorf("%v: %d events, want %d and a retry", cause, events, want)
		}
	}
}

type countingSink int

func (s *countingSink) Emit(event.Event) { *s++ }
