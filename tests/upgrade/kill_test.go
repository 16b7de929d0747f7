package upgrade

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/internal/testkit/node"
)

const (
	killedPartitions = 12      // too many to be synced file by file
	killedValueBytes = 8 << 10 // a commit takes several pages
	killedRounds     = 150     // enough for tails, and too few for the reuse of a journal block
)

// The topic of the killed sample whose records are only in the journal.
const (
	journaledTopic  = "journaled"
	journaledRounds = 1
)

// TestUpgradeAndRollbackAfterKills passes a log directory from a killed node of the latest release to this
// version, and back.
func TestUpgradeAndRollbackAfterKills(t *testing.T) {
	released := latest.binary(t)
	dir := t.TempDir()
	acked := map[string]int{}
	for i, binary := range []string{released, currentBinary(t)} {
		s := startNode(t, binary, dir, nil)
		s.expectRecords(acked)
		topic := fmt.Sprint("topic", i)
		acked[topic] = s.killUnderLoad(topic)
		s.eraseJournaled(topic)
	}
	startNode(t, released, dir, nil).expectRecords(acked)
}

// TestNewerJournalNamesItsVersion imitates the directory of a killed node of a later version.
func TestNewerJournalNamesItsVersion(t *testing.T) {
	dir := t.TempDir()
	s := startNode(t, currentBinary(t), dir, nil)
	s.killWithJournal()
	versionFile := filepath.Join(s.node.Data, "moldau.version")
	recorded, err := os.ReadFile(versionFile)
	must(t, err)
	version, _, _ := strings.Cut(strings.TrimSpace(string(recorded)), "+")
	s.expect("version", "moldau "+version+" ")

	must(t, os.WriteFile(versionFile, []byte("v7.1.0\n"), 0o644))
	for _, path := range s.glob("data/" + journal.FilePrefix + "*[0-9]") {
		const versionAt = 4
		const checksumAt = 44
		block, err := os.ReadFile(path)
		must(t, err)
		binary.BigEndian.PutUint16(block[versionAt:], 99)
		binary.BigEndian.PutUint32(block[checksumAt:], journal.Castagnoli(block[:checksumAt]))
		must(t, os.WriteFile(path, block, 0o644))
	}
	s.expectRefusal(currentBinary(t), "last opened by moldau v7.1.0")
}

// TestReleaseRefusesFinalizedData checks that the release exits, and that no record is lost in its attempt.
func TestReleaseRefusesFinalizedData(t *testing.T) {
	released := latest.binary(t)
	eachEnding(t, func(t *testing.T, end func(*system)) {
		dir := t.TempDir()
		s := startNode(t, currentBinary(t), dir, nil)
		s.expect("cluster status", fmt.Sprint(", level ", nextLevel))
		s.produceJournaled()
		end(s)
		t.Setenv("MOLDAU_BINARY", released)
		expectTooOld(t, node.Refused(t, node.Options{Data: s.node.Data}))
		startNode(t, s.binary, dir, nil).expectRecords(map[string]int{journaledTopic: journaledRounds})
	})
}

// expectRefusal checks that a binary does not start on the node's directory, and leaves its logs unchanged.
func (s *system) expectRefusal(binary, want string) {
	s.t.Helper()
	before := s.logFiles()
	s.t.Setenv("MOLDAU_BINARY", binary)
	err := node.Refused(s.t, node.Options{Data: s.node.Data})
	if err == nil || !strings.Contains(err.Error(), want) {
		s.t.Fatalf("the node must exit with %q: %v", want, err)
	}
	after := s.logFiles()
	for name, content := range before {
		if !bytes.Equal(after[name], content) {
			s.t.Errorf("the node has changed %s", name)
		}
	}
}

// killWithJournal kills the system, and leaves the records of journaledTopic only in the journal.
func (s *system) killWithJournal() {
	s.produceJournaled()
	s.kill()
	if s.cluster == nil { // in a cluster, the other replicas would hide a lost journal
		s.eraseJournaled(journaledTopic)
	}
}

func (s *system) produceJournaled() {
	client := s.createKilledTopic(journaledTopic)
	for round := range journaledRounds {
		must(s.t, s.produceRound(client, round))
	}
}

// createKilledTopic creates a topic, and returns a producer for it.
func (s *system) createKilledTopic(topic string) *kgo.Client {
	s.run("", fmt.Sprint("topic create ", topic, " -p ", killedPartitions))
	return s.client(kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// produceRound writes one record to each partition.
func (s *system) produceRound(client *kgo.Client, round int) error {
	var records []*kgo.Record
	for p := range int32(killedPartitions) {
		records = append(records, &kgo.Record{Partition: p, Value: killedValue(p, round)})
	}
	return client.ProduceSync(s.ctx, records...).FirstErr()
}

func killedValue(partition int32, round int) []byte {
	word := fmt.Appendf(nil, "%d-%d,", partition, round)
	return bytes.Repeat(word, killedValueBytes/len(word))
}

// killUnderLoad creates a topic, and kills the node while a producer writes one record to each partition
// per round. It returns the number of acknowledged rounds.
func (s *system) killUnderLoad(topic string) (rounds int) {
	s.t.Helper()
	client := s.createKilledTopic(topic)
	killed := make(chan struct{})
	for ; ; rounds++ {
		if rounds == killedRounds {
			go func() {
				defer close(killed)
				s.node.Kill()
				client.Close() // fails the records that wait for a response
			}()
		}
		err := s.produceRound(client, rounds)
		if err != nil && rounds >= killedRounds {
			<-killed
			return rounds
		}
		must(s.t, err)
	}
}

// eraseJournaled overwrites the bytes of a topic that the journal holds, as a power loss could.
func (s *system) eraseJournaled(topic string) {
	s.t.Helper()
	var names []string
	for _, path := range s.glob("data/" + journal.FilePrefix + "*") {
		names = append(names, filepath.Base(path))
	}
	replay, err := journal.Read(osfs.New(), s.node.Data, names, journal.MarksHead{}, 1)
	must(s.t, err)
	metadata, err := os.ReadFile(filepath.Join(s.node.Data, seglog.FolderName(topic, 0), "partition.metadata"))
	must(s.t, err)
	erased := 0
	for id, items := range replay.Items {
		if !strings.Contains(string(metadata), id.Topic.String()) {
			continue
		}
		erased += len(items)
		path := filepath.Join(s.node.Data, seglog.FolderName(topic, id.Partition), seglog.FileName(0, seglog.LogSuffix))
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		must(s.t, err)
		for _, item := range items {
			_, failed := file.WriteAt(make([]byte, len(item.Data)), item.Position)
			err = errors.Join(err, failed)
		}
		must(s.t, errors.Join(err, file.Close()))
	}
	if erased == 0 {
		s.t.Fatalf("none of the %d appends in the journal belongs to %s", replay.Entries, topic)
	}
	s.t.Logf("only the journal has %d appends", erased)
}

// logFiles returns the contents of the journal, the marks and the files of the partitions.
func (s *system) logFiles() map[string][]byte {
	s.t.Helper()
	files := map[string][]byte{}
	for _, pattern := range []string{journal.FilePrefix + "*[0-9]", journal.MarksFile, journaledTopic + "-*/*"} {
		for _, path := range s.glob("data/" + pattern) {
			content, err := os.ReadFile(path)
			must(s.t, err)
			files[path] = content
		}
	}
	return files
}

// expectRecords checks that each topic has its number of rounds, and that no replica was damaged.
func (s *system) expectRecords(acked map[string]int) {
	s.t.Helper()
	for topic, rounds := range acked {
		client := s.client(kgo.ConsumeTopics(topic))
		var next [killedPartitions]int
		for left := rounds * killedPartitions; left > 0; {
			fetches := client.PollFetches(s.ctx)
			if err := fetches.Err(); err != nil {
				s.t.Fatalf("%s: after %v of %d records: %v", topic, next, rounds, err)
			}
			for _, r := range fetches.Records() {
				round := next[r.Partition]
				if !bytes.Equal(r.Value, killedValue(r.Partition, round)) {
					s.t.Fatalf("%s-%d has %.20q at offset %d, want round %d", topic, r.Partition, r.Value, r.Offset, round)
				}
				next[r.Partition]++
				if round < rounds {
					left--
				}
			}
		}
		client.Close()
	}
	if strings.Contains(s.node.Log(), "standing=damaged") {
		s.t.Error("a replica is damaged")
	}
}
