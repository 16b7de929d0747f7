package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// queries has an aggregate in memory, and one whose state is large enough to move to disk.
const queries = `SET 'auto.offset.reset' = 'earliest';
CREATE STREAM sales (item STRING KEY, n INT) WITH (KAFKA_TOPIC = 'sales', VALUE_FORMAT = 'AVRO', PARTITIONS = 1);
CREATE TABLE sold WITH (KAFKA_TOPIC = 'sold', VALUE_FORMAT = 'DELIMITED') AS
  SELECT item, COUNT(*) AS sales, SUM(n) AS total, AVG(n) AS mean FROM sales GROUP BY item;
CREATE STREAM notes (id STRING KEY, body STRING) WITH (KAFKA_TOPIC = 'notes', VALUE_FORMAT = 'KAFKA', PARTITIONS = 1);
CREATE TABLE drafts WITH (KAFKA_TOPIC = 'drafts', VALUE_FORMAT = 'DELIMITED') AS
  SELECT id, COUNT(*) AS edits, LEN(EARLIEST_BY_OFFSET(body)) AS first_length FROM notes GROUP BY id;
INSERT INTO sales VALUES ('tea', 5);`

// The number and the size of the records in the topic notes.
const notes, noteBytes = 24, 500_000

// storage returns the properties for the master key and the object store in dir.
func storage(dir string) []string {
	return []string{
		"moldau.encryption.key=file://" + filepath.Join(dir, "master.key"), "moldau.store.url=file://" + filepath.Join(dir, "store"),
		"moldau.backup.enable=true", "moldau.backup.interval.ms=3600000", "log.retention.check.interval.ms=100",
	}
}

func writeMasterKey(t *testing.T, dir string) {
	must(t, os.WriteFile(filepath.Join(dir, "master.key"), []byte(strings.Repeat("5a", 32)), 0o600))
}

// startThird is like start, with encryption, an object store, backups and a SQL server.
func startThird(t *testing.T, binary, dir string) *system {
	s := start(t, binary, dir, storage(dir)...)
	address := ports.Address(t)
	_, port, _ := strings.Cut(address, ":")
	for _, old := range s.glob("sql/*") { // the name of the state directory ends with the server's port
		must(t, os.Rename(old, strings.TrimRight(old, "0123456789")+port))
	}
	for _, store := range s.glob(diskStore) { // a server that discards the store also deletes this file
		must(t, os.WriteFile(filepath.Join(store, "marker"), nil, 0o644))
	}
	s.sql = node.StartService(t, "sql", s.node.Kafka, "listeners=http://"+address, "ksql.streams.state.dir="+filepath.Join(dir, "sql"),
		"ksql.schema.registry.url="+s.registry.URL, "ksql.connect.url="+s.connect.URL, "compression.type=zstd")
	return s
}

// diskStore matches the directory with the state of the table drafts.
const diskStore = "sql/*/*DRAFTS*/aggregate-0"

func (s *system) glob(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(s.dir, pattern))
	must(s.t, err)
	return paths
}

func (s *system) query(statements string) string {
	s.t.Helper()
	return s.run(statements, "sql --format json --sql "+s.sql.URL)
}

// writeThirdRelease adds the formats of version 0.3.0 to a sample. The existing logs stay plaintext.
func writeThirdRelease(t *testing.T, binary, dir string) {
	writeMasterKey(t, dir)
	s := startThird(t, binary, dir)
	s.run("", "topic create secrets archive")
	s.run("classified-old-key\n", "produce secrets")
	s.run("", "keys rotate --topic secrets")
	s.run("classified-0\n", "produce secrets")
	s.run("classified-0\n", "produce archive")
	s.tier("archive", 1)
	s.tier("payments", 6)

	s.query(queries)
	var input strings.Builder
	for i := range notes {
		fmt.Fprintf(&input, "%d:%s\n", i+1, strings.Repeat("x", noteBytes))
	}
	s.run(input.String(), "produce notes -k : -z zstd")
	s.readUntil("drafts", prefix(fmt.Sprint(notes, "=")))
	s.readUntil("sold", prefix("tea=1,"))
	s.expect("backup now", "stored a whole backup")
	s.stop()
	if found := filesWith(t, dir, []string{"classified"}); len(found) > 0 {
		t.Fatalf("the sample has plaintext: %q", found)
	}
	if len(s.glob(diskStore+"/*.sst")) == 0 {
		t.Fatal("the SQL server has no state on disk")
	}
}

// continueThirdRelease adds a record to each log and aggregate of writeThirdRelease, and checks the
// results. Rounds count from 1.
func (s *system) continueThirdRelease(round int) {
	var values []string
	for i := range round + 1 {
		values = append(values, fmt.Sprint("classified-", i))
	}
	s.expect("backup verify", "intact")
	s.run(values[round]+"\n", "produce secrets")
	s.run(values[round]+"\n", "produce archive")
	s.tier("archive", int64(len(values)))
	s.expect("consume secrets -e", "classified-old-key "+strings.Join(values, " "))
	s.expect("consume archive -e", strings.Join(values, " "))

	s.query("INSERT INTO sales VALUES ('tea', 5); INSERT INTO notes VALUES ('1', 'short');")
	for topic, want := range map[string]string{
		"sold":   fmt.Sprintf("tea=%d,%d,5.0", round+1, 5*(round+1)),
		"drafts": fmt.Sprintf("1=%d,%d", round+1, noteBytes),
	} {
		got := s.readUntil(topic, prefix(want))
		if got[len(got)-1] != want || len(slices.Compact(slices.Sorted(slices.Values(got)))) != len(got) {
			s.t.Errorf("%s has %q, want distinct results that end with %q", topic, got, want)
		}
	}
	if got := s.query("SELECT first_length FROM drafts WHERE id = '2';"); !strings.Contains(got, fmt.Sprint(noteBytes)) {
		s.t.Errorf("the pull query returned %s", got)
	}
	if stores := s.glob(diskStore); len(stores) != 1 || len(s.glob(diskStore+"/marker")) != 1 {
		s.t.Errorf("the SQL server did not use its state on disk: %q", stores)
	}
	s.expect("backup now", "stored a whole backup")
}

// restore starts a new cluster from the newest backup of a sample.
func restore(t *testing.T, binary, sample string, flags ...string) *system {
	dir := t.TempDir()
	writeMasterKey(t, dir)
	return startNode(t, binary, dir, append(flags, "--restore", "file://"+filepath.Join(sample, "store")), storage(dir)...)
}

// TestReleasedBackupIsRestored also checks that the new cluster has the level of the backup.
func TestReleasedBackupIsRestored(t *testing.T) {
	t.Run(third, func(t *testing.T) {
		skipShort(t)
		checkRestored(restore(t, node.Binary(t), unpack(t, third)), 2)
	})
	t.Run(fourth, func(t *testing.T) {
		s := restore(t, node.Binary(t), unpack(t, fourth))
		s.expectSettings()
		checkRestored(s, 3)
	})
}

func checkRestored(s *system, level int) {
	s.expect("consume secrets -e", "classified-old-key classified-0")
	s.expect("consume archive -e", "classified-0")
	s.expect("consume payments -e --read-committed", "first second")
	s.expect("group describe billing", "prices 0 2 3 1")
	s.expect("acl list", "User:alice")
	s.expect("cluster status", fmt.Sprint("level ", level, " finalization of level 4 is pending"))
	s.expect("cluster finalize", "finalized level 4")
}

// TestTopicsOfReleasedBackupAreRestored reads only restore points that the release has written, in a
// cluster that is not finalized.
func TestTopicsOfReleasedBackupAreRestored(t *testing.T) {
	skipShort(t)
	dir := unpack(t, third)
	s := startNode(t, node.Binary(t), dir, nil, append(storage(dir), "moldau.backup.retention.ms=3000000000000")...)
	const at = " --at 1798532972583"
	s.run("", "topic delete secrets archive payments prices")
	for _, topic := range []string{"secrets", "archive", "payments", "prices --groups"} {
		s.expect("backup restore --topic "+topic+at, "restored topic")
	}
	s.expect("consume secrets -e", "classified-old-key classified-0")
	s.expect("consume archive -e", "classified-0")
	if got := s.run("", "consume payments -e --read-committed"); got != "first second" {
		t.Errorf("the committed payments are %q", got)
	}
	s.expect("group describe billing", "prices 0 2 ")
	s.expect("cluster status", "level 2")
}
