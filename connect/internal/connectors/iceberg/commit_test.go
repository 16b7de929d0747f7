package iceberg

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/avro/ocf"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/internal/testkit/fakes"
)

// oneTable is a catalog with one empty table in the local file system.
type oneTable struct {
	dir        string
	root       string // the path that the catalog's configuration names instead of the configured one
	properties object
	token      string // the token that commits need
	collisions atomic.Int32
	commits    atomic.Int32
}

func (c *oneTable) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	column := func(id int, name string, kind any) object { return object{"id": id, "name": name, "type": kind} }
	person := object{"type": "struct", "fields": []object{column(3, "name", "string")}}
	table := object{
		"format-version": 2, "table-uuid": "u", "location": "file:" + c.dir, "properties": c.properties,
		"schemas":         []object{{"type": "struct", "fields": []object{column(1, "city", "string"), column(2, "person", person)}}},
		"partition-specs": []object{{"fields": []object{}}},
	}
	reject := func(status int, kind, message string) {
		fakes.Respond(w, status, object{"error": object{"type": kind, "message": message}})
	}
	switch {
	case r.URL.Path == "/v1/config":
		fakes.Respond(w, http.StatusOK, object{"overrides": object{"uri": "http://" + r.Host + c.root}})
	case !strings.HasPrefix(r.URL.Path, c.root+"/v1/"):
		reject(http.StatusBadRequest, "BadRequestException", "no such route")
	case r.Method == http.MethodGet:
		fakes.Respond(w, http.StatusOK, object{"metadata": table, "config": object{"token": c.token}})
	case r.Header.Get("Authorization") != "Bearer "+cmp.Or(c.token, "own"):
		reject(http.StatusForbidden, "ForbiddenException", "wrong token")
	case c.collisions.Add(-1) >= 0:
		reject(http.StatusBadRequest, "ValidationException", "Cannot add snapshot with sequence number 1 older than last sequence number 1")
	default:
		var request struct{ Updates []struct{ Snapshot snapshot } }
		_ = json.NewDecoder(r.Body).Decode(&request) // the sink detects a missing snapshot
		table["snapshots"] = []snapshot{request.Updates[0].Snapshot}
		c.commits.Add(1)
		fakes.Respond(w, http.StatusOK, object{"metadata": table})
	}
}

// write commits one row.
func (c *oneTable) write(t *testing.T) {
	t.Helper()
	c.dir = t.TempDir()
	url := fakes.Serve(t, c)
	task := conntest.OpenSink(t, Sink(), configFor(url, url).With("iceberg.tables=db.t iceberg.catalog.token=own iceberg.catalog.warehouse=file:"+c.dir))
	must(t, task.Put(t.Context(), conntest.Schemaless("t", object{"city": "Prague", "person": object{"name": "Ludmila"}})))
	_, err := task.Flush(t.Context())
	must(t, err)
	if c.commits.Load() != 1 {
		t.Errorf("got %d commits", c.commits.Load())
	}
}

func TestCommitAfterAnotherBranch(t *testing.T) {
	c := &oneTable{}
	c.collisions.Store(1)
	c.write(t)
}

func TestCatalogOverridesItsPath(t *testing.T) { (&oneTable{root: "/iceberg"}).write(t) }

func TestCommitUsesTheTablesToken(t *testing.T) { (&oneTable{token: "narrow"}).write(t) }

func TestMetricsModes(t *testing.T) {
	const fallback, name = metricsPrefix + "default", metricsPrefix + "column.person.name"
	for _, c := range []struct {
		properties object
		want       string // the bounds in the manifest
	}{
		{nil, "Prague Ludmila"},
		{object{fallback: "none"}, ""},
		{object{name: "Counts"}, "Prague"},
		{object{fallback: "none", name: "full"}, "Ludmila"},
		{object{fallback: "truncate(6)", name: "invalid"}, "Prague"},
	} {
		catalog := &oneTable{properties: c.properties}
		catalog.write(t)
		files, err := filepath.Glob(filepath.Join(catalog.dir, "metadata", "*.avro"))
		must(t, err)
		var bounds []string
		for _, file := range files {
			if !strings.HasPrefix(filepath.Base(file), "snap-") {
				bounds = append(bounds, lowerBounds(t, file)...)
			}
		}
		if strings.Join(bounds, " ") != c.want {
			t.Errorf("%v: got %q, want %q", c.properties, bounds, c.want)
		}
	}
}

// lowerBounds returns the lower bounds of a manifest's first entry.
func lowerBounds(t *testing.T, manifest string) (bounds []string) {
	data, err := os.ReadFile(manifest)
	must(t, err)
	reader, err := ocf.NewReader(bytes.NewReader(data))
	must(t, err)
	var entry map[string]any
	must(t, reader.Decode(&entry))
	list, _ := entry["data_file"].(map[string]any)["lower_bounds"].([]any)
	for _, bound := range list {
		bounds = append(bounds, string(bound.(map[string]any)["value"].([]byte)))
	}
	return bounds
}
