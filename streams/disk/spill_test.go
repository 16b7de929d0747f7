package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/internal/engine"
)

func TestStoreMovesToDiskWithItsIndex(t *testing.T) {
	dir := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	open := func() (index, store streams.KV) {
		stores := Above(dir, 2000)
		index, err := stores("app", engine.IndexStore, 0)
		must(err)
		store, err = stores("app", "counts", 0)
		must(err)
		return index, store
	}
	index, store := open()
	must(index.Apply([]streams.Entry{{Key: []byte("0_0"), Value: []byte{1}}}, 0))
	for i := range 100 {
		must(store.Apply([]streams.Entry{{Key: fmt.Append(nil, "d", i), Value: make([]byte, 50)}}, int64(i+1)))
		if files, _ := os.ReadDir(dir); i == 0 && len(files) > 0 {
			t.Error("a small store has files")
		}
	}
	must(index.Close())
	must(store.Close())
	index, store = open()
	defer index.Close()
	defer store.Close()
	entries, err := store.Range([]byte("d"), nil, 1000)
	must(err)
	if listed, _ := index.Get([]byte("0_0")); len(entries) != 100 || store.Offset() != 100 || listed == nil {
		t.Errorf("%d entries at offset %d, index entry %v", len(entries), store.Offset(), listed)
	}
}

// TestStoresBeyondTheBudgetShareADatabase has stores that are each below the limit of Above.
func TestStoresBeyondTheBudgetShareADatabase(t *testing.T) {
	const partitions = 300
	dir := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	open, inMemory := NewEngine(budget.WithLimit(8<<20)).Above(dir, 1<<20), 0
	var stores []streams.KV
	for p := range partitions {
		store, err := open("app", "counts", int32(p))
		must(err)
		must(store.Apply([]streams.Entry{{Key: fmt.Append(nil, "d", p), Value: make([]byte, 50_000)}}, int64(p+1)))
		if s, ok := store.(*spilling); ok {
			inMemory += s.bytes
		}
		stores = append(stores, store)
	}
	for _, store := range stores {
		must(store.Close())
	}
	databases, err := os.ReadDir(filepath.Join(dir, "app"))
	must(err)
	if inMemory == 0 || inMemory > 1<<20 || len(databases) != 1 {
		t.Errorf("%d bytes were in memory, and there are %d databases", inMemory, len(databases))
	}
	open = Above(dir, 1<<20)
	for _, p := range []int{255, 256} {
		store, err := open("app", "counts", int32(p))
		must(err)
		defer store.Close()
		entries, err := store.Range([]byte("d"), nil, partitions)
		must(err)
		if len(entries) != 1 || string(entries[0].Key) != fmt.Sprint("d", p) || store.Offset() != int64(p+1) {
			t.Errorf("partition %d has %d entries at offset %d", p, len(entries), store.Offset())
		}
	}
}
