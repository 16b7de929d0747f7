package quorum

import (
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestNoSpace checks that a controller with a full disk acknowledges nothing and loses leadership,
// and that it recovers automatically when space is freed.
func TestNoSpace(t *testing.T) {
	mem := newFS()
	n := mustStart(t, mem, 1, nil)
	n.unfence(n.register())
	mem.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.Contains(c.Name, "moldau.raft.") {
			return vfs.ErrNoSpace
		}
		return nil
	})
	r := n.call(createTopic("full", 1)).(*kmsg.CreateTopicsResponse)
	if kafka.ErrorCode(r.Topics[0].ErrorCode) != kafka.ErrNotController {
		t.Fatalf("full disk: %s", kafka.ErrorCode(r.Topics[0].ErrorCode))
	}
	mem.OnCall(nil)
	for {
		r := n.call(createTopic("again", 1)).(*kmsg.CreateTopicsResponse)
		if code := kafka.ErrorCode(r.Topics[0].ErrorCode); code == kafka.ErrNone {
			break
		} else if code != kafka.ErrNotController {
			t.Fatalf("after the full disk: %s", code)
		}
	}
	if n.holder.Load().TopicByName("full") != nil {
		t.Fatal("the rejected topic exists")
	}
	if err := n.q.Stop(); err != nil {
		t.Fatal(err)
	}
	if len(n.fails) > 0 {
		t.Fatalf("the node was to stop: %v", <-n.fails)
	}
}

// TestFailedSync checks that nothing is acknowledged after a failed sync, and that the node is
// asked to stop.
func TestFailedSync(t *testing.T) {
	for _, file := range []string{"moldau.raft.", "moldau.stable"} {
		mem := newFS()
		n := mustStart(t, mem, 1, nil)
		n.unfence(n.register())
		broken := errors.New("broken disk")
		mem.OnCall(func(c memfs.Call) error {
			if c.Op == memfs.OpSync && strings.Contains(c.Name, file) {
				return broken
			}
			if c.Op == memfs.OpWrite && strings.Contains(c.Name, "moldau.raft.") && file == "moldau.stable" {
				return vfs.ErrNoSpace // costs the leadership, so a new term must be stored
			}
			return nil
		})
		r := n.call(createTopic("lost", 1)).(*kmsg.CreateTopicsResponse)
		if r.Topics[0].ErrorCode == 0 {
			t.Fatalf("%s: acknowledged without a sync", file)
		}
		if err := <-n.fails; !errors.Is(err, broken) {
			t.Fatalf("%s: failure is %v", file, err)
		}
		mem.OnCall(nil)
		r = n.call(createTopic("later", 1)).(*kmsg.CreateTopicsResponse)
		if r.Topics[0].ErrorCode == 0 {
			t.Fatalf("%s: acknowledged after a failed sync", file)
		}
		if err := n.q.Kill(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestStopAfterAFailedStore checks that a node that cannot store its term stops without waiting for
// the Raft goroutine that the failure terminated.
func TestStopAfterAFailedStore(t *testing.T) {
	mem := newFS()
	n := mustStart(t, mem, 1, nil)
	n.unfence(n.register())
	n.create("kept", 1)
	mem.OnCall(func(c memfs.Call) error {
		switch {
		case c.Op == memfs.OpWrite && strings.Contains(c.Name, "moldau.raft."):
			return vfs.ErrNoSpace // costs the leadership, so a new term must be stored
		case strings.Contains(c.Name, "moldau.stable"):
			return errors.New("broken disk")
		}
		return nil
	})
	n.call(createTopic("lost", 1))
	<-n.fails
	if err := n.q.Stop(); err == nil {
		t.Error("stopped with its checkpoint written")
	}
}

// TestStopAfterAnEntryOfTheFuture checks that a node reports an entry that it cannot apply, and
// stops without waiting for the Raft goroutine that was applying it.
func TestStopAfterAnEntryOfTheFuture(t *testing.T) {
	n := mustStart(t, newFS(), 1, nil)
	n.unfence(n.register())
	n.create("kept", 1)
	r := n.q.inst.Load().raft
	r.Apply([]byte("an entry that this binary does not support"), 0)
	if err := <-n.fails; err == nil {
		t.Error("no reason was given")
	}
	if err := n.q.Stop(); err == nil {
		t.Error("stopped with its checkpoint written")
	}
}

// TestUnreadableLog checks that a failed read of the metadata log makes the start return an error.
// Raft itself would panic.
func TestUnreadableLog(t *testing.T) {
	mem := newFS()
	n := mustStart(t, mem, 1, nil)
	n.unfence(n.register())
	n.create("kept", 1)
	if err := n.q.Kill(); err != nil {
		t.Fatal(err)
	}
	broken, failed := errors.New("broken disk"), 0
	for nth := 1; nth <= 40; nth++ {
		disk := faultfs.New(mem.Clone(), manual.New())
		disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Pattern: "moldau.raft.*", Nth: nth, Err: broken})
		again, err := startNode(t, disk, 2, nil)
		if err != nil {
			failed++
			continue
		}
		if err := again.q.Kill(); err != nil && !errors.Is(err, broken) {
			t.Fatal(err)
		}
	}
	if failed < 2 {
		t.Errorf("%d of 40 starts failed: none of them during raft's startup reads", failed)
	}
}

// acked is the state that had been acknowledged when the file system was cloned.
type acked struct {
	clone   *memfs.FS
	cluster string // empty before the identity was complete
	topics  map[string]kafka.UUID
}

// TestCrashAtEveryCall simulates a power loss at every file system call, including those of the
// first start. The node must restart with everything that it acknowledged.
func TestCrashAtEveryCall(t *testing.T) {
	if testing.Short() {
		t.Skip("recovers from many crashes")
	}
	mem := newFS()
	coins := rand.New(rand.NewPCG(3, 3))
	var mu sync.Mutex
	var clones []acked
	cluster, topics := "", map[string]kafka.UUID{}
	mem.OnCall(func(memfs.Call) error {
		mu.Lock()
		defer mu.Unlock()
		known := map[string]kafka.UUID{}
		for name, id := range topics {
			known[name] = id
		}
		clones = append(clones, acked{mem.CrashClone(coins), cluster, known})
		return nil
	})
	n := mustStart(t, mem, 1, func(c *Config) { c.SnapshotBytes = 400 })
	ack := func(f func()) { mu.Lock(); defer mu.Unlock(); f() }
	ack(func() { cluster = n.id.ClusterID })
	n.unfence(n.register())
	for _, name := range []string{"a", "b", "c", "d"} {
		id := n.create(name, 2)
		ack(func() { topics[name] = id })
	}
	if err := n.q.Stop(); err != nil {
		t.Fatal(err)
	}
	n = mustStart(t, mem, 2, nil)
	n.unfence(n.register())
	id := n.create("e", 1)
	ack(func() { topics["e"] = id })
	if err := n.q.Kill(); err != nil {
		t.Fatal(err)
	}
	for i, c := range clones {
		n, err := startNode(t, c.clone, uint64(i)+100, nil)
		if err != nil {
			t.Fatalf("crash %d of %d: %v", i, len(clones), err)
		}
		if c.cluster != "" && n.id.ClusterID != c.cluster {
			t.Fatalf("crash %d: cluster %s, was %s", i, n.id.ClusterID, c.cluster)
		}
		n.register()
		for name, id := range c.topics {
			if topic := n.holder.Load().TopicByName(name); topic == nil || topic.ID != id {
				t.Fatalf("crash %d: topic %s is %v", i, name, topic)
			}
		}
		if err := n.q.Kill(); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d crashes", len(clones))
}
