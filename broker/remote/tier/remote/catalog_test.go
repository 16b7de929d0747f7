package remote

import (
	"fmt"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/object/simstore"
)

func TestReplacedManifestsLeaveTheCache(t *testing.T) {
	store := &simstore.Client{Bucket: &simstore.Bucket{}, Clock: sysclock.New()}
	c := NewCatalog(&Client{Store: store, Clock: store.Clock, Context: t.Context(), Timeout: time.Minute}, "cluster", 1<<20)
	var root metarecord.Root
	for i := range 10 {
		name := fmt.Sprint(i, ".manifest")
		if err := c.PutManifest(&root, name, &format.Manifest{}); err != nil {
			t.Fatal(err)
		}
		c.Forget(&root)
		root.Manifest = name
	}
	if e := c.entries[c.FullName(&root, root.Manifest)]; len(c.entries) != 1 || c.recent.Len() != 1 || e == nil || c.used != e.bytes {
		t.Errorf("the cache has %d entries and %d bytes, want only the newest manifest", len(c.entries), c.used)
	}
}
