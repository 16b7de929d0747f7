package s3_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/s3"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/emulator"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
)

func isolate(t *testing.T) *fakeidentity.Server {
	tokens := fakeidentity.Start(t)
	fakeidentity.Setenv(t, tokens.Env()...)
	return tokens
}

func TestAzurite(t *testing.T) {
	isolate(t)
	server := emulator.Azurite(t)
	c := conntest.Config{}.With("flush.size=10 azblob.block.size=5242880 azblob.container.name=lake azblob.account.name=moldau azblob.endpoint=" + server.Endpoint)
	testEmulator(t, server, s3.AzureSink(), c.With("azblob.account.key="+emulator.Key))
	sdktest.New(t, s3.AzureSink(), c.With("azblob.sas.token="+emulator.SAS("rwl", "2099-01-01T00:00:00Z"))).KillSink(numbered(10, 1), 0, 1)
	conntest.WantProblem(t, s3.AzureSink(), c.With("azblob.account.key=AAAA"), "azblob.account.key", "check azblob.account.key")
	conntest.WantProblem(t, s3.AzureSink(), c.With("azblob.container.name=missing azblob.account.key="+emulator.Key), "azblob.container.name", "create it")
}

func TestFakeGCSServer(t *testing.T) {
	isolate(t)
	server := emulator.GCS(t, func(token string) bool { return token == "" })
	c := conntest.Config{}.With("flush.size=10 gcs.part.size=5242880 gcs.bucket.name=lake gcs.credentials.default=false gcs.endpoint=" + server.Endpoint)
	testEmulator(t, server, s3.GCSSink(), c)
	conntest.WantProblem(t, s3.GCSSink(), c.With("gcs.bucket.name=missing"), "gcs.bucket.name", "create it")
}

func testEmulator(t *testing.T, server *emulator.Server, sink *sdk.Connector, c conntest.Config) {
	expect := func(t *testing.T, name string, records []sdk.Record) {
		t.Helper()
		var want strings.Builder
		for _, r := range records {
			fmt.Fprintf(&want, "{\"id\":%d,\"text\":%q}\n", r.Offset, r.Value.Value.(map[string]any)["text"])
		}
		if got := server.Read(t, name); got != want.String() {
			t.Errorf("%s has %d bytes, want %d: %.100s", name, len(got), want.Len(), got)
		}
	}
	t.Run("kills", func(t *testing.T) {
		records := numbered(1000, 1)
		sdktest.New(t, sink, c.With("topics.dir=kills")).KillSink(records, 100, 3)
		for first := 0; first < len(records); first += 10 {
			expect(t, fmt.Sprintf("kills/t/partition=0/t+0+%010d.json", first), records[first:first+10])
		}
	})
	t.Run("parts and outages", func(t *testing.T) {
		task, records := conntest.OpenSink(t, sink, c.With("topics.dir=parts")), numbered(10, 2<<20)
		for i := range records {
			server.Down.Store(i == 5 || i == 9)
			err := task.Put(t.Context(), records[i:i+1])
			if server.Down.Swap(false) != sdk.IsRetriable(err) {
				t.Fatalf("record %d: %v", i, err)
			}
			conntest.Check(t, task.Put(t.Context(), records[i:i+1]))
		}
		expect(t, "parts/t/partition=0/t+0+0000000000.json", records)
	})
	t.Run("other records", func(t *testing.T) {
		for _, directory := range []string{"kills", "parts"} {
			records := numbered(1, 1)
			records[0].From.Topic = "other"
			conntest.WantError(t, sdktest.New(t, sink, c.With("flush.size=1 topics.dir="+directory)).TryPut(records), "holds other records")
		}
	})
	t.Run("names", func(t *testing.T) {
		named := c.With("flush.size=1 format.output.type=jsonl format.output.envelope=false")
		named["file.name.prefix"] = "ž ?#%41&+'/"
		conntest.Check(t, sdktest.New(t, sink, named).TryPut(numbered(1, 1)))
		expect(t, "ž ?#%41&+'/t-0-0", numbered(1, 1))
	})
}

// A connector's endpoint receives the worker's token only if the worker allows that.
func TestWorkersTokenNeedsConsent(t *testing.T) {
	tokens := isolate(t)
	var received atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		received.Store(tokens.Valid(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")))
	}))
	defer server.Close()
	for properties, sink := range map[string]*sdk.Connector{
		"gcs.bucket.name=b gcs.endpoint=":                                s3.GCSSink(),
		"azblob.container.name=c azblob.endpoint=":                       s3.AzureSink(),
		"azblob.container.name=c azblob.connection.string=BlobEndpoint=": s3.AzureSink(),
	} {
		task := conntest.Task(sink, conntest.Config{"flush.size": "1"}.With(properties+server.URL))
		_, err := sink.OpenSink(t.Context(), task)
		conntest.WantError(t, err, "connector.host.identity.enable")
		for _, allowed := range []bool{false, true} {
			task.Config.Host.Identity = allowed
			wrong := sink.Check(t.Context(), task.Config)
			if received.Swap(false) != allowed {
				t.Errorf("%s, allowed=%t: %v", properties, allowed, wrong)
			}
		}
	}
}

func TestEncryptionHeaders(t *testing.T) {
	bucket := sdktest.Bucket(t, "lake")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		creates := (r.Method == http.MethodPut || r.Method == http.MethodPost) && !r.URL.Query().Has("uploadId")
		if creates && r.Header.Get("X-Amz-Server-Side-Encryption")+r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id") != "aws:kmsk" {
			t.Errorf("%s requests no encryption", r.URL)
		}
		bucket.ServeHTTP(w, r)
	}))
	defer server.Close()
	b := sdktest.New(t, s3.Sink(), lakeConfig(server.URL, "flush.size", "1", "s3.part.size", "5242880", "s3.sse.kms.key.id", "k"))
	conntest.Check(t, b.TryPut(numbered(1, 1)))
	conntest.Check(t, b.TryPut(numbered(1, 5<<20)))
}

func TestAzureNameKeepsFinalDot(t *testing.T) {
	var written atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Ms-Request-Id", "1")
		switch {
		case r.Method == http.MethodPut:
			written.Store(r.URL.Path)
		case r.FormValue("comp") == "list":
			fmt.Fprint(w, "<EnumerationResults/>")
		default:
			w.Header().Set("X-Ms-Error-Code", "BlobNotFound")
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()
	config := conntest.Config{"flush.size": "1"}.With("azblob.container.name=c azblob.sas.token=sig=1 partition.field.name=customer " +
		"partitioner.class=io.confluent.connect.storage.partitioner.FieldPartitioner azblob.endpoint=" + server.URL)
	conntest.Check(t, sdktest.New(t, s3.AzureSink(), config).TryPut(conntest.Schemaless("t", map[string]any{"customer": "Acme Inc."})))
	if !strings.Contains(fmt.Sprint(written.Load()), "/customer=Acme Inc%2E/") {
		t.Errorf("the sink has written %v", written.Load())
	}
}
