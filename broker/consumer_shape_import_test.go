package broker_test

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/internal/convert"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// Kafka's cleaner leaves offset gaps, which an import fills with batches that Kafka would never send.
func TestImportedLogHasKafkasShape(t *testing.T) {
	t.Parallel()
	fsys := memfs.New()
	n, err := launch(t, fsys, 1, &eventLog{})
	if err != nil {
		t.Fatal(err)
	}
	c := n.client()
	c.createTopic("t", 1)
	c.appendValues("t", slices.Repeat([]string{"value"}, 12)...)
	n.stop()

	cfg := convert.Config{FS: fsys, Clock: manual.New(), Entropy: manual.NewEntropy(1), Settings: nodeSettings(t)}
	report, err := convert.Export(cfg, "")
	if err != nil {
		t.Fatalf("export: %v: %+v", err, report)
	}
	keepBatches(t, fsys, "data/t-0", 2, 3, 7, 11)
	report, err = convert.Import(cfg)
	if err != nil || report.Gaps != 3 {
		t.Fatalf("import: %v: %+v", err, report)
	}

	n, err = launch(t, fsys, 2, &eventLog{})
	if err != nil {
		t.Fatal(err)
	}
	defer n.stop()
	n.client().wantConsumerShapes("t")
}

// keepBatches removes the batches with other base offsets from the first segment of a partition.
func keepBatches(t *testing.T, fsys vfs.FS, dir string, offsets ...int64) {
	t.Helper()
	const segment = "00000000000000000000.log"
	rest, err := vfs.ReadFile(fsys, dir+"/"+segment, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	var kept []byte
	for len(rest) > 0 {
		h, whole, after, err := batch.Next(rest)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(offsets, h.BaseOffset) {
			kept = append(kept, whole...)
		}
		rest = after
	}
	err = vfs.ReplaceFile(fsys, dir, segment, kept)
	if err != nil {
		t.Fatal(err)
	}
}
