package fakegcs

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

// Run tests a client. request must send one request for an object to the endpoint, with the
// credentials in the environment.
func Run(t *testing.T, request func(endpoint string) error) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_SESSION_TOKEN", "session")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	serve := func(h http.HandlerFunc) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return server.URL
	}
	strict := serve(func(w http.ResponseWriter, r *http.Request) {
		checkRequest(t, r)
		w.Header().Set("ETag", `"1"`)
	})
	if err := request(strict); err != nil {
		t.Error(err)
	}
	other := serve(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization")+r.Header.Get("X-Amz-Security-Token") != "" {
			t.Error("the credentials followed a redirect to another server")
		}
		w.WriteHeader(http.StatusForbidden)
	})
	if request(serve(http.RedirectHandler(other, http.StatusTemporaryRedirect).ServeHTTP)) == nil {
		t.Error("a denied request succeeded")
	}
	var hops atomic.Int32
	loop := serve(func(w http.ResponseWriter, r *http.Request) {
		if hops.Add(1) < 100 {
			http.Redirect(w, r, r.URL.RequestURI(), http.StatusTemporaryRedirect)
		}
	})
	if err := request(loop); err == nil || hops.Load() >= 100 {
		t.Errorf("a redirect loop ended after %d requests with error %v", hops.Load(), err)
	}
}

func checkRequest(t *testing.T, r *http.Request) {
	if strings.Contains(r.Header.Get("Authorization"), "accept-encoding") {
		t.Error("the signature covers Accept-Encoding, which Google's front end rewrites")
	}
	if r.URL.Query().Has("x-id") {
		t.Error("the request has the parameter x-id")
	}
	if r.Header.Get("X-Amz-Trailer")+r.Header.Get("X-Amz-Checksum-Crc32") != "" {
		t.Error("the request has a CRC checksum")
	}
}
