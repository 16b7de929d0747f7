package bigquery

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/livetest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes/fakebigquery"
	"github.com/moldau/moldau/internal/testkit/ports"
)

func warehouse(t *testing.T, config map[string]string) (livetest.Warehouse, *api) {
	config["allowNewBigQueryFields"] = "true"
	c, _ := sdk.NewConfig(Sink().Config, config)
	a, err := newAPI(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return livetest.Warehouse{
		Connector: Sink(), Config: config, Upserts: map[string]string{"upsertEnabled": "true", "deleteEnabled": "true"},
		Read: func(table string) (out []string, err error) {
			rows, err := a.query(t.Context(), fmt.Sprintf("SELECT id, name FROM `%s.%s.%s`", a.project, a.dataset, table), nil)
			for _, row := range rows {
				out = append(out, strings.Join(row, " "))
			}
			return out, err
		},
		Drop: func(table string) {
			if _, err := a.Do(t.Context(), hosted.Request{Method: http.MethodDelete, URL: a.rest + a.path(a.dataset+"."+table)}); err != nil {
				t.Log(err)
			}
		},
	}, a
}

func TestRealService(t *testing.T) {
	w, _ := warehouse(t, livetest.Config(t, "MOLDAU_TEST_BIGQUERY"))
	w.Run(t)
}

// TestEmulator runs the sink against bqemulator, which serves gRPC with Google's library and runs the
// journal query. The emulator has no change data capture, and cannot write to an added column.
func TestEmulator(t *testing.T) {
	rest, storage := strconv.Itoa(ports.Number(t)), strconv.Itoa(ports.Number(t))
	c := livetest.Python(t, "bqemulator", "-c", startEmulator, "start", "--rest-host", "127.0.0.1", "--grpc-host", "127.0.0.1", "--rest-port", rest, "--grpc-port", storage)
	livetest.Serve(t, c, rest, storage)
	config := fakebigquery.Start(t).Config() // the fake issues the tokens
	config["bigQueryEndpoint"], config["storageWriteEndpoint"] = "http://127.0.0.1:"+rest, "http://127.0.0.1:"+storage
	w, a := warehouse(t, config)
	if err := a.call(t.Context(), http.MethodPost, "projects/"+a.project+"/datasets", nil, object{"datasetReference": object{"projectId": a.project, "datasetId": a.dataset}}, new(object)); err != nil {
		t.Fatal(err)
	}
	w.Upserts, w.FixedSchema = nil, true
	w.Run(t)
}

// startEmulator puts DuckDB's extensions where DuckDB finds them without downloading them.
const startEmulator = `
import duckdb, glob, os, sysconfig
from importlib.metadata import entry_points
platform = duckdb.sql("PRAGMA platform").fetchone()[0]
to = os.path.expanduser(f"~/.duckdb/extensions/v{duckdb.__version__}/{platform}")
os.makedirs(to)
for path in glob.glob(sysconfig.get_path("purelib") + "/duckdb_extension_*/**/*.duckdb_extension", recursive=True):
    os.symlink(path, to + "/" + os.path.basename(path))
entry_points(group="console_scripts")["bqemulator"].load()()
`

// TestFakeWithOfficialClient checks the fake's messages and errors with Google's client library.
func TestFakeWithOfficialClient(t *testing.T) {
	c := livetest.Python(t, "bqemulator", "testdata/client.py")
	fake := fakebigquery.Start(t)
	fake.SetLag(0)
	fake.Create(t, `{"tableReference":{"tableId":"t"},"schema":{"fields":[{"name":"id","type":"INTEGER","mode":"REQUIRED"}]}}`)
	c.Args = append(c.Args, strings.TrimPrefix(fake.URL, "http://"), fake.Config()["keyfile"])
	if out, err := c.CombinedOutput(); err != nil || fmt.Sprint(fake.Rows("t")) != "[map[id:1] map[id:2]]" {
		t.Errorf("%v, rows %v\n%s", err, fake.Rows("t"), out)
	}
}
