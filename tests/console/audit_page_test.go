package console

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/internal/testkit/node"
)

// TestAuditPagesAreInOrder reads a log to which one node has written far more lines than another.
func TestAuditPagesAreInOrder(t *testing.T) {
	t.Parallel()
	flags := node.SetFlags("moldau.audit.file="+filepath.Join(t.TempDir(), "audit"), "moldau.audit.topic=audit")
	n := node.Start(t, node.Options{Flags: flags})
	l := newLedger(t, n.Kafka, node.Service(t, "console", n.Kafka, quickConsole()...))
	l.create("first-change")
	l.awaitAPI("/activity", "first-change")
	grown, err := l.admin.UpdatePartitions(t.Context(), 20, "audit")
	l.must(err)
	l.must(grown.Error())

	var records []*kgo.Record
	var want, got []string
	for i := range 330 {
		at := time.Unix(1_700_000_000+int64(i), 0).Format(time.RFC3339)
		entry := audit.Entry{Time: at, Request: "CreateTopics", Allowed: true, Name: fmt.Sprint("paged-", i)}
		value, err := json.Marshal(entry)
		l.must(err)
		records = append(records, &kgo.Record{Topic: "audit", Partition: 18 + min(int32(i%5), 1), Value: value})
		want = slices.Insert(want, 0, entry.Name)
	}
	l.must(l.client(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), records...).FirstErr())
	l.awaitAPI("/activity?q=paged", want[0])
	for before, isLast := "", false; !isLast && len(got) <= len(want); isLast = before == "" {
		var page struct {
			Audit struct {
				Lines []audit.Entry
				Older string
			}
		}
		l.must(json.Unmarshal([]byte(l.get("/activity?q=paged&before="+before)), &page))
		for _, line := range page.Audit.Lines {
			got = append(got, line.Name)
		}
		before = page.Audit.Older
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want each line once, newest first", got)
	}
}
