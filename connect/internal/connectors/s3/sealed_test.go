package s3_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/s3"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// The server answers no upload until it has received all of them.
func TestObjectsOfOnePartitionShareRoundTrips(t *testing.T) {
	const objects = 8
	bucket, all := sdktest.Bucket(t, "lake"), make(chan struct{})
	var puts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			if puts.Add(1) == objects {
				close(all)
			}
			select {
			case <-all:
			case <-t.Context().Done():
			}
		}
		bucket.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	heartbeats := 0
	given := conntest.Task(s3.Sink(), lakeConfig(server.URL))
	given.ConfirmAssignment = func(context.Context) error {
		heartbeats++
		return nil
	}
	task, err := s3.Sink().OpenSink(t.Context(), given)
	conntest.Check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // only ends a test that hangs
	defer cancel()
	conntest.Check(t, task.Put(ctx, numbered(3*objects, 1)))
	if heartbeats != 1 || len(bucket.Objects()) != objects {
		t.Errorf("%d heartbeats for %d objects", heartbeats, len(bucket.Objects()))
	}
}

func TestOffsetWaitsForEarlierObject(t *testing.T) {
	bucket := sdktest.Bucket(t, "lake")
	var healed atomic.Bool
	var puts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "03.json") && !healed.Load() {
			w.WriteHeader(http.StatusConflict)
			return
		}
		if r.Method == http.MethodPut {
			puts.Add(1)
		}
		bucket.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	task, records := conntest.OpenSink(t, s3.Sink(), lakeConfig(server.URL)), numbered(10, 1)
	err := task.Put(t.Context(), records)
	offsets, flushErr := task.Flush(t.Context())
	if !sdk.IsRetriable(err) || flushErr == nil || len(bucket.Objects()) != 2 {
		t.Fatalf("%d objects and the offsets %v after %v", len(bucket.Objects()), offsets, err)
	}
	healed.Store(true)
	conntest.Check(t, task.Put(t.Context(), records[sdk.Written(err):]))
	offsets, err = task.Flush(t.Context())
	if err != nil || offsets[records[0].From] != 9 || puts.Load() != 3 || len(bucket.Objects()) != 3 {
		t.Errorf("%d uploads of %d objects, the offsets %v, %v", puts.Load(), len(bucket.Objects()), offsets, err)
	}
}
