package iceberg

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/conntest"
)

func peekBody(t *testing.T, r *http.Request) []byte {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		t.Error(err)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	return body
}

// verifySignature implements Signature Version 4 independently of AWS's library.
func verifySignature(r *http.Request, body []byte, service string) (canonical string, ok bool) {
	parts := regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=id/(\d{8}/eu-west-1/` + service + `/aws4_request), SignedHeaders=(\S+), Signature=(\w+)$`).FindStringSubmatch(r.Header.Get("Authorization"))
	if parts == nil || r.Header.Get("X-Amz-Security-Token") != "session-word" {
		return "", false
	}
	path, _, _ := strings.Cut(r.RequestURI, "?")
	canonical = fmt.Sprintf("%s\n%s\n%s\n", r.Method, strings.ReplaceAll(url.QueryEscape(path), "%2F", "/"), strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20"))
	header := r.Header.Clone()
	header.Set("Host", r.Host)
	for name := range strings.SplitSeq(parts[2], ";") {
		canonical += name + ":" + header.Get(name) + "\n"
	}
	canonical += fmt.Sprintf("\n%s\n%x", parts[2], sha256.Sum256(body))
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", header.Get("X-Amz-Date"), parts[1], sha256.Sum256([]byte(canonical)))
	key := []byte("AWS4secret")
	for _, part := range append(strings.Split(parts[1], "/"), text) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	return canonical, fmt.Sprintf("%x", key) == parts[3]
}

// awsCatalog puts signature checks and the prefix of Glue or S3 Tables in front of a catalog. It sets
// the credentials in the environment, and returns the other properties.
func awsCatalog(t *testing.T, service string, next http.Handler) string {
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_SESSION_TOKEN": "session-word", "AWS_REGION": "", "AWS_DEFAULT_REGION": "",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv(name, value)
	}
	const bucket = "arn:aws:s3tables:eu-west-1:1:bucket/b"
	prefix := map[string]string{"glue": "catalogs/1:s3tablescatalog:b", "s3tables": url.QueryEscape(bucket)}[service]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		canonical, ok := verifySignature(r, peekBody(t, r), service)
		rest, prefixed := strings.CutPrefix(r.RequestURI, "/iceberg/v1/"+prefix)
		switch {
		case !ok:
			text, _ := json.Marshal(object{"message": "Wrong signature.\n\nThe Canonical String for this request should have been\n" + canonical})
			http.Error(w, string(text), http.StatusForbidden)
		case prefixed:
			r.URL, _ = url.Parse("/v1" + rest) // the server has parsed it
			next.ServeHTTP(w, r)
		case r.URL.Path == "/iceberg/v1/config" && r.FormValue("warehouse") == bucket:
			fmt.Fprintf(w, `{"defaults": {"prefix": %q}}`, prefix)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return fmt.Sprintf("%suri=%s/iceberg %[1]swarehouse=%[3]s %[1]srest.signing-region=eu-west-1 %[1]srest.signing-name=%[4]s ", catalogPrefix, server.URL, bucket, service)
}

func TestSigV4(t *testing.T) {
	for service, enable := range map[string]string{"glue": "rest.sigv4-enabled=true", "s3tables": "rest.auth.type=SigV4"} {
		unsigned := conntest.Config{"iceberg.tables": "a.b", catalogPrefix + "token": "t"}.With(awsCatalog(t, service, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Header.Get("Original-Authorization") != "Bearer t":
				w.WriteHeader(http.StatusUnauthorized)
			case r.Method == http.MethodGet:
				fmt.Fprint(w, `{"properties": {"location": "s3://b/n/"}}`)
			case service == "glue" && !bytes.Contains(peekBody(t, r), []byte(`"location":"s3://b/n/t"`)):
				http.Error(w, `{"error": {"type": "InvalidInputException", "message": "Location information cannot be null"}}`, http.StatusBadRequest)
			default:
				fmt.Fprint(w, `{"metadata": {"table-uuid": "u"}}`)
			}
		})))
		signed := unsigned.With(catalogPrefix + enable)
		static := signed.With("iceberg.catalog.rest.access-key-id=id iceberg.catalog.rest.secret-access-key=secret iceberg.catalog.rest.session-token=session-word")
		for _, config := range []conntest.Config{signed, static} {
			c, err := openCatalog(t.Context(), conntest.Task(Sink(), config).Config, time.Now)
			must(t, err)
			must(t, c.create(t.Context(), "ž n.a+b.t", schema{}, spec{}, map[string]string{}))
			c.client.Close()
		}
		conntest.WantProblem(t, Sink(), unsigned, catalogPrefix+"credential", "auth.type=sigv4")
		conntest.WantProblem(t, Sink(), signed.With("iceberg.catalog.rest.signing-name=s3"), catalogPrefix+"rest.access-key-id", "signing-name")
		conntest.WantProblem(t, Sink(), signed.With("iceberg.catalog.rest.signing-region="), catalogPrefix+"uri", "requires a region")
		_, err := openCatalog(t.Context(), conntest.Task(Sink(), static.With("iceberg.catalog.rest.secret-access-key=wrong")).Config, time.Now)
		if !strings.HasSuffix(fmt.Sprint(err), "403: Wrong signature.") {
			t.Errorf("got %v", err)
		}
		if name, region := endpointScope(service + ".cn-north-1.amazonaws.com.cn"); name != service || region != "cn-north-1" {
			t.Errorf("got %s in %s", name, region)
		}
	}
}

// signed upserts, merges and expires through a catalog that requires signatures, with files in S3.
func (l *lake) signed(t *testing.T) {
	s := newSource(9)
	s.commits(l.bench(t, awsCatalog(t, "s3tables", proxyTo(t, l.catalogURL))+inS3("signed")+upserting+merging+expiring+"iceberg.catalog.rest.auth.type=sigv4"), 14)
	l.expect(t, "len(duck('db.signed')), len(table('db.signed').snapshots()) < 10", []any{len(s.rows), true})
}
