package raftmeta

import (
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestTruncateWithoutSpace checks that entries to be replaced by another leader's are kept if the
// disk has no space to truncate them, and that the store remains usable.
func TestTruncateWithoutSpace(t *testing.T) {
	fsys := memfs.New()
	w, err := newWorld(fsys, rand.New(rand.NewPCG(1, 1)), false)
	if err != nil {
		t.Fatal(err)
	}
	misled := 0
	log := w.st.LifeLog(nil, func() { misled++ })
	storeEntries(t, w.st, 1, 30)
	want := func(last uint64, times int) {
		t.Helper()
		if got, _ := log.LastIndex(); got != last || misled != times {
			t.Fatalf("the log ends at %d, want %d; %d raft restarts were requested, want %d", got, last, misled, times)
		}
	}
	fsys.SetCapacity(1)
	if err := log.DeleteRange(30, 30); !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatalf("cut without space: %v", err)
	}
	want(30, 0)
	if err := log.DeleteRange(3, 30); !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatalf("cut without space: %v", err)
	}
	last := w.st.Log.segments[0].next() - 1 // deleting whole segments needs no space
	want(last, 1)
	fsys.SetCapacity(math.MaxInt64)
	if err := log.DeleteRange(3, last); err != nil {
		t.Fatal(err)
	}
	storeEntries(t, w.st, 3, 4)
	want(4, 1)
	if err := w.st.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestFailedWriteRestartsRaft checks that Raft is restarted if a follower has truncated another
// leader's entries and cannot store the new ones.
func TestFailedWriteRestartsRaft(t *testing.T) {
	l := newFakeLeader(t)
	if !l.entries(10, 1, 10, 2, 6, 1) {
		t.Fatal("the entries were rejected")
	}
	rejected := false
	l.disk.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.Contains(c.Name, "moldau.raft.") && !strings.HasSuffix(c.Name, tmpSuffix) && !rejected {
			rejected = true
			return vfs.ErrNoSpace
		}
		return nil
	})
	if l.entries(11, 10, 11, 4, 5, 1) {
		t.Error("stored without space")
	}
	l.wantLog(1, 3)
	if !l.follower.diverged.Load() {
		t.Fatal("no raft restart was requested")
	}
	l.follower.stop(t)
	l.follower = startVoter(t, l.net, l.disk, peer(1), nil)
	for range 2 { // the first attempt finds the connection closed
		if l.tryEntries(11, 10, 11, 4, 9, 1) {
			break
		}
	}
	l.wantLog(1, 9)
}

// TestFailedConfigurationWrite checks that a leader does not keep a configuration that it adopted
// but could not store.
func TestFailedConfigurationWrite(t *testing.T) {
	fsys := memfs.New()
	st := testStore(t, fsys)
	leads, misled := false, 0
	log := st.LifeLog(func() bool { return leads }, func() { misled++ })
	storeEntries(t, st, 1, 2)
	fsys.SetCapacity(1)
	for _, c := range []struct {
		kind  raft.LogType
		leads bool
		want  int
	}{{raft.LogCommand, true, 0}, {raft.LogConfiguration, false, 0}, {raft.LogConfiguration, true, 1}} {
		leads = c.leads
		if err := log.StoreLog(&raft.Log{Index: 3, Term: 3, Type: c.kind, Data: make([]byte, 9000)}); !errors.Is(err, vfs.ErrNoSpace) {
			t.Fatalf("%s stored without space: %v", c.kind, err)
		}
		if misled != c.want {
			t.Errorf("after a failed write of %s, leader %t: %d raft restarts were requested, want %d", c.kind, c.leads, misled, c.want)
		}
	}
	if err := st.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestSnapshotIsSyncedOnTheWay checks that the final sync of a large snapshot has little data to
// write.
func TestSnapshotIsSyncedOnTheWay(t *testing.T) {
	fsys := memfs.New()
	st := testStore(t, fsys)
	written, synced := 0, 0
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpSync {
			synced = written
		}
		return nil
	})
	sink, err := st.Snapshots.Create(raft.SnapshotVersionMax, 9, 1, raft.Configuration{Servers: leaderServers()}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	body := append(checkpointStream(t, 7), make([]byte, 1<<20)...)
	for range 3 * snapshotSyncBytes / len(body) {
		n, err := sink.Write(body)
		if err != nil {
			t.Fatal(err)
		}
		if written += n; written-synced > snapshotSyncBytes+len(body) {
			t.Fatalf("%d bytes wait for the last sync", written-synced)
		}
	}
	if err := errors.Join(sink.Cancel(), st.Close()); err != nil {
		t.Fatal(err)
	}
}
