package s3_test

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/s3"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// The sink replaces an object only with the same records.
func TestObjectOfOtherRecords(t *testing.T) {
	for name, c := range map[string]struct {
		size   int
		change func(r *sdk.Record)
	}{
		"recreated topic":           {1, func(r *sdk.Record) { r.Time = r.Time.Add(time.Hour) }},
		"topics routed to one name": {1, func(r *sdk.Record) { r.From.Topic = "other" }},
		"multipart upload":          {5 << 20, func(r *sdk.Record) { r.From.Topic = "other" }},
	} {
		t.Run(name, func(t *testing.T) {
			bucket := sdktest.Bucket(t, "lake")
			b := sdktest.New(t, s3.Sink(), lakeConfig(bucket.URL, "flush.size", "1", "s3.part.size", "5242880"))
			for range 2 {
				if err := b.TryPut(numbered(1, c.size)); err != nil {
					t.Fatal(err)
				}
			}
			before, other := bucket.Objects(), numbered(1, c.size+1)
			c.change(&other[0])
			if err := b.TryPut(other); err == nil || !strings.Contains(err.Error(), "holds other records") {
				t.Errorf("got the error %v", err)
			}
			if !maps.Equal(before, bucket.Objects()) {
				t.Error("the object was overwritten")
			}
		})
	}
}

// Two partitions that complete an object with the same name at the same time must not overwrite each other.
func TestConcurrentObjectsWithOneName(t *testing.T) {
	bucket := sdktest.Bucket(t, "lake")
	uploading, proceed := make(chan struct{}), make(chan struct{})
	var puts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && puts.Add(1) == 1 {
			close(uploading)
			<-proceed
		}
		bucket.ServeHTTP(w, r)
	}))
	defer server.Close()
	config, _ := sdk.NewConfig(s3.Sink().Config, lakeConfig(server.URL, "flush.size", "1"))
	task, err := s3.Sink().OpenSink(t.Context(), &sdk.Task{Config: config, Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	first := make(chan error, 1)
	go func() { first <- task.Put(t.Context(), numbered(1, 1)) }()
	<-uploading
	other := numbered(1, 2)
	other[0].From.Topic = "other"
	err = task.Put(t.Context(), other)
	close(proceed)
	if failed := <-first; failed != nil || err == nil || !strings.Contains(err.Error(), "holds other records") {
		t.Errorf("got the errors %v and %v", failed, err)
	}
}

// A task that has lost its partition does not replace the new owner's object with a shorter object.
func TestObjectOfNewOwner(t *testing.T) {
	bucket, errLost := sdktest.Bucket(t, "lake"), errors.New("lost")
	config, _ := sdk.NewConfig(s3.Sink().Config, lakeConfig(bucket.URL))
	task, err := s3.Sink().OpenSink(t.Context(), &sdk.Task{Config: config, Now: time.Now, ConfirmAssignment: func(context.Context) error { return errLost }})
	if err != nil {
		t.Fatal(err)
	}
	if err := task.Put(t.Context(), numbered(3, 1)); !errors.Is(err, errLost) || len(bucket.Objects()) > 0 {
		t.Errorf("%d objects, %v", len(bucket.Objects()), err)
	}
}
