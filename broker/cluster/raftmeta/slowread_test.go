package raftmeta

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
)

// announced is a clock whose Sleep signals the test and returns immediately.
type announced struct {
	*manual.Clock
	sleeps chan struct{}
}

func (a announced) Sleep(time.Duration, <-chan struct{}) bool {
	a.sleeps <- struct{}{}
	return true
}

// TestReadWhileItsEntryIsDeleted checks that a slow read returns the entry that existed when it
// started, regardless of changes to the log, and blocks no other call.
func TestReadWhileItsEntryIsDeleted(t *testing.T) {
	for name, remove := range map[string]func(*LogStore) error{
		"some": func(s *LogStore) error { return s.DeleteRange(2, 3) },
		"all":  func(s *LogStore) error { return s.DeleteRange(1, 3) },
		"end":  (*LogStore).Close,
	} {
		t.Run(name, func(t *testing.T) {
			reads := make(chan struct{})
			disk := faultfs.New(memfs.New(), announced{manual.New(), reads})
			if err := disk.MkdirAll(worldDir); err != nil {
				t.Fatal(err)
			}
			st, err := OpenStore(StoreConfig{FS: disk, Clock: manual.New(), LogDir: worldDir})
			if err != nil {
				t.Fatal(err)
			}
			defer st.Close()
			if err := st.Log.StoreLogs([]*raft.Log{{Index: 1}, {Index: 2, Data: []byte("b")}, {Index: 3}}); err != nil {
				t.Fatal(err)
			}
			goOn := make(chan struct{})
			disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Nth: 1, Delay: 1, Hold: goOn})
			var l raft.Log
			read := make(chan error, 1)
			go func() { read <- st.Log.GetLog(2, &l) }()
			<-reads
			if err := remove(st.Log); err != nil {
				t.Error(err)
			}
			close(goOn)
			if err := <-read; err != nil || string(l.Data) != "b" {
				t.Errorf("%q, %v", l.Data, err)
			}
			if err := st.Log.GetLog(2, &l); !errors.Is(err, raft.ErrLogNotFound) {
				t.Errorf("read after its deletion: %v", err)
			}
		})
	}
}
