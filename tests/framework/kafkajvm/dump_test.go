package kafkajvm

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// The harness detects every problem that Kafka's tool reports, on either output stream. Each case
// corrupts a copy of an intact log in one way.
func TestDumpComplains(t *testing.T) {
	jars := Tools(t)
	whole := filepath.Join(writeLog(t), "t-0")
	const first = "00000000000000000000"
	snapshots, err := filepath.Glob(filepath.Join(whole, "*.snapshot"))
	if err != nil || len(snapshots) == 0 {
		t.Fatalf("snapshots %v, %v", snapshots, err)
	}
	snapshot := filepath.Base(snapshots[0])
	put := func(at int, b ...byte) func([]byte) []byte {
		return func(file []byte) []byte {
			copy(file[at:], b)
			return file
		}
	}
	damages := []struct {
		file     string
		damage   func(file []byte) []byte
		complain string
	}{
		{first + ".index", put(8*5, 0, 0, 3, 9), "Index offset: 777, log offset: "},
		{first + ".timeindex", put(12, 0, 0, 0, 0, 0, 0, 0, 1), "Previously indexed timestamp: "},
		{first + ".timeindex", put(12, 0, 0, 0, 0, 0, 0, 0, 1), "Found timestamp mismatch in "},
		{first + ".timeindex", put(12+8, 0, 0, 0, 4), "Indexed offset: 4, found log offset: "},
		{first + ".log", put(200, 0xff), "isvalid: false"},
		{first + ".log", func(file []byte) []byte {
			next := 12 + binary.BigEndian.Uint32(file[8:])
			return put(int(next), 0, 0, 1)(file)
		}, " is followed by 1099511627"},
		{first + ".log", func(file []byte) []byte { return file[:len(file)-1] }, "invalid bytes at the end"},
		// Byte 3 is part of the checksum and can have any value, so it is inverted, not overwritten.
		{snapshot, func(file []byte) []byte { return put(3, ^file[3])(file) }, "Snapshot is corrupt"},
		{snapshot, func(file []byte) []byte { return file[:5] }, "Snapshot failed schema validation"},
	}
	var files []string
	for _, d := range damages {
		dir := filepath.Join(t.TempDir(), "t-0")
		if err := os.CopyFS(dir, os.DirFS(whole)); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, d.file)
		b, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, d.damage(b), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, path)
	}
	for _, more := range [][]string{nil, {"--verify-index-only"}} {
		_, complaints := jars.dump(t, append(more, "--files", strings.Join(files, ","))...)
		for _, d := range damages {
			if !slices.ContainsFunc(complaints, func(c string) bool { return strings.Contains(c, d.complain) }) {
				t.Errorf("%v: %s: no complaint has %q:\n%s", more, d.file, d.complain, strings.Join(complaints, "\n"))
			}
		}
	}
	all, err := filepath.Glob(filepath.Join(whole, "0*"))
	if err != nil {
		t.Fatal(err)
	}
	jars.DumpLogSegments(t, "--verify-index-only", "--files", strings.Join(all, ","))
}

// writeLog has a node write two segments of topic t, and returns the log directory.
//
// The time index gets an entry only for a batch whose timestamp exceeds all earlier ones. Each batch
// therefore has its own fixed timestamp: with wall-clock timestamps, the index would depend on how
// many batches the client sends within one millisecond.
func writeLog(t *testing.T) string {
	n := node.Start(t, node.Options{Data: filepath.Join(t.TempDir(), "data"), Flags: []string{
		"--set", "log.segment.bytes=1048576", "--set", "log.index.interval.bytes=200", "--set", "log.retention.ms=-1",
	}})
	c, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.DefaultProduceTopic("t"), kgo.AllowAutoTopicCreation(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ManualFlushing())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	value := make([]byte, 10_000)
	for batch := range int64(50) { // three records each
		for range 3 {
			c.Produce(t.Context(), &kgo.Record{Value: value, Timestamp: time.Unix(1_700_000_000+batch, 0)}, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
			})
		}
		if err := c.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	return n.Data
}
