package s3store

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/base/integrity"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
)

func TestOutageOfSTSIsTemporary(t *testing.T) {
	sts := fakeidentity.Start(t)
	fakeidentity.Setenv(t, append(sts.Env(), sts.AWSEnv()...)...)
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	s := serve(t, func(http.ResponseWriter, *http.Request) {})
	for status, permanent := range map[int]bool{503: false, 400: true} {
		sts.Fail(status)
		if err := s.Delete(t.Context(), "a"); err == nil || errors.Is(err, object.ErrCredentials) != permanent {
			t.Errorf("status %d: got %v", status, err)
		}
	}
}

// inMemory is a transport that opens no connection.
type inMemory http.HandlerFunc

func (h inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	resp := w.Result()
	resp.Request = r
	return resp, nil
}

func TestUploadIsSignedAgainAfterRedirect(t *testing.T) {
	isolate(t)
	t.Setenv("AWS_USE_FIPS_ENDPOINT", "true")
	t.Setenv("AWS_USE_DUALSTACK_ENDPOINT", "true")
	c, err := newClient(t.Context(), Options{Bucket: "logs"})
	if err != nil {
		t.Fatal(err)
	}
	var seen, signatures []string
	c.http.Transport = inMemory(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // compared below
		seen = append(seen, r.URL.Host, string(body))
		signatures = append(signatures, r.Header.Get("Authorization"))
		w.Header().Set("ETag", "1")
		if len(signatures) == 1 {
			http.Redirect(w, r, "https://logs.s3-other.amazonaws.com/a", http.StatusTemporaryRedirect)
		}
	})
	err = c.Put(t.Context(), "a", "", []byte("x"))
	const want = "logs.s3-fips.dualstack.us-east-1.amazonaws.com x logs.s3-other.amazonaws.com x"
	if err != nil || strings.Join(seen, " ") != want || signatures[1] == "" || signatures[0] == signatures[1] {
		t.Errorf("got %v and %v", seen, err)
	}
}

func TestUploadHeaders(t *testing.T) {
	isolate(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got := r.Header.Get("Content-MD5") + r.Header.Get("X-Amz-Server-Side-Encryption") + r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
		if got != map[string]string{http.MethodPut: "1B2M2Y8AsgTpgAmY7PhCfg==aws:kmsalias/a"}[r.Method] {
			t.Errorf("%s has the headers %q", r.Method, got)
		}
		w.Header().Set("ETag", "1")
	}))
	defer server.Close()
	s, err := Open(t.Context(), Options{Bucket: "logs", Endpoint: server.URL, KMSKeyID: "alias/a"})
	if err == nil {
		err = errors.Join(s.Put(t.Context(), "a"), s.Delete(t.Context(), "a"))
	}
	if err != nil {
		t.Error(err)
	}
}

func TestUploadThatReadersVerifyHasNoHashes(t *testing.T) {
	isolate(t)
	var hashes []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hashes = append(hashes, r.Header.Get("X-Amz-Content-Sha256")+r.Header.Get("Content-MD5"))
		if strings.HasSuffix(r.URL.Path, "locked") && r.Header.Get("Content-MD5") == "" {
			fail(w, http.StatusBadRequest, "InvalidRequest", "<Message>Content-MD5 is required</Message>")
		}
		w.Header().Set("ETag", "1")
	}))
	defer server.Close()
	s, err := Open(t.Context(), Options{Bucket: "logs", Endpoint: server.URL})
	if err == nil {
		ctx := integrity.ByReader(t.Context())
		err = errors.Join(s.Put(ctx, "a"), s.Put(ctx, "locked"))
	}
	const want = "UNSIGNED-PAYLOAD UNSIGNED-PAYLOAD UNSIGNED-PAYLOAD1B2M2Y8AsgTpgAmY7PhCfg=="
	if err != nil || strings.Join(hashes, " ") != want {
		t.Errorf("got %v and the hashes %q", err, hashes)
	}
}

func TestDeniedUploadIsRepeatedOnce(t *testing.T) {
	isolate(t)
	for _, denials := range []int32{1, 2} {
		var requests atomic.Int32
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("ETag", "1")
			if requests.Add(1) <= denials {
				fail(w, http.StatusForbidden, "AccessDenied", "")
			}
		})
		err := s.Put(t.Context(), "a", []byte("x"))
		if denied := errors.Is(err, object.ErrDenied); denied != (denials == 2) || !denied && err != nil || requests.Load() != 2 {
			t.Errorf("%d denials: got %v after %d requests", denials, err, requests.Load())
		}
	}
}
