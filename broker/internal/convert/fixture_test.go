package convert

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

const (
	clusterID    = "bW9sZGF1LWltcG9ydC0wMQ"
	kafkaVersion = 21 // metadata.version of Kafka 3.9
	metadataLog  = "/a/__cluster_metadata-0"
)

// topics are the topics of the fixture. Each has one partition.
var topics = []string{"table", "swapped", "torn", "holed", kafka.OffsetsTopicName}

func topicID(name string) kafka.UUID { return kafka.UUID{1, byte(slices.Index(topics, name))} }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// files maps paths to contents.
type files map[string][]byte

// write returns a file system with the files. Nothing in it is durable.
func (f files) write() *memfs.FS {
	fsys := memfs.New()
	for name, data := range f {
		if err := fsys.MkdirAll(path.Dir(name)); err != nil {
			panic(err)
		}
		file := must(fsys.Create(name))
		must(file.WriteAt(data, 0))
		must(0, file.Close())
	}
	must(0, fsys.SyncDir("/"))
	return fsys
}

// disk returns a file system on which the files are durable.
func (f files) disk() *memfs.FS {
	fsys := f.write()
	for name := range f {
		must(0, syncFile(fsys, name, -1))
		must(0, fsys.SyncDir(path.Dir(name)))
		must(0, fsys.SyncDir(path.Dir(path.Dir(name))))
	}
	return fsys
}

// contents returns all files except the lock files.
func contents(fsys *memfs.FS) files {
	var names []string
	fsys.Files(func(name string, _ uint64, _ int64) { names = append(names, "/"+strings.TrimPrefix(name, "/")) })
	all := files{}
	for _, name := range names {
		if !strings.HasSuffix(name, ".lock") {
			all[name] = must(vfs.ReadFile(fsys, name, fileBytesMax))
		}
	}
	return all
}

// diff returns the paths at which f and other differ.
func (f files) diff(other files) (paths []string) {
	for name, data := range f {
		if theirs, ok := other[name]; !ok || !slices.Equal(data, theirs) {
			paths = append(paths, name)
		}
	}
	for name := range other {
		if _, ok := f[name]; !ok {
			paths = append(paths, name)
		}
	}
	return paths
}

func powerLoss(fsys *memfs.FS, seed uint64) *memfs.FS {
	return fsys.CrashClone(rand.New(rand.NewPCG(seed, 0)))
}

func configFor(fsys vfs.FS, more ...string) Config {
	var properties []config.Property
	for _, p := range append([]string{"node.id=1", "process.roles=broker,controller", "controller.quorum.voters=1@127.0.0.1:9093", "log.dirs=/a,/b"}, more...) {
		name, value, _ := strings.Cut(p, "=")
		properties = append(properties, config.Property{Name: name, Value: value})
	}
	set, _, err := config.Load(properties)
	return Config{FS: fsys, Clock: manual.New(), Entropy: manual.NewEntropy(1), Settings: must(set, err)}
}

// data returns one batch with one record for each offset.
func data(epoch int32, offsets ...int64) (out []byte) {
	for _, offset := range offsets {
		out = append(out, record(batch.BuilderOptions{BaseOffset: offset, LeaderEpoch: epoch})...)
	}
	return out
}

func record(o batch.BuilderOptions) []byte {
	b := batch.NewBuilder(o)
	must(0, b.Append(batch.NewRecord{Timestamp: 1000 + o.BaseOffset, Key: []byte("k"), Value: fmt.Append(nil, "value ", o.BaseOffset)}))
	return must(b.Build(nil))
}

// aborted returns a transaction with one record and its abort marker.
func aborted(epoch int32, first, marker int64) []byte {
	end := batch.BuilderOptions{BaseOffset: marker, LeaderEpoch: epoch, Producer: &batch.Producer{ID: 7, BaseSequence: batch.NoSequence}}
	return append(record(batch.BuilderOptions{BaseOffset: first, LeaderEpoch: epoch, Producer: &batch.Producer{ID: 7}, Transactional: true}),
		must(batch.EncodeControl(end, 2000, batch.Control{Type: batch.ControlAbort, EndTxn: &batch.EndTxnMarker{}}))...)
}

func segmentPath(dir string, base int64, suffix string) string {
	return dir + "/" + seglog.FileName(base, suffix)
}

func topicConfig(topic, name, value string) *metarecord.Config {
	return &metarecord.Config{ResourceType: int8(metaimage.ResourceTopic), ResourceName: topic, Name: name, Value: &value}
}

func aclOf(principal string) *metarecord.AccessControlEntry {
	return &metarecord.AccessControlEntry{ID: kafka.UUID{2, principal[5]}, ResourceType: 2, ResourceName: "table", PatternType: 3, Principal: principal, Host: "*", Operation: 3, PermissionType: 3}
}

// kafkaMetadataLog returns a checkpoint at offset 100 and a log. The log has a control batch, the
// given records, an aborted, a committed and an open transaction, and a torn batch.
func kafkaMetadataLog(f files, more ...metarecord.Record) {
	broker := metarecord.NewRegisterBroker()
	broker.BrokerID, broker.BrokerEpoch, broker.LogDirs = 1, 50, []kafka.UUID{{9}}
	records := []metarecord.Record{&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: kafkaVersion}, broker}
	for _, name := range topics {
		records = append(records, &metarecord.Topic{Name: name, TopicID: topicID(name)}, &metarecord.Partition{
			TopicID: topicID(name), Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 9, Directories: []kafka.UUID{{9}, {15: 1}, {15: 2}},
		})
	}
	records = append(records, topicConfig("table", "cleanup.policy", "compact"), topicConfig("swapped", "cleanup.policy", "compact"), topicConfig("torn", minInsync, "3"))
	enc, checkpoint := metarecord.NewCheckpointEncoder(3, 0, kafkaVersion), []byte(nil)
	for _, r := range records {
		checkpoint = must(enc.Add(checkpoint, r))
	}
	f[metadataLog+"/"+metarecord.CheckpointName(100, 3)] = enc.Finish(checkpoint)

	log := must(metarecord.EncodeBatch(metarecord.Batch{BaseOffset: 99, Epoch: 3, Records: records[2:3]}, kafkaVersion))
	change := batch.Control{Type: batch.ControlLeaderChange, LeaderChange: &batch.LeaderChange{LeaderID: 1}}
	log = append(log, must(batch.EncodeControl(batch.BuilderOptions{BaseOffset: 100, LeaderEpoch: 4}, 0, change))...)
	begin, next := &metarecord.BeginTransaction{}, int64(101)
	for _, r := range append(more,
		aclOf("User:alice"), begin, aclOf("User:xavier"), &metarecord.AbortTransaction{}, begin, aclOf("User:bob"), &metarecord.EndTransaction{}, begin, aclOf("User:yves"), &metarecord.EndTransaction{},
	) {
		log = append(log, must(metarecord.EncodeBatch(metarecord.Batch{BaseOffset: next, Epoch: 4, Records: []metarecord.Record{r}}, kafkaVersion))...)
		next++
	}
	f[segmentPath(metadataLog, 99, ".log")] = log[:len(log)-5]
}

// kafkaNode returns the files of a node that shut down cleanly in /a, and was killed in /b.
func kafkaNode(more ...metarecord.Record) files {
	const table, swapped, torn, holed = "/a/table-0", "/b/swapped-0", "/b/torn-0", "/b/holed-0"
	stale := []byte("a stale index")
	f := files{
		"/a/meta.properties":      seglog.MetaProperties{ClusterID: clusterID, NodeID: 1, DirectoryID: kafka.UUID{9}}.Encode(0),
		"/b/meta.properties":      seglog.MetaProperties{ClusterID: clusterID, NodeID: 1}.Encode(0),
		"/a/.kafka_cleanshutdown": seglog.EncodeCleanShutdown(50), "/a/bootstrap.checkpoint": stale, "/b/bootstrap.checkpoint": stale,
		"/a/old-0.1234-delete/00000000000000000000.log": stale, "/b/remote-log-index-cache/0_x.index": stale, "/b/moldau.marks": stale,
		"/b/new-0/00000000000000000000.log": nil,
		"/a/" + seglog.LogStartFile:         seglog.EncodeOffsets([]seglog.OffsetEntry{{Topic: "table", Offset: 1}}),
		"/b/" + seglog.RecoveryPointFile:    seglog.EncodeOffsets([]seglog.OffsetEntry{{Topic: "torn", Offset: 11}}),

		// Gaps at the start, in the middle and at the end of a segment, and across leader epochs.
		segmentPath(table, 0, ".log"): slices.Concat(data(0, 2, 3), aborted(0, 5, 8)), segmentPath(table, 0, ".index"): stale,
		segmentPath(table, 12, ".log"): nil, segmentPath(table, 20, ".log"): data(5, 25, 26), segmentPath(table, 27, ".log"): data(5, 27),
		segmentPath(table, 12, ".log.deleted"): stale,
		table + "/" + seglog.LeaderEpochFile:   seglog.EncodeEpochs([]seglog.EpochStart{{Epoch: 0, Offset: 1}, {Epoch: 2, Offset: 10}, {Epoch: 5, Offset: 22}, {Epoch: 9, Offset: 28}}),

		// The swap of segments 0 and 2 is complete, and that of segment 4 is not.
		segmentPath(swapped, 0, ".log"): data(1, 0, 1), segmentPath(swapped, 2, ".log"): data(1, 2, 3), segmentPath(swapped, 4, ".log"): data(1, 4, 5),
		segmentPath(swapped, 0, ".log.swap"): data(1, 1, 3), segmentPath(swapped, 0, ".index.swap"): stale,
		segmentPath(swapped, 4, ".log.swap"): data(1, 5), segmentPath(swapped, 4, ".index.cleaned"): stale,

		// Retention has removed the first segments, and a later segment follows a preallocated tail.
		segmentPath(torn, 10, ".log"): slices.Concat(data(1, 10, 11), make([]byte, 100)), segmentPath(torn, 14, ".log"): data(1, 14),
		// A power loss has removed whole batches from the end of a segment.
		segmentPath(holed, 0, ".log"): data(1, 0, 1), segmentPath(holed, 3, ".log"): data(1, 3), segmentPath(holed, 4, ".log"): data(1, 4),
	}
	for _, dir := range []string{table, swapped, torn, holed} {
		f[dir+"/"+seglog.PartitionMetadataFile] = seglog.EncodePartitionMetadata(topicID(strings.TrimSuffix(path.Base(dir), "-0")))
	}
	kafkaMetadataLog(f, more...)
	return f
}
