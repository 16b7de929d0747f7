package iceberg

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
)

// topicSite is a topic with one partition, and its table. It is also the decoder of a topic without schemas.
type topicSite struct {
	*site
	tabletask.Decoder
	clusterID   string
	id          [16]byte
	isCompacted bool
	start       int64
	records     []*kgo.Record // by offset; nil where compaction has removed one
	nowMs       int64
}

func newTopicSite(t *testing.T) *topicSite {
	return &topicSite{site: newSite(t, "warehouse="+t.TempDir()), id: [16]byte{1}}
}

func (*topicSite) HasSchemas(context.Context, []byte) (bool, error) { return false, nil }

func (s *topicSite) produce(keys string) {
	for key := range strings.FieldsSeq(keys) {
		s.nowMs++
		s.records = append(s.records, &kgo.Record{
			Key: []byte(key), Value: []byte("v"), Offset: int64(len(s.records)), Timestamp: time.UnixMilli(s.nowMs),
		})
	}
}

// resume starts a task whose group has an offset with a receipt.
func (s *topicSite) resume(committed int64, receipt string) (*topicSink, tabletask.Resumption, error) {
	catalog := s.catalog()
	connector := (&Builtin{Warehouse: s.warehouse, Transport: catalog.Transport, Has: catalog.Has}).TopicSink()
	task := conntest.OpenSink(s.t, connector, conntest.Config{"topics": "t"}).(*topicSink)
	r, err := task.Resume(s.t.Context(), tabletask.Topic{
		Cluster: s.clusterID, ID: s.id, IsCompacted: s.isCompacted, Decoder: s,
		Partitions: []tabletask.Partition{
			{Start: s.start, End: int64(len(s.records)), Committed: committed, Receipt: receipt},
		},
		Recent: func(context.Context) ([]*kgo.Record, error) { return nil, nil },
		RecordAt: func(_ context.Context, _ int32, offset int64) (*kgo.Record, error) {
			return s.records[offset], nil
		},
	})
	return task, r, err
}

func (s *topicSite) newTask() *topicSink {
	s.t.Helper()
	task, _, err := s.resume(-1, "")
	must(s.t, err)
	return task
}

func (s *topicSite) decode(task *topicSink, from int) (batch []sdk.Record) {
	for _, raw := range s.records[from:] {
		if raw != nil {
			r := sdk.Record{Offset: raw.Offset, Time: raw.Timestamp, Origin: raw}
			r.From, r.TopicID = task.partition(0), s.id
			must(s.t, task.Decode(s.t.Context(), raw, &r))
			batch = append(batch, r)
		}
	}
	return batch
}

// deliver commits the records from an offset.
func (s *topicSite) deliver(task *topicSink, from int) error {
	if err := task.Put(s.t.Context(), s.decode(task, from)); err != nil {
		return err
	}
	return task.Drain(s.t.Context())
}

// administer sends a request of moldau table, and returns its response.
func (s *topicSite) administer(method, path string) string {
	s.t.Helper()
	response := httptest.NewRecorder()
	tables.Handler(s.catalog(), nil).ServeHTTP(response, httptest.NewRequest(method, path, nil))
	if response.Code != http.StatusOK {
		s.t.Fatalf("%s: %s", path, response.Body)
	}
	return response.Body.String()
}

func (s *topicSite) expectTable(rows, missing int) {
	s.t.Helper()
	got := s.administer(http.MethodGet, "/tables")
	if !strings.Contains(got, fmt.Sprintf(`"rows":%d,`, rows)) ||
		!strings.Contains(got, fmt.Sprintf(`"missingOffsets":%d}`, missing)) {
		s.t.Errorf("got %s, want %d rows and %d missing offsets", got, rows, missing)
	}
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestTopicTableDecidesTheOffsets(t *testing.T) {
	s := newTopicSite(t)
	s.produce("a b")
	first, stale := s.newTask(), s.newTask()
	must(t, s.deliver(first, 0))
	s.produce("c")
	must(t, s.deliver(stale, 0))
	s.expectTable(3, 0)
	s.produce("d e")
	uuid := first.rows.loaded.Metadata.UUID
	for receipt, want := range map[string]int{first.receipt(): 0, "": 1, "other 1": 1, uuid + " 99": 1} {
		_, r, err := s.resume(4, receipt)
		if err != nil || len(r.Offsets) != want || (want == 1 && r.Offsets[0].At != 3) {
			t.Errorf("receipt %q: got %v and %v", receipt, r.Offsets, err)
		}
	}
	s.administer(http.MethodDelete, "/tables/t")
	if err := s.deliver(stale, 3); !errors.Is(err, errReplaced) {
		t.Errorf("got %v after the drop", err)
	}
	if _, r, err := s.resume(3, stale.receipt()); err != nil || len(r.Offsets) != 1 || r.Offsets[0].At != 0 {
		t.Errorf("got %v and %v after the drop", r.Offsets, err)
	}
}

func TestTopicTableRecordsAnIdleLoss(t *testing.T) {
	s := newTopicSite(t)
	s.produce("a b")
	s.start = 1
	must(t, s.deliver(s.newTask(), 1))
	s.produce("c d e")
	s.start = 5
	must(t, s.deliver(s.newTask(), 5))
	s.expectTable(1, 3)
}

func TestTopicTableRecordsLossesBeforeItsFirstCommit(t *testing.T) {
	s := newTopicSite(t)
	s.produce("a b")
	s.start = 1
	_, r, err := s.resume(-1, "")
	must(t, err)
	s.produce("c d e")
	s.start, s.records[3] = 2, nil
	task, _, err := s.resume(r.Offsets[0].At, r.Offsets[0].Receipt)
	must(t, err)
	task.Compacted(0, 3, 4)
	must(t, s.deliver(task, 2))
	s.expectTable(2, 2)
}

func TestTopicTableDetectsAnotherHistory(t *testing.T) {
	s := newTopicSite(t)
	s.isCompacted = true
	s.produce("a b c")
	running := s.newTask()
	must(t, s.deliver(running, 0))
	s.records = s.records[:1]
	for _, keys := range []string{"", "x y"} {
		s.produce(keys)
		_, _, err := s.resume(1, "")
		expectError(t, err, "ahead of its topic")
	}
	expectError(t, s.deliver(running, 1), "offsets of t-0 have restarted")
	s.produce("y")
	s.records[2] = nil
	expectError(t, s.deliver(s.newTask(), 1), "ahead of its topic")
	s.expectTable(3, 0)
}

func TestTopicTableContinuesAfterRebind(t *testing.T) {
	s := newTopicSite(t)
	s.produce("a b")
	must(t, s.deliver(s.newTask(), 0))
	s.id = [16]byte{2}
	_, _, err := s.resume(2, "")
	expectError(t, err, "recreated")
	s.cluster.TopicIDs = map[string][16]byte{"t": s.id}
	s.administer(http.MethodPost, "/tables/recover?rebind=true")
	s.produce("c")
	must(t, s.deliver(s.newTask(), 1))
	s.expectTable(3, 0)
}

func TestMovedTopicTableNeedsItsLastRecords(t *testing.T) {
	s := newTopicSite(t)
	s.isCompacted = true
	s.produce("a b")
	must(t, s.deliver(s.newTask(), 0))
	s.clusterID = "restored"
	last := s.records[1]
	s.records[1] = nil
	_, _, err := s.resume(2, "")
	expectError(t, err, "may be ahead of its topic")
	s.records[1] = last
	s.newTask()
	s.records[1] = nil
	s.newTask()
}

func TestTopicTableLimitsItsSnapshots(t *testing.T) {
	m := &metadata{Snapshots: make([]snapshot, topicSnapshotsMax+12), isBuiltin: true}
	for i := range m.Snapshots {
		m.Snapshots[i].ID = int64(i)
	}
	if got := (&table{isOfTopic: true}).withExcess(nil, m); len(got) != 12 || got[11].ID != 11 {
		t.Errorf("%d snapshots of a topic's table expire", len(got))
	}
	if got := (&table{}).withExcess(nil, m); len(got) != 0 {
		t.Errorf("%d snapshots of a sink's table expire", len(got))
	}
}

// Compaction leaves delete files whose rows no longer exist, so Iceberg's totals would give another count.
func TestTopicTableCountsLiveRows(t *testing.T) {
	s := newTopicSite(t)
	s.isCompacted = true
	task := s.newTask()
	for i := range 30 {
		s.produce(fmt.Sprint("often k", i%7))
		must(t, s.deliver(task, 2*i))
	}
	s.expectTable(8, 0)
}
