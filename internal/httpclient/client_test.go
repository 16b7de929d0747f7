package httpclient

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// inMemory is a transport that opens no connections.
type inMemory http.HandlerFunc

func (h inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), nil
}

func TestRedirects(t *testing.T) {
	policies := []RedirectPolicy{nil, FollowWrites, FollowRepeats, FollowReads}
	for _, c := range []struct {
		method, body string
		status       int
		to           string
		want         string // for each policy: not followed (-), followed with secrets (s), or anonymously (a)
	}{
		{"POST", "data", 307, "/end", "-sss"},
		{"POST", "data", 308, "/end", "-sss"},
		{"POST", "data", 302, "/end", "----"},
		{"POST", "data", 303, "/end", "---s"},
		{"POST", "data", 307, "https://b.test/end", "----"},
		{"POST", "data", 303, "https://b.test/end", "---a"},
		{"DELETE", "", 307, "https://b.test/end", "----"},
		{"GET", "data", 307, "https://b.test/end", "----"},
		{"GET", "", 301, "/end", "---s"},
		{"GET", "", 302, "https://sub.a.test/end", "---a"},
		{"GET", "", 307, "https://a.test:8443/end", "--aa"},
		{"GET", "", 307, "http://a.test/end", "----"},
		{"GET", "", 307, "/loop", "----"},
	} {
		got := ""
		for _, policy := range policies {
			outcome, client := "-", New(Options{Redirects: policy})
			client.Transport = inMemory(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path != "/end":
					http.Redirect(w, r, c.to, c.status)
				case r.Header.Get("Range") == "":
					t.Errorf("%v: the range was lost", c)
				case r.Header.Get("Authorization")+r.Header.Get("X-Key")+r.Referer() != "":
					outcome = "s"
				default:
					outcome = "a"
				}
			})
			req, _ := http.NewRequest(c.method, "https://a.test/?key=secret", strings.NewReader(c.body))
			req.Header = http.Header{"Authorization": {"secret"}, "X-Key": {"secret"}, "Range": {"bytes=1-2"}}
			resp, err := client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			got += outcome
		}
		if got != c.want {
			t.Errorf("%v: got %s", c, got)
		}
	}
}

// This test classifies text and sends no request.
func TestHostLocalNames(t *testing.T) {
	for want, hosts := range map[bool]string{
		true:  "localhost LOCALHOST. 127.0.0.2 ::1 0.0.0.0 169.254.0.1 fe80::1%eth0 fd00:ec2::1",
		false: "a.test localhost.a.test 192.0.2.1 2001:db8::1",
	} {
		for _, host := range strings.Fields(hosts) {
			if isHostLocal(host) != want {
				t.Errorf("%s: want %v", host, want)
			}
		}
	}
}

func TestDocumentIsNotTruncated(t *testing.T) {
	for _, size := range []int{DocumentBytesMax, DocumentBytesMax + 1} {
		server := inMemory(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, strings.Repeat("x", size)) })
		got, err := GetDocument(t.Context(), Over(server, 0), "https://a.test")
		_, tooLarge := errors.AsType[*TooLargeError](err)
		if tooLarge != (size > DocumentBytesMax) || !tooLarge && len(got) != size {
			t.Errorf("%d bytes: got %d bytes and error %v", size, len(got), err)
		}
	}
}
