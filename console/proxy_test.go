package console_test

import (
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/java/properties"
)

// send sends a request as a reverse proxy would, and does not follow redirects. Each header has the
// form "Name: value".
func send(t *testing.T, method, url, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		req.Header.Set(name, value)
	}
	req.Host = req.Header.Get("Host")
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(text)
}

// scriptOf returns the path from which a browser loads the script of the page at a path.
func scriptOf(t *testing.T, path, page string) string {
	t.Helper()
	found := regexp.MustCompile(`<script type="module" src="(.*)">`).FindStringSubmatch(page)
	if found == nil {
		t.Fatalf("%s has no script:\n%s", path, page)
	}
	script, err := (&url.URL{Path: path}).Parse(found[1])
	if err != nil {
		t.Fatal(err)
	}
	return script.String()
}

const credentials = `{"user":"admin","password":"pass"}`

func TestPublicURL(t *testing.T) {
	console := start(t, "", properties.Property{Name: "moldau.console.url", Value: "https://Ops.example:443/tools/kafka/"})
	for _, proxy := range []struct{ name, prefix, host string }{
		{"keeps the prefix", "/tools/kafka", "ops.example"},
		{"strips the prefix", "", "ops.example"},
		{"leaves two slashes", "/", "ops.example"},
		{"replaces the host", "/tools/kafka", ""},
	} {
		t.Run(proxy.name, func(t *testing.T) {
			at, host := console+proxy.prefix, "Host: "+proxy.host
			for _, path := range []string{"", "/", "/topics", "/groups/a%2Fb/"} {
				_, page := send(t, "GET", at+path, "", host, "X-Forwarded-Prefix: /ignored")
				if got := scriptOf(t, "/tools/kafka"+path, page); got != "/tools/kafka/app.js" {
					t.Errorf("%q loads %s", path, got)
				}
			}
			if resp, _ := send(t, "GET", at+"/app.js", "", host); !strings.Contains(resp.Header.Get("Content-Type"), "javascript") {
				t.Errorf("app.js: %s %v", resp.Status, resp.Header)
			}
			if resp, body := send(t, "GET", at+"/api/clusters/one/topics", "", host); resp.StatusCode != http.StatusUnauthorized {
				t.Errorf("without a session: %s %s", resp.Status, body)
			}
			for _, origin := range []string{"https://evil.example", "http://ops.example:8000"} {
				if resp, _ := send(t, "POST", at+"/api/sign-in", credentials, host, "Origin: "+origin); resp.StatusCode != http.StatusForbidden {
					t.Errorf("from %s: %s", origin, resp.Status)
				}
			}
			resp, body := send(t, "POST", at+"/api/sign-in", credentials, host, "Origin: https://ops.example")
			cookies := resp.Cookies()
			if len(cookies) != 1 || cookies[0].Path != "/tools/kafka" || !cookies[0].Secure {
				t.Fatalf("sign-in: %s %s %v", resp.Status, body, cookies)
			}
			resp, body = send(t, "GET", at+"/api/clusters/-/topics/open/records", "", host, "Cookie: "+cookies[0].Name+"="+cookies[0].Value)
			if resp.StatusCode != http.StatusOK || resp.Header.Get("X-Accel-Buffering") != "no" {
				t.Errorf("search: %s %v %s", resp.Status, resp.Header, body)
			}
		})
	}
	if resp, body := send(t, "GET", console+"/tools/kafka/", "", "Host: evil.example"); resp.StatusCode != http.StatusForbidden || !strings.Contains(body, "moldau.console.url") {
		t.Errorf("unknown host: %s %s", resp.Status, body)
	}
}

// TestProxyWithoutPublicURL covers a proxy that strips /kafka in front of a console that does not
// know its URL.
func TestProxyWithoutPublicURL(t *testing.T) {
	console := start(t, "")
	for _, c := range []struct{ public, stripped, prefix string }{
		{"/kafka/", "/", ""},
		{"/kafka/topics", "/topics", ""},
		{"/kafka/topics/orders/partitions/", "/topics/orders/partitions/", ""},
		{"/kafka", "/", "/kafka"},
		{"/kafka/topics/orders", "/topics/orders", "/kafka/"},
		{"/kafka/topics", "/topics", "//evil.example"},
		{"/kafka/topics", "/topics", `/"><script>`},
		{"/kafka/topics", "/topics", "/.."},
	} {
		_, page := send(t, "GET", console+c.stripped, "", "X-Forwarded-Prefix: "+c.prefix)
		if got := scriptOf(t, c.public, page); got != "/kafka/app.js" {
			t.Errorf("%+v loads %s", c, got)
		}
	}
	resp, body := send(t, "POST", console+"/api/sign-in", credentials, "Origin: https://localhost:8443", "Sec-Fetch-Site: same-origin", "X-Forwarded-Prefix: /kafka", "X-Forwarded-Proto: https")
	if cookies := resp.Cookies(); len(cookies) != 1 || cookies[0].Path != "/kafka" || !cookies[0].Secure {
		t.Errorf("sign-in: %s %s %v", resp.Status, body, cookies)
	}
	for origin, site := range map[string]string{"https://evil.example": "same-origin", "https://localhost:8443": "same-site"} {
		if resp, _ := send(t, "POST", console+"/api/sign-in", credentials, "Origin: "+origin, "Sec-Fetch-Site: "+site); resp.StatusCode != http.StatusForbidden {
			t.Errorf("from %s, %s: %s", origin, site, resp.Status)
		}
	}
}
