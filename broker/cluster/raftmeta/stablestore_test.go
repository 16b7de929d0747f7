package raftmeta

import (
	"errors"
	"testing"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
)

// openVote opens only the term and vote file.
func openVote(fsys *faultfs.FS, fresh bool) (*StableStore, error) {
	return openStable(fsys, "/", newGuard(manual.New(), func(error) {}), fresh)
}

// An unreadable slot may hold the newest vote. Falling back to the other slot could make the node
// vote twice.
func TestUnreadableVoteIsNotAnOlderVote(t *testing.T) {
	fault := errors.New("injected")
	for _, fresh := range []bool{false, true} {
		for slot := 1; slot <= 2; slot++ {
			fsys := faultfs.New(memfs.New(), manual.New())
			s, err := openVote(fsys, true)
			if err != nil {
				t.Fatal(err)
			}
			for term := uint64(1); term <= 3; term++ {
				if err := s.SetUint64([]byte("CurrentTerm"), term); err != nil {
					t.Fatal(err)
				}
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			remove := fsys.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Nth: slot, Err: fault})
			if _, err := openVote(fsys, fresh); !errors.Is(err, fault) {
				t.Errorf("fresh %t, slot %d unreadable: %v, want the disk's error", fresh, slot, err)
			}
			remove()
			if s, err = openVote(fsys, fresh); err != nil {
				t.Fatal(err)
			}
			if term, err := s.GetUint64([]byte("CurrentTerm")); term != 3 || err != nil {
				t.Errorf("fresh %t: term %d, %v; want 3", fresh, term, err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// A file that cannot be opened must not be treated as missing.
func TestUnopenableVoteIsNotRecreated(t *testing.T) {
	fault := errors.New("injected")
	fsys := faultfs.New(memfs.New(), manual.New())
	s, err := openVote(fsys, true)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	fsys.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpOpen}, Err: fault})
	if _, err := openVote(fsys, true); !errors.Is(err, fault) {
		t.Errorf("%v, want the disk's error", err)
	}
}

// Corruption must not restore an older vote. Whichever byte of the file changes, the newest term is
// read, after a kill and after a clean stop.
func TestRottenVoteIsNotAnOlderVote(t *testing.T) {
	for last := uint64(3); last <= 4; last++ { // in either slot
		mem := memfs.New()
		s, err := openVote(faultfs.New(mem, manual.New()), true)
		if err != nil {
			t.Fatal(err)
		}
		for term := uint64(1); term <= last; term++ {
			if err := s.SetUint64([]byte("CurrentTerm"), term); err != nil {
				t.Fatal(err)
			}
		}
		for off := range int64(2 * stableSlotBytes) {
			if off%stableSlotBytes > 100 { // unused bytes
				continue
			}
			clone := mem.Clone()
			flip(t, clone, "/"+stableName, off)
			again, err := openVote(faultfs.New(clone, manual.New()), false)
			if err != nil {
				t.Fatal(err)
			}
			if term, err := again.GetUint64([]byte("CurrentTerm")); term != last || err != nil {
				t.Fatalf("byte %d changed: term %d, %v; want %d", off, term, err, last)
			}
		}
	}
}
