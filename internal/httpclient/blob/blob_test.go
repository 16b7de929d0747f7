package blob

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serve returns both clients for one server. Without a secret, they use the default credentials.
func serve(t *testing.T, secret string, h http.HandlerFunc) map[string]Service {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	c := NewClient(true)
	a, err := c.Azure(t.Context(), AzureOptions{Container: "c", Endpoint: server.URL, SAS: Secret{"SETTING", secret}, Flat: true})
	must(t, err)
	g, err := c.Google(t.Context(), GoogleOptions{Bucket: "b", Endpoint: server.URL, Token: Secret{"SETTING", secret}})
	must(t, err)
	return map[string]Service{"azure": a, "google": g}
}

// expectErrors runs each operation of a store. want is nil for a temporary error.
func expectErrors(t *testing.T, b Bucket, want error, text string) {
	t.Helper()
	s := NewStore(b, Location{})
	_, read := s.Get(t.Context(), "a", 0, object.ToEnd)
	_, listed := s.List(t.Context(), "", "", 1)
	for _, err := range []error{read, listed, s.Put(t.Context(), "a", []byte("x")), s.Delete(t.Context(), "a")} {
		matches := errors.Is(err, want) || want == nil && !Permanent(err) && !errors.Is(err, object.ErrNotFound)
		if err == nil || !matches || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "planted") {
			t.Errorf("%T: got %v, want %v and %q", b, err, want, text)
		}
	}
}

func TestServiceErrors(t *testing.T) {
	for _, c := range []struct {
		service string
		status  int
		code    string
		want    error
		text    string
	}{
		{"azure", 503, "ServerBusy", nil, "ServerBusy"},
		{"azure", 400, "Md5Mismatch", nil, "Md5Mismatch"},
		{"azure", 400, "InvalidBlockList", ErrRejected, "InvalidBlockList"},
		{"azure", 403, "AuthenticationFailed", object.ErrCredentials, "check SETTING"},
		{"azure", 403, "AuthorizationPermissionMismatch", object.ErrDenied, "SETTING needs"},
		{"azure", 404, "ContainerNotFound", object.ErrNoBucket, "create it"},
		{"azure", 409, "BlobImmutableDueToPolicy", object.ErrDenied, "retention"},
		{"google", 503, "backendError", nil, "503"},
		{"google", 403, "rateLimitExceeded", nil, "403"},
		{"google", 401, "authError", object.ErrCredentials, "check SETTING"},
		{"google", 403, "forbidden", object.ErrDenied, "roles/storage.objectUser"},
		{"google", 404, "notFound", object.ErrNoBucket, "create it"},
		{"google", 403, "retentionPolicyNotMet", object.ErrDenied, "retention"},
	} {
		services := serve(t, "sig=planted", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Ms-Error-Code", c.code)
			w.WriteHeader(c.status)
			fmt.Fprintf(w, `{"error": {"message": "sig=planted", "errors": [{"reason": %q}]}}`, c.code)
		})
		expectErrors(t, services[c.service], c.want, c.text)
	}
}

// A proxy can neither confirm a write nor make an object look lost.
func TestProxyResponsesAreTemporary(t *testing.T) {
	for _, status := range []int{0, 200, 201, 302, 307, 308, 403, 404, 502} {
		for _, b := range serve(t, "sig=planted", func(w http.ResponseWriter, r *http.Request) {
			if status == 0 {
				panic(http.ErrAbortHandler)
			}
			w.Header().Set("Location", r.URL.String())
			w.WriteHeader(status)
			fmt.Fprint(w, "<html>", r.URL)
		}) {
			expectErrors(t, b, nil, "127.0.0.1")
		}
	}
}

func TestStalledResponseIsCanceled(t *testing.T) {
	for _, name := range []string{"azure", "google"} {
		ctx, cancel := context.WithCancel(t.Context())
		services := serve(t, "sig=1", func(_ http.ResponseWriter, r *http.Request) {
			cancel()
			<-r.Context().Done()
		})
		if _, err := services[name].Page(ctx, Query{}); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestRejectedTokenIsRenewed(t *testing.T) {
	tokens, revoked := fakeidentity.Start(t), ""
	fakeidentity.Setenv(t, tokens.Env()...)
	services := serve(t, "", func(w http.ResponseWriter, r *http.Request) {
		if token := r.Header.Get("Authorization"); revoked == "" || token == revoked {
			revoked = token
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	must(t, services["google"].Delete(t.Context(), "a"))
}

func TestAzureKeys(t *testing.T) {
	for key, valid := range map[string]bool{"a/ž +..b": true, "a/../../b": false, `a\b`: false, "a\n": false, strings.Repeat("a/", 70): false} {
		if err := new(azure).CheckKey(key); (err == nil) != valid {
			t.Errorf("%q: got %v", key, err)
		}
	}
}

func TestForeignBlocksAreDiscarded(t *testing.T) {
	for exists, want := range map[bool]string{false: "PUT block;PUT *;DELETE 1;PUT block;", true: "PUT block;PUT *;"} {
		var requests string
		foreign := true
		upload, err := serve(t, "sig=1", func(w http.ResponseWriter, r *http.Request) {
			requests += r.Method + " " + r.URL.Query().Get("comp") + r.Header.Get("If-None-Match") + r.Header.Get("If-Match") + ";"
			w.Header().Set("X-Ms-Request-Id", "1")
			w.Header().Set("ETag", "1")
			switch block := r.URL.Query().Has("blockid"); {
			case block && foreign:
				w.Header().Set("X-Ms-Error-Code", "InvalidBlobOrBlock")
				w.WriteHeader(http.StatusBadRequest)
			case exists:
				w.Header().Set("X-Ms-Error-Code", "BlobAlreadyExists")
				w.WriteHeader(http.StatusConflict)
			default:
				foreign = false
			}
		})["azure"].Begin(t.Context(), "a", "")
		must(t, err)
		_, err = upload.Add(t.Context(), []byte("x"))
		if requests != want || (err != nil) != exists {
			t.Errorf("the blob exists: %t; got the requests %s and %v", exists, requests, err)
		}
	}
}

func TestAzureSignsConditions(t *testing.T) {
	req := httptest.NewRequest(http.MethodPut, "/c/a", nil)
	req.Header = http.Header{"If-Match": {"1"}, "If-None-Match": {"*"}}
	got := stringToSign("account", req)
	if got != "PUT\n\n\n\n\n\n\n\n1\n*\n\n\n/account/c/a" {
		t.Errorf("got %q", got)
	}
}

func TestHierarchicalNamespaceIsRejected(t *testing.T) {
	s := NewStore(serve(t, "sig=1", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Ms-Request-Id", "1")
		w.Header().Set("X-Ms-Resource-Type", "file")
		fmt.Fprint(w, "<EnumerationResults><Blobs><Blob><Name>a</Name><Properties><ResourceType>directory</ResourceType></Properties></Blob></Blobs></EnumerationResults>")
	})["azure"], Location{})
	_, read := s.Get(t.Context(), "a", 0, object.ToEnd)
	_, listed := s.List(t.Context(), "", "", 1)
	if !errors.Is(read, errHierarchical) || !errors.Is(listed, errHierarchical) {
		t.Errorf("got %v and %v", read, listed)
	}
}

// The server has an older version of the API, and every other page is empty.
func TestListingWithoutStartFrom(t *testing.T) {
	s := NewStore(serve(t, "sig=1", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Ms-Request-Id", "1")
		if r.Header.Get("X-Ms-Version") > "2025" {
			w.Header().Set("X-Ms-Error-Code", "InvalidHeaderValue")
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		n, _ := strconv.Atoi(r.FormValue("marker")) // the first page has none
		blobs := strings.Repeat(fmt.Sprintf("<Blob><Name>%d</Name></Blob>", n), n%2)
		fmt.Fprintf(w, "\ufeff<EnumerationResults><Blobs>%s</Blobs><NextMarker>%d</NextMarker></EnumerationResults>", blobs, n+1)
	})["azure"], Location{})
	if got, err := s.List(t.Context(), "", "3", 2); fmt.Sprint(got) != "[{5 0} {7 0}]" {
		t.Errorf("got %v and %v", got, err)
	}
}

// The server keeps at most one new unit of each request, and every other response is lost.
func TestResumableUploadWithPartialWrites(t *testing.T) {
	var stored []byte
	requests := 0
	upload, err := serve(t, "sig=1", func(w http.ResponseWriter, r *http.Request) {
		var first, last, total int
		if n, _ := fmt.Sscanf(r.Header.Get("Content-Range"), "bytes %d-%d/%d", &first, &last, &total); n == 0 {
			w.Header().Set("Location", "/?upload_id=1")
			return
		}
		data, _ := io.ReadAll(r.Body) // the test compares the bytes
		data = data[len(stored)-first:]
		stored = append(stored, data[:min(len(data), googleChunkBytes)]...)
		requests++
		switch {
		case requests%2 == 1:
			w.WriteHeader(http.StatusBadGateway)
		case len(stored) == total:
			fmt.Fprintf(w, `{"name": "a", "crc32c": %q}`, checksum(0).add(stored))
		default:
			w.Header().Set("Range", fmt.Sprint("bytes=0-", len(stored)-1))
			w.WriteHeader(http.StatusPermanentRedirect)
		}
	})["google"].Begin(t.Context(), "a", "")
	must(t, err)
	data := make([]byte, 8*googleChunkBytes)
	rand.Read(data)
	rest := data
	for range 3 {
		n, _ := upload.Add(t.Context(), rest) // a failed call consumes nothing
		rest = rest[n:]
	}
	for err = errIncomplete; err != nil && requests < 20; {
		err = upload.Complete(t.Context(), rest)
	}
	if err != nil || len(rest) == len(data) || !bytes.Equal(stored, data) {
		t.Errorf("stored %d of %d bytes: %v", len(stored), len(data), err)
	}
}

func TestExpiryOfSASIsMonitored(t *testing.T) {
	for renewed, want := range map[bool]int{false: 2, true: 0} {
		ctx, monitor := identity.WithMonitor(t.Context(), slog.New(slog.DiscardHandler))
		ctx, release := identity.WithOwner(ctx, "store")
		_, err := NewClient(false).Azure(ctx, AzureOptions{Account: "a", Container: "c", SAS: Secret{Value: "se=2099-01-01&sig=1"}, Renewed: renewed})
		must(t, err)
		metrics := make(chan prometheus.Metric, 2)
		monitor.Collect(metrics)
		release()
		if len(metrics) != want {
			t.Errorf("renewed=%t: got %d metrics, want %d", renewed, len(metrics), want)
		}
	}
}
