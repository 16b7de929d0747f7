package iceberg

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
)

// memoryCatalog is a catalog with the table db.t, whose columns are those of source.
type memoryCatalog struct {
	t      *testing.T
	config conntest.Config
	reader *table
	mu     sync.Mutex
	table  metadata
	// repeatsRequests makes the catalog apply a commit and report a conflict, as after a proxy's retry.
	repeatsRequests bool
}

func newMemoryCatalog(t *testing.T, partitionBy, properties string) *memoryCatalog {
	s := schema{Type: kindStruct, Identifiers: []int{1}}
	for i, column := range [][2]string{{"id", kindLong}, {"n", kindLong}, {"region", kindString}} {
		s.Fields = append(s.Fields, &field{ID: i + 1, Name: column[0], Required: i == 0, Type: typeOf(t, column[1])})
	}
	p, err := newSpec(partitionBy, s.root(), false)
	must(t, err)
	c := &memoryCatalog{t: t, table: metadata{
		FormatVersion: 2, UUID: "u", Location: t.TempDir(), Schemas: []schema{s}, Specs: []spec{p},
		Properties: conntest.Config{}.With(properties), Refs: map[string]ref{},
	}}
	url := fakes.Serve(t, c)
	c.config = configFor(url, url).With("iceberg.tables=db.t iceberg.catalog.warehouse=" + c.table.Location)
	c.reader, _ = inspect(t, c.config, "db.t")
	return c
}

func (c *memoryCatalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var request struct {
		Requirements []struct {
			Ref string
			ID  *int64 `json:"snapshot-id"`
		}
		Updates []struct {
			ref
			Snapshot snapshot
			Spec     spec
			Updates  map[string]string
			Removed  []int64 `json:"snapshot-ids"`
		}
	}
	_ = json.NewDecoder(r.Body).Decode(&request) // a GET has no body
	m := &c.table
	for _, want := range request.Requirements {
		if id := m.Refs[want.Ref].SnapshotID; (id == nil) != (want.ID == nil) || (id != nil && *id != *want.ID) {
			w.WriteHeader(http.StatusConflict)
			return
		}
	}
	for _, u := range request.Updates {
		switch u.Action {
		case "add-snapshot":
			m.Snapshots = append(m.Snapshots, u.Snapshot)
			m.LastSequence = u.Snapshot.Sequence
		case "set-snapshot-ref":
			m.Refs[u.Name] = u.ref
		case "add-spec":
			m.Specs = append(m.Specs, u.Spec)
		case "remove-snapshots":
			m.Snapshots = slices.DeleteFunc(m.Snapshots, func(s snapshot) bool { return s.ID == u.Removed[0] })
		}
		for name, value := range u.Updates {
			m.Properties[name] = value
		}
	}
	if c.repeatsRequests && r.Method == http.MethodPost {
		w.WriteHeader(http.StatusConflict)
		return
	}
	fakes.Respond(w, http.StatusOK, object{"metadata": m, "defaults": object{}})
}

func (c *memoryCatalog) edit(change func(m *metadata)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.table)
}

func (c *memoryCatalog) open(properties string) *sink {
	return conntest.OpenSink(c.t, Sink(), c.config.With(properties)).(*sink)
}

func (c *memoryCatalog) bench(properties string) *sdktest.Bench {
	return sdktest.New(c.t, Sink(), c.config.With(properties))
}

// settle delivers records, and waits for the compaction that follows.
func settle(t *testing.T, task *sink, records []sdk.Record) {
	t.Helper()
	must(t, task.Put(t.Context(), records))
	must(t, task.Drain(t.Context()))
}

// inspect returns a table of a task that only reads, and all of its files.
func inspect(t *testing.T, config conntest.Config, name tableName) (*table, *inventory) {
	t.Helper()
	properties := upserting + deleteFilesKey + "=position iceberg.tables.default-id-columns=id "
	properties += "iceberg.tables=" + string(name)
	reader := &table{sink: conntest.OpenSink(t, Sink(), config.With(properties)).(*sink), name: name}
	inv, err := reader.loadInventory(t.Context())
	must(t, err)
	return reader, inv
}

func (c *memoryCatalog) inventory() *inventory {
	inv, err := c.reader.loadInventory(c.t.Context())
	must(c.t, err)
	return inv
}

func (c *memoryCatalog) count(content fileContent) int { return len(c.inventory().of(content)) }

// expect compares the rows of a table that has no equality deletes, and checks the snapshot's totals.
func (c *memoryCatalog) expect(want []string) {
	t := c.t
	t.Helper()
	reader, inv := c.reader, c.inventory()
	var got []string
	sums := totals{}
	for _, f := range inv.files {
		if sums.add(f.content, 1, f.rows, f.bytes); f.content != dataRows {
			continue
		}
		deleted := inv.deleted(f)
		must(t, reader.readValues(t.Context(), f, reader.layout.schema.Fields, func(position int64, v [][]byte) error {
			if !deleted.has(position) {
				got = append(got, fmt.Sprintf("%d|%d|%s", integerOf(v[0]), integerOf(v[1]), v[2]))
			}
			return nil
		}))
	}
	slices.Sort(got)
	if want = slices.Sorted(slices.Values(want)); !slices.Equal(got, want) || sums["equality-deletes"] > 0 {
		t.Fatalf("got %.2000s with %v\nwant %.2000s", fmt.Sprint(got), sums, fmt.Sprint(want))
	}
	head, err := reader.loaded.Metadata.head(mainBranch)
	must(t, err)
	for name, n := range sums {
		if head.Summary["total-"+name] != fmt.Sprint(n) {
			t.Fatalf("the summary is %v, but the files have %v", head.Summary, sums)
		}
	}
}

// stored returns the paths of the Parquet files in the table's directory.
func (c *memoryCatalog) stored() []string {
	paths, err := filepath.Glob(filepath.Join(c.table.Location, "data", "*"))
	must(c.t, err)
	return paths
}

// damage overwrites the first data file.
func (c *memoryCatalog) damage() {
	f := c.inventory().of(dataRows)[0]
	must(c.t, os.WriteFile(f.path, make([]byte, f.bytes), 0o600))
}
