package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/internal/tables/tablestest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/emulator"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// site is a Connect cluster with a built-in catalog.
type site struct {
	t         *testing.T
	cluster   *tablestest.Cluster
	warehouse *Warehouse
}

// newSite takes the worker's properties without their prefix.
func newSite(t *testing.T, properties string) *site {
	values := conntest.Config{}.With(properties)
	w, err := OpenWarehouse(func(name string) string { return values[strings.TrimPrefix(name, tables.SettingPrefix)] })
	must(t, err)
	t.Cleanup(w.Close)
	return &site{t, &tablestest.Cluster{ID: "first"}, w}
}

func (s *site) catalog() *tables.Catalog {
	return s.cluster.Worker(s.warehouse.Location, s.warehouse, s.warehouse.ClientDefaults())
}

// worker returns the sink of a new worker.
func (s *site) worker() *sdk.Connector {
	return SinkWith(&Builtin{Warehouse: s.warehouse, Transport: s.catalog().Transport})
}

func builtinConfig(properties string) conntest.Config {
	config := conntest.Config{}.With("name=test iceberg.tables=db.t iceberg.control.commit.interval-ms=0 " + properties)
	adapt("", config)
	return config
}

func (s *site) open(properties string) *sink {
	return conntest.OpenSink(s.t, s.worker(), builtinConfig(properties)).(*sink)
}

func (s *site) files() []string {
	files, err := s.warehouse.List(s.t.Context(), s.warehouse.Location+"/tables/")
	must(s.t, err)
	return files
}

func (s *site) download(w http.ResponseWriter, r *http.Request) {
	data, err := s.warehouse.Get(r.Context(), r.FormValue("location"))
	if err != nil {
		w.WriteHeader(http.StatusNotFound)
	}
	_, _ = w.Write(data) // the reader reports a broken connection
}

func TestBuiltinConfiguration(t *testing.T) {
	worker := newSite(t, "warehouse="+t.TempDir()).worker()
	conntest.WantProblem(t, Sink(), builtinConfig(""), catalogPrefix+"uri", tables.WarehouseSetting)
	for _, c := range [][3]string{
		{catalogPrefix + "s3.endpoint", "http://127.0.0.1:0", "requires iceberg.catalog.uri"},
		{catalogPrefix + "warehouse", "/", "requires iceberg.catalog.uri"},
		{deleteFilesKey, deletesEquality, "no other engine"}, {"iceberg.tables", "topics.orders", "reserved"},
	} {
		conntest.WantProblem(t, worker, builtinConfig(c[0]+"="+c[1]), c[0], c[2])
	}
	external := conntest.Config{catalogPrefix + "uri": "http://127.0.0.1:0"}
	if adapt("", external); len(external) != 1 || builtinConfig(expireKey + "=false")[expireKey] != "false" {
		t.Errorf("the defaults of the built-in catalog apply elsewhere: %v", external)
	}
	for _, location := range strings.Fields("tables hdfs://b/t s3://b/t/../u s3://b//t s3://key:secret@b /a%20b") {
		settings := map[string]string{tables.WarehouseSetting: location}
		_, err := OpenWarehouse(func(name string) string { return settings[name] })
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v", location, err)
		}
	}
}

// The readers of a table need a further topic's permission as soon as the table has that topic's columns.
func TestSchemaChangeRestrictsReaders(t *testing.T) {
	site, s := newSite(t, "warehouse="+t.TempDir()), newSource(0)
	properties := upserting + "iceberg.tables.evolve-schema-enabled=true "
	settle(t, site.open(properties), s.upsert(1, 1))
	writer := site.open(properties + "iceberg.control.commit.interval-ms=3600000")
	records := s.emit(object{"id": int64(2)}, object{"id": int64(2), "salary": int64(1)})
	records[0].From.Topic = "payroll"
	must(t, writer.Put(t.Context(), records))
	stored, err := json.Marshal(writer.tables["db.t"].loaded.Metadata.Properties)
	must(t, err)
	text := string(stored)
	if !strings.Contains(text, `"moldau.topic.payroll"`) || strings.Contains(text, "/payroll/") {
		t.Errorf("before the first commit of the topic, the table has the properties %s", text)
	}
}

// The sweep deletes only old files that no snapshot needs, and a task that has staged them cannot commit.
func TestOrphanFiles(t *testing.T) {
	site, s := newSite(t, "warehouse="+t.TempDir()), newSource(0)
	writer := site.open(upserting + uncompacted)
	s.fill(t, writer)
	settle(t, writer, s.upsert(100, 101))
	needed := site.files()
	j := prepared(t, site.open(upserting))
	orphans := slices.DeleteFunc(site.files(), func(file string) bool { return slices.Contains(needed, file) })
	foreign := writer.tables["db.t"].loaded.Metadata.directory("data") + "notes.txt"
	must(t, site.warehouse.Put(t.Context(), foreign, nil))

	sweepAfter := func(days time.Duration) {
		site.cluster.Ahead.Store(int64(days * 24 * time.Hour))
		settle(t, writer, s.upsert(int64(days), int64(days)))
		sweeper := &table{sink: site.open(upserting), name: "db.t"}
		must(t, sweeper.load(t.Context()))
		must(t, sweep{}.prepare(t.Context(), sweeper, nil, nil))
	}
	isStored := func(file string) bool { return slices.Contains(site.files(), file) }
	if sweepAfter(3); len(orphans) == 0 || !isStored(orphans[0]) {
		t.Errorf("young orphans are deleted: %v", orphans)
	}
	sweepAfter(5)
	isMissing := func(file string) bool { return !isStored(file) }
	if slices.ContainsFunc(orphans, isStored) || slices.ContainsFunc(append(needed, foreign), isMissing) {
		t.Errorf("the table has %v", site.files())
	}
	if err := j.finish(t.Context()); !errors.Is(err, errOvertaken) {
		t.Errorf("got %v", err)
	}

	// A task sweeps by itself.
	must(t, site.warehouse.Put(t.Context(), orphans[0], nil))
	if settle(t, site.open(upserting+expireKey+"=false"), nil); !isStored(orphans[0]) {
		t.Error("a task without expiry has deleted a file")
	}
	if settle(t, site.open(upserting), nil); isStored(orphans[0]) {
		t.Error("the orphan remains")
	}
}

// faultyStore kills the current task before or after one of the catalog's writes.
type faultyStore struct {
	tables.Store
	crasher *crasher
}

func (s faultyStore) Put(ctx context.Context, location string, data []byte) error {
	if s.crasher.isDead() {
		return ctx.Err()
	}
	err := s.Store.Put(ctx, location, data)
	s.crasher.isDead()
	return err
}

// TestBuiltinCatalog reads the tables of the built-in catalog with the three readers, after kills and a recovery.
func TestBuiltinCatalog(t *testing.T) {
	peer.Heavy(t)
	minio := sdktest.MinIO(t)
	must(t, os.Mkdir(filepath.Join(minio.Dir, "lake"), 0o700)) // creates the bucket
	s3URL := fmt.Sprint("http://127.0.0.1:", minio.Port)
	for name, properties := range map[string]string{
		"directory": "warehouse=" + t.TempDir(),
		"minio": "warehouse=s3://lake/w s3.path-style-access=true s3.access-key-id=test " +
			"s3.secret-access-key=secret-word client.region=us-east-1 s3.endpoint=" + s3URL,
	} {
		t.Run(name, func(t *testing.T) {
			site, c := newSite(t, properties), &crasher{requestsMax: 5}
			site.cluster.AfterWrite = func() error { c.isDead(); return nil }
			c.connector = func() *sdk.Connector {
				catalog := site.cluster.Worker(site.warehouse.Location, faultyStore{site.warehouse, c}, nil)
				return SinkWith(&Builtin{Warehouse: site.warehouse, Transport: catalog.Transport})
			}
			const brief = createPrefix + "history.expire.max-snapshot-age-ms=0 "
			records, want := generate("t", rand.New(rand.NewPCG(5, 0)), 120, 4)
			kills := c.deliver(t, builtinConfig(brief+"iceberg.tables=db.appends"), records)
			s := newSource(12)
			upserts := builtinConfig(brief + upserting + "iceberg.tables=db.upserts")
			upserts = upserts.With("iceberg.tables.default-partition-by=region")
			kills += c.deliver(t, upserts, s.change(300))
			t.Logf("%d kills", kills)

			site.cluster = &tablestest.Cluster{ID: "second"}
			url := fakes.Serve(t, tables.Handler(site.catalog(), nil))
			conntest.WantProblem(t, site.worker(), upserts, "iceberg.tables", "moldau table recover")
			response, err := http.Post(url+"/tables/recover", "", nil)
			must(t, err)
			must(t, response.Body.Close())
			s.change(20)
			settle(t, conntest.OpenSink(t, site.worker(), upserts).(*sink), s.records)

			l := &lake{catalogURL: url + tables.Path, s3URL: s3URL}
			if name == "minio" { // the installed Java libraries have no S3 client
				l.downloads = fakes.Serve(t, http.HandlerFunc(site.download)) + "/?location="
			}
			l.startReaders(t)
			l.expectRows(t, "appends", "true", want)
			l.expectCount(t, "appends", len(want))
			l.expectSource(t, "upserts", s)
			l.expect(t, "catalog.list_tables(catalog.list_namespaces()[0]), catalog.table_exists('db.none')",
				[]any{[][]string{{"db", "appends"}, {"db", "upserts"}}, false})
			l.expect(t, "sorted(r[2] for r in db.execute('SHOW ALL TABLES').fetchall())",
				[]string{"appends", "upserts"})
			l.expect(t, "bool(failure(lambda: table('db.upserts').delete('id = 1')))", true)
			l.expectSource(t, "upserts", s)
		})
	}
}

// TestBuiltinCatalogInClouds writes, lists and reads parts of files.
func TestBuiltinCatalogInClouds(t *testing.T) {
	peer.Heavy(t)
	for name, start := range map[string]func(t *testing.T) string{
		"azure": func(t *testing.T) string {
			return "warehouse=abfss://lake@moldau.dfs.core.windows.net/w adls.connection-string=" +
				emulator.Azurite(t).Endpoint + " adls.sas-token=" + emulator.SAS("rwdl", "2099-01-01T00:00:00Z")
		},
		"google": func(t *testing.T) string {
			server := emulator.GCS(t, func(token string) bool { return token == "granted" })
			return "warehouse=gs://lake/w gcs.oauth2.token=granted gcs.service.host=" + server.Endpoint
		},
	} {
		t.Run(name, func(t *testing.T) {
			fakeidentity.Setenv(t, fakeidentity.Start(t).Env()...)
			site, s := newSite(t, start(t)), newSource(0)
			s.fill(t, site.open(upserting))
			task := site.open(upserting)
			settle(t, task, s.upsert(100, 100))
			inv, err := task.tables["db.t"].loadInventory(t.Context())
			must(t, err)
			if len(inv.of(dataRows)) != 2 || len(inv.of(positionDeletes)) != 1 {
				t.Errorf("the table has %d files", len(inv.files))
			}
			if !slices.Contains(site.files(), inv.files[0].path) {
				t.Errorf("the listing is %v", site.files())
			}
			part := make([]byte, 2)
			must(t, task.storage.readAt(t.Context(), &loaded{}, inv.files[0].path, part, 1))
			if string(part) != "AR" {
				t.Errorf("got %q of PAR1", part)
			}
		})
	}
}
