package http_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	httpconnect "github.com/moldau/moldau/connect/internal/connectors/http"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

const items = 1000

// shop starts a server that returns items in the pagination styles of common APIs. Groups of three
// items share a timestamp.
func shop(t *testing.T) string {
	item := func(n int) map[string]any { return map[string]any{"id": n, "at": n / 3, "name": fmt.Sprint("ž", n)} }
	from := func(first, count int) (out []any) {
		for n := first; n < min(first+count, items); n++ {
			out = append(out, item(n))
		}
		return out
	}
	number := func(r *http.Request, name string) int {
		n, _ := strconv.Atoi(r.URL.Query().Get(name)) // 0 in the first request
		return n
	}
	write := func(w http.ResponseWriter, value any) {
		if err := json.NewEncoder(w).Encode(value); err != nil {
			t.Error(err)
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/newer", func(w http.ResponseWriter, r *http.Request) { write(w, from(number(r, "after")+1, 7)) })
	mux.HandleFunc("/since", func(w http.ResponseWriter, r *http.Request) {
		write(w, map[string]any{"data": from(number(r, "at")*3, 7)})
	})
	mux.HandleFunc("/all", func(w http.ResponseWriter, r *http.Request) { write(w, from(0, items)) })
	mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		page := number(r, "cursor")
		out := map[string]any{"items": from(page*10, 10)}
		if page*10+10 < items {
			out["next"] = fmt.Sprint(page + 1)
		}
		write(w, out)
	})
	mux.HandleFunc("/link", func(w http.ResponseWriter, r *http.Request) {
		page := number(r, "page")
		if page*10+10 < items {
			w.Header().Set("Link", fmt.Sprintf(`</link?page=%d>; rel="prev", </link?page=%d>; rel="next"`, page-1, page+1))
		}
		write(w, from(page*10, 10))
	})
	mux.HandleFunc("/away", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Link", `<http://other.invalid/x>; rel="next"`)
		write(w, from(0, 1))
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

// TestSource checks that each record arrives once and in order across a hundred crashes, for every
// pagination style.
func TestSource(t *testing.T) {
	for path, config := range map[string]map[string]string{
		"/newer":                 {"http.request.params": "after=${offset.id}", "http.offset.initial": "id=-1", "http.response.record.offset.pointer": "id=/id"},
		"/since?at=${offset.at}": {"http.response.list.pointer": "/data", "http.response.record.offset.pointer": "at=/at"},
		"/all":                   {"http.response.record.offset.pointer": "id=/id"},
		"/token":                 {"http.request.params": "cursor=${offset.next}", "http.response.list.pointer": "/items", "http.response.next.pointer": "/next"},
		"/link":                  {"http.response.next.pointer": "Link"},
	} {
		t.Run(strings.Trim(path[:4], "/"), func(t *testing.T) {
			config["http.request.url"], config["kafka.topic"], config["http.response.record.key.pointer"] = shop(t)+path, "t", "/id"
			b := sdktest.New(t, httpconnect.Source(), config)
			b.Keep = 10
			all := b.KillSource(100, 1, func(all []sdk.Record) bool { return len(all) >= items })
			for i, r := range all {
				if r.Key.Value != int64(i) || r.Value.Value.(map[string]any)["name"] != fmt.Sprint("ž", i) {
					t.Fatalf("record %d is %v", i, r.Value.Value)
				}
			}
		})
	}
}

// TestSourceStaysOnServer checks that the next page is not requested if it is on another server.
func TestSourceStaysOnServer(t *testing.T) {
	b := sdktest.New(t, httpconnect.Source(), map[string]string{"http.request.url": shop(t) + "/away", "kafka.topic": "t", "http.response.next.pointer": "Link"})
	task := b.Open()
	defer task.Close()
	if _, err := task.Task.Poll(t.Context()); err == nil {
		t.Error("a page of another server was taken for the next one")
	}
}

// TestFreeMarker checks that a FreeMarker expression, as in the castorm connector's templates, is
// rejected instead of being read as an empty cursor.
func TestFreeMarker(t *testing.T) {
	config, _ := sdk.NewConfig(httpconnect.Source().Config, map[string]string{"http.request.url": "http://127.0.0.1", "kafka.topic": "t", "http.request.params": "after=${offset.id?number}"})
	if wrong := httpconnect.Source().Check(t.Context(), config); len(wrong) != 1 || wrong[0].Key != "http.request.params" || !strings.Contains(wrong[0].Text, "use ${offset.id}") {
		t.Errorf("got problems %v", wrong)
	}
}
