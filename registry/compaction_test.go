package registry

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/registry/internal/store"
)

// While one registry is not reading, another permanently deletes a subject and registers a new
// schema as its version 1. Compaction then removes the tombstone. The first registry must not treat
// the new version as a conflict and overwrite it with the deleted one.
func TestCompactedWhileBehind(t *testing.T) {
	t.Parallel() // the test mostly waits
	cluster := newCluster(t)
	r := start(t, cluster.ListenAddrs()[0])
	r.register(t, "a", 1)
	held, release := make(chan struct{}), make(chan struct{})
	cluster.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.DropControl()
		close(held)
		cluster.SleepControl(func() { <-release })
		return nil, nil, false
	})
	other, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("_schemas"))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	write := func(key string, value []byte) {
		t.Helper()
		if err := other.ProduceSync(t.Context(), &kgo.Record{Key: []byte(key), Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	const noop = `{"keytype":"NOOP","magic":0}`
	write(noop, []byte("{}")) // completes the pending fetch
	<-held
	write(firstOf("a"), nil)
	contradict(t, cluster, "a", 77)
	write(noop, []byte("{}"))
	cluster.Compact()
	close(release)

	r.register(t, "b", 2) // the registry has read all records when it responds
	r.register(t, "c", 3) // would have rewritten the deleted version
	cluster.Compact()
	for who, i := range map[string]*instance{"the one that was behind": r, "a new one": start(t, cluster.ListenAddrs()[0])} {
		if status, reply := i.call(t, "GET", "/subjects/a/versions/1", ""); status != http.StatusOK || !strings.Contains(reply, `"id":77,`) {
			t.Errorf("%s: got %d %s, want id 77", who, status, reply)
		}
	}
}

// A pass that finds both a conflict and missing offsets is repeated, but only once per conflict.
func TestPassWithGapAndConflict(t *testing.T) {
	read := func(l *loader, records int) *loader {
		t.Helper()
		for i := range records {
			value := fmt.Appendf(nil, `{"subject":"a","version":1,"id":%d,"schema":"\"int\""}`, i+1)
			if err := l.target.Apply(store.Record{Key: []byte(firstOf("a")), Value: value}, 0); err != nil {
				t.Fatal(err)
			}
		}
		return l
	}
	first := func() *loader {
		return &loader{visible: store.New(store.Defaults{}), target: store.New(store.Defaults{})}
	}
	if !read(first(), 3).Publish(0, false) || !read(first(), 1).Publish(0, true) {
		t.Error("a pass without a gap, or without a conflict, was rejected")
	}
	l := read(first(), 2)
	if l.Publish(0, true) {
		t.Fatal("the pass was published, although the missing offset may have been a tombstone between the two records")
	}
	l.Reset(0)
	if !read(l, 2).Publish(0, true) {
		t.Error("the same conflict was rejected twice, so the topic would be reread indefinitely")
	}
}
