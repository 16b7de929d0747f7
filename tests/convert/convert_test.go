package convert

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const combined = "broker,controller"

// populate fills a new cluster and returns its state.
func (c *cluster) populate(newProtocols bool) []string {
	c.create()
	c.write(0)
	c.joinGroups(newProtocols)
	c.compact()
	state := c.state()
	for _, want := range []string{"acl ", "user alice", "quota ", "commit readers", "transaction writer", "uncommitted ledger-0@2 ", "committed events-1@3 "} {
		if !slices.ContainsFunc(state, func(line string) bool { return strings.HasPrefix(line, want) }) {
			c.t.Fatalf("the state has no %q:\n%s", want, strings.Join(state, "\n"))
		}
	}
	return state
}

// awaitLogStarts waits until every node has a line in a log start offset checkpoint. Until then, a
// crash of Kafka undoes DeleteRecords.
func (c *cluster) awaitLogStarts(line string) {
	c.await("the log start offset checkpoints", func() error {
		files := slices.DeleteFunc(must(filepath.Glob(filepath.Join(c.dir, "data-*", "log-start-offset-checkpoint"))), func(file string) bool {
			return !strings.Contains(string(must(os.ReadFile(file))), line)
		})
		if len(files) < len(c.members) {
			return fmt.Errorf("only %v have %q", files, line)
		}
		return nil
	})
}

// TestKafka44 takes a three-node cluster to Moldau and back, and writes to it at each step. It then
// kills Kafka during a transaction, imports the cluster again, and commits the transaction.
func TestKafka44(t *testing.T) {
	kafka := kafkajvm.Server(t)
	c := newCluster(t, false, combined, combined, combined)
	c.format(kafka)
	c.startKafka(kafka)
	state := c.populate(true)
	if out, err := c.moldau(c.members[0], "import"); err == nil || !strings.Contains(out, "in use by a running node") {
		t.Fatalf("import of a running node: %v\n%s", err, out)
	}
	c.stop(syscall.SIGTERM)
	if out := c.importAll(); strings.Count(out, " 0 offset gaps") == len(c.members) || strings.Contains(out, "cleanly") {
		t.Fatal("Kafka left no gaps, or did not shut down cleanly")
	}
	c.startMoldau()
	c.expect("Moldau after the import", state)
	c.write(1)
	state = c.state()
	c.stop(syscall.SIGTERM)

	c.exportAll()
	c.startKafka(kafka)
	c.expect("Kafka after the export", state)
	c.write(2)
	producer := c.newProducer("survivor")
	defer producer.Close()
	c.begin(producer, "open while Kafka is killed")
	state = c.state()
	c.awaitLogStarts("events 1 5\n")
	c.stop(syscall.SIGKILL)

	if out := c.importAll(); !strings.Contains(out, "did not shut down cleanly") {
		t.Fatal("the import did not notice the crash")
	}
	c.startMoldau()
	c.expect("Moldau after Kafka was killed", state)
	check(t, producer.EndTransaction(c.context(), kgo.TryCommit))
	visible := slices.DeleteFunc(c.state(), func(line string) bool {
		return !strings.HasPrefix(line, "committed ") || !strings.Contains(line, "open while Kafka is killed")
	})
	if len(visible) != 3 {
		t.Errorf("the transaction that began on Kafka has committed %q", visible)
	}
}

// TestKafka39 imports a cluster with separate roles and a dynamic quorum from Kafka 3.9, and exports
// it to Kafka 4.4.
func TestKafka39(t *testing.T) {
	old, current := kafkajvm.Server39(t), kafkajvm.Server(t)
	c := newCluster(t, true, "controller", "broker")
	c.format(old, "--standalone")
	c.startKafka(old)
	state := c.populate(false)
	c.stop(syscall.SIGTERM)
	if out := c.importAll(); strings.Count(out, " 0 offset gaps") == len(c.members) {
		t.Fatal("Kafka left no gaps")
	}
	c.startMoldau()
	c.expect("Moldau after the import", state)
	c.write(1)
	state = c.state()
	c.stop(syscall.SIGTERM)
	c.exportAll()
	c.startKafka(current)
	c.expect("Kafka 4.4 after the export", state)
	c.write(2)
}

// TestWithoutKafka exports a Moldau cluster and imports it again. It covers the commands and the
// first start of three voters without a JVM.
func TestWithoutKafka(t *testing.T) {
	c := newCluster(t, false, combined, combined, combined)
	c.startMoldau()
	c.create()
	c.stopCompaction()
	c.write(0)
	state := c.state()
	c.stop(syscall.SIGTERM)
	if out, err := c.moldau(c.members[0], "export-to-kafka"); err == nil || !strings.Contains(out, "--save-metadata") {
		t.Fatalf("export without the other voters: %v\n%s", err, out)
	}
	c.exportAll()
	if out, err := c.moldau(c.members[0], "start", "--http", ""); err == nil || !strings.Contains(out, "moldau import") {
		t.Fatalf("start on Kafka's directories: %v\n%s", err, out)
	}
	c.importAll()
	c.onAll(false, "already belongs to Moldau", "import")
	c.startMoldau()
	c.expect("Moldau after the import", state)
}
