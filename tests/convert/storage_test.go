package convert

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// storagePaths returns the master key file and the directory of the object store.
func (c *cluster) storagePaths() (key, store string) {
	return filepath.Join(c.dir, "master.key"), filepath.Join(c.dir, "store")
}

// tieredAndEncrypted returns a stopped node whose records are encrypted, and partly only in the
// object store. It also returns the state that clients must see after an export.
func tieredAndEncrypted(t *testing.T) (*cluster, []string) {
	c := newCluster(t, true, combined)
	key, store := c.storagePaths()
	check(t, os.WriteFile(key, []byte(strings.Repeat("5a", 32)), 0o600))
	for _, p := range []string{"moldau.encryption.key=file://" + key, "moldau.store.url=file://" + store, "log.retention.check.interval.ms=100", "log.segment.delete.delay.ms=0"} {
		c.flags = append(c.flags, "--set", p)
	}
	c.startMoldau()
	c.create()
	c.stopCompaction()
	client := c.newClient()
	defer client.Close()
	tiering := []kadm.AlterConfig{
		{Name: "remote.storage.enable", Value: new("true")}, {Name: "local.retention.bytes", Value: new("1")}, {Name: "internal.segment.bytes", Value: new("1024")},
	}
	for _, r := range must(kadm.NewClient(client).AlterTopicConfigs(c.context(), tiering, "events", "ledger")) {
		check(t, r.Err)
	}
	for round := range 3 {
		c.write(round)
	}
	c.await("the deletion of local segments", func() error {
		for _, partition := range []string{"events-0", "events-1", "ledger-0"} {
			if len(must(filepath.Glob(filepath.Join(c.dir, "data-*", partition, "00000000000000000000.log")))) > 0 {
				return errors.New(partition + " has its first segment")
			}
		}
		return nil
	})
	state := slices.DeleteFunc(c.state(), func(line string) bool {
		return strings.Contains(line, " remote.storage.enable=") || strings.Contains(line, " local.retention.bytes=")
	})
	c.stop(syscall.SIGTERM)
	return c, state
}

// exportTieredAndEncrypted exports such a node, and then deletes its key and its objects.
func exportTieredAndEncrypted(t *testing.T) (*cluster, []string) {
	c, state := tieredAndEncrypted(t)
	key, store := c.storagePaths()
	if out, err := c.moldau(c.members[0], "export-to-kafka"); err == nil || !strings.Contains(out, "--decrypt") {
		t.Fatalf("export without --decrypt: %v\n%s", err, out)
	}
	c.flags = append(c.flags, "--decrypt")
	c.onAll(false, "is exported", "export-to-kafka")
	c.flags = nil
	check(t, errors.Join(os.Remove(key), os.RemoveAll(store)))
	return c, state
}

// TestTieredAndEncrypted checks that an exported node needs neither its key nor its object store.
func TestTieredAndEncrypted(t *testing.T) {
	c, state := exportTieredAndEncrypted(t)
	c.importAll()
	c.startMoldau()
	c.expect("Moldau after the import", state)
}

// The key ring of the imported cluster would hide the ring that the earlier backups need.
func TestImportNeedsANewStore(t *testing.T) {
	c, state := tieredAndEncrypted(t)
	flags := slices.Clone(c.flags)
	c.flags = append(c.flags, "--decrypt")
	c.onAll(false, "is exported", "export-to-kafka")
	c.flags = nil
	c.importAll()
	c.flags = flags
	if out, err := c.moldau(c.members[0], "start", "--http", ""); err == nil || !strings.Contains(out, "from before this cluster was exported") {
		t.Fatalf("start with the old store: %v\n%s", err, out)
	}
	_, store := c.storagePaths()
	check(t, os.Rename(store, store+".old"))
	c.startMoldau()
	c.expect("Moldau with a new store", state)
}

func TestTieredAndEncryptedOnKafka(t *testing.T) {
	kafka := kafkajvm.Server(t)
	c, state := exportTieredAndEncrypted(t)
	c.startKafka(kafka)
	c.expect("Kafka after the export", state)
}
