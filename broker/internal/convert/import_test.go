package convert

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// startable returns the reason why a Moldau node rejects the directories, or nil.
func startable(fsys vfs.FS) error {
	return identity.Check(identity.Config{FS: fsys, NodeID: 1, LogDirs: []string{"/a", "/b"}, MetadataDir: "/a", Controller: true})
}

// recoverLogs runs Moldau's recovery, shuts down cleanly, and describes each log.
func recoverLogs(t *testing.T, fsys *memfs.FS) (logs []string) {
	for _, dir := range []string{"/a", "/b"} {
		d := must(logdir.Open(logdir.Config{FS: fsys, Clock: manual.New(), Events: event.Discard{}, Path: dir}))
		for _, r := range d.Recovered() {
			check(t, r.Err)
			s, name := r.State, dir+"/"+r.Topic+"-0"
			var offsets []int64
			for _, segment := range s.Segments {
				check(t, eachBatch(fsys, segmentPath(name, segment.Base, ".log"), func(_ int64, h *batch.Header, _ []byte) error {
					if h.Count > 0 {
						offsets = append(offsets, h.BaseOffset)
					}
					return nil
				}))
			}
			aborts, _ := vfs.ReadFile(fsys, segmentPath(name, s.Segments[0].Base, ".txnindex"), fileBytesMax)
			logs = append(logs, fmt.Sprintf("%s [%d,%d) records %v epochs %v aborts %d %s cut %t", r.Topic, s.LogStart, s.End, offsets, s.Epochs,
				len(aborts)/seglog.TxnEntryLen, seglog.Classify(kafka.DurabilitySync, s.Evidence), s.Evidence.Cut))
		}
		check(t, d.Close(true, 60))
	}
	return logs
}

var importedLogs = []string{
	"table [1,28) records [2 3 5 8 25 26 27] epochs [{0 1} {2 10} {5 22}] aborts 1 intact cut false",
	"holed [0,2) records [0 1] epochs [{1 0}] aborts 0 doubtful cut false",
	"swapped [0,6) records [1 3 4 5] epochs [{1 0}] aborts 0 doubtful cut false",
	"torn [10,12) records [10 11] epochs [{1 10}] aborts 0 doubtful cut false",
}

func principals(img *metaimage.Image) (names []string) {
	for _, a := range img.AccessControlEntries() {
		names = append(names, a.Principal)
	}
	return names
}

// TestImport imports files that Kafka has not synced, and then loses power.
func TestImport(t *testing.T) {
	for seed := range uint64(5) {
		fsys := kafkaNode().write()
		report := must(Import(configFor(fsys)))
		if len(report.Warnings) != 3 || report.Gaps != 11 || report.Replicas != 4 {
			t.Errorf("report: %+v", report)
		}
		fsys = powerLoss(fsys, seed)
		check(t, startable(fsys))
		if got := recoverLogs(t, fsys); !slices.Equal(got, importedLogs) {
			t.Fatalf("logs:\n%s", strings.Join(got, "\n"))
		}
		if state := must(ReadState(fsys, "/a")); state != (State{Imported: true, Unclean: true}) {
			t.Errorf("state: %+v", state)
		}
	}
}

func TestImportedMetadata(t *testing.T) {
	cfg := configFor(kafkaNode().disk(), "moldau.durability=os")
	must(Import(cfg))
	own := must(ReadCopy(cfg.FS, cfg.Settings, clusterID))
	img := must(own.Image())
	if own.Log.End != 110 || own.Log.Epoch != 4 || img.Offset() != 109 || img.Epoch() != 5 || img.Level() != metaimage.LevelNewest {
		t.Errorf("log %+v, image at offset %d, epoch %d and level %d", own.Log, img.Offset(), img.Epoch(), img.Level())
	}
	if got := principals(img); !slices.Equal(got, []string{"User:alice", "User:bob"}) {
		t.Errorf("ACLs: %v", got)
	}
	if !img.TopicByName(kafka.OffsetsTopicName).KafkaHash {
		t.Error("groups would be looked up in the wrong partitions")
	}
	if p := img.TopicByName("table").Partition(0); p.LeaderEpoch != 9 || !slices.Equal(p.Directories, []kafka.UUID{{9}, {}, {}}) {
		t.Errorf("partition: %+v", p)
	}
	for _, want := range [][3]string{{"table", minInsync, "1"}, {"torn", minInsync, "3"}, {"table", durability, "os"}, {kafka.OffsetsTopicName, durability, "sync"}} {
		if got, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: want[0]}, want[1]); got.Value != want[2] {
			t.Errorf("%v: %+v", want, got)
		}
	}
}

func TestCheckChangesNothing(t *testing.T) {
	fsys := kafkaNode().disk()
	fsys.OnCall(func(c memfs.Call) error { return fmt.Errorf("unexpected call %+v", c) })
	cfg := configFor(fsys)
	cfg.Check = true
	if report := must(Import(cfg)); report.Gaps == 0 {
		t.Errorf("report: %+v", report)
	}
}

func TestImportNeedsStoppedNode(t *testing.T) {
	fsys := kafkaNode().disk()
	defer must(fsys.Lock("/b/.lock")).Close()
	if _, err := Import(configFor(fsys)); err == nil || !strings.Contains(err.Error(), "/b is in use") {
		t.Errorf("error: %v", err)
	}
	cfg := configFor(fsys)
	cfg.Check = true
	if report := must(Import(cfg)); len(report.Warnings) != 1 || !strings.Contains(report.Warnings[0], "is running") {
		t.Errorf("check: %+v", report)
	}
}

// oldMessage returns a message of format v1.
func oldMessage() []byte {
	body := append([]byte{1, 0}, make([]byte, 16)...)
	head := binary.BigEndian.AppendUint32(make([]byte, 8), uint32(4+len(body)))
	return append(binary.BigEndian.AppendUint32(head, crc32.ChecksumIEEE(body)), body...)
}

func TestImportRejects(t *testing.T) {
	flip := func(path string, at int) func(files) { return func(f files) { f[path][at] ^= 1 } }
	set := func(path string, text []byte) func(files) { return func(f files) { f[path] = text } }
	add := func(r metarecord.Record) func(files) { return func(f files) { kafkaMetadataLog(f, r) } }
	for want, change := range map[string]func(files){
		"/b belongs to a broker in ZooKeeper mode":                     set("/b/meta.properties", []byte("version=0\nbroker.id=1\n")),
		"/b belongs to node 2":                                         set("/b/meta.properties", seglog.MetaProperties{ClusterID: clusterID, NodeID: 2}.Encode(0)),
		"/b belongs to cluster other":                                  set("/b/meta.properties", seglog.MetaProperties{ClusterID: "other", NodeID: 1}.Encode(0)),
		"/b/meta.properties does not exist":                            func(f files) { delete(f, "/b/meta.properties") },
		"/a has no Kafka metadata log":                                 func(f files) { delete(f, segmentPath(metadataLog, 99, ".log")) },
		"/b/t-0.12-future is a replica that is moving":                 set("/b/t-0.12-future/partition.metadata", nil),
		"holed-0/00000000000000000000.log has messages in a format":    set(segmentPath("/b/holed-0", 0, ".log"), oldMessage()),
		"table-0/00000000000000000027.log is corrupt":                  flip(segmentPath("/a/table-0", 27, ".log"), 65),
		"torn-0/00000000000000000010.log is corrupt":                   flip(segmentPath("/b/torn-0", 10, ".log"), 65),
		"the batches are out of order":                                 set(segmentPath("/a/table-0", 27, ".log"), data(4, 27)),
		"00000000000000000026.log overlaps":                            set(segmentPath("/a/table-0", 26, ".log"), data(5, 26)),
		"a gap of more than 2^31 offsets":                              set(segmentPath("/a/table-0", 1<<32, ".log"), nil),
		"table-0 has no valid partition.metadata":                      set("/a/table-0/partition.metadata", nil),
		"cannot read /a/log-start-offset-checkpoint":                   set("/a/"+seglog.LogStartFile, []byte("0\n7\n")),
		"cannot read the metadata log":                                 flip(segmentPath(metadataLog, 99, ".log"), 65),
		"topic torn has records in Kafka's remote storage":             add(topicConfig("torn", tiering, "TRUE")),
		"topic torn: invalid value":                                    add(topicConfig("torn", "segment.bytes", "100")),
		"the migration from ZooKeeper is incomplete":                   add(&metarecord.ZkMigrationState{ZkMigrationState: zkMigrating}),
		"feature future.version has level 1":                           add(&metarecord.FeatureLevel{Name: "future.version", FeatureLevel: 1}),
		"feature metadata.version has level 99":                        add(&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 99}),
		"metadata.version is 4":                                        add(&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 4}),
		"broker 1: listener.name.a.ssl.keystore.location cannot be up": add(&metarecord.Config{ResourceType: 4, ResourceName: "1", Name: "listener.name.a.ssl.keystore.location", Value: new("x")}),
	} {
		before := kafkaNode()
		change(before)
		fsys := before.disk()
		report, err := Import(configFor(fsys))
		if !errors.Is(err, ErrRejected) || !strings.Contains(strings.Join(report.Problems, "\n"), want) {
			t.Errorf("want %q, got %v: %q", want, err, report.Problems)
		}
		if changed := before.diff(contents(fsys)); changed != nil {
			t.Errorf("%s: changed %v", want, changed)
		}
	}
}

// A controller's properties do not show which min.insync.replicas the brokers have.
func TestControllerNeedsMinInsync(t *testing.T) {
	fsys := kafkaNode().disk()
	if report, err := Import(configFor(fsys, "process.roles=controller")); err == nil || !strings.Contains(report.Problems[0], minInsync) {
		t.Errorf("%v: %+v", err, report)
	}
	must(Import(configFor(fsys, "process.roles=controller", minInsync+"=2")))
}

// interrupt runs a conversion and interrupts it before each file system call: by a power loss, by
// the end of the process, and by an error. A second run, followed by a power loss, must leave the
// same files as one complete run. Moldau may start only if the files that matter are those of its
// own side, which is the result of an import and the input of an export.
func interrupt(t *testing.T, start *memfs.FS, convert func(vfs.FS) error, moldauSide func(before, after files) files) {
	t.Helper()
	check(t, interruptions(start, convert, moldauSide))
}

// interruptions performs the checks of interrupt, and returns the first violation.
func interruptions(start *memfs.FS, convert func(vfs.FS) error, moldauSide func(before, after files) files) error {
	whole := start.Clone()
	var points []*memfs.FS
	calls := uint64(0)
	whole.OnCall(func(memfs.Call) error {
		calls++
		points = append(points, whole.Clone(), powerLoss(whole, 3*calls), powerLoss(whole, 3*calls+1), powerLoss(whole, 3*calls+2))
		return nil
	})
	if err := convert(whole); err != nil {
		return err
	}
	want := contents(whole)
	usable := moldauSide(contents(start), want)
	resume := func(i int, fsys *memfs.FS) error {
		if startable(fsys) == nil || startableMixed(fsys) == nil {
			now := contents(fsys)
			maps.DeleteFunc(now, func(name string, _ []byte) bool { return strings.Contains(name, identity.ExportingName+".new") })
			if changed := slices.DeleteFunc(usable.diff(now), isStable); len(changed) > 0 {
				return fmt.Errorf("point %d: Moldau would start on half-converted files: %v", i, changed)
			}
		}
		if err := convert(fsys); err != nil {
			return fmt.Errorf("point %d: %w", i, err)
		}
		if changed := want.diff(contents(powerLoss(fsys, uint64(i)))); changed != nil {
			return fmt.Errorf("point %d: different files: %v", i, changed)
		}
		return nil
	}
	for i, fsys := range slices.Backward(points) { // late points reveal a missing sync soonest
		if err := resume(i, fsys); err != nil {
			return err
		}
	}
	for call := range calls {
		failing, n := start.Clone(), uint64(0)
		failing.OnCall(func(memfs.Call) error {
			if n++; n == call+1 {
				return vfs.ErrNoSpace
			}
			return nil
		})
		if err := convert(failing); err == nil && want.diff(contents(failing)) != nil {
			return fmt.Errorf("the failure of call %d was not reported", call)
		}
		if err := resume(len(points)+int(call), powerLoss(failing, call)); err != nil {
			return err
		}
	}
	return nil
}

// isStable reports whether a path is that of Raft's term and vote, which opening the store rewrites.
func isStable(path string) bool { return strings.HasSuffix(path, "moldau.stable") }

func importAlone(fsys vfs.FS) error {
	_, err := Import(configFor(fsys))
	return err
}

func TestImportResumes(t *testing.T) {
	interrupt(t, kafkaNode().disk(), importAlone, func(_, after files) files { return after })
}
