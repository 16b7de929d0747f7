package broker_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/dump"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

const (
	offsetsDir     = "data/__consumer_offsets-0"
	offsetsSegment = offsetsDir + "/00000000000000000000.log"
	repairCommits  = 20
)

// withOffsets returns the disk of a node with one group that committed offsets sequentially, once
// after a clean shutdown and once after a kill.
func withOffsets(t *testing.T) (clean, killed *memfs.FS) {
	t.Helper()
	base := memfs.New()
	n := launchWithoutJournal(t, base, rotProperties...)
	c := n.client()
	c.createTopic("t", 1)
	c.findCoordinator("g")
	if code := c.commit("g", "t", 0, 0); code != 0 {
		t.Fatalf("commit: %s", code)
	}
	for i := range repairCommits {
		if code := c.commit("g", "t", 0, int64(1+i)); code != 0 {
			t.Fatalf("commit: %s", code)
		}
	}
	killed = afterMarks(t, base, c)
	n.stop()
	return base, killed
}

// flipInBatch flips a bit in the records of the batch that ends at the given fraction of the file.
func flipInBatch(t *testing.T, fsys vfs.FS, name string, part float64) {
	t.Helper()
	err := change(fsys, name, func(f vfs.File, size int64) error {
		raw := make([]byte, size)
		if _, err := f.ReadAt(raw, 0); err != nil && err != io.EOF {
			return err
		}
		at := 0
		for rest := raw; float64(at) < part*float64(size); {
			_, b, after, err := batch.Next(rest)
			if err != nil {
				return err
			}
			at, rest = at+len(b), after
		}
		_, err := f.WriteAt([]byte{raw[at-1] ^ 0x10}, int64(at-1))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// coordinatorOf sends one FindCoordinator request.
func (c *client) coordinatorOf(group string) (kafka.ErrorCode, string) {
	c.t.Helper()
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version, req.CoordinatorKeys = 4, []string{group}
	r := c.roundTrip(req).(*kmsg.FindCoordinatorResponse).Coordinators[0]
	text := ""
	if r.ErrorMessage != nil {
		text = *r.ErrorMessage
	}
	return kafka.ErrorCode(r.ErrorCode), text
}

// A single node with a partly corrupt offsets log serves everything else, and reports the problem
// and the command that repairs it. After the repair the groups continue with the intact offsets,
// and the corrupt data is set aside.
func TestDamagedOffsetsAreRepaired(t *testing.T) {
	clean, killed := withOffsets(t)
	for name, damage := range map[string]struct {
		from *memfs.FS
		do   func(t *testing.T, fsys *memfs.FS)
		// found is set if only reading the log reveals the corruption, so that the repair needs a
		// restart.
		found bool
		// kept is set if bytes are set aside.
		kept bool
		// whole is set if the bytes after the corruption are complete batches.
		whole bool
		// least is the lowest committed offset that may remain.
		least int64
	}{
		"a flipped bit after a clean stop": {clean, func(t *testing.T, fsys *memfs.FS) { flipInBatch(t, fsys, offsetsSegment, 0.5) }, true, true, true, 1},
		"a flipped bit after a kill":       {killed, func(t *testing.T, fsys *memfs.FS) { flipInBatch(t, fsys, offsetsSegment, 0.5) }, false, true, true, 1},
		"a shorter file": {killed, func(t *testing.T, fsys *memfs.FS) {
			if err := change(fsys, offsetsSegment, func(f vfs.File, size int64) error { return f.Truncate(size / 2) }); err != nil {
				t.Fatal(err)
			}
		}, false, true, false, 1},
		"a removed directory": {clean, func(t *testing.T, fsys *memfs.FS) {
			if err := fsys.RemoveAll(offsetsDir); err != nil {
				t.Fatal(err)
			}
		}, false, false, false, -1},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := damage.from.Clone()
			damage.do(t, fsys)
			if damage.found {
				foundByReading(t, fsys)
			}
			// The offsets are not served, even after a restart.
			for seed := range uint64(2) {
				events := &eventLog{}
				n := mustLaunch(t, fsys, 20+seed, events)
				c := n.client()
				if code, text := c.coordinatorOf("g"); code != kafka.ErrCoordinatorNotAvailable || text == "" {
					t.Errorf("start %d: FindCoordinator returns %s, %q", seed, code, text)
				}
				if !strings.Contains(events.String(), "moldau topic elect --unclean "+kafka.OffsetsTopicName) {
					t.Errorf("start %d: no event gives the remedy:\n%s", seed, events)
				}
				if p := c.produce("t", 0, -1, records(t, batch.CodecNone, "x")); p.ErrorCode != 0 {
					t.Errorf("start %d: another topic: %s", seed, kafka.ErrorCode(p.ErrorCode))
				}
				n.stop()
			}
			events := &eventLog{}
			n := mustLaunch(t, fsys, 30, events)
			c := n.client()
			c.electUnclean(kafka.OffsetsTopicName, 0)
			at, err := c.committed("g", "t", 0)
			if err != nil || at < damage.least || at >= repairCommits {
				t.Errorf("the group's offset after the election is %d, %v", at, err)
			}
			if code := c.commit("g", "t", 0, 77); code != 0 {
				t.Errorf("commit after the election: %s", code)
			}
			if !strings.Contains(events.String(), "unclean-leader") {
				t.Errorf("no event reports the election:\n%s", events)
			}
			n.stop()
			if aside := keptAside(t, fsys); damage.kept != (len(aside) > 0) {
				t.Errorf("kept aside: %q", aside)
			} else if last := fmt.Sprintf("{offset: %d,", repairCommits); damage.whole && !strings.Contains(aside, last) {
				t.Errorf("dump of what is kept aside has no %q:\n%s", last, aside)
			}
			n = mustLaunch(t, fsys, 40, &eventLog{})
			if at, err := n.client().committed("g", "t", 0); err != nil || at != 77 {
				t.Errorf("the group's offset at the next start is %d, %v", at, err)
			}
			n.stop()
		})
	}
}

// No checksum covers a batch's base offset. A batch that starts within the previous batch or ends
// beyond the log end is corruption, and does not crash the node.
func TestWrongOffsetOfABatch(t *testing.T) {
	const partitions = 10
	base := memfs.New()
	n := mustLaunch(t, base, 1, &eventLog{})
	c := n.client()
	c.createTopic("t", partitions)
	c.findCoordinator("g")
	for range 3 {
		if code := c.commit("g", "t", 0, 1); code != 0 {
			t.Fatalf("commit: %s", code)
		}
		req := commitRequest("g", "t", 1)
		for p := range int32(partitions - 1) {
			next := req.Topics[0].Partitions[0]
			next.Partition = p + 1
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, next)
		}
		if resp := c.roundTrip(req).(*kmsg.OffsetCommitResponse); resp.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Fatalf("commit: %v", resp)
		}
	}
	n.stop()
	for _, wrong := range []int64{-(partitions - 2), 1 << 40} {
		fsys := base.Clone()
		err := change(fsys, offsetsSegment, func(f vfs.File, size int64) error {
			raw := make([]byte, size)
			if _, err := f.ReadAt(raw, 0); err != nil && err != io.EOF {
				return err
			}
			last := -1
			for rest := raw; len(rest) > 0; {
				h, _, after, err := batch.Next(rest)
				if err != nil {
					return err
				}
				if h.Count == partitions {
					last = len(raw) - len(rest)
				}
				rest = after
			}
			offset := int64(binary.BigEndian.Uint64(raw[last:]))
			_, err := f.WriteAt(binary.BigEndian.AppendUint64(nil, uint64(offset+wrong)), int64(last))
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		foundByReading(t, fsys)
	}
}

// A misdirected write replaced the last batch with a valid batch whose offsets extend beyond the
// log end. Reads find nothing there. This is corruption, not a pending write.
func TestBatchOfAnotherLogAtTheEnd(t *testing.T) {
	t.Parallel()
	fsys := memfs.New()
	n := mustLaunch(t, fsys, 1, &eventLog{})
	c := n.client()
	c.createTopic("t", 1)
	c.findCoordinator("g")
	if code := c.commit("g", "t", 0, 1); code != 0 {
		t.Fatalf("commit: %s", code)
	}
	n.stop()
	err := change(fsys, offsetsSegment, func(f vfs.File, size int64) error {
		raw := make([]byte, size)
		if _, err := f.ReadAt(raw, 0); err != nil && err != io.EOF {
			return err
		}
		var last []byte
		for rest := raw; len(rest) > 0; {
			var err error
			if _, last, rest, err = batch.Next(rest); err != nil {
				return err
			}
		}
		const crcAt, coveredFrom, lastOffsetDeltaAt = 17, 21, 23
		binary.BigEndian.PutUint32(last[lastOffsetDeltaAt:], 5)
		binary.BigEndian.PutUint32(last[crcAt:], crc32.Checksum(last[coveredFrom:], crc32.MakeTable(crc32.Castagnoli)))
		_, err := f.WriteAt(raw, 0)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	foundByReading(t, fsys)
}

// An offsets partition that cannot be loaded removes only its own groups from the list.
func TestDamagedOffsetsHideNoOtherGroups(t *testing.T) {
	fsys := memfs.New()
	n, err := launch(t, fsys, 1, &eventLog{}, config.Property{Name: "offsets.topic.num.partitions", Value: "2"})
	if err != nil {
		t.Fatal(err)
	}
	c := n.client()
	c.createTopic("t", 1)
	const damaged, whole = "h", "g" // in partitions 0 and 1
	for _, group := range []string{damaged, whole} {
		c.findCoordinator(group)
		if code := c.commit(group, "t", 0, 1); code != 0 {
			t.Fatalf("commit: %s", code)
		}
	}
	n.stop()
	flipInBatch(t, fsys, offsetsSegment, 1)
	events := &eventLog{}
	n = mustLaunch(t, fsys, 2, events)
	defer n.stop()
	c = n.client()
	for !strings.Contains(events.String(), "coordinator-load-failed") {
		c.coordinatorOf(damaged)
	}
	if at, err := c.committed(whole, "t", 0); err != nil || at != 1 {
		t.Errorf("the other group's offset is %d, %v", at, err)
	}
	list := c.roundTrip(&kmsg.ListGroupsRequest{Version: 4}).(*kmsg.ListGroupsResponse)
	if list.ErrorCode != 0 || len(list.Groups) != 1 || list.Groups[0].Group != whole {
		t.Errorf("listed with %s: %v", kafka.ErrorCode(list.ErrorCode), list.Groups)
	}
}

// A transient read error while loading offsets, in bytes that are correct on disk, is not
// corruption and loses no offsets.
func TestOffsetsAreReadAgain(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts a node many times")
	}
	t.Parallel()
	flips := int64(0)
	for seed := range uint64(60) {
		marks := simcore.NewMarks(nil)
		disk := simfs.New(simfs.Config{Node: "n", Timebase: simcore.ProcessTime{}, Streams: simcore.NewStreams(seed), Marks: marks})
		n := mustLaunch(t, disk.Mount(nil), 1, &eventLog{})
		c := n.client()
		c.createTopic("t", repairCommits)
		c.findCoordinator("g")
		for p := range int32(repairCommits) {
			if code := c.commit("g", "t", p, int64(p)); code != 0 {
				t.Fatalf("commit: %s", code)
			}
		}
		n.stop()

		disk.Once(simfs.FlipOnRead, func(name string) bool { return name == offsetsSegment })
		events := &eventLog{}
		n = mustLaunch(t, disk.Mount(nil), 2, events)
		c = n.client()
		for range triesMax { // until the group has loaded or failed to load
			if strings.Contains(events.String(), "damage-found") || c.commit("g", "t", 0, 0) == kafka.ErrNone {
				break
			}
		}
		if strings.Contains(events.String(), "damage-found") {
			t.Fatalf("seed %d: a read that was wrong once is called damage:\n%s", seed, events)
		}
		for p := range int32(repairCommits) {
			if at, err := c.committed("g", "t", p); err != nil || at != int64(p) {
				t.Errorf("seed %d: the offset of t-%d is %d, %v", seed, p, at, err)
			}
		}
		n.stop()
		flips += marks.Fired("disk.flip")
	}
	if flips == 0 {
		t.Error("no read was wrong")
	}
}

// foundByReading starts a node that does not detect at startup that its offsets log is corrupt. The
// coordinator detects it and serves nothing that may be wrong.
func foundByReading(t *testing.T, fsys *memfs.FS) {
	t.Helper()
	events := &eventLog{}
	n := mustLaunch(t, fsys, 10, events)
	defer n.stop()
	c := n.client()
	for !strings.Contains(events.String(), "coordinator-load-failed") {
		if code, _ := c.coordinatorOf("g"); code != 0 {
			t.Fatalf("find coordinator: %s", code)
		}
	}
	if !strings.Contains(events.String(), "damage-found") {
		t.Errorf("no event reports the corruption:\n%s", events)
	}
	if code := c.commit("g", "t", 0, 1000); code == kafka.ErrNone {
		t.Error("a commit is taken by a coordinator that could not be loaded")
	}
}

func mustLaunch(t *testing.T, fsys vfs.FS, seed uint64, events *eventLog) *node {
	t.Helper()
	n, err := launch(t, fsys, seed, events, rotProperties...)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// keptAside dumps the part of the offsets log that recovery set aside.
func keptAside(t *testing.T, fsys vfs.FS) string {
	t.Helper()
	list, err := fsys.List(offsetsDir)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for _, info := range list {
		if strings.HasPrefix(info.Name, "moldau.damaged-") && info.Size > 0 {
			err := dump.File(&b, fsys, offsetsDir+"/"+info.Name, dump.Options{})
			if err != nil && !errors.Is(err, dump.ErrDamaged) {
				t.Error(err)
			}
		}
	}
	return b.String()
}
