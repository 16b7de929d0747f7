package iceberg

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

func TestRetention(t *testing.T) {
	id := func(n int64) *int64 { return &n }
	for _, c := range []struct {
		properties string
		other      ref
		want       string
	}{
		{"", ref{}, "12345"}, {"history.expire.min-snapshots-to-keep=5", ref{}, "123"}, {"history.expire.max-snapshot-age-ms=0", ref{}, "12345679"},
		{"", ref{Type: "tag", SnapshotID: id(2), MaxRefAgeMs: 1}, "1345"}, {"", ref{Type: "branch", SnapshotID: id(4), MinSnapshots: 2}, "125"},
		{"", ref{Type: "branch", SnapshotID: id(4), MaxSnapshotAgeMs: 8}, "15"}, {"gc.enabled=false", ref{}, "error"}, {"history.expire.max-snapshot-age-ms=5d", ref{}, "error"},
	} {
		m := metadata{
			Properties: conntest.Config{}.With("history.expire.max-snapshot-age-ms=4 " + c.properties),
			Refs:       map[string]ref{mainBranch: {Type: "branch", SnapshotID: id(8)}, "other": c.other},
		}
		for n := int64(9); n > 0; n-- { // snapshot 9 was rolled back
			m.Snapshots = append(m.Snapshots, snapshot{ID: n, ParentID: id(n - 1), Sequence: n, TimestampMs: n})
		}
		expired, err := m.expired(10)
		got := ""
		for _, s := range expired {
			got += fmt.Sprint(s.ID)
		}
		if err != nil {
			got += "error"
		}
		if got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestExpiryStaysInTable(t *testing.T) {
	s, m := &storage{localRoot: "/w"}, &metadata{Location: "file:///w/t", Properties: map[string]string{"write.data.path": "s3://b/d"}}
	for location, want := range map[string]bool{
		"file:/w/t/metadata/a": true, "s3a://b/d/p/a": true, "s3://b/d2/a": false, "s3://c/d/a": false, "gs://b/d/a": false, "file:///w/t/metadata/../../u/a": false,
	} {
		if s.owns(m, location) != want {
			t.Errorf("%s: want %t", location, want)
		}
	}
}

// numberedManifest returns the manifest of commit n, which adds one file with a partition value.
func numberedManifest(t testing.TB, n int64, value []byte) ([]byte, manifest) {
	l, err := newLayout(schema{Fields: []*field{{ID: 1, Name: "a", Type: &dataType{kind: kindInt}}}}, spec{Fields: []specField{{1, firstPartitionID, "a", "identity"}}})
	if err != nil {
		t.Fatal(err)
	}
	data, m, err := encodeManifest(l, 100+n, []dataFile{{path: fmt.Sprint("file", n), partition: string(appendValue(nil, value)), rows: n}})
	if err != nil {
		t.Fatal(err)
	}
	m.sequence = n
	return data, m
}

func TestMergeKeepsEntries(t *testing.T) {
	var merged []*manifestFile
	var want []entry
	for i, value := range [][]byte{int32Value(256), nil, int32Value(-1), int32Value(2)} {
		n := int64(i + 1)
		f, err := decodeManifest(numberedManifest(t, n, value))
		must(t, err)
		want = append([]entry{{statusExisting, 100 + n, n, n, fmt.Sprint("file", n), n, f.entries[0].file}}, want...)
		data, m, err := rewrite(append([]*manifestFile{f}, merged...), 999, removesNone)
		must(t, err)
		m.sequence = 50
		f, err = decodeManifest(data, m)
		must(t, err)
		merged = []*manifestFile{f}
	}
	got := merged[0]
	if !reflect.DeepEqual(got.entries, want) || got.minSequence != 1 || got.rows != [3]int64{0, 10, 0} ||
		!reflect.DeepEqual(got.partitions, []summary{{true, false, int32Value(-1), int32Value(256)}}) {
		t.Errorf("got %+v", got)
	}
	data, m := numberedManifest(t, 1, nil)
	for cut := range data {
		if _, err := decodeManifest(data[:cut], m); err == nil {
			t.Fatalf("accepted the first %d of %d bytes", cut, len(data))
		}
	}
}

// Merges leave few manifests, copy each entry only a few times, and spare the manifests of other writers.
func TestMergePlans(t *testing.T) {
	const commits = 10_000
	foreign := manifest{path: "a20083be-1d5f-48ac-af70-b88fefefb507-m0.avro"}
	list, copied := []manifest{foreign}, int64(0)
	for n := range commits {
		for _, set := range planMerges(list, mergeCountDefault, manifestBytesDefault) {
			m := merged{manifest{path: fmt.Sprint(n, "/M", manifestSuffix)}, map[string]bool{}}
			for _, input := range set {
				m.inputs[input.path] = true
				m.files[1] += input.liveFiles()
			}
			copied += m.liveFiles()
			if list = m.apply(list); len(list) > 8 || m.inputs[foreign.path] {
				t.Fatalf("commit %d leaves %v", n, list)
			}
		}
		list = append(list, manifest{path: fmt.Sprint(n, "/A", manifestSuffix), files: [3]int64{1}})
	}
	if copied < commits || copied > 7*commits {
		t.Errorf("copied %d entries", copied)
	}
}

func FuzzManifest(f *testing.F) {
	seed, m := numberedManifest(f, 1, int32Value(1))
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		if got, err := decodeManifest(data, m); err == nil && len(got.entries) != 1 {
			t.Errorf("accepted %d entries", len(got.entries))
		}
	})
}

// meter is an S3 server and a proxy for a catalog. It counts their work.
type meter struct {
	catalog http.Handler
	mu      sync.Mutex
	objects map[string][]byte
	work    map[string]int
}

func (m *meter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	response := httptest.NewRecorder()
	switch path := r.URL.Path; {
	case strings.HasPrefix(path, "/v1/"):
		m.catalog.ServeHTTP(response, r)
		m.peak("largest table metadata", response.Body.Len())
	case r.Method == http.MethodPut:
		m.objects[path], _ = io.ReadAll(r.Body) // the sink rejects an incomplete file
		if strings.Contains(path, "/snap-") {
			m.peak("largest manifest list", len(m.objects[path]))
		}
		if strings.HasSuffix(path, ".parquet") {
			delete(m.objects, path)
		}
		m.peak("most metadata files", len(m.objects))
	case r.Method == http.MethodDelete:
		delete(m.objects, path)
	default:
		response.Body.Write(m.objects[path])
	}
	m.work["requests"]++
	m.work["bytes"] += int(r.ContentLength) + response.Body.Len()
	w.Header().Set("ETag", `"1"`)
	w.WriteHeader(response.Code)
	_, _ = w.Write(response.Body.Bytes()) // the sink reports a broken connection
}

func (m *meter) peak(name string, n int) { m.work[name] = max(m.work[name], n) }

func (m *meter) take() map[string]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	work := m.work
	m.work = map[string]int{}
	return work
}

// TestCommitsStayFlat compares the work of each 1,000 commits of equality deletes with that of the first 1,000.
func TestCommitsStayFlat(t *testing.T) {
	peer.Heavy(t)
	const rounds, commits = 5, 1000
	m := &meter{catalog: proxyTo(t, fmt.Sprint("http://127.0.0.1:", sdktest.IcebergCatalog(t).Port)), objects: map[string][]byte{}, work: map[string]int{}}
	server := httptest.NewServer(m)
	defer server.Close()
	config := configFor(server.URL, server.URL).With(inS3("flat") + upserting + equalities + expiring)
	task := conntest.OpenSink(t, Sink(), config.With(createPrefix+"history.expire.min-snapshots-to-keep=10"))
	s := newSource(0)
	var first map[string]int
	for round := range rounds {
		began := time.Now()
		for n := range int64(commits) {
			must(t, task.Put(t.Context(), s.emit(object{"id": n}, object{"n": n})))
		}
		work := m.take()
		t.Logf("commits up to %d: %s each, %v", (round+1)*commits, time.Since(began)/commits, work)
		if first == nil {
			first = work
		}
		for name, n := range work {
			if n > first[name]*11/10 {
				t.Fatalf("%s grew from %d to %d", name, first[name], n)
			}
		}
	}
	table := task.(*sink).tables["db.flat"]
	must(t, table.load(t.Context()))
	head, err := table.loaded.Metadata.head(mainBranch)
	must(t, err)
	manifests, err := table.readList(t.Context(), head)
	must(t, err)
	files, bytes := map[int64]int{}, int64(0)
	for _, manifest := range manifests {
		f, err := table.readManifest(t.Context(), manifest)
		must(t, err)
		bytes += manifest.length
		for _, e := range f.entries {
			files[e.sequence]++
		}
	}
	t.Logf("%d manifests have %d bytes", len(manifests), bytes)
	for n := range int64(rounds * commits) {
		if files[n+1] != 2 {
			t.Fatalf("sequence number %d has %d files, want a data file and a delete file", n+1, files[n+1])
		}
	}
}
