package raftmeta

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
	"github.com/moldau/moldau/net/memnet"
)

// fenceSeeds is the number of stores that are fenced.
const fenceSeeds = 20

// crashWhileFenced fences a store, and loses power before each call of the next start.
func crashWhileFenced(seed uint64, wrap func(vfs.FS) vfs.FS) error {
	mem, rng := memfs.New(), rand.New(rand.NewPCG(seed, 1))
	w, err := newWorld(mem, rng, false)
	for i := 0; i < 20 && err == nil; i++ {
		err = w.step()
	}
	if err == nil {
		err = w.st.Fence()
	}
	if err != nil {
		return err
	}
	mem = mem.Clone()
	var crashed []*memfs.FS
	mem.OnCall(func(memfs.Call) error {
		crashed = append(crashed, mem.CrashClone(rng))
		return nil
	})
	err = checkRetired(wrap(mem))
	for i := 0; i < len(crashed) && err == nil; i++ {
		err = checkRetired(crashed[i])
	}
	return err
}

// checkRetired opens a store, which must be empty.
func checkRetired(fsys vfs.FS) error {
	st, err := OpenStore(StoreConfig{FS: fsys, Clock: manual.New(), LogDir: worldDir})
	if err != nil {
		return err
	}
	term, _ := st.Term()
	last, _ := st.lastEntry()
	if term > 0 || last > 0 {
		return fmt.Errorf("the fenced store has term %d and index %d", term, last)
	}
	return st.Close()
}

func TestFencedLogStaysRetiredAfterPowerLoss(t *testing.T) {
	for seed := range uint64(fenceSeeds) {
		err := crashWhileFenced(seed, func(f vfs.FS) vfs.FS { return f })
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestLostSyncOfAFencedLogIsCaught(t *testing.T) {
	place := vfstest.Place("raftmeta.retireFenced SyncDir")
	var left atomic.Int64
	for seed := range uint64(fenceSeeds) {
		if crashWhileFenced(seed, func(f vfs.FS) vfs.FS { return vfstest.NewLeaveOut(f, place, &left) }) != nil {
			return
		}
	}
	t.Errorf("omitting %d syncs was not detected", left.Load())
}

// withHistory configures a voter that reports a history, and claims its server ID.
func withHistory(term, random uint64) func(*TransportConfig, *raft.Config) {
	return func(tr *TransportConfig, _ *raft.Config) {
		tr.Silence = silenceMax
		tr.Clock = sysclock.New()
		tr.Recovered = func() uint64 { return term }
		tr.HistoryRandom = func() uint64 { return random }
	}
}

// Two former voters are a majority, but must not elect a leader while they reach a recovered controller.
func TestFormerVotersDoNotVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := memnet.New(sysclock.New())
		voters := []*voter{startVoter(t, net, memfs.New(), peer(1), nil, withHistory(1<<21, 5))}
		for id := int32(2); id <= 3; id++ {
			voters = append(voters, startVoter(t, net, memfs.New(), peer(id), votersOf(3), withHistory(0, 0)))
		}
		time.Sleep(10 * time.Second) // virtual time
		for i, v := range voters {
			if i > 0 && (v.transport.TakesPart() || v.raft.State() == raft.Leader) {
				t.Errorf("voter %d takes part as %s", i+1, v.raft.State())
			}
			v.stop(t)
		}
	})
}

// Both servers have a snapshot in the term of the recovery.
func TestRaftRejectsAConflictingRecovery(t *testing.T) {
	const term = 1 << 21
	s := &streamLayer{}
	withHistory(term, 5)(&s.cfg, nil)
	for random, accepted := range map[uint64]bool{5: true, 6: false, 0: false} {
		var p preamble
		binary.BigEndian.PutUint64(p.incarnation[:], term)
		binary.BigEndian.PutUint64(p.incarnation[8:], random)
		err := s.rejectOtherHistory(io.Discard, &p)
		if (err == nil) != accepted {
			t.Errorf("random number %d: got %v", random, err)
		}
	}
}

// A node before version 0.5.0 ends its response without a history ID.
func TestDiscoveryWithoutHistory(t *testing.T) {
	want := Answer{Self: peer(1), ClusterID: "c", History: historyid.ID{Term: 7, Random: 5}}
	encoded := want.append(nil)
	got, err := readResponse(bytes.NewReader(encoded))
	if err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
	want.History = historyid.ID{}
	got, err = readResponse(bytes.NewReader(encoded[:len(encoded)-historyid.Size]))
	if err != nil || got != want {
		t.Errorf("without a history: got %+v, %v", got, err)
	}
}
