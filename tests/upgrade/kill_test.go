package upgrade

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/broker/seglog"
	"github.com/moldau/moldau/broker/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

const (
	killedPartitions = 12      // too many to be synced file by file
	killedValueBytes = 8 << 10 // a commit takes several pages
	killedRounds     = 150     // enough for tails, and too few for the reuse of a journal block
)

// TestUpgradeAndRollbackAfterKills passes a log directory from a killed node of the latest release to this
// version, and back. The release cannot read the new journal, so the way back needs a clean stop.
func TestUpgradeAndRollbackAfterKills(t *testing.T) {
	peer.Heavy(t) // builds the release
	current, released, dir := node.Binary(t), latestRelease(t), t.TempDir()
	acked := map[string]int{}

	s := startNode(t, released, dir, nil)
	acked["old"] = s.killUnderLoad("old")
	s.eraseJournaled("old")

	s = startNode(t, current, dir, nil)
	s.expectRecords(acked)
	acked["new"] = s.killUnderLoad("new")

	before := s.logFiles()
	t.Setenv("MOLDAU_BINARY", released)
	err := node.Refused(t, node.Options{Data: s.node.Data})
	if err == nil || !strings.Contains(err.Error(), "unsupported journal version") {
		t.Fatalf("the release must refuse the new journal: %v", err)
	}
	after := s.logFiles()
	for name, content := range before {
		if got, found := after[name]; !found || !bytes.Equal(got, content) {
			t.Errorf("the release has changed %s", name)
		}
	}

	for _, binary := range []string{current, released} {
		s = startNode(t, binary, dir, nil)
		s.expectRecords(acked)
		must(t, s.node.Stop())
	}
}

func killedValue(partition int32, round int) []byte {
	word := fmt.Appendf(nil, "%d-%d,", partition, round)
	return bytes.Repeat(word, killedValueBytes/len(word))
}

// killUnderLoad creates a topic, and kills the node while a producer writes one record to each partition
// per round. It returns the number of acknowledged rounds.
func (s *system) killUnderLoad(topic string) (rounds int) {
	s.t.Helper()
	s.run("", fmt.Sprint("topic create ", topic, " -p ", killedPartitions))
	client := s.client(kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	killed := make(chan struct{})
	for ; ; rounds++ {
		if rounds == killedRounds {
			go func() {
				defer close(killed)
				s.node.Kill()
				client.Close() // fails the records that wait for a response
			}()
		}
		var records []*kgo.Record
		for p := range int32(killedPartitions) {
			records = append(records, &kgo.Record{Partition: p, Value: killedValue(p, rounds)})
		}
		err := client.ProduceSync(s.ctx, records...).FirstErr()
		if err != nil && rounds >= killedRounds {
			<-killed
			return rounds
		}
		must(s.t, err)
	}
}

// eraseJournaled overwrites the bytes of the only topic that the journal holds, as a power loss could.
func (s *system) eraseJournaled(topic string) {
	s.t.Helper()
	var names []string
	for _, path := range s.glob("data/" + journal.FilePrefix + "*") {
		names = append(names, filepath.Base(path))
	}
	replay, err := journal.Read(osfs.New(), s.node.Data, names, journal.MarksHead{}, 1)
	must(s.t, err)
	if replay.Entries < killedPartitions {
		s.t.Fatalf("the journal has only %d appends", replay.Entries)
	}
	for id, items := range replay.Items {
		path := filepath.Join(s.node.Data, seglog.FolderName(topic, id.Partition), seglog.FileName(0, seglog.LogSuffix))
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		must(s.t, err)
		for _, item := range items {
			_, failed := file.WriteAt(make([]byte, len(item.Data)), item.Position)
			err = errors.Join(err, failed)
		}
		must(s.t, errors.Join(err, file.Close()))
	}
	s.t.Logf("only the journal has %d appends", replay.Entries)
}

// logFiles returns the contents of the journal, the marks and the files of the partitions.
func (s *system) logFiles() map[string][]byte {
	s.t.Helper()
	files := map[string][]byte{}
	for _, pattern := range []string{journal.FilePrefix + "*[0-9]", journal.MarksFile, "old-*/*", "new-*/*"} {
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
