package broker_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/internal/testkit/firstrelease"
)

// fiveForGroups is the setting with which the directory of version 0.1.0 was created. my-group maps
// to partition 1 by that release's rule, and to partition 2 by Kafka's.
var fiveForGroups = config.Property{Name: "offsets.topic.num.partitions", Value: "5"}

// A directory written by version 0.1.0 opens with its topics, records, settings and offsets.
// The cluster's level rises to 4 immediately. Groups stay in the partitions that version 0.1.0
// chose, even if they commit again.
func TestDirectoryOfTheFirstRelease(t *testing.T) {
	properties := firstDirectory(t)
	for start := range uint64(2) { // the second start opens the first one's output
		n := startIncarnation(t, osfs.New(), 10+start, properties...)
		c := n.client()
		if level := c.level(); level != metaimage.LevelOldest {
			t.Errorf("start %d: the cluster's level is %d", start, level)
		}
		for topic, want := range map[string][]string{"words": {"one", "two", "three", "four"}, "letters": {"a", "b"}} {
			if got, err := c.readAll(topic, 0); err != nil || !slices.Equal(got, want) {
				t.Errorf("start %d: %s has %q: %v", start, topic, got, err)
			}
			if ms := c.retention(topic); ms != -1 {
				t.Errorf("start %d: retention.ms of %s is %d", start, topic, ms)
			}
		}
		for _, g := range []struct {
			group, topic string
			want         int64
		}{{"my-group", "words", 3 + int64(start)}, {"group", "letters", 2}} {
			if at, err := c.committed(g.group, g.topic, 0); err != nil || at != g.want {
				t.Errorf("start %d: %s is at offset %d of %s, want %d: %v", start, g.group, at, g.topic, g.want, err)
			}
		}
		ends := [2]int64{c.groupsEnd(1), c.groupsEnd(2)}
		if code := c.commit("my-group", "words", 0, 4); code != 0 {
			t.Errorf("start %d: commit: %s", start, code)
		}
		if now := [2]int64{c.groupsEnd(1), c.groupsEnd(2)}; now[0] <= ends[0] || now[1] != ends[1] {
			t.Errorf("start %d: a commit moved the ends of __consumer_offsets 1 and 2 from %d to %d", start, ends, now)
		}
		c.conn.Close()
		n.stop()
	}
}

// firstDirectory unpacks the directory of version 0.1.0 and returns the properties for opening it.
func firstDirectory(t *testing.T) []config.Property {
	t.Helper()
	files, err := firstrelease.Files()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, f := range files {
		name := filepath.Join(dir, filepath.FromSlash(f.Name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o750), os.WriteFile(name, f.Content, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return []config.Property{
		fiveForGroups, {Name: "log.dirs", Value: filepath.ToSlash(dir)}, {Name: "offsets.retention.minutes", Value: "2147483647"},
	}
}

// Offsets committed under version 0.1.0 survive compaction, whether or not the group commits
// again.
func TestOffsetsOfTheFirstReleaseAreCompacted(t *testing.T) {
	properties := append(firstDirectory(t), config.Property{Name: "log.cleaner.backoff.ms", Value: "0"})
	// Each commit fills a segment, so the next commit closes the segments of version 0.1.0.
	n := startTuned(t, osfs.New(), 20, tune.Params{SegmentBytesMax: 100}, properties...)
	c := n.client()
	c.setTopic("__consumer_offsets", "min.cleanable.dirty.ratio", "0")
	for _, group := range []string{"my-group", "group"} {
		before := [5]int64{}
		for i := range before {
			before[i] = c.groupsEnd(int32(i))
		}
		for at := range int64(4) {
			if code := c.commit(group, "words", 1, at); code != 0 { // for a different partition
				t.Fatal(code)
			}
		}
		for i, end := range before {
			if c.groupsEnd(int32(i)) > end {
				n.awaitEvent(c, fmt.Sprintf("log-cleaned topic=__consumer_offsets partition=%d ", i))
			}
		}
	}
	c.conn.Close()
	n.stop()
	n = startIncarnation(t, osfs.New(), 21, properties...)
	defer n.stop()
	c = n.client()
	defer c.conn.Close()
	for _, g := range []struct {
		group, topic string
		want         int64
	}{{"my-group", "words", 3}, {"group", "letters", 2}} {
		if at, err := c.committed(g.group, g.topic, 0); err != nil || at != g.want {
			t.Errorf("%s is at offset %d of %s, want %d: %v", g.group, at, g.topic, g.want, err)
		}
	}
}

// In a new cluster, groups map to the same offsets partitions as in Kafka.
func TestGroupPartitionsMatchKafka(t *testing.T) {
	n := startNode(t, memfs.New(), fiveForGroups)
	defer n.stop()
	c := n.client()
	defer c.conn.Close()
	c.createTopic("t", 1)
	if r := c.produce("t", 0, -1, records(t, batch.CodecNone, "a")); r.ErrorCode != 0 {
		t.Fatal(r)
	}
	c.findCoordinator("my-group")
	if code := c.commit("my-group", "t", 0, 1); code != 0 {
		t.Fatal(code)
	}
	if first, kafka := c.groupsEnd(1), c.groupsEnd(2); first != 0 || kafka == 0 {
		t.Errorf("__consumer_offsets-1 ends at %d, -2 at %d", first, kafka)
	}
}

// groupsEnd returns the end offset of a partition of __consumer_offsets.
func (c *client) groupsEnd(partition int32) int64 {
	c.t.Helper()
	return c.listOffset("__consumer_offsets", partition, -1).Offset
}

// level returns the cluster's metadata level.
func (c *client) level() metaimage.Level {
	c.t.Helper()
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = 4, "test", "1"
	metarecord.AskLevel(req)
	level, told := metarecord.Level(c.roundTrip(req).(*kmsg.ApiVersionsResponse))
	if !told {
		c.t.Fatal("no level is reported")
	}
	return metaimage.Level(level)
}
