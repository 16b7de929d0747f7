package iceberg

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/icebergjvm"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// lake is a REST catalog, an S3 server and the Python and Java readers.
type lake struct {
	conntest.Config
	catalogURL, s3URL string
	ask               io.Writer
	results           *bufio.Reader
	java              *icebergjvm.Engine
	// downloads, if set, is a URL at which Java reads the file whose location follows it.
	downloads string
}

// javaRows returns the rows that Java reads. The table may be followed by a branch or a tag.
func (l *lake) javaRows(t *testing.T, table string) []string {
	t.Helper()
	if l.downloads != "" {
		return l.java.Run(t, "download db."+table+" "+l.downloads)
	}
	return l.java.Run(t, "rows db."+table)
}

func configFor(catalogURL, s3URL string) conntest.Config {
	return conntest.Config{}.With("iceberg.catalog.uri=" + catalogURL + " iceberg.catalog.s3.endpoint=" + s3URL +
		" iceberg.catalog.s3.path-style-access=true iceberg.catalog.s3.access-key-id=test iceberg.catalog.s3.secret-access-key=secret-word iceberg.catalog.client.region=us-east-1" +
		" iceberg.tables.auto-create-enabled=true iceberg.tables.evolve-schema-enabled=true iceberg.control.commit.interval-ms=0")
}

func newLake(t *testing.T) *lake {
	peer.Heavy(t)
	catalog, minio := sdktest.IcebergCatalog(t), sdktest.MinIO(t)
	must(t, os.Mkdir(filepath.Join(minio.Dir, "lake"), 0o700)) // creates the bucket
	l := &lake{catalogURL: fmt.Sprint("http://127.0.0.1:", catalog.Port), s3URL: fmt.Sprint("http://127.0.0.1:", minio.Port)}
	l.Config = configFor(l.catalogURL, l.s3URL).With("iceberg.catalog.warehouse=file://" + catalog.Dir)
	l.startReaders(t)
	return l
}

func (l *lake) startReaders(t *testing.T) {
	readers := exec.Command(peer.Program(t, "/usr/local/lib/pyiceberg/bin/python"), "testdata/readers.py")
	l.java = icebergjvm.Start(t, l.catalogURL)
	readers.Args, readers.Env, readers.Stderr = append(readers.Args, l.catalogURL, l.s3URL), []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}, os.Stderr
	in, err := readers.StdinPipe()
	must(t, err)
	out, err := readers.StdoutPipe()
	must(t, err)
	must(t, readers.Start())
	t.Cleanup(func() { _ = in.Close(); _ = readers.Wait() })
	l.ask, l.results = in, bufio.NewReader(out)
}

func TestCatalog(t *testing.T) {
	l := newLake(t)
	for _, c := range []struct {
		name string
		test func(*testing.T)
	}{
		{"generated", l.generated}, {"kills", l.kills}, {"partitions", l.partitions}, {"existing", l.existing}, {"maintenance", l.maintenance}, {"competing", l.competing},
		{"buffer", l.buffer}, {"invalid", l.invalid}, {"routing", l.routing}, {"credentials", l.credentials}, {"hostile", l.hostile},
		{"upsertKills", l.upsertKills}, {"upsertZombies", l.upsertZombies}, {"upsertKeys", l.upsertKeys}, {"truncates", l.truncates},
		{"distinctKeys", l.distinctKeys}, {"forkedExpiry", l.forkedExpiry},
		{"compaction", l.compaction}, {"expiry", l.expiry}, {"signed", l.signed}, {"azure", l.azure}, {"google", l.google},
		{"crashes", l.crashes}, {"conversion", l.conversion}, {"outsideWriters", l.outsideWriters},
		{"foreignFiles", l.foreignFiles}, {"copiedTypes", l.copiedTypes},
	} {
		t.Run(c.name, c.test)
	}
}

// inS3 returns the properties of a table whose files are in S3.
func inS3(table string) string {
	return fmt.Sprintf("iceberg.tables=db.%s %swrite.data.path=s3://lake/%[1]s/data %[2]swrite.metadata.path=s3://lake/%[1]s/metadata ", table, createPrefix)
}

func (l *lake) bench(t *testing.T, properties string) *sdktest.Bench {
	t.Helper()
	b := sdktest.New(t, Sink(), l.With(properties))
	b.Strict = true
	return b
}

func (l *lake) open(t *testing.T, properties string) *sink {
	t.Helper()
	return conntest.OpenSink(t, Sink(), l.With(properties)).(*sink)
}

// expect compares the result of a Python expression with a value.
func (l *lake) expect(t *testing.T, expression string, want any) {
	t.Helper()
	fmt.Fprintln(l.ask, expression)
	line, err := l.results.ReadBytes('\n')
	must(t, err)
	var result any
	must(t, json.Unmarshal(line, &result))
	got, _ := json.Marshal(result)
	wanted, _ := json.Marshal(want)
	at := 0
	for at < min(len(got), len(wanted)) && got[at] == wanted[at] {
		at++
	}
	if from := max(0, at-100); string(got) != string(wanted) {
		t.Errorf("%.200s differs at byte %d:\n got %.500s\nwant %.300s", expression, at, got[from:], wanted[from:])
	}
}

// expectRows reads a table with both readers.
func (l *lake) expectRows(t *testing.T, table, where string, want []any) {
	t.Helper()
	text, err := json.Marshal(want)
	must(t, err)
	l.expect(t, fmt.Sprintf("duck('db.%s', %q)", table, where), want)
	l.expect(t, fmt.Sprintf("difference(pyiceberg('db.%s', %q), json.loads(%q))", table, where, text), nil)
}

// expectCount checks that Java can read every row of a table.
func (l *lake) expectCount(t *testing.T, table string, want int) {
	t.Helper()
	if got := len(l.javaRows(t, table)); got != want {
		t.Errorf("Java reads %d rows of %s, want %d", got, table, want)
	}
}

func ids(numbers ...int) (rows []any) {
	for _, n := range numbers {
		rows = append(rows, object{"id": fmt.Sprint(n)})
	}
	return rows
}

func (l *lake) generated(t *testing.T) {
	for seed := range uint64(12) {
		name := fmt.Sprint("generated", seed)
		records, want := generate("t", rand.New(rand.NewPCG(seed, 0)), 90, 3)
		codec := []string{"zstd", "snappy", "gzip", "uncompressed"}[seed%4]
		must(t, l.bench(t, "iceberg.tables.default-partition-by=bucket(id,2) iceberg.tables=db."+name+" "+createPrefix+"write.parquet.compression-codec="+codec).TryPut(records))
		l.expectRows(t, name, "true", want)
		l.expectCount(t, name, len(want))
	}
}

func (l *lake) kills(t *testing.T) {
	records, want := generate("t", rand.New(rand.NewPCG(99, 0)), 900, 3)
	l.bench(t, inS3("kills")+"iceberg.tables.default-partition-by=truncate(id,500)").KillSink(records, 100, 1)
	l.expectRows(t, "kills", "true", want)
	l.expectRows(t, "kills", "id >= 495 AND id < 505", want[495:505])

	must(t, l.bench(t, "iceberg.tables=db.widened").TryPut(sdktest.Records("t", sdktest.Changing(6)...)))
	l.expect(t, "str(table('db.widened').schema().find_type('n')), [r['n'] for r in duck('db.widened') + pyiceberg('db.widened', 'n < 2')]", []any{"long", strings.Fields("0 1 2 3 4 5 0 1")})
}

// partitions checks every transform of every type against pyiceberg's implementation.
func (l *lake) partitions(t *testing.T) {
	random, id := rand.New(rand.NewPCG(1, 1)), int64(-1)
	names, fields := strings.Fields("flag small int long float double text bytes amount date zoned local clock id"), primitives(random)
	for i := range fields {
		fields[i] = optional(random, fields[i])
	}
	g := structOf(names, append(fields, generator{sdk.Required(sdk.Int64), func() (any, any) { id++; return id, fmt.Sprint(id) }}))
	records, want := conntest.Numbered("t", 30), []any{}
	for i := range records {
		value, row := g.next()
		records[i].Value, want = sdk.Data{Schema: g.schema, Value: value}, append(want, row)
	}
	for i, by := range []string{
		"flag,int,text,bytes,amount,date,zoned,local,clock", "years(date),month(zoned),day(local),truncate(small,10),truncate(text,2),truncate(amount,50),truncate(bytes,1)",
		"day(date),hour(zoned),bucket(int,7),bucket(long,7),bucket(text,7),bucket(bytes,7),bucket(amount,7),bucket(local,7),bucket(clock,7)",
	} {
		name := fmt.Sprint("partitions", i)
		b := l.bench(t, merging+"iceberg.tables.default-partition-by="+by+" iceberg.tables=db."+name)
		for batch := range slices.Chunk(records, 6) {
			must(t, b.TryPut(batch))
		}
		l.expect(t, "len((t := table('db."+name+"')).current_snapshot().manifests(t.io))", 2)
		l.expect(t, "misplaced('db."+name+"')", 0)
		l.expectCount(t, name, len(want))
		l.expectRows(t, name, "true", want)

		// Position deletes and copied rows are in the partitions of their data files.
		again := slices.Clone(records)
		upserter := l.open(t, upserting+"iceberg.tables.default-id-columns=id iceberg.tables=db."+name)
		l.expect(t, "set_property('db."+name+"', 'write.target-file-size-bytes', '1000')", nil)
		for j := range again {
			again[j].Offset += int64(len(records))
		}
		settle(t, upserter, again)
		l.expect(t, "(s := table('db."+name+"').current_snapshot().summary).operation.value, s['total-records']",
			[]string{"replace", "30"})
		l.expect(t, "misplaced('db."+name+"')", 0)
		l.expectCount(t, name, len(want))
		l.expectRows(t, name, "true", want)
		l.expectRows(t, name, "zoned < '1970-01-01T00:00:00+00:00'", slices.DeleteFunc(slices.Clone(want), func(row any) bool { at, _ := row.(object)["zoned"].(string); return at == "" || at >= "1970" }))
	}
}

// existing writes schemaless JSON to a table that has types which the sink does not create.
func (l *lake) existing(t *testing.T) {
	l.expect(t, "catalog.create_namespace_if_not_exists('db') or catalog.create_table('db.existing', pyarrow.schema({'id': pyarrow.int32(), 'a': pyarrow.decimal128(9, 2), 'b': pyarrow.decimal128(18, 0),"+
		" 'at': pyarrow.timestamp('us', 'UTC'), 'm': pyarrow.map_(pyarrow.int32(), pyarrow.string()), 'doc': pyarrow.string(), 'f': pyarrow.binary(2)})).name()", []any{"db", "existing"})
	records := conntest.Schemaless("t", object{"id": int64(1), "A": -0.5, "b": "123456789012345678", "at": "2024-02-29T01:00:00+02:00", "m": object{"7": "x"}, "doc": object{"k": nil}, "f": []byte{1, 2}, "other": true})
	const fixed = "iceberg.tables=db.existing iceberg.tables.evolve-schema-enabled=false iceberg.tables.schema-case-insensitive=true "
	conntest.WantError(t, l.bench(t, fixed).TryPut(records), "field other: the table has no such column")
	must(t, l.bench(t, fixed+"iceberg.tables.ignore-unknown-fields=true").TryPut(records))
	l.expectRows(t, "existing", "a < 0", []any{object{"id": "1", "a": "-0.50", "b": "123456789012345678", "at": "2024-02-28T23:00:00.000000Z", "m": []any{[]any{"7", "x"}}, "doc": `{"k":null}`, "f": "0102"}})
	conntest.WantProblem(t, Sink(), l.With("iceberg.tables=db.missing iceberg.tables.auto-create-enabled=false"), "iceberg.tables", "auto-create-enabled")
	conntest.WantProblem(t, Sink(), l.With(fixed+"iceberg.catalog.warehouse="), "iceberg.tables", "iceberg.catalog.warehouse")
}

// maintenance checks that positions survive other writers and the expiry of snapshots, and that they
// do not hide the records of a recreated topic.
func (l *lake) maintenance(t *testing.T) {
	b, records := l.bench(t, "iceberg.tables=db.maintained"), conntest.Numbered("t", 5)
	must(t, b.TryPut(records[:3]))
	l.expect(t, "maintain('db.maintained')", 1)
	must(t, b.TryPut(records))
	records[0].Time = records[0].Time.Add(time.Hour)
	must(t, b.TryPut(records[:1]))
	must(t, l.bench(t, "iceberg.tables=db.maintained iceberg.tables.default-commit-branch=audit").TryPut(records[1:2]))
	l.expectRows(t, "maintained", "true", ids(0, 0, 2, 3, 4, 1000))
	l.expect(t, "(t := table('db.maintained')).scan(snapshot_id=t.refs()['audit'].snapshot_id).count()", 7)
}

// competing runs two tasks for each of two partitions. They also compete to create the table.
func (l *lake) competing(t *testing.T) {
	var running sync.WaitGroup
	for i := range 4 {
		records := conntest.Numbered("t", 24)[i%2*12:][:12]
		for j := range records {
			records[j].From.Partition = int32(i % 2)
		}
		task := conntest.OpenSink(t, Sink(), l.With("iceberg.tables=db.competing"))
		running.Go(func() { putAll(t, task, records, 1+i) })
	}
	running.Wait()
	l.expectRows(t, "competing", "true", ids(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23))
}

// putAll delivers records in batches, and retries as the worker does.
func putAll(t *testing.T, task sdk.SinkTask, records []sdk.Record, size int) {
	for batch := range slices.Chunk(records, size) {
		err := task.Put(t.Context(), batch)
		for try := 0; sdk.IsRetriable(err) && try < 10; try++ {
			err = task.Put(t.Context(), batch)
		}
		if err != nil {
			t.Error(err)
		}
	}
}

// buffer checks that offsets wait for the commit, and that revoked and orphaned rows are not written.
func (l *lake) buffer(t *testing.T) {
	task, records := conntest.OpenSink(t, Sink(), l.With("iceberg.tables=db.buffer iceberg.control.commit.interval-ms=3600000")).(*sink), conntest.Numbered("t", 4)
	now := time.Now().Add(-2 * time.Hour)
	task.Now, records[1].From.Partition = func() time.Time { return now }, 1
	flush := func(want string) {
		t.Helper()
		safe, err := task.Flush(t.Context())
		if must(t, err); fmt.Sprint(safe) != want {
			t.Errorf("got %v, want %s", safe, want)
		}
	}
	must(t, task.Put(t.Context(), records[:3]))
	task.ClosePartitions([]sdk.TopicPartition{records[1].From})
	flush("map[{t 0}:0]")
	now = now.Add(time.Hour)
	flush("map[{t 0}:3]")
	l.expect(t, "pyiceberg('db.buffer')", ids(0, 2))
	must(t, task.Put(t.Context(), records[3:]))
	l.expect(t, "catalog.drop_table('db.buffer')", nil)
	conntest.WantError(t, task.commit(t.Context()), "the table was dropped")
}

// stored returns a function that reports whether a table has more rows than a record's offset.
func (l *lake) stored(t *testing.T, table string) func(sdk.Record) bool {
	return func(r sdk.Record) bool {
		c, err := openCatalog(t.Context(), conntest.Task(Sink(), l.Config).Config, time.Now)
		must(t, err)
		defer c.client.Close()
		current, err := c.load(t.Context(), tableName(table))
		must(t, err)
		var n int64
		if head, _ := current.Metadata.head(mainBranch); head != nil {
			_, _ = fmt.Sscan(head.Summary["total-records"], &n)
		}
		if n > 9 {
			t.Errorf("table %s has %d rows for 9 records", table, n)
		}
		return n > r.Offset
	}
}

// invalid checks that a value that would be altered fails only its record, and adds no column.
func (l *lake) invalid(t *testing.T) {
	records := append(conntest.Numbered("t", 9), conntest.Numbered("t", 14)[9:]...)
	for i, value := range []any{object{"id": 1.5, "new": true}, "text", object{"id": int64(1), "s": "\xff"}, object{"id": nil}, nil} {
		records[9+i].Value.Value = value
	}
	sdktest.Trial{Connector: Sink(), Config: l.With("iceberg.tables=db.invalid iceberg.tables.default-id-columns=id"), Records: records, Stored: l.stored(t, "db.invalid"), Unwritable: []int64{9, 10, 11, 12, 13}}.Run(t)
	l.expect(t, "(s := table('db.invalid').schema()).column_names, s.identifier_field_ids", []any{[]any{"id"}, []any{1}})
}

func (l *lake) routing(t *testing.T) {
	records := conntest.Schemaless("t", object{"id": int64(0), "to": "DB.One"}, object{"id": int64(1), "to": "new.deep.a b"}, object{"id": int64(2), "to": "../x"}, object{"id": int64(3), "to": nil})
	b := l.bench(t, "iceberg.tables.dynamic-enabled=true iceberg.tables.route-field=to")
	b.Strict = false
	if must(t, b.TryPut(records)); len(b.Rejected) != 1 || len(b.Skipped()) != 1 {
		t.Errorf("rejected %v, skipped %v", b.Rejected, b.Skipped())
	}
	must(t, l.bench(t, "iceberg.tables=db.low,db.odd iceberg.tables.route-field=id iceberg.table.db.low.route-regex=[01] iceberg.table.db.odd.route-regex=1|3").TryPut(records))
	l.expect(t, "[''.join(r['id'] for r in pyiceberg(n)) for n in ('db.one', 'db.low', 'db.odd')]", strings.Fields("0 01 13"))
	l.expect(t, "catalog.list_namespaces('new')", [][]string{{"new", "deep"}})
	if !l.stored(t, "new.deep.a b")(records[0]) {
		t.Error("the table in the nested namespace is empty")
	}
}

func proxyTo(t *testing.T, address string) *httputil.ReverseProxy {
	target, err := url.Parse(address)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	return proxy
}

// credentials puts OAuth, a prefix and vended S3 credentials in front of the catalog.
func (l *lake) credentials(t *testing.T) {
	proxy := proxyTo(t, l.catalogURL)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rest, prefixed := strings.CutPrefix(r.URL.Path, "/v1/p/")
		switch {
		case r.URL.Path == "/v1/oauth/tokens" && r.FormValue("client_id")+r.FormValue("client_secret") == "idse:cret":
			fmt.Fprint(w, `{"access_token": "granted", "token_type": "bearer", "expires_in": 60}`)
		case r.Header.Get("Authorization") != "Bearer granted":
			w.WriteHeader(http.StatusUnauthorized)
		case !prefixed:
			fmt.Fprint(w, `{"defaults": {}, "overrides": {"prefix": "p"}}`)
		default:
			r.URL.Path = "/v1/" + rest
			response, body := httptest.NewRecorder(), map[string]json.RawMessage{}
			proxy.ServeHTTP(response, r)
			_ = json.Unmarshal(response.Body.Bytes(), &body) // the sink detects a wrong response
			body["storage-credentials"] = json.RawMessage(`[{"prefix": "s3://lake/vended", "config": {"s3.secret-access-key": "secret-word"}}]`)
			w.WriteHeader(response.Code)
			_ = json.NewEncoder(w).Encode(body)
		}
	}))
	defer front.Close()
	properties := inS3("vended") + "iceberg.catalog.s3.secret-access-key=wrong iceberg.catalog.uri=" + front.URL + " iceberg.catalog.credential=id:"
	conntest.WantProblem(t, Sink(), l.With(properties+"wrong"), "iceberg.catalog.credential", "401")
	must(t, l.bench(t, properties+"se:cret").TryPut(conntest.Numbered("t", 2)))
	l.expectRows(t, "vended", "true", ids(0, 1))
}

// hostile injects each fault into the commits to the catalog, and into the requests to S3.
func (l *lake) hostile(t *testing.T) {
	for i, fault := range append(sdktest.HTTPFaults(), sdktest.Respond("login page", 200, "<html>"), sdktest.Respond("empty object", 200, "{}"), sdktest.Respond("conflict", 409, "")) {
		for _, key := range []string{"uri", "s3.endpoint"} {
			name, injected := fmt.Sprint("hostile", key[:1], i), fault
			injected.Serve = func(w http.ResponseWriter, r *http.Request, healthy http.Handler) {
				if r.Method == http.MethodGet {
					healthy.ServeHTTP(w, r)
				} else {
					fault.Serve(w, r, healthy)
				}
			}
			server := sdktest.Hostile(t, proxyTo(t, l.Config[catalogPrefix+key]), injected)
			properties := map[string]string{"uri": "iceberg.tables=db." + name + " ", "s3.endpoint": inS3(name)}[key]
			trial := sdktest.Trial{Connector: Sink(), Config: l.With(properties + catalogPrefix + key + "=" + server.URL), Records: conntest.Numbered("t", 9), Stored: l.stored(t, "db."+name)}
			trial.Inject = func() {
				if server.Inject(); fault.Name == "timeout" {
					trial.Config["iceberg.request.timeout.ms"] = "1000"
				}
			}
			trial.Heal = func() { server.Heal(); delete(trial.Config, "iceberg.request.timeout.ms") }
			if err := trial.Check(t); err != nil {
				t.Errorf("%s of %s: %v", fault.Name, key, err)
			}
		}
	}
}
