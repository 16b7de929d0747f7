package convert

import (
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// kafkaBroker returns the files of a broker that can join its cluster.
func kafkaBroker() files {
	return kafkaNode(
		&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 30},
		&metarecord.FeatureLevel{Name: metaimage.FeatureELR, FeatureLevel: 1},
		&metarecord.FeatureLevel{Name: metaimage.FeatureGroupVersion, FeatureLevel: 1},
		&metarecord.FeatureLevel{Name: metaimage.FeatureTransactionVersion, FeatureLevel: 2},
	)
}

func brokerConfig(fsys vfs.FS, more ...string) Config {
	return configFor(fsys, append(more, "process.roles=broker", "controller.quorum.voters=9@127.0.0.1:9093",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")...)
}

func importMixed(fsys vfs.FS) error {
	_, err := Import(brokerConfig(fsys, config.MixedProperty+"=true"))
	return err
}

func exportBroker(fsys vfs.FS) error {
	_, err := Export(brokerConfig(fsys), "")
	return err
}

func mixedIdentity(fsys vfs.FS) identity.Config {
	cfg := configFor(fsys)
	return identity.Config{FS: fsys, Entropy: cfg.Entropy, NodeID: 1, LogDirs: cfg.Settings.LogDirs, MetadataDir: "/a",
		Mixed: true}
}

func startableMixed(fsys vfs.FS) error { return identity.Check(mixedIdentity(fsys)) }

// mixedBroker returns a broker that has run in a Kafka cluster, and has stopped cleanly.
func mixedBroker(t *testing.T) *memfs.FS {
	fsys := kafkaBroker().disk()
	check(t, importMixed(fsys))
	must(identity.Open(mixedIdentity(fsys), nil))
	recoverLogs(t, fsys)
	check(t, Complete(fsys, "/a", State{Imported: true}))
	return contents(fsys).disk()
}

func TestMixedImportResumes(t *testing.T) {
	interrupt(t, kafkaBroker().disk(), importMixed, func(_, after files) files { return after })
}

func TestMixedExportResumes(t *testing.T) {
	interrupt(t, mixedBroker(t), exportBroker, func(before, _ files) files { return before })
}

func TestMixedImportRejectsOldCluster(t *testing.T) {
	before := kafkaNode()
	fsys := before.disk()
	report, err := Import(brokerConfig(fsys, config.MixedProperty+"=true"))
	if !errors.Is(err, ErrRejected) || !strings.Contains(strings.Join(report.Problems, "\n"), "older than Kafka 4.3") {
		t.Errorf("%v: %+v", err, report)
	}
	if changed := before.diff(contents(fsys)); changed != nil {
		t.Errorf("changed files: %v", changed)
	}
}

// A broker needs no import for the switch, and can be exported alone only until it has seen Moldau's controllers.
func TestSwitchedBrokerCannotGoBackAlone(t *testing.T) {
	fsys := mixedBroker(t)
	must(Import(brokerConfig(fsys)))
	check(t, startableMixed(fsys))
	check(t, exportBroker(fsys.Clone()))

	check(t, identity.Mark(fsys, identity.SwitchedName, "/b"))
	for name, attempt := range map[string]func(vfs.FS) error{
		"start in the mode": startableMixed, "import": importMixed, "export": exportBroker,
	} {
		if attempt(fsys) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
