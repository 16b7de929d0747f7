package http_test

import (
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	httpconnect "github.com/moldau/moldau/connect/internal/connectors/http"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
)

// exchange is a request to an API that returns one letter after a cursor.
type exchange struct {
	after    int  // the cursor
	number   int  // counts the requests from 0
	repeated bool // the API has received a later cursor
	status   int
	views    int // a field of the record
}

// TestSourceWithoutRestore reads healthy APIs that do not return the same response twice.
func TestSourceWithoutRestore(t *testing.T) {
	const letters = "abcdef"
	dequeue := func(e *exchange) { e.after = e.number }
	reject := func(status int, from int) func(*exchange) {
		return func(e *exchange) {
			if e.repeated && e.after >= from {
				e.status = status
			}
		}
	}
	for name, test := range map[string]struct {
		config map[string]string
		serve  func(*exchange)
		want   string
	}{
		"queue with POST":       {map[string]string{"http.request.method": "POST"}, dequeue, letters},
		"queue without cursors": {map[string]string{"http.request.params": "limit=1"}, dequeue, letters},
		"changing records":      {nil, func(e *exchange) { e.views = e.number }, letters},
		"expired cursors":       {nil, reject(http.StatusGone, 1), letters},
		"expired signatures":    {nil, reject(http.StatusForbidden, 0), letters},
		"failing cursors":       {nil, reject(http.StatusServiceUnavailable, 0), letters},
	} {
		t.Run(name, func(t *testing.T) {
			var mu sync.Mutex
			var requests, newest int
			config := map[string]string{
				"kafka.topic": "t", "http.request.params": "after=${offset.n}", "http.timer.interval.millis": "1",
				"http.response.record.pointer": "/letter", "http.response.record.offset.pointer": "n=/n",
			}
			maps.Copy(config, test.config)
			config["http.request.url"] = fakes.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				after, _ := strconv.Atoi(r.FormValue("after")) // 0 in the first request
				e := exchange{after: after, number: requests, repeated: after < newest, status: http.StatusOK}
				requests, newest = requests+1, max(newest, after)
				test.serve(&e)
				page := []fakes.Object{}
				if e.after < len(letters) {
					page = append(page, fakes.Object{"n": e.after + 1, "letter": letters[e.after : e.after+1], "views": e.views})
				}
				fakes.Respond(w, e.status, page)
			}))
			b := sdktest.New(t, httpconnect.Source(), config)
			s := b.Open()
			defer s.Close()
			var got strings.Builder
			for range 4 * len(letters) {
				records, err := conntest.Poll(s)
				if err != nil && !sdk.IsRetriable(err) {
					t.Fatal(err)
				}
				for _, r := range records {
					if r.Topic != "" {
						got.WriteString(r.Value.Value.(string))
					}
				}
			}
			if got.String() != test.want || len(b.Problems()) > 0 {
				t.Errorf("got %q and the problems %v, want %q", got.String(), b.Problems(), test.want)
			}
		})
	}
}
