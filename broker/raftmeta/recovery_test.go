package raftmeta

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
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
