package upgrade

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// The names of the samples, which are the commits of their releases.
const (
	second       = "dc31c2af"
	third        = "bcc8939c"
	fourth       = "80d7faff"
	fourthKilled = fourth + "-killed"
)

var writeSample = flag.Bool("write-sample", false, "create the samples of "+fourth+" with the programs of that commit")

// skipShort leaves a slow test to `make test-long`.
func skipShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("is slow, or builds a release")
	}
}

// latestRelease returns the binary of node.LatestRelease.
func latestRelease(t *testing.T) string {
	t.Helper()
	skipShort(t)
	return node.Released(t, node.LatestRelease)
}

// unpack returns a new directory with the sample of a release.
func unpack(t *testing.T, release string) string {
	dir := t.TempDir()
	tar(t, "-xzf", testdata(t, release+".tar.gz"), "-C", dir)
	return dir
}

const (
	orderV1 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`
	orderV2 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"item","type":"string","default":""}]}`
)

func testdata(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("testdata", name))
	must(t, err)
	return path
}

func tar(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command("tar", args...).CombinedOutput(); err != nil {
		t.Fatalf("tar %v: %v: %s", args, err, out)
	}
}

// TestWriteSample creates the samples of version 0.4.0. It runs only with -write-sample. The earlier
// samples have the same contents, except for those of writeVersion04 and, in 0.2.0, writeThirdRelease.
func TestWriteSample(t *testing.T) {
	if !*writeSample {
		t.Skip("run with -write-sample")
	}
	dir := t.TempDir()
	samples := testdata(t, "")
	archive := func(name string) {
		tar(t, "-czf", filepath.Join(samples, name+".tar.gz"), "--owner=0", "--group=0", "--numeric-owner", "-C", dir, ".")
	}
	counter := node.Build(t, node.ReleasedSource(t, fourth), testdata(t, "counter/main.go"))
	s := start(t, node.Released(t, fourth), dir)

	s.run("", "topic create payments orders lines clicks totals hourly")
	s.run("", "topic create prices -c cleanup.policy=compact -c max.message.bytes=500000")
	s.run("tea:3\nrice:2\ntea:4\n", "produce prices -k : -z zstd")
	s.run("", "consume prices -g billing -n 2")
	producer := s.client(kgo.TransactionalID("cashier"), kgo.DefaultProduceTopic("payments"))
	for _, value := range []string{"first", "aborted", "second"} {
		must(t, producer.BeginTransaction())
		must(t, producer.ProduceSync(s.ctx, kgo.StringRecord(value)).FirstErr())
		must(t, producer.EndTransaction(s.ctx, value != "aborted"))
	}
	s.run("secret-word\n", "user set alice")
	s.run("", "acl add --allow alice --operation read --topic orders")
	s.run("", "quota set --user alice --produce 1000000")

	s.run("", "schema compat orders-value FULL")
	s.run(orderV1, "schema register orders-value - --type avro")
	s.run(orderV2, "schema register orders-value - --type avro")
	s.run(`{"id":7,"item":"tea"}`, "produce orders --schema")

	must(t, os.WriteFile("lines.txt", []byte("one\ntwo\n"), 0o644))
	must(t, os.WriteFile("lines.json", []byte(`{"name":"lines","config":{"connector.class":"file-source","file":"lines.txt","topic":"lines",
		"value.converter":"org.apache.kafka.connect.storage.StringConverter"}}`), 0o644))
	s.run("", "connector create lines.json")
	s.readUntil("lines", prefix("=two"))
	s.run("", "connector pause lines")

	stop := s.startCounter(counter)
	s.click("ada", "/", 9, 10)
	s.click("ada", "/tea", 10, 10)
	s.click("ada", "/", 10, 20)
	s.readUntil("totals", prefix("/=2"))
	s.readUntil("hourly", prefix("ada@09:00=1"))
	stop()

	s.stop()
	writeThirdRelease(t, s.binary, dir)
	s = startThird(t, s.binary, dir)
	s.writeVersion04()
	s.stop()
	archive(fourth)

	s = startThird(t, s.binary, dir)
	s.continueRound(1)
	s.killWithJournal()
	archive(fourthKilled)
}

// TestReleasedDataOpens starts the current programs on the sample. They must return everything that
// the release stored, and continue from it.
func TestReleasedDataOpens(t *testing.T) {
	counter := node.Build(t, ".", testdata(t, "counter/main.go"))
	t.Run(second, func(t *testing.T) {
		skipShort(t)
		checkSecondRelease(t, start(t, node.Binary(t), unpack(t, second)), counter)
	})
	t.Run(third, func(t *testing.T) {
		skipShort(t)
		s := startThird(t, node.Binary(t), unpack(t, third))
		checkSecondRelease(t, s, counter)
		s.continueThirdRelease(1)
		s.expect("cluster status", "level 2")
	})
	t.Run(fourth, func(t *testing.T) {
		s := startThird(t, node.Binary(t), unpack(t, fourth))
		checkSecondRelease(t, s, counter)
		s.continueRound(1)
	})
	t.Run(fourthKilled, func(t *testing.T) {
		skipShort(t)
		s := startThird(t, node.Binary(t), unpack(t, fourthKilled))
		s.expectRecords(map[string]int{journaledTopic: journaledRounds})
		checkSecondRelease(t, s, counter)
		s.continueRound(2)
	})
}

// checkSecondRelease checks the data that all samples have.
func checkSecondRelease(t *testing.T, s *system, counter string) {
	// The broker's logs and metadata.
	s.expect("consume prices -e -f %k=%v,", "tea=3,rice=2,tea=4,")
	s.expect("consume prices -e -g billing -f %o:%k=%v,", "2:tea=4,")
	s.expect("group describe billing", "prices 0 3 3 0")
	s.expect("config describe topic prices", "max.message.bytes 500000")
	s.expect("consume payments -e", "first aborted second")
	s.expect("consume payments -e --read-committed", "first second")
	s.expect("user list", "alice")
	s.expect("acl list", "User:alice")
	s.expect("quota list", "1000000")

	// The Schema Registry's topic.
	s.expect("schema compat orders-value", "FULL")
	s.expect("schema get orders-value:1", `"id"`)
	s.expect("consume orders -e --schema", `{"id":7,"item":"tea"}`)

	// Connect's configuration, status and offset topics. The source must resume after its last line.
	s.expect("connector status lines", "PAUSED")
	s.appendLine("three")
	s.run("", "connector resume lines")
	if got, want := s.readUntil("lines", prefix("=three")), []string{"=one", "=two", "=three"}; !slices.Equal(got, want) {
		t.Errorf("the source wrote %q, want %q", got, want)
	}

	// The Streams state: a count, and a window that was still open.
	stop := s.startCounter(counter)
	s.click("ada", "/", 10, 30)
	s.click("ada", "/end", 11, 10)
	if got := s.readUntil("totals", prefix("/end=")); !slices.Contains(got, "/=3") {
		t.Errorf("totals are %q, want /=3", got)
	}
	if got, want := s.readUntil("hourly", prefix("ada@10:00=")), []string{"ada@09:00=1", "ada@10:00=3"}; !slices.Equal(got, want) {
		t.Errorf("hourly counts are %q, want %q", got, want)
	}
	if out := stop(); !strings.Contains(out, "opened totals, has state: true") || !strings.Contains(out, "opened hourly, has state: true") {
		t.Errorf("the stores on disk were not used:\n%s", out)
	}
}
