package opensearch_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/opensearch"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

func get(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	all, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(all)
}

// TestServer runs against a real server. After a hundred crashes, each key has its last value,
// deletions have been applied, and only the document that does not fit the index has been rejected.
func TestServer(t *testing.T) {
	peer.Heavy(t)
	server := sdktest.OpenSearch(t)
	url := fmt.Sprintf("http://127.0.0.1:%d", server.Port)
	b := sdktest.New(t, opensearch.Sink(), map[string]string{"connection.url": url, "behavior.on.null.values": "delete"})
	const keys, count = 100, 3000
	var values []sdk.Data
	for i := range count {
		values = append(values, sdk.Data{Value: map[string]any{"n": int64(i)}})
	}
	values[count-1] = sdk.Data{}
	records := sdktest.Records("Orders", append([]sdk.Data{{Value: map[string]any{"n": int64(-1)}}, {Value: map[string]any{"n": "no number"}}}, values...)...)
	for i := range records {
		records[i].Key.Value = fmt.Sprint("k/", i%keys)
	}
	records[1].Key.Value = "wrong"
	b.KillSink(records, 100, 1)
	get(t, url+"/orders/_refresh")
	got := get(t, url+"/orders/_search?size=200&track_total_hits=true")
	if !strings.Contains(got, fmt.Sprintf(`"value":%d`, keys-1)) {
		t.Errorf("got %.300s", got)
	}
	found := regexp.MustCompile(`"n":(\d+)`).FindAllStringSubmatch(got, -1)
	for _, m := range found {
		var n int
		if _, err := fmt.Sscan(m[1], &n); err != nil || n < count-keys-1 {
			t.Errorf("an old document won: %s", m[0])
		}
	}
	changing := sdktest.Records("changing", sdktest.Changing(300)...)
	for i := range changing {
		changing[i].Key.Value = fmt.Sprint(i)
	}
	b.KillSink(changing, 10, 2)
	get(t, url+"/changing/_refresh")
	if got := get(t, url+"/changing/_count?q=more:*"); !strings.Contains(got, `"count":100,`) {
		t.Errorf("with a schema that changes: %s", got)
	}
	if len(found) != keys-1 || len(b.Rejected) == 0 || !strings.Contains(b.Rejected[0].Error(), "mapper") && !strings.Contains(b.Rejected[0].Error(), "parse") {
		t.Errorf("%d documents, rejected: %v", len(found), b.Rejected)
	}
}

// TestBlocked checks that an index that accepts no writes, for example on a full disk, fails the
// task without rejecting any document.
func TestBlocked(t *testing.T) {
	response := `{"errors":true,"items":[{"index":{"status":403,"error":{"type":"cluster_block_exception","reason":"index [t] blocked by: [FORBIDDEN/8/index write (api)]"}}}]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, response) }))
	defer server.Close()
	b := sdktest.New(t, opensearch.Sink(), map[string]string{"connection.url": server.URL, "key.ignore": "true"})
	records := sdktest.Records("t", sdk.Data{Value: map[string]any{"n": int64(1)}})
	if err := b.TryPut(records); err == nil || !strings.Contains(err.Error(), "blocked") || len(b.Rejected) > 0 {
		t.Errorf("the task did not fail as expected (%v) and rejected %v", err, b.Rejected)
	}
	response = `{"errors":true,"items":[{"index":{"status":400,"error":{"type":"mapper_parsing_exception","reason":"no"}}}]}`
	if err := b.TryPut(records); err != nil || len(b.Rejected) != 1 {
		t.Errorf("a document that does not fit: %v, rejected %v", err, b.Rejected)
	}
}

// TestBeforeWrong checks that the documents before a record that fails the task are written to
// their topic's index.
func TestBeforeWrong(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), `"_index":"other"`) {
			requests.Add(1)
		}
		_, _ = io.WriteString(w, `{"items":[{"index":{"status":201}}]}`)
	}))
	defer server.Close()
	b := sdktest.New(t, opensearch.Sink(), map[string]string{"connection.url": server.URL, "key.ignore": "true", "topic.index.map": "t:other"})
	b.Strict = true
	err := b.TryPut(sdktest.Records("t", sdk.Data{Value: map[string]any{}}, sdk.Data{Value: "no object"}))
	if err == nil || sdk.Written(err) != 1 || requests.Load() != 1 {
		t.Errorf("%d written by %d requests: %v", sdk.Written(err), requests.Load(), err)
	}
}
