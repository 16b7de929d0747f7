package broker_test

import (
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/testkit/wait"
)

var errDisk = errors.New("input/output error")

var twoDirs = config.Property{Name: "log.dirs", Value: "a,b"}

// spread creates a topic with four partitions across the directories a and b, writes a record to
// each, and returns the partitions in b.
func spread(t *testing.T, c *client, fsys vfs.FS, topic string) (inB map[int32]bool) {
	t.Helper()
	c.createTopic(topic, 4)
	for _, p := range c.multi(topic, 0, 4, 60_000, records(t, batch.CodecNone, "first")) {
		if p.ErrorCode != 0 {
			t.Fatalf("produce to %s-%d: %s", topic, p.Partition, kafka.ErrorCode(p.ErrorCode))
		}
	}
	inB = map[int32]bool{}
	list, err := fsys.List("b")
	if err != nil {
		t.Fatal(err)
	}
	for _, info := range list {
		var p int32
		if _, err := fmt.Sscanf(info.Name, topic+"-%d", &p); err == nil && info.Dir {
			inB[p] = true
		}
	}
	if len(inB) == 0 || len(inB) == 4 {
		t.Fatalf("directory b has %d of 4 partitions", len(inB))
	}
	return inB
}

// failB makes the given operations fail in directory b.
func failB(fsys *faultfs.FS, err error, ops ...faultfs.Op) (heal func()) {
	return failIn(fsys, "b", err, ops...)
}

func failIn(fsys *faultfs.FS, dir string, err error, ops ...faultfs.Op) (heal func()) {
	var removes []func()
	for _, pattern := range []string{dir, dir + "/*", dir + "/*/*"} {
		removes = append(removes, fsys.Add(faultfs.Rule{Ops: ops, Pattern: pattern, Err: err}))
	}
	return func() {
		for _, remove := range removes {
			remove()
		}
	}
}

// holdB makes the given operations on files in directory b hang until release is called.
func holdB(fsys *faultfs.FS, ops ...faultfs.Op) (release func()) {
	hold := make(chan struct{})
	for _, pattern := range []string{"b/*", "b/*/*"} {
		fsys.Add(faultfs.Rule{Ops: ops, Pattern: pattern, Hold: hold})
	}
	return func() { close(hold) }
}

// apart returns one partition in directory b and one in directory a.
func apart(inB map[int32]bool) (b, a int32) {
	for p := range int32(4) {
		if inB[p] {
			b = p
		} else {
			a = p
		}
	}
	return b, a
}

// A failed sync takes only the partitions of that directory offline. After a restart on a repaired
// disk, all acknowledged records are present.
func TestFailedSyncTakesOneDirectory(t *testing.T) {
	for name, ops := range map[string][]faultfs.Op{"sync": {faultfs.OpSync}, "write": {faultfs.OpWrite}} {
		t.Run(name, func(t *testing.T) {
			mem := memfs.New()
			fsys := faultfs.New(mem, sysclock.New())
			events := &eventLog{}
			n, err := launch(t, fsys, 1, events, twoDirs)
			if err != nil {
				t.Fatal(err)
			}
			c := n.client()
			inB := spread(t, c, mem, "t")
			heal := failB(fsys, errDisk, ops...)
			for range 2 {
				for _, p := range c.multi("t", 0, 4, 60_000, records(t, batch.CodecNone, "second")) {
					code := kafka.ErrorCode(p.ErrorCode)
					if inB[p.Partition] != (code != kafka.ErrNone) {
						t.Errorf("produce to t-%d, of b %v: %s", p.Partition, inB[p.Partition], code)
					}
					if code == kafka.ErrRequestTimedOut {
						t.Errorf("produce to t-%d waits for a disk that has failed", p.Partition)
					}
				}
			}
			for p := range int32(4) {
				if inB[p] {
					continue
				}
				if got, err := c.readAll("t", p); err != nil || len(got) != 3 {
					t.Errorf("t-%d: %v, %v", p, got, err)
				}
			}
			if !strings.Contains(events.String(), "path=b") && !strings.Contains(events.String(), "dir=b") {
				t.Errorf("the directory failure was not reported:\n%s", events)
			}
			_ = n.quit() // not a clean shutdown: a directory is offline
			heal()

			if n, err = launch(t, fsys, 2, &eventLog{}, twoDirs); err != nil {
				t.Fatal(err)
			}
			c = n.client()
			for p := range int32(4) {
				want := 3
				if inB[p] {
					// The last replica was marked lost with its directory. With `sync` durability,
					// it leads again only after an unclean election.
					want = 1
					c.electUnclean("t", p)
				}
				got, err := c.readAll("t", p)
				if err != nil || len(got) < want || got[0] != "first" {
					t.Errorf("t-%d after the restart: %v, %v", p, got, err)
				}
			}
			n.stop()
		})
	}
}

// A directory that cannot be read at startup is skipped. When it returns, so do its partitions.
func TestStartWithoutADirectory(t *testing.T) {
	n, mem, fsys := onTwoDisks(t)
	inB := spread(t, n.client(), mem, "t")
	n.stop()

	heal := failB(fsys, errDisk)
	events := &eventLog{}
	n, err := launch(t, fsys, 2, events, twoDirs)
	if err != nil {
		t.Fatal(err)
	}
	c := n.client()
	for _, p := range c.multi("t", 0, 4, 60_000, records(t, batch.CodecNone, "second")) {
		if code := kafka.ErrorCode(p.ErrorCode); inB[p.Partition] != (code != kafka.ErrNone) {
			t.Errorf("produce to t-%d, of b %v: %s", p.Partition, inB[p.Partition], code)
		}
	}
	if !strings.Contains(events.String(), "path=b") {
		t.Errorf("the directory failure was not reported:\n%s", events)
	}
	c.offlineIn("t", inB)
	dirs := c.roundTrip(&kmsg.DescribeLogDirsRequest{Version: 4}).(*kmsg.DescribeLogDirsResponse).Dirs
	if len(dirs) != 2 || dirs[0].ErrorCode != 0 || dirs[1].Dir != "b" || kafka.ErrorCode(dirs[1].ErrorCode) != kafka.ErrKafkaStorageError {
		t.Errorf("DescribeLogDirs does not tell that b is missing: %+v", dirs)
	}
	lostInMetrics(t, n, inB)
	c.createTopic("later", 4) // all partitions are in a
	for _, p := range c.multi("later", 0, 4, 60_000, records(t, batch.CodecNone, "x")) {
		if p.ErrorCode != 0 {
			t.Errorf("produce to later-%d: %s", p.Partition, kafka.ErrorCode(p.ErrorCode))
		}
	}
	n.stop()
	heal()

	if n, err = launch(t, fsys, 3, &eventLog{}, twoDirs); err != nil {
		t.Fatal(err)
	}
	defer n.stop()
	c = n.client()
	for p := range int32(4) {
		if inB[p] {
			c.electUnclean("t", p) // as above
		}
		if got, err := c.readAll("t", p); err != nil || len(got) < 1 || got[0] != "first" {
			t.Errorf("t-%d after its directory is back: %v, %v", p, got, err)
		}
	}
}

// Directories whose paths are spelled differently at the next start are recognized, with their
// partitions.
func TestDirectoriesInAnotherSpelling(t *testing.T) {
	mem := memfs.New()
	n := startNode(t, mem, config.Property{Name: "log.dirs", Value: "a/,b//"})
	spread(t, n.client(), mem, "t")
	n.stop()
	n = startNode(t, mem, config.Property{Name: "log.dirs", Value: "./a,b"})
	defer n.stop()
	c := n.client()
	for p := range int32(4) {
		if got, err := c.readAll("t", p); err != nil || len(got) != 1 {
			t.Errorf("t-%d: %v, %v", p, got, err)
		}
	}
}

// Startup with the log directories in another order fails before anything is created or locked, and
// the error explains how to proceed.
func TestStartWithDirectoriesInAnotherOrder(t *testing.T) {
	mem := memfs.New()
	startNode(t, mem, twoDirs).stop()
	mem.OnCall(func(c memfs.Call) error {
		t.Errorf("a failed start changed the disk: %v", c)
		return nil
	})
	_, err := launch(t, mem, 2, &eventLog{}, config.Property{Name: "log.dirs", Value: "new,b,a"})
	if err == nil || !strings.Contains(err.Error(), "set metadata.log.dir=a,") {
		t.Fatalf("the start succeeded, or the error does not locate the metadata log: %v", err)
	}
	mem.OnCall(nil)
	n, err := launch(t, mem, 3, &eventLog{}, config.Property{Name: "log.dirs", Value: "new,b,a"}, config.Property{Name: "metadata.log.dir", Value: "a/"})
	if err != nil {
		t.Fatal(err)
	}
	n.stop()
}

// lostInMetrics checks that the metrics report directory b and exactly the given partitions of t as
// offline.
func lostInMetrics(t *testing.T, n *node, lost map[int32]bool) {
	t.Helper()
	var s observe.Snapshot
	n.broker.Snapshot(&s)
	if len(s.Dirs) != 2 || s.Dirs[0].Offline || s.Dirs[1].Path != "b" || !s.Dirs[1].Offline {
		t.Errorf("the metrics do not tell that b is missing: %+v", s.Dirs)
	}
	shown := 0
	for _, p := range s.Partitions {
		if p.Topic != "t" {
			continue
		}
		if shown++; p.Offline != lost[p.Partition] {
			t.Errorf("the metrics have t-%d, in a lost directory %v, as offline %v", p.Partition, lost[p.Partition], p.Offline)
		}
	}
	if shown != 4 {
		t.Errorf("the metrics have %d partitions of t, want 4", shown)
	}
}

// offlineIn checks that Metadata reports the replicas of exactly the given partitions as offline.
func (c *client) offlineIn(topic string, lost map[int32]bool) {
	c.t.Helper()
	m := c.roundTrip(&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}).(*kmsg.MetadataResponse).Topics[0]
	for _, p := range m.Partitions {
		if lost[p.Partition] != (len(p.OfflineReplicas) == 1) {
			c.t.Errorf("Metadata: %s-%d, in a lost directory %v, has the offline replicas %v", topic, p.Partition, lost[p.Partition], p.OfflineReplicas)
		}
	}
	d := c.roundTrip(&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 100, Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}}}).(*kmsg.DescribeTopicPartitionsResponse).Topics[0]
	for i, p := range d.Partitions {
		if !slices.Equal(p.OfflineReplicas, m.Partitions[i].OfflineReplicas) {
			c.t.Errorf("DescribeTopicPartitions: %s-%d has the offline replicas %v", topic, p.Partition, p.OfflineReplicas)
		}
	}
}

// An operator stops waiting for a directory and restarts its partitions empty in another one. When
// the directory returns, the node serves the new logs and ignores the old ones. Corruption in an
// old log does not affect the replica, and an old log does not replace a lost replica.
func TestDirectoryComesBackTooLate(t *testing.T) {
	n, mem, fsys := onTwoDisks(t)
	inB := spread(t, n.client(), mem, "t")
	n.stop()

	heal := failB(fsys, errDisk)
	n, err := launch(t, fsys, 2, &eventLog{}, twoDirs)
	if err != nil {
		t.Fatal(err)
	}
	c := n.client()
	for p := range inB {
		c.electUnclean("t", p)
		c.produceUntilTaken("t", p, "anew")
	}
	n.stop()
	heal()
	for p := range inB {
		f, err := mem.Create(fmt.Sprintf("b/t-%d/moldau.standing", p))
		if err == nil {
			_, err = f.WriteAt([]byte("version: 0\nstanding: damaged\n"), 0)
		}
		if err = errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
	}

	events := &eventLog{}
	if n, err = launch(t, fsys, 3, events, twoDirs); err != nil {
		t.Fatal(err)
	}
	c = n.client()
	for p := range int32(4) {
		want := "first"
		if inB[p] {
			want = "anew"
		}
		if got, err := c.readAll("t", p); err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("t-%d: %v, %v, want %s", p, got, err, want)
		}
	}
	if got := strings.Count(events.String(), "stray-replica"); got != len(inB) {
		t.Errorf("%d copies that are left over were reported, want %d:\n%s", got, len(inB), events)
	}
	n.stop()

	for p := range inB {
		if err := errors.Join(mem.RemoveAll(fmt.Sprint("a/t-", p)), mem.Remove(fmt.Sprintf("b/t-%d/moldau.standing", p))); err != nil {
			t.Fatal(err)
		}
	}
	if n, err = launch(t, fsys, 4, &eventLog{}, twoDirs); err != nil {
		t.Fatal(err)
	}
	defer n.stop()
	for p := range inB {
		if n.client().fetch("t", p, 0).ErrorCode == 0 {
			t.Errorf("t-%d: what is left over is served in the place of a lost log", p)
		}
	}
}

// A partition directory that is moved to another log directory while the node is down remains the
// replica, even if it is moved back.
func TestPartitionMovedToAnotherDirectory(t *testing.T) {
	mem := memfs.New()
	n := startIncarnation(t, mem, 1, twoDirs)
	moved := spread(t, n.client(), mem, "t")
	n.stop()
	from, to := "b", "a"
	for seed := range uint64(6) {
		if seed%2 == 0 {
			for p := range moved {
				if err := mem.Rename(fmt.Sprintf("%s/t-%d", from, p), fmt.Sprintf("%s/t-%d", to, p)); err != nil {
					t.Fatal(err)
				}
			}
			from, to = to, from
		}
		n = startIncarnation(t, mem, 2+seed, twoDirs)
		for p := range moved {
			if got, err := n.client().readAll("t", p); err != nil || !slices.Equal(got, []string{"first"}) {
				t.Errorf("start %d: t-%d has %v, %v", seed, p, got, err)
			}
		}
		n.stop()
	}
}

// A file system that hangs when asked for its usage blocks only the request that asked.
func TestMetadataWhileADirectoryIsDescribed(t *testing.T) {
	fsys := &hangingUsageFS{FS: memfs.New(), asked: make(chan struct{}), release: make(chan struct{})}
	n := startIncarnation(t, fsys, 1, twoDirs)
	defer n.stop()
	fsys.hangs.Store(true)
	asks, described := n.client(), make(chan kmsg.Response)
	go func() { described <- asks.roundTrip(&kmsg.DescribeLogDirsRequest{Version: 4}) }()
	<-fsys.asked
	n.client().roundTrip(&kmsg.MetadataRequest{Version: 12})
	close(fsys.release)
	<-described
}

// hangingUsageFS, once set to hang, blocks usage queries for directory b until its channel is
// closed.
type hangingUsageFS struct {
	vfs.FS
	hangs          atomic.Bool
	asked, release chan struct{}
}

func (f *hangingUsageFS) Usage(dir string) (vfs.Usage, error) {
	if dir == "b" && f.hangs.Load() {
		select {
		case f.asked <- struct{}{}:
			<-f.release
		case <-f.release:
		}
	}
	return f.FS.Usage(dir)
}

// A stale copy of a partition directory in another log directory is not mistaken for the moved
// original after the original is lost, because records were acknowledged after the copy was made.
func TestStalePartitionDirectory(t *testing.T) {
	mem := memfs.New()
	n := startIncarnation(t, mem, 1, twoDirs)
	copied := spread(t, n.client(), mem, "t")
	n.stop()
	for p := range copied {
		copyDir(t, mem, fmt.Sprintf("b/t-%d", p), fmt.Sprintf("a/t-%d", p))
	}
	n = startIncarnation(t, mem, 2, twoDirs)
	for p := range copied {
		n.client().produce("t", p, -1, records(t, batch.CodecNone, "second"))
	}
	n.stop()
	for p := range copied {
		if err := mem.RemoveAll(fmt.Sprintf("b/t-%d", p)); err != nil {
			t.Fatal(err)
		}
	}
	n = startIncarnation(t, mem, 3, twoDirs)
	defer n.stop()
	for p := range copied {
		if got, err := n.client().readAll("t", p); err == nil {
			t.Errorf("t-%d is served with %v", p, got)
		}
	}
}

// copyDir copies the files of a directory into a new directory.
func copyDir(t *testing.T, fsys vfs.FS, from, to string) {
	t.Helper()
	list, err := fsys.List(from)
	err = errors.Join(err, fsys.MkdirAll(to))
	for _, info := range list {
		data, readErr := vfs.ReadFile(fsys, from+"/"+info.Name, math.MaxInt32)
		f, createErr := fsys.Create(to + "/" + info.Name)
		if err = errors.Join(err, readErr, createErr); err != nil {
			break
		}
		_, writeErr := f.WriteAt(data, 0)
		err = errors.Join(err, writeErr, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// An unclean election restarts a partition of an offline directory empty, without a restart of the
// node. The node no longer serves any replica from the failed directory. Records acknowledged after
// the election survive the next start, with or without that directory.
func TestElectionWhileADirectoryIsGivenUp(t *testing.T) {
	mem := memfs.New()
	fsys := faultfs.New(mem, sysclock.New())
	events := &eventLog{}
	n, err := launch(t, fsys, 1, events, twoDirs)
	if err != nil {
		t.Fatal(err)
	}
	c := n.client()
	inB := spread(t, c, mem, "t")
	failB(fsys, errDisk)
	for p := range inB {
		c.produce("t", p, -1, records(t, batch.CodecNone, "refused"))
		c.electOnceLeaderless("t", p)
		c.produceUntilTaken("t", p, "anew")
		if got, err := c.readAll("t", p); err != nil || len(got) != 1 || got[0] != "anew" {
			t.Errorf("t-%d after its election: %v, %v", p, got, err)
		}
	}
	if got := strings.Count(events.String(), "lost-log-begun-anew"); got != len(inB) {
		t.Errorf("%d logs were reported as recreated, want %d:\n%s", got, len(inB), events)
	}
	_ = n.quit() // not a clean shutdown: a directory is offline

	if n, err = launch(t, fsys, 2, &eventLog{}, twoDirs); err != nil {
		t.Fatal(err)
	}
	defer n.stop()
	c = n.client()
	for p := range inB {
		if got, err := c.readAll("t", p); err != nil || len(got) != 1 || got[0] != "anew" {
			t.Errorf("t-%d after the restart: %v, %v", p, got, err)
		}
	}
}

// Startup fails if another process has locked a log directory, and the error names the directory.
func TestLockedDirectoryFailsStartup(t *testing.T) {
	mem := memfs.New()
	if err := mem.MkdirAll("b"); err != nil {
		t.Fatal(err)
	}
	lock, err := mem.Lock("b/.lock")
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	n, err := launch(t, mem, 1, &eventLog{}, twoDirs)
	if err == nil {
		n.stop()
		t.Fatal("a node started on a directory that another process holds")
	}
	if !strings.Contains(err.Error(), "b is in use by another process") {
		t.Errorf("the error is %q", err)
	}
}

// On a full disk, appends fail with KAFKA_STORAGE_ERROR, nothing is lost, and appends resume when
// space is available.
func TestFullDiskGoesOn(t *testing.T) {
	mem := memfs.New()
	mem.SetCapacity(10 << 20) // 8 MiB are for the journal
	n, err := launch(t, mem, 1, &eventLog{})
	if err != nil {
		t.Fatal(err)
	}
	c := n.client()
	c.createTopic("t", 1, "retention.ms=-1") // the records date from 2023, so time-based retention would free space
	pad := strings.Repeat("x", 20_000)
	acked, rejected := 0, 0
	produce := func() kafka.ErrorCode {
		p := c.multi("t", 0, 1, 60_000, records(t, batch.CodecNone, fmt.Sprint(acked, " ", pad)))[0]
		if p.ErrorCode == 0 {
			acked++
		}
		return kafka.ErrorCode(p.ErrorCode)
	}
	for i := 0; i < 200 && rejected < 5; i++ {
		switch code := produce(); code {
		case kafka.ErrNone:
		case kafka.ErrKafkaStorageError:
			rejected++
		default:
			t.Fatalf("produce to a full disk: %s", code)
		}
	}
	if rejected == 0 || acked == 0 {
		t.Fatalf("%d acked, %d rejected on a small disk", acked, rejected)
	}
	mem.SetCapacity(64 << 20)
	for deadline := time.Now().Add(testTimeout); ; {
		code := produce()
		if code == kafka.ErrNone {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("the disk has space again, and still %s", code)
		}
	}
	check := func(c *client) {
		t.Helper()
		got, err := c.readAll("t", 0)
		if err != nil || len(got) != acked {
			t.Fatalf("%d records, %d were acked; %v", len(got), acked, err)
		}
		for i, v := range got {
			if !strings.HasPrefix(v, fmt.Sprint(i, " ")) {
				t.Errorf("record %d is %.10q", i, v)
			}
		}
	}
	check(c)
	n.stop()
	n, err = launch(t, mem, 2, &eventLog{})
	if err != nil {
		t.Fatal(err)
	}
	defer n.stop()
	check(n.client())
}

// A shutdown with one full directory is not clean, but loses nothing, and the node leads all
// partitions after a restart. Closing the other directory takes several heartbeats, none of which
// may report the full directory as lost.
func TestStopOnAFullDisk(t *testing.T) {
	mem := memfs.New()
	fsys := faultfs.New(mem, sysclock.New())
	full, slow := "a", "b"
	n, err := launch(t, fsys, 1, &eventLog{}, twoDirs)
	if err != nil {
		t.Fatal(err)
	}
	spread(t, n.client(), mem, "t")
	space := fsys.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: full + "/t-*/" + seglog.LeaderEpochFile + "*", Err: vfs.ErrNoSpace})
	fast := fsys.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: slow + "/t-*/" + seglog.LeaderEpochFile + "*", Delay: 300 * time.Millisecond})
	if err := n.quit(); !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatalf("a stop on a full disk: %v", err)
	}
	for dir, clean := range map[string]bool{full: false, slow: true} {
		if _, err := vfs.ReadFile(mem, dir+"/"+seglog.CleanShutdownFile, 1<<10); (err == nil) != clean {
			t.Errorf("directory %s was closed cleanly: want %v, got %v", dir, clean, err)
		}
	}
	space()
	fast()

	if n, err = launch(t, fsys, 2, &eventLog{}, twoDirs); err != nil {
		t.Fatal(err)
	}
	defer n.stop()
	c := n.client()
	for p := range int32(4) {
		if got, err := c.readAll("t", p); err != nil || !slices.Equal(got, []string{"first"}) {
			t.Errorf("t-%d after the restart: %v, %v", p, got, err)
		}
	}
}

// A node whose metadata directory is removed fails when it next creates a partition directory.
// Otherwise it would create topics in a log that no restart can find.
func TestRemovedMetadataDirectoryEndsTheNode(t *testing.T) {
	mem := memfs.New()
	n, err := launch(t, mem, 1, &eventLog{})
	if err != nil {
		t.Fatal(err)
	}
	c := n.client()
	if err := mem.RemoveAll("data"); err != nil {
		t.Fatal(err)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 7, 10_000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "late", 1, 1
	req.Topics = append(req.Topics, topic)
	// A response before the node exits is not guaranteed.
	if _, err := c.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-n.ended:
		if !errors.Is(err, logdir.ErrRemoved) {
			t.Errorf("the node ended with %v", err)
		}
	case <-time.After(testTimeout):
		t.Error("the node keeps running without its metadata")
		_ = n.quit()
	}
	n.cancel()
}

// onTwoDisks returns a node with two log directories, their file system, and the wrapper that
// injects faults into it.
func onTwoDisks(t *testing.T) (*node, *memfs.FS, *faultfs.FS) {
	t.Helper()
	mem := memfs.New()
	fsys := faultfs.New(mem, sysclock.New())
	n, err := launch(t, fsys, 1, &eventLog{}, twoDirs)
	if err != nil {
		t.Fatal(err)
	}
	return n, mem, fsys
}

// A hung sync causes a timely REQUEST_TIMED_OUT and stalls only its own directory. The records are
// present once the sync returns.
func TestHungSyncStallsItsDirectoryOnly(t *testing.T) {
	n, mem, fsys := onTwoDisks(t)
	c := n.client()
	hung, other := apart(spread(t, c, mem, "t"))
	release := holdB(fsys, faultfs.OpSync)
	if p := c.multi("t", hung, 1, 300, records(t, batch.CodecNone, "slow"))[0]; kafka.ErrorCode(p.ErrorCode) != kafka.ErrRequestTimedOut {
		t.Errorf("produce to a hung disk: %s", kafka.ErrorCode(p.ErrorCode))
	}
	for range 10 {
		if p := c.multi("t", other, 1, 60_000, records(t, batch.CodecNone, "quick"))[0]; p.ErrorCode != 0 {
			t.Errorf("produce to the other disk: %s", kafka.ErrorCode(p.ErrorCode))
		}
	}
	release()
	wait.For(t, testTimeout, func() error {
		got, err := c.readAll("t", hung)
		return wait.Expect(err == nil && len(got) == 2, "after the sync returned: %v, %v", got, err)
	})
	n.stop()
}

// A directory whose syncs or writes hang does not block batches that are rewritten for another
// directory. Producers to the hung directory get a timely response, however much data is queued.
func TestHungDiskHoldsUpNoRewriting(t *testing.T) {
	large := string(make([]byte, 1_000_000))
	for codec, op := range map[string]faultfs.Op{"zstd": faultfs.OpSync, "uncompressed": faultfs.OpWrite} {
		t.Run(codec, func(t *testing.T) {
			n, mem, fsys := onTwoDisks(t)
			defer n.stop()
			c := n.client()
			_ = c.conn.SetReadTimeout(testTimeout)
			hung, other := apart(spread(t, c, mem, "t"))
			c.setTopic("t", "compression.type", codec)
			defer holdB(fsys, op)()
			raw := records(t, batch.CodecGzip, large)
			for i, p := range c.produceMany("t", hung, 40, 300, raw) {
				if !late(kafka.ErrorCode(p.ErrorCode)) {
					t.Errorf("batch %d to a hung disk: %s", i, kafka.ErrorCode(p.ErrorCode))
				}
			}
			if p := c.produce("t", other, 1, raw); p.ErrorCode != 0 {
				t.Errorf("produce to the other disk: %s", kafka.ErrorCode(p.ErrorCode))
			}
		})
	}
}

// late reports whether code means that the disk did not write a batch in time, or that the batch
// was rejected because too many such batches were queued.
func late(code kafka.ErrorCode) bool {
	return code == kafka.ErrRequestTimedOut || code == kafka.ErrNotLeaderOrFollower
}

// Requests for a hung directory leave request memory for the other directory, however many
// producers wait with long timeouts. This also holds if most of each request was for the other
// directory.
func TestHungDiskLeavesRequestMemory(t *testing.T) {
	large, small := records(t, batch.CodecNone, string(make([]byte, 1_000_000))), records(t, batch.CodecNone, "x")
	for name, batches := range map[string]struct{ hung, other []byte }{"alone": {hung: large}, "together": {small, large}} {
		t.Run(name, func(t *testing.T) { testRequestMemory(t, batches.hung, batches.other, large) })
	}
}

// testRequestMemory has many producers send one request each, with a batch for a hung directory and
// optionally a batch for a healthy one. It then sends a large request for the healthy directory
// only.
func testRequestMemory(t *testing.T, toHung, toOther, large []byte) {
	const (
		producers = 130
		rejected  = 90 // at least; the other batches are queued for the disk
	)
	n, mem, fsys := onTwoDisks(t)
	defer n.stop()
	c := n.client()
	_ = c.conn.SetReadTimeout(testTimeout)
	hung, other := apart(spread(t, c, mem, "t"))
	parts := []kmsg.ProduceRequestTopicPartition{{Partition: hung, Records: toHung}}
	if toOther != nil {
		parts = append(parts, kmsg.ProduceRequestTopicPartition{Partition: other, Records: toOther})
	}
	responses := make(chan kafka.ErrorCode, producers)
	var senders sync.WaitGroup
	defer senders.Wait()
	defer holdB(fsys, faultfs.OpWrite)()
	for range producers {
		p := n.client()
		senders.Go(func() { responses <- kafka.ErrorCode(p.produceParts("t", 600_000, parts)[0].ErrorCode) })
	}
	for i := range rejected {
		select {
		case code := <-responses:
			if !late(code) {
				t.Errorf("a batch to a hung disk: %s", code)
			}
		case <-time.After(testTimeout):
			t.Fatalf("%d of %d producers to a hung disk got a response", i, producers)
		}
	}
	for i, p := range c.produceMany("t", other, 3, 10_000, large) {
		if p.ErrorCode != 0 {
			t.Errorf("batch %d to the other disk: %s", i, kafka.ErrorCode(p.ErrorCode))
		}
	}
}

// A disk that hangs during a topic deletion does not block a new topic, whose replicas all go to
// the other disk.
func TestHungDiskHoldsUpNoImage(t *testing.T) {
	n, mem, fsys := onTwoDisks(t)
	defer n.stop()
	c := n.client()
	spread(t, c, mem, "t")
	defer holdB(fsys, faultfs.OpSync)()
	topic := "t"
	c.roundTrip(&kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: 10_000, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}}})
	c.createTopic("late", 4)
	for p := range int32(4) {
		c.produceUntilTaken("late", p, "quick")
	}
}

// electUnclean performs an unclean election, as an operator would.
func (c *client) electUnclean(topic string, partition int32) {
	c.t.Helper()
	if code := c.tryElectUnclean(topic, partition); code != kafka.ErrNone {
		c.t.Errorf("unclean election of %s-%d: %s", topic, partition, code)
	}
}

// tryElectUnclean requests an unclean election for one partition.
func (c *client) tryElectUnclean(topic string, partition int32) kafka.ErrorCode {
	c.t.Helper()
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version, req.ElectionType, req.TimeoutMillis = 2, 1, 30_000
	rt := kmsg.NewElectLeadersRequestTopic()
	rt.Topic, rt.Partitions = topic, []int32{partition}
	req.Topics = append(req.Topics, rt)
	resp := c.roundTrip(req).(*kmsg.ElectLeadersResponse)
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		c.t.Fatalf("unclean election of %s-%d: %+v", topic, partition, resp)
	}
	return kafka.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// triesMax is the maximum number of polls for a condition that becomes true automatically.
const triesMax = 10_000

// produceUntilTaken appends a record, retrying until the partition's leader is ready.
func (c *client) produceUntilTaken(topic string, partition int32, value string) {
	c.t.Helper()
	code := kafka.ErrNone
	for range triesMax {
		code = kafka.ErrorCode(c.produce(topic, partition, -1, records(c.t, batch.CodecNone, value)).ErrorCode)
		if code == kafka.ErrNone || !code.Retriable() {
			break
		}
	}
	if code != kafka.ErrNone {
		c.t.Fatalf("produce to %s-%d: %s", topic, partition, code)
	}
}

// electOnceLeaderless performs an unclean election as soon as the controller knows that the
// partition has no leader.
func (c *client) electOnceLeaderless(topic string, partition int32) {
	c.t.Helper()
	code := kafka.ErrNone
	for range triesMax {
		if code = c.tryElectUnclean(topic, partition); code != kafka.ErrElectionNotNeeded {
			break
		}
	}
	if code != kafka.ErrNone {
		c.t.Fatalf("unclean election of %s-%d: %s", topic, partition, code)
	}
}

// A topic created in a full directory is served automatically as soon as space is available.
func TestCreatedWithoutSpace(t *testing.T) {
	fsys := faultfs.New(memfs.New(), sysclock.New())
	n := startNode(t, fsys)
	defer n.stop()
	c := n.client()
	space := fsys.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "data/t-*/*", Err: vfs.ErrNoSpace})
	c.createTopic("t", 1)
	if code := kafka.ErrorCode(c.produce("t", 0, -1, records(t, batch.CodecNone, "early")).ErrorCode); code == kafka.ErrNone {
		t.Error("a record was taken that there is no space for")
	}
	space()
	for !n.events.has("replica-made topic=t") {
		c.produce("t", 0, -1, records(t, batch.CodecNone, "between")) // may or may not be accepted
	}
	c.produceUntilTaken("t", 0, "late")
	if got, err := c.readAll("t", 0); err != nil || len(got) == 0 || got[len(got)-1] != "late" {
		t.Errorf("read %v, %v", got, err)
	}
}

// restoreDir replaces a directory with its contents from an older copy of the disk.
func restoreDir(t *testing.T, older, now *memfs.FS, dir string) {
	t.Helper()
	if err := now.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	for _, name := range filesIn(t, older, dir) {
		if err := now.MkdirAll(path.Dir(name)); err != nil {
			t.Fatal(err)
		}
		copyTo(t, older, now, name)
	}
}

// One log directory is restored from a copy taken after an earlier clean shutdown. Its replicas are
// damaged, including those that are not in the copy. The other directory's replicas are not.
func TestOneDirectoryIsAnOlderCopy(t *testing.T) {
	mem := memfs.New()
	n := startIncarnation(t, mem, 1, twoDirs)
	inB := map[string]map[int32]bool{"t": spread(t, n.client(), mem, "t")}
	n.stop()
	older := mem.Clone()
	n = startIncarnation(t, mem, 2, twoDirs)
	inB["late"] = spread(t, n.client(), mem, "late")
	n.stop()
	restoreDir(t, older, mem, "b")

	n = startIncarnation(t, mem, 3, twoDirs)
	defer n.stop()
	c := n.client()
	for topic, lost := range inB {
		for p := range int32(4) {
			if got := c.fetch(topic, p, 0).ErrorCode != 0; got != lost[p] {
				t.Errorf("%s-%d: without a leader %t, in the older copy %t", topic, p, got, lost[p])
			}
		}
	}
}
