package schema

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/serde"
)

// The registry first closes a connection, then reports that it is starting, and then has only schema 1.
func TestDecoderWaitsForARestartingRegistry(t *testing.T) {
	var requests atomic.Int32
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch n := requests.Add(1); {
		case n == 1:
			panic(http.ErrAbortHandler)
		case n == 2, r.URL.Path == "/schemas/ids/3":
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path == "/schemas/ids/1":
			_, _ = fmt.Fprint(w, `{"schema":"\"string\""}`)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer registry.Close()
	app := clikit.New(nil, io.Discard, io.Discard, func(string) string { return "" })
	app.Timeout = time.Minute
	stop := make(chan struct{})
	decode, err := NewDecoder(app, registry.URL, stop)
	if err != nil {
		t.Fatal(err)
	}
	withSchema := func(id byte) *kgo.Record { return &kgo.Record{Value: []byte{0, 0, 0, 0, id, 2, 'a'}} }
	r := withSchema(1)
	if err := decode(r); err != nil || string(r.Value) != `"a"` {
		t.Errorf("after the restart: %q, %v", r.Value, err)
	}
	if err := decode(withSchema(2)); err == nil || requests.Load() != 4 {
		t.Errorf("a missing schema: %v after %d requests", err, requests.Load())
	}
	app.Timeout = time.Millisecond
	if failure, ok := errors.AsType[*serde.Error](decode(withSchema(3))); !ok || failure.Status != http.StatusServiceUnavailable {
		t.Errorf("a lasting outage: %v", failure)
	}
	app.Timeout = 10 * time.Second
	close(stop)
	requests.Store(100)
	err = decode(withSchema(3))
	if err == nil || requests.Load() != 101 {
		t.Errorf("an outage after an interrupt: %v after %d requests", err, requests.Load()-100)
	}
}
