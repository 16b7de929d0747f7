package convert

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/protocol/extension"
)

var self = raftmeta.Peer{Node: 1, Directory: kafka.UUID{9}}

func openStore(cfg Config) *raftmeta.Store {
	return must(raftmeta.OpenStore(raftmeta.StoreConfig{FS: cfg.FS, Clock: cfg.Clock, LogDir: "/a", OnFailure: func(error) {}}))
}

// moldauNode imports the fixture, takes it through a first start, and stops it cleanly.
func moldauNode(t *testing.T, voters ...raftmeta.Peer) *memfs.FS {
	fsys := kafkaNode().disk()
	cfg := configFor(fsys)
	must(Import(cfg))
	must(identity.Open(identity.Config{FS: fsys, Entropy: cfg.Entropy, NodeID: 1, LogDirs: cfg.Settings.LogDirs, MetadataDir: "/a", Controller: true}, nil))
	store := openStore(cfg)
	check(t, store.BootstrapFrom(must(must(ReadCopy(fsys, cfg.Settings, clusterID)).Image()), 0, voters))
	check(t, store.Close())
	recoverLogs(t, fsys)
	check(t, Complete(fsys, "/a", State{Imported: true}))
	appendEntry(t, fsys, aclOf("User:carol"))
	return contents(fsys).disk()
}

// appendEntry adds records to the Raft log.
func appendEntry(t *testing.T, fsys vfs.FS, records ...metarecord.Record) {
	const term = 6
	store := openStore(configFor(fsys))
	index, _, err := store.ReadLastEntry()
	if err != nil {
		panic(err)
	}
	next := must(store.Replay(clusterID)).Offset() + 1
	b := must(metarecord.EncodeBatch(metarecord.Batch{BaseOffset: next, Epoch: term, Records: records}, 0))
	check(t, store.Log.StoreLog(&raft.Log{Index: index + 1, Term: term, Type: raft.LogCommand, Data: append(raftmeta.AppendEntry(nil, term, next), b...)}))
	check(t, store.Close())
}

func exportAlone(fsys vfs.FS) error {
	_, err := Export(configFor(fsys), "")
	return err
}

func TestExport(t *testing.T) {
	fsys := moldauNode(t, self)
	change := metarecord.NewPartitionChange()
	change.PartitionID = 0
	change.TopicID, change.Leader, change.ISR, change.EligibleLeaderReplicas = topicID("torn"), -1, []int32{}, []int32{1, 2}
	change.Doubtful = []metarecord.DoubtfulReplica{{BrokerID: 1, End: 5}, {BrokerID: 2, End: 6}}
	majority := topicConfig("holed", minInsync, "2")
	majority.Derived = true
	appendEntry(t, fsys, &metarecord.NoOp{Entries: []metarecord.Entry{{Key: extension.EntryUserRemoved, Version: 1}}})
	appendEntry(t, fsys, change, majority, &metarecord.BeginTransaction{}, aclOf("User:zoe"))
	check(t, exportAlone(fsys))
	if err := startable(fsys); err == nil || !strings.Contains(err.Error(), "moldau import") {
		t.Errorf("Moldau's start: %v", err)
	}
	for name := range contents(fsys) {
		if strings.Contains(name, "moldau.") && !strings.HasSuffix(name, seglog.StandingFile) {
			t.Errorf("%s is left", name)
		}
	}
	img := must(readKafkaMetadata(fsys, metadataLog, clusterID, true)).image
	if got := maps.Collect(img.Features()); len(got) != 3 || got[metaimage.FeatureTransactionVersion] != 2 || img.MetadataVersion() != kafkaVersion || img.Level() != metaimage.LevelNone || img.Entry(originKey) != nil {
		t.Errorf("features %v, level %d", got, img.Level())
	}
	if got := principals(img); !slices.Equal(got, []string{"User:alice", "User:bob", "User:carol"}) {
		t.Errorf("ACLs: %v", got)
	}
	if p := img.TopicByName("torn").Partition(0); !slices.Equal(p.ISR, []int32{2}) || p.Leader != -1 || p.Doubtful != nil || !img.Broker(1).Fenced {
		t.Errorf("partition: %+v", p)
	}
	var configs []string
	for k, v := range img.Configs() {
		configs = append(configs, k.Name+" "+k.Key+"="+v.Value)
	}
	if want := []string{"holed min.insync.replicas=2", "swapped cleanup.policy=compact", "table cleanup.policy=compact", "torn min.insync.replicas=3"}; !slices.Equal(configs, want) {
		t.Errorf("configs: %q", configs)
	}
	must(Import(configFor(fsys)))
	if got := strings.Join(recoverLogs(t, fsys), "\n"); got != strings.ReplaceAll(strings.Join(importedLogs, "\n"), "doubtful", "intact") {
		t.Errorf("logs after another import:\n%s", got)
	}
}

func TestExportResumes(t *testing.T) {
	interrupt(t, moldauNode(t, self), exportAlone, func(before, _ files) files { return before })
}

// An export before the first start restores Kafka's own metadata log.
func TestExportUndoesImport(t *testing.T) {
	original := kafkaNode()
	fsys := original.disk()
	must(Import(configFor(fsys)))
	interrupt(t, fsys, exportAlone, func(before, _ files) files { return before })
	check(t, exportAlone(fsys))
	for _, name := range original.diff(contents(fsys)) {
		if strings.HasPrefix(name, metadataLog) && !strings.HasSuffix(name, uncleanFile) {
			t.Errorf("%s differs", name)
		}
	}
}

func TestExportRejects(t *testing.T) {
	base := moldauNode(t, self)
	lost := metarecord.NewPartitionChange()
	lost.TopicID, lost.PartitionID, lost.Leader, lost.ISR = topicID("torn"), 0, -1, []int32{}
	entry := func(key string) metarecord.Record {
		return &metarecord.NoOp{Entries: []metarecord.Entry{{Key: key, Version: 1}}}
	}
	offsets := topicID(kafka.OffsetsTopicName)
	for want, records := range map[string][]metarecord.Record{
		"did not shut down cleanly in /b":        nil,
		"tiered records of /b/torn-0":            {&metarecord.NoOp{Roots: []metarecord.Root{{TopicID: topicID("torn"), Tiered: true, End: 12, Manifest: "m"}}}},
		"topic torn is a read-only mirror topic": {topicConfig("torn", "moldau.mirror.state", "following")},
		"encrypts its data":                      {entry("keys/versions")},
		"ignore the ACL (deny Group:temps":       {&metarecord.AccessControlEntry{ID: kafka.UUID{9}, ResourceType: 2, ResourceName: "t", PatternType: 3, Principal: "Group:temps", Host: "*", Operation: 3, PermissionType: 2}},
		"the entry unknown/x":                    {entry("unknown/x")},
		"tenant red":                             {&metarecord.Config{ResourceType: int8(metaimage.ResourceTenant), ResourceName: "red", Name: "a", Value: new("b")}},
		"partition torn-0 has no replica":        {lost},
		"as Moldau 0.1.0 did":                    {&metarecord.RemoveTopic{TopicID: offsets}, &metarecord.Topic{Name: kafka.OffsetsTopicName, TopicID: offsets}},
	} {
		fsys := base.Clone()
		if records == nil {
			check(t, fsys.Remove("/b/"+seglog.CleanShutdownFile))
		} else {
			appendEntry(t, fsys, records...)
		}
		before := contents(fsys)
		report, err := Export(configFor(fsys), "")
		if !errors.Is(err, ErrRejected) || !strings.Contains(strings.Join(report.Problems, "\n"), want) {
			t.Errorf("want %q, got %v: %q", want, err, report.Problems)
		}
		if changed := slices.DeleteFunc(before.diff(contents(fsys)), isStable); len(changed) > 0 {
			t.Errorf("%s: changed %v", want, changed)
		}
	}
}

// Every node exports the metadata of the voter with the newest log, and rejects an incomplete or
// outdated set of files.
func TestExportSelectsNewestVoter(t *testing.T) {
	const quorum = "controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9094"
	other := raftmeta.Peer{Node: 2, Directory: kafka.UUID{8}}
	first := moldauNode(t, self, other)
	check(t, first.MkdirAll("/shared"))
	second := first.Clone()
	appendEntry(t, second, aclOf("User:dave"))
	check(t, vfs.ReplaceFile(second, "/a", identity.PropertiesName, identity.Properties{ClusterID: clusterID, NodeID: 2, DirectoryID: other.Directory}.Encode()))
	rejects := func(fsys vfs.FS, shared, want string) {
		t.Helper()
		if report, err := Export(configFor(fsys, quorum), shared); err == nil || !strings.Contains(strings.Join(report.Problems, "\n"), want) {
			t.Errorf("want %q, got %v: %q", want, err, report.Problems)
		}
	}
	rejects(first, "", "--save-metadata")
	rejects(first, "/shared", "has no saved metadata")
	must(SaveMetadata(configFor(first, quorum), "/shared"))
	rejects(first, "/shared", "no metadata of voter 2")
	must(SaveMetadata(configFor(second, quorum, "node.id=2", "process.roles=controller"), "/shared"))
	text := contents(second)["/shared/voter-2.json"]
	check(t, vfs.ReplaceFile(first, "/shared", "voter-2.json", text[:len(text)/2]))
	rejects(first, "/shared", "voter-2.json is corrupt")
	check(t, vfs.ReplaceFile(first, "/shared", "voter-2.json", text))
	restarted := first.Clone()
	appendEntry(t, restarted, aclOf("User:erin"))
	rejects(restarted, "/shared", "has run since")

	must(Export(configFor(first, quorum), "/shared"))
	if got := principals(must(readKafkaMetadata(first, metadataLog, clusterID, true)).image); !slices.Contains(got, "User:dave") {
		t.Errorf("ACLs: %v", got)
	}
}
