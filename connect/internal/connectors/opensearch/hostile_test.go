package opensearch_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/opensearch"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// index is a server with the versioning rules and the limits of the bulk API.
type index struct {
	mu       sync.Mutex
	docs     map[string]indexed
	fail     func(n int64) string // returns the item for a document that fails, or ""
	bytesMax int64
}

type indexed struct{ n, version int64 }

func itemError(status int, kind, reason string) string {
	return fmt.Sprintf(`{"index":{"status":%d,"error":{"type":%q,"reason":%q}}}`, status, kind, reason)
}

func (x *index) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.bytesMax > 0 && r.ContentLength > x.bytesMax {
		w.WriteHeader(http.StatusRequestEntityTooLarge)
		return
	}
	var items []string
	for lines := json.NewDecoder(r.Body); lines.More(); {
		var meta struct {
			Index struct {
				ID      string `json:"_id"`
				Version int64
			}
		}
		var doc struct{ N int64 }
		if errors.Join(lines.Decode(&meta), lines.Decode(&doc)) != nil || len(meta.Index.ID) > 512 {
			http.Error(w, `{"error":{"type":"action_request_validation_exception"}}`, http.StatusBadRequest)
			return
		}
		items = append(items, x.put(meta.Index.ID, indexed{doc.N, meta.Index.Version}))
	}
	fmt.Fprintf(w, `{"items":[%s]}`, strings.Join(items, ","))
}

func (x *index) put(id string, doc indexed) string {
	if x.fail != nil {
		if item := x.fail(doc.n); item != "" {
			return item
		}
	}
	if doc.version == 0 {
		doc.version = x.docs[id].version + 1
	} else if doc.version < x.docs[id].version {
		return itemError(409, "version_conflict_engine_exception", "current version is higher")
	}
	x.docs[id] = doc
	return `{"index":{"status":201}}`
}

func (x *index) get(id string) (int64, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	doc, ok := x.docs[id]
	return doc.n, ok
}

func (x *index) setFail(fail func(n int64) string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.fail = fail
}

// keyed returns one record for each key. The field n of a record is first plus its offset.
func keyed(topic string, first int64, keys ...string) []sdk.Record {
	records := sdktest.Records(topic, make([]sdk.Data, len(keys))...)
	for i, key := range keys {
		records[i].Key.Value, records[i].Value.Value = key, map[string]any{"n": first + int64(i)}
	}
	return records
}

func newTrial(t *testing.T, fault sdktest.HTTPFault) (sdktest.Trial, *index) {
	x := &index{docs: map[string]indexed{}}
	server := sdktest.Hostile(t, x, fault)
	config := map[string]string{"connection.url": server.URL, "batch.size": "4", "max.retries": "0"}
	return sdktest.Trial{
		Connector: opensearch.Sink(), Config: config, Records: keyed("t", 0, strings.Split("abcdefghi", "")...),
		Stored: func(r sdk.Record) bool { n, ok := x.get(r.Key.Value.(string)); return ok && n == r.Offset },
		Inject: func() {
			if server.Inject(); fault.Name == "timeout" {
				config["read.timeout.ms"] = "100"
			}
		},
		Heal: func() { server.Heal(); delete(config, "read.timeout.ms") },
	}, x
}

var busy = sdktest.Respond("circuit breaker", 429, `{"error":{"type":"circuit_breaking_exception"}}`)

func TestHostileServer(t *testing.T) {
	for _, fault := range append(sdktest.HTTPFaults(), busy,
		sdktest.Respond("login page", 200, "<html>"), sdktest.Respond("no items", 200, `{"errors":false,"items":[]}`),
		sdktest.Respond("empty items", 200, `{"errors":false,"items":[{},{},{},{}]}`), sdktest.Respond("bad request", 400, `{"error":{"type":"illegal_argument_exception"}}`),
	) {
		t.Run(fault.Name, func(t *testing.T) {
			trial, _ := newTrial(t, fault)
			trial.Run(t)
		})
	}
}

// One document of a bulk request fails. Only an error that the document causes may drop it.
func TestHostileItems(t *testing.T) {
	for item, malformed := range map[string]bool{
		itemError(400, "mapper_parsing_exception", "failed to parse field"):                          true,
		itemError(400, "strict_dynamic_mapping_exception", "mapping set to strict"):                  true,
		itemError(400, "illegal_argument_exception", "Document contains at least one immense term"):  true,
		itemError(400, "illegal_argument_exception", "no write index is defined for alias [t]"):      false,
		itemError(400, "illegal_argument_exception", "pipeline with id [p] does not exist"):          false,
		itemError(400, "index_closed_exception", "closed"):                                           false,
		itemError(400, "invalid_index_name_exception", "must not start with '_'"):                    false,
		itemError(400, "validation_exception", "this cluster currently has maximum shards open"):     false,
		itemError(403, "security_exception", "no permissions"):                                       false,
		itemError(404, "index_not_found_exception", "no such index"):                                 false,
		itemError(409, "version_conflict_engine_exception", "current version is higher"):             false,
		itemError(429, "cluster_block_exception", "disk usage exceeded flood-stage watermark"):       false,
		itemError(429, "rejected_execution_exception", "rejected execution"):                         false,
		itemError(503, "unavailable_shards_exception", "primary shard is not active Timeout: [1m],"): false,
	} {
		trial, x := newTrial(t, busy)
		trial.Inject = func() { x.setFail(func(n int64) string { return map[int64]string{4: item}[n] }) }
		if trial.Heal = func() { x.setFail(nil) }; malformed {
			trial.Unwritable = []int64{4}
		}
		if err := trial.Check(t); err != nil {
			t.Errorf("%s: %v", item, err)
		}
	}
}

// A long ID, a binary ID and a document above http.max_content_length fail only their own records.
func TestLimits(t *testing.T) {
	trial, x := newTrial(t, busy)
	x.bytesMax = 1000
	trial.Records[4].Key.Value, trial.Records[5].Key.Value = strings.Repeat("k", 513), "\xff"
	trial.Records[7].Value.Value.(map[string]any)["text"] = strings.Repeat("x", 1000)
	trial.Unwritable = []int64{4, 5, 7}
	trial.Run(t)
}

// After a conflict or a retry, each document has the value of its last record.
func TestOrderOfRepeatedActions(t *testing.T) {
	x := &index{docs: map[string]indexed{"moved": {-1, 2}}}
	failures := 1
	x.fail = func(n int64) string {
		if n == 1 && failures > 0 {
			failures--
			return itemError(429, "rejected_execution_exception", "")
		}
		return ""
	}
	server := httptest.NewServer(x)
	defer server.Close()
	b := sdktest.New(t, opensearch.Sink(), map[string]string{"connection.url": server.URL})
	err := b.TryPut(keyed("t", 0, "moved", "retried", "moved", "retried"))
	moved, _ := x.get("moved")
	if retried, _ := x.get("retried"); err != nil || moved != 2 || retried != 3 || b.Retries() != 1 {
		t.Errorf("moved is %d and retried is %d after %d retries: %v", moved, retried, b.Retries(), err)
	}
}

// A conflict does not overwrite the document if the task has lost its partitions, or if the
// configuration forbids it.
func TestConflictWithoutOverwrite(t *testing.T) {
	x := &index{docs: map[string]indexed{"a": {-1, 9}}}
	server := httptest.NewServer(x)
	defer server.Close()
	for behavior, want := range map[string][2]int{"ignore": {1, 0}, "warn": {1, 0}, "fail": {0, 1}} {
		b := sdktest.New(t, opensearch.Sink(), map[string]string{"connection.url": server.URL, "behavior.on.version.conflict": behavior})
		if err := b.TryPut(keyed("t", 0, "a")); err != nil || [2]int{len(b.Skipped()), len(b.Rejected)} != want {
			t.Errorf("%s: skipped %v, rejected %v, %v", behavior, b.Skipped(), b.Rejected, err)
		}
	}
	config, _ := sdk.NewConfig(opensearch.Sink().Config, map[string]string{"connection.url": server.URL})
	errLost := errors.New("lost")
	task, _ := opensearch.Sink().OpenSink(t.Context(), &sdk.Task{Config: config, Logger: slog.New(slog.DiscardHandler), ConfirmAssignment: func(context.Context) error { return errLost }})
	defer task.Close()
	err := task.Put(t.Context(), keyed("t", 0, "a"))
	if n, _ := x.get("a"); !errors.Is(err, errLost) || n != -1 {
		t.Errorf("the document is %d: %v", n, err)
	}
}

// TestHostileRealServer checks a recreated topic, a closed index and a long ID with a real server.
func TestHostileRealServer(t *testing.T) {
	peer.Heavy(t)
	url := fmt.Sprintf("http://127.0.0.1:%d", sdktest.OpenSearch(t).Port)
	post := func(path string) {
		resp, err := http.Post(url+path, "application/json", nil)
		if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(path, resp, err)
		}
	}
	config := map[string]string{"connection.url": url, "max.retries": "0"}
	keys := strings.Split("abcdefghi", "")
	old := keyed("t", 100, keys...)
	for i := range old {
		old[i].Offset += 1000
	}
	if err := sdktest.New(t, opensearch.Sink(), config).TryPut(old); err != nil {
		t.Fatal(err)
	}
	keys[4] = strings.Repeat("k", 513)
	sdktest.Trial{
		Connector: opensearch.Sink(), Config: config, Records: keyed("t", 0, keys...), Unwritable: []int64{4},
		Stored: func(r sdk.Record) bool {
			return strings.Contains(get(t, fmt.Sprint(url, "/t/_doc/", r.Key.Value)), fmt.Sprintf(`{"n":%d}`, r.Offset))
		},
		Inject: func() { post("/t/_close") }, Heal: func() { post("/t/_open") },
	}.Run(t)
}
