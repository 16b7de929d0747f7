package s3store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/objecttest"
)

// isolate gives the SDK credentials, and keeps it from looking for others.
func isolate(t *testing.T) {
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_SESSION_TOKEN": "", "AWS_REGION": "", "AWS_PROFILE": "",
		"AWS_ENDPOINT_URL": "", "AWS_ENDPOINT_URL_S3": "",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv(name, value)
	}
}

func serve(t *testing.T, h http.HandlerFunc) *Store {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	s, err := Open(t.Context(), Options{Bucket: "bucket", Prefix: "p", Endpoint: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func fail(w http.ResponseWriter, status int, code, rest string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code>%s</Error>", code, rest)
}

// awkwardServer combines permitted behaviors of several servers. It rejects a signed
// Accept-Encoding, reports the deletion of a missing object, requires Content-MD5, and makes every
// other page of a listing empty.
func awkwardServer() http.HandlerFunc {
	var mu sync.Mutex
	objects := map[string][]byte{"p/folder/": nil, "p2/other": nil}
	return func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		key := strings.TrimPrefix(r.URL.Path, "/bucket/")
		data, exists := objects[key]
		sent, _ := io.ReadAll(r.Body) // the contract test compares the bytes
		w.Header().Set("ETag", `"tag"`)
		switch {
		case strings.Contains(r.Header.Get("Authorization"), "accept-encoding"):
			fail(w, http.StatusForbidden, "SignatureDoesNotMatch", "")
		case r.URL.Query().Has("list-type"):
			listPage(w, r, objects)
		case r.Method == http.MethodPut && r.Header.Get("Content-MD5") == "":
			fail(w, http.StatusBadRequest, "InvalidRequest", "<Message>Content-MD5 OR x-amz-checksum- HTTP header is required</Message>")
		case r.Method == http.MethodPut:
			objects[key] = sent
		case !exists:
			fail(w, http.StatusNotFound, "NoSuchKey", "")
		case r.Method == http.MethodDelete:
			delete(objects, key)
		default:
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
		}
	}
}

func listPage(w http.ResponseWriter, r *http.Request, objects map[string][]byte) {
	query := r.URL.Query()
	after, ready := strings.CutPrefix(query.Get("continuation-token"), "ready ")
	after, next := max(after, query.Get("start-after")), ""
	fmt.Fprint(w, "<ListBucketResult>")
	if !ready {
		next = "ready " + after
	}
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		if next == "" && key > after && strings.HasPrefix(key, query.Get("prefix")) {
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", key, len(objects[key]))
			next = key
		}
	}
	fmt.Fprintf(w, "<IsTruncated>%t</IsTruncated><NextContinuationToken>%s</NextContinuationToken></ListBucketResult>", next != "", next)
}

func TestContract(t *testing.T) {
	isolate(t)
	objecttest.Run(t, func(t *testing.T) object.Store { return serve(t, awkwardServer()) })
}

func TestErrors(t *testing.T) {
	isolate(t)
	for _, c := range []struct {
		status     int
		code, rest string
		want       error // nil for a temporary error
		text       string
	}{
		{503, "SlowDown", "", nil, "SlowDown"},
		{500, "InternalError", "", nil, "InternalError"},
		{400, "RequestTimeout", "", nil, "RequestTimeout"},
		{404, "", "", nil, "404"},
		{403, "", "", nil, "403"},
		{200, "", "", nil, "not from an S3 server"},
		{404, "NoSuchBucket", "", object.ErrNoBucket, "create it"},
		{400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>", object.ErrNoBucket, "region=eu-west-1"},
		{403, "AccessDenied", "", object.ErrDenied, "grant s3:"},
		{403, "AccessDenied", "<Message>not authorized to perform: kms:Decrypt</Message>", object.ErrDenied, "grant kms:"},
		{400, "ExpiredToken", "<Token-0>planted</Token-0>", object.ErrCredentials, "expired"},
		{403, "RequestTimeTooSkewed", "", object.ErrCredentials, "clock"},
		{401, "Unauthorized", "", object.ErrCredentials, "AWS_ACCESS_KEY_ID"},
		{403, "RetentionPolicyNotMet", "", object.ErrDenied, "retention policy"},
		{400, "KMS.DisabledException", "", object.ErrDenied, "enable the KMS key"},
		{400, "KMS.ThrottlingException", "", nil, "Throttling"},
	} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) { fail(w, c.status, c.code, c.rest) })
		_, read := s.Get(t.Context(), "a", 0, object.ToEnd)
		_, listed := s.List(t.Context(), "", "", 1)
		for _, err := range []error{read, listed, s.Put(t.Context(), "a", []byte("x"))} {
			permanent := object.Misconfigured(err) || errors.Is(err, object.ErrNotFound)
			if err == nil || !strings.Contains(err.Error(), c.text) || strings.Contains(err.Error(), "planted") ||
				c.want == nil && permanent || c.want != nil && !errors.Is(err, c.want) {
				t.Errorf("%d %s: got %v, want %v and %q", c.status, c.code, err, c.want, c.text)
			}
		}
	}
}

func TestWrongRangeIsAnError(t *testing.T) {
	isolate(t)
	for _, contentRange := range []string{"", "bytes 0-3/10", "bytes 2-3/10", "bytes 2-9/10", "nonsense"} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("ETag", `"tag"`)
			if contentRange != "" {
				w.Header().Set("Content-Range", contentRange)
				w.WriteHeader(http.StatusPartialContent)
			}
			fmt.Fprint(w, "012345")
		})
		if data, err := s.Get(t.Context(), "a", 2, 4); err == nil {
			t.Errorf("Content-Range %q: got %q, want an error", contentRange, data)
		}
	}
}

func TestReplacedCredentialsAreUsed(t *testing.T) {
	isolate(t)
	file := filepath.Join(t.TempDir(), "credentials")
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	save := func(token string) {
		if err := os.WriteFile(file, []byte("[default]\naws_access_key_id=key\naws_secret_access_key=secret\naws_session_token="+token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	save("old")
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Security-Token") != "new" {
			fail(w, http.StatusBadRequest, "ExpiredToken", "")
		}
	})
	if err := s.Delete(t.Context(), "a"); !errors.Is(err, object.ErrCredentials) {
		t.Errorf("got %v, want ErrCredentials", err)
	}
	save("new")
	if err := s.Delete(t.Context(), "a"); err != nil {
		t.Error(err)
	}
}

// TestEndpoints only resolves addresses. It sends no request.
func TestEndpoints(t *testing.T) {
	isolate(t)
	for want, o := range map[string]Options{
		"https://logs.s3.us-east-1.amazonaws.com":     {Bucket: "logs"},
		"https://s3.eu-west-1.amazonaws.com/a.b":      {Bucket: "a.b", Region: "eu-west-1"},
		"https://logs.s3.cn-north-1.amazonaws.com.cn": {Bucket: "logs", Region: "cn-north-1"},
		"https://store.example/logs":                  {Bucket: "logs", Endpoint: "https://store.example/"},
		"https://logs.store.example":                  {Bucket: "logs", Endpoint: "https://store.example", VirtualHost: true},
	} {
		c, err := newClient(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.TrimSuffix(c.bucket.String(), "/"); got != want {
			t.Errorf("%+v: got %s, want %s", o, got, want)
		}
	}
}
