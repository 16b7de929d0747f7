package logdir

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// kafkaDir is a log directory written by Apache Kafka, and kafkaDumps holds dumps of its files.
const (
	kafkaDir   = "../../../dump/testdata/kafka"
	kafkaDumps = "../../../dump/testdata/golden"
)

// dumped is one line of a dump of any file type.
type dumped struct {
	Type          string
	LogStart      *int64 `json:"Log starting offset"`
	LastOffset    int64
	LeaderEpoch   int32
	StartOffset   int64
	ProducerID    int64
	ProducerEpoch int16
	LastSequence  int32
	OffsetDelta   int32
	Timestamp     int64

	CoordinatorEpoch      int32
	CurrentTxnFirstOffset *int64
}

// dumpsOf returns the dump lines of each of a partition's files with the given suffix.
func dumpsOf(t *testing.T, folder, suffix string) (files [][]dumped) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(kafkaDumps, folder+"~*"+suffix+".json"))
	if err != nil || len(names) == 0 {
		t.Fatalf("%s has no dump of %s: %v", folder, suffix, err)
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		var lines []dumped
		for line := range strings.Lines(string(text)) {
			var d dumped
			if err := json.Unmarshal([]byte(line), &d); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if d.Type == "entry" || d.Type == "batch" {
				lines = append(lines, d)
			}
		}
		files = append(files, lines)
	}
	return files
}

// dumpedState returns a partition's state according to the dumps. It omits the first segment if
// that is among the omitted files.
func dumpedState(t *testing.T, folder, without string) (st seglog.State) {
	t.Helper()
	logs := dumpsOf(t, folder, seglog.LogSuffix)
	if strings.HasPrefix(without, "/"+folder+"/") {
		logs = logs[1:]
	}
	last := logs[len(logs)-1]
	st.LogStart, st.End = *logs[0][0].LogStart, last[len(last)-1].LastOffset+1
	for _, d := range dumpsOf(t, folder, seglog.LeaderEpochFile)[0] {
		st.Epochs = append(st.Epochs, seglog.EpochStart{Epoch: d.LeaderEpoch, Offset: max(d.StartOffset, st.LogStart)})
	}
	snapshots := dumpsOf(t, folder, seglog.SnapshotSuffix)
	for _, d := range snapshots[len(snapshots)-1] {
		open := int64(-1)
		if d.CurrentTxnFirstOffset != nil {
			open = *d.CurrentTxnFirstOffset
		}
		st.Producers = append(st.Producers, seglog.ProducerEntry{
			ProducerID: d.ProducerID, Epoch: d.ProducerEpoch, LastSequence: d.LastSequence, LastOffset: d.LastOffset,
			OffsetDelta: d.OffsetDelta, Timestamp: d.Timestamp, CoordinatorEpoch: d.CoordinatorEpoch, FirstTxnOffset: open,
		})
	}
	return st
}

// TestDirectoryOfKafka opens partitions written by Apache Kafka after a clean shutdown, after a
// kill, and after retention has deleted their first segment.
func TestDirectoryOfKafka(t *testing.T) {
	for _, without := range []string{"", "/" + seglog.CleanShutdownFile, "/plain-0/" + seglog.FileName(0, "")} {
		w := newWorld(t, memfs.New(), nil)
		copyKafkaDir(t, w.fs, without)
		w.open()
		recovered := w.d.Recovered()
		if len(recovered) != 5 {
			t.Errorf("without %q: %d partitions", without, len(recovered))
		}
		for _, r := range recovered {
			folder := seglog.FolderName(r.Topic, r.ID.Partition)
			if r.Err != nil {
				t.Errorf("without %q: %s: %v", without, folder, r.Err)
				continue
			}
			got := seglog.State{LogStart: r.State.LogStart, End: r.State.End, Epochs: r.State.Epochs}
			for _, p := range r.State.Producers {
				p.Earlier = nil // Kafka's snapshots omit these
				got.Producers = append(got.Producers, p)
			}
			if want := dumpedState(t, folder, without); !reflect.DeepEqual(got, want) {
				t.Errorf("without %q: %s:\n got %+v\nwant %+v", without, folder, got, want)
			}
		}
		if err := w.d.Close(true, 0); err != nil {
			t.Error(err)
		}
	}
}

// A leader epoch file that has lost the last digit of an offset must not truncate the intact log.
func TestShortenedEpochFile(t *testing.T) {
	const folder = "plain-0"
	w := newWorld(t, memfs.New(), nil)
	copyKafkaDir(t, w.fs, "/"+seglog.CleanShutdownFile)
	end := dumpedState(t, folder, "").End
	file := seglog.EncodeEpochs([]seglog.EpochStart{{Epoch: 0, Offset: 0}, {Epoch: 1, Offset: end}})
	err := vfs.ReplaceFile(w.fs, testRoot+"/"+folder, seglog.LeaderEpochFile, file[:len(file)-2])
	if err != nil {
		t.Fatal(err)
	}
	w.open()
	for _, r := range w.d.Recovered() {
		if r.Topic == "plain" && r.State.End != end {
			t.Errorf("the log ends at offset %d, want %d", r.State.End, end)
		}
	}
	err = w.d.Close(true, 0)
	if err != nil {
		t.Error(err)
	}
}

// copyKafkaDir copies Kafka's log directory, except for the files whose relative paths start with
// without.
func copyKafkaDir(t *testing.T, fsys vfs.FS, without string) {
	t.Helper()
	err := filepath.WalkDir(kafkaDir, func(path string, e os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		inside := strings.TrimPrefix(path, kafkaDir)
		if e.IsDir() {
			return fsys.MkdirAll(testRoot + inside)
		}
		if without != "" && strings.HasPrefix(inside, without) {
			return nil
		}
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return vfs.ReplaceFile(fsys, filepath.Dir(testRoot+inside), e.Name(), b)
	})
	if err != nil {
		t.Fatal(err)
	}
}
