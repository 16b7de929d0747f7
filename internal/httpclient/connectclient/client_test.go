package connectclient

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
)

// instantClock advances only when a caller sleeps.
type instantClock struct {
	clock.Clock
	now clock.Mono
}

func (c *instantClock) Mono() clock.Mono { return c.now }

func (c *instantClock) Sleep(d time.Duration, _ <-chan struct{}) bool {
	c.now = c.now.Add(d)
	return true
}

func TestConflicts(t *testing.T) {
	const rebalance, exists = "Cannot complete request momentarily", "Connector a already exists"
	for _, c := range []struct {
		conflicts []string // the responses before the request succeeds
		want      string
	}{
		{[]string{rebalance, rebalance}, "<nil>"},
		{[]string{rebalance, rebalance, rebalance}, rebalance},
		{[]string{rebalance, exists}, exists},
	} {
		left := c.conflicts
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if len(left) == 0 {
				fmt.Fprint(w, "{}")
				return
			}
			w.WriteHeader(http.StatusConflict)
			fmt.Fprintf(w, `{"error_code":409,"message":%q}`, left[0])
			left = left[1:]
		}))
		client := New(jsonapi.Endpoint{URL: server.URL, HTTP: server.Client()}, &instantClock{}, 2*retryInterval)
		_, err := client.Create(t.Context(), "a", "RUNNING", nil)
		server.Close()
		if fmt.Sprint(err) != c.want || AlreadyExists(err) != (c.want == exists) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
