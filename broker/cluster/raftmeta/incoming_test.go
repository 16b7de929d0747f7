package raftmeta

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/net/memnet"
)

// fakeLeader plays the leader of a real Raft voter. A test uses it to send arbitrary requests in
// any order in which a network could deliver them.
type fakeLeader struct {
	t         *testing.T
	net       *memnet.Network
	disk      *memfs.FS
	follower  *voter
	transport *Transport
}

func newFakeLeader(t *testing.T) *fakeLeader {
	t.Helper()
	l := &fakeLeader{t: t, net: memnet.New(sysclock.New()), disk: memfs.New()}
	l.follower = startVoter(t, l.net, l.disk, peer(1), leaderServers())
	var err error
	l.transport, err = NewTransport(TransportConfig{
		Network: l.net, ClusterID: "c", Self: peer(2), Resolve: peerAddress, Timeout: 10 * time.Second, Logger: hclog.NewNullLogger(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.transport.Close(); err != nil {
			t.Error(err)
		}
		l.follower.stop(t)
	})
	return l
}

func leaderServers() (servers []raft.Server) {
	for n := int32(1); n <= 2; n++ {
		id := ServerID(peer(n).Node, peer(n).Directory)
		servers = append(servers, raft.Server{ID: id, Address: raft.ServerAddress(id)})
	}
	return servers
}

func (l *fakeLeader) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leaderServers()[1].ID), Addr: []byte(leaderServers()[1].Address)}
}

// entries sends the entries from first to last with entryTerm, following an entry with prevTerm.
func (l *fakeLeader) entries(term, prevTerm, entryTerm, first, last, commit uint64) bool {
	l.t.Helper()
	resp, err := l.send(term, prevTerm, entryTerm, first, last, commit)
	if err != nil {
		l.t.Fatal(err)
	}
	return resp.Success
}

// tryEntries is like entries, but tolerates a closed connection.
func (l *fakeLeader) tryEntries(term, prevTerm, entryTerm, first, last, commit uint64) bool {
	resp, err := l.send(term, prevTerm, entryTerm, first, last, commit)
	return err == nil && resp.Success
}

func (l *fakeLeader) send(term, prevTerm, entryTerm, first, last, commit uint64) (resp raft.AppendEntriesResponse, err error) {
	req := &raft.AppendEntriesRequest{
		RPCHeader: l.header(), Term: term, PrevLogEntry: first - 1, PrevLogTerm: prevTerm, LeaderCommitIndex: commit,
	}
	for i := first; i <= last; i++ {
		req.Entries = append(req.Entries, &raft.Log{Index: i, Term: entryTerm, Type: raft.LogNoop})
	}
	err = l.transport.AppendEntries(leaderServers()[0].ID, leaderServers()[0].Address, req, &resp)
	return resp, err
}

// snapshot sends a snapshot whose last entry has the given index and entryTerm.
func (l *fakeLeader) snapshot(term, index, entryTerm uint64) {
	l.t.Helper()
	if resp, err := l.sendSnapshot(term, index, entryTerm, checkpointStream(l.t, 7)); err != nil || !resp.Success {
		l.t.Fatalf("snapshot at %d: %+v, %v", index, resp, err)
	}
}

func (l *fakeLeader) sendSnapshot(term, index, entryTerm uint64, body []byte) (resp raft.InstallSnapshotResponse, err error) {
	err = l.transport.InstallSnapshot(leaderServers()[0].ID, leaderServers()[0].Address, &raft.InstallSnapshotRequest{
		RPCHeader: l.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: term, LastLogIndex: index, LastLogTerm: entryTerm,
		Configuration: raft.EncodeConfiguration(raft.Configuration{Servers: leaderServers()}), ConfigurationIndex: 1, Size: int64(len(body)),
	}, &resp, bytes.NewReader(body))
	return resp, err
}

// checkpointStream returns a snapshot of n records as Raft sends it.
func checkpointStream(t *testing.T, n int) []byte {
	t.Helper()
	p := newProbe(t)
	p.fsm.ApplyBatch([]*raft.Log{entryLog(t, 1, 2, 2, 0, n)})
	snap, err := p.fsm.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	var sink memSink
	if err := snap.Persist(&sink); err != nil {
		t.Fatal(err)
	}
	return sink.Bytes()
}

func (l *fakeLeader) wantLog(first, last uint64) {
	l.t.Helper()
	gotFirst, _ := l.follower.store.Log.FirstIndex()
	gotLast, _ := l.follower.store.Log.LastIndex()
	if gotFirst != first || gotLast != last {
		l.t.Fatalf("the log is %d to %d, want %d to %d", gotFirst, gotLast, first, last)
	}
}

// TestSnapshotOfExistingEntries simulates a leader that missed a follower's responses and sends it
// a snapshot of entries that it has. The follower must keep and apply the later entries, which it
// has acknowledged.
func TestSnapshotOfExistingEntries(t *testing.T) {
	l := newFakeLeader(t)
	if !l.entries(10, 1, 10, 2, 50, 40) {
		t.Fatal("the entries were rejected")
	}
	l.snapshot(10, 45, 10)
	l.wantLog(1, 50)
	if !l.entries(10, 10, 10, 51, 50, 50) { // no entries, only the commit index
		t.Error("the commit index was rejected")
	}
	if got := l.follower.raft.AppliedIndex(); got != 50 {
		t.Errorf("applied to %d, want 50", got)
	}
	l.snapshot(10, 60, 10) // this snapshot has new entries
	l.wantLog(0, 0)
	if got := l.follower.raft.AppliedIndex(); got != 60 {
		t.Errorf("applied to %d, want 60", got)
	}
}

// TestEntriesThatASnapshotHas checks that a follower accepts the rest of a request that starts
// before its log, even if the log has entries from another leader.
func TestEntriesThatASnapshotHas(t *testing.T) {
	l := newFakeLeader(t)
	l.snapshot(10, 60, 10)
	if !l.entries(10, 10, 10, 55, 62, 60) {
		t.Error("entries that span the end of a snapshot were rejected")
	}
	l.wantLog(61, 62)
	l.snapshot(10, 58, 10) // a delayed snapshot
	l.wantLog(61, 62)
	if !l.entries(10, 10, 10, 59, 65, 60) {
		t.Error("entries from before the log were rejected")
	}
	l.wantLog(61, 65)
	if !l.entries(11, 10, 11, 61, 63, 60) {
		t.Error("another leader's entries after the snapshot were rejected")
	}
	l.wantLog(61, 63)
}

// TestSnapshotReplacesDivergedEntries checks that Raft is restarted. It would otherwise believe
// that it still has the entries that the snapshot replaced.
func TestSnapshotReplacesDivergedEntries(t *testing.T) {
	l := newFakeLeader(t)
	if !l.entries(10, 1, 10, 2, 50, 1) {
		t.Fatal("the entries were rejected")
	}
	l.snapshot(11, 45, 11)
	l.wantLog(0, 0)
	if !l.follower.diverged.Load() {
		t.Fatal("no raft restart was requested")
	}
	l.follower.stop(t)
	l.follower = startVoter(t, l.net, l.disk, peer(1), nil)
	var ok bool
	for range 2 { // the first attempt finds the connection closed
		if ok = l.tryEntries(11, 11, 11, 46, 46, 0); ok {
			break
		}
	}
	if !ok {
		t.Error("the entry after the snapshot was rejected")
	}
	l.wantLog(46, 46)
}

// TestCorruptSnapshot checks that a corrupt snapshot from the leader replaces nothing.
func TestCorruptSnapshot(t *testing.T) {
	l := newFakeLeader(t)
	if !l.entries(10, 1, 10, 2, 50, 1) {
		t.Fatal("the entries were rejected")
	}
	before := l.follower.store.Snapshots.LatestIndex()
	body := checkpointStream(t, 9)
	body[len(body)/2] ^= 1
	if resp, err := l.sendSnapshot(11, 60, 11, body); err == nil && resp.Success {
		t.Error("the snapshot was accepted")
	}
	if got := l.follower.store.Snapshots.LatestIndex(); got != before {
		t.Errorf("the newest snapshot ends at entry %d, before at %d", got, before)
	}
	l.wantLog(1, 50)
}

// TestCommitIndexStopsAtLastSentEntry checks that a follower with a longer log commits only up to the
// last entry that the leader has sent.
func TestCommitIndexStopsAtLastSentEntry(t *testing.T) {
	l := newFakeLeader(t)
	if !l.entries(10, 1, 10, 2, 50, 1) || !l.entries(11, 10, 10, 11, 20, 40) {
		t.Fatal("the entries were rejected")
	}
	if got := l.follower.raft.AppliedIndex(); got != 20 {
		t.Errorf("applied to %d, want 20", got)
	}
}

// TestLeaderFreezesInASnapshot checks that a voter still responds to others if its leader stalls in
// the middle of a snapshot.
func TestLeaderFreezesInASnapshot(t *testing.T) {
	l := newFakeLeader(t)
	body := checkpointStream(t, 7)
	rest, frozen := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		var resp raft.InstallSnapshotResponse
		ended <- l.transport.InstallSnapshot(leaderServers()[0].ID, leaderServers()[0].Address, &raft.InstallSnapshotRequest{
			RPCHeader: l.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: 10, LastLogIndex: 60, LastLogTerm: 10,
			Configuration: raft.EncodeConfiguration(raft.Configuration{Servers: leaderServers()}), ConfigurationIndex: 1, Size: int64(len(body)),
		}, &resp, rest)
	}()
	if _, err := frozen.Write(body[:len(body)/2]); err != nil {
		t.Fatal(err)
	}
	if !l.entries(11, 1, 11, 2, 3, 1) {
		t.Error("the next leader's entries were rejected")
	}
	if err := frozen.Close(); err != nil {
		t.Error(err)
	}
	if err := <-ended; err == nil {
		t.Error("half of a snapshot was installed")
	}
}

// TestConcurrentSnapshots checks that a local snapshot and one from the leader use different files,
// and that the older does not replace the newer.
func TestConcurrentSnapshots(t *testing.T) {
	st := testStore(t, memfs.New())
	defer st.Close()
	begin := func(index uint64, records int) raft.SnapshotSink {
		sink, err := st.Snapshots.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{Servers: leaderServers()}, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := sink.Write(checkpointStream(t, records)); err != nil {
			t.Fatal(err)
		}
		return sink
	}
	newer, older := begin(9, 7), begin(5, 3)
	if err := newer.Close(); err != nil {
		t.Fatal(err)
	}
	if err := older.Close(); !errors.Is(err, errOlderSnapshot) || !Superseded(errors.New("failed to close snapshot: "+err.Error())) {
		t.Fatalf("the older snapshot: %v", err)
	}
	metas, err := st.Snapshots.List()
	if err != nil || len(metas) != 1 || metas[0].Index != 9 {
		t.Fatalf("the newest: %+v, %v", metas, err)
	}
	_, r, err := st.Snapshots.Open(metas[0].ID)
	if err != nil {
		t.Fatal(err)
	}
	p := newProbe(t)
	if err := p.fsm.Restore(r); err != nil || p.holder.Load().Feature("f6") != 2 {
		t.Errorf("the newest is not what was written: %v", err)
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}
}

// killedReader terminates its caller, as the network of a killed node does in the simulator.
type killedReader struct{}

func (killedReader) Read([]byte) (int, error) {
	runtime.Goexit()
	return 0, nil
}

func TestSnapshotTransferReturnsAfterAKill(t *testing.T) {
	result := make(chan error, 1)
	go func() {
		defer close(result)
		_, err := io.ReadAll(&snapshotStream{Reader: killedReader{}, begun: true})
		result <- err
	}()
	if err := <-result; !errors.Is(err, errGone) {
		t.Errorf("the transfer ended with %v, want %v", err, errGone)
	}
}
