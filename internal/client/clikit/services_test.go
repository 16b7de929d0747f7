package clikit

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

// The cluster's password reaches only a service that the user named and that asks for credentials.
func TestServiceCredentials(t *testing.T) {
	var seen []string // the path and the password of each request
	record := func(r *http.Request) string {
		_, password, _ := r.BasicAuth()
		body, _ := io.ReadAll(r.Body)
		seen = append(seen, r.URL.Path+" "+password+" "+string(body))
		return password
	}
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { record(r) }))
	defer other.Close()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if password := record(r); password == "" && r.URL.Path != "/open" {
			w.WriteHeader(http.StatusUnauthorized)
		} else if r.URL.Path == "/moved" {
			http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
		}
	}))
	defer server.Close()
	for _, c := range []struct {
		address, path string
		want          []string
		fails         bool
	}{
		{server.URL, "/open", []string{"/open  body"}, false},
		{server.URL, "/secured", []string{"/secured  body", "/secured word body"}, false},
		{strings.Replace(server.URL, "//", "//bob:own@", 1), "/secured", []string{"/secured own body"}, false},
		{server.URL, "/moved", []string{"/moved  body", "/moved word body"}, true},
		{"", "/secured", []string{"/secured  body"}, true}, // no cluster confirms the default address
	} {
		a := New(nil, io.Discard, io.Discard, func(string) string { return "" })
		a.Timeout, a.security.User, a.security.Password, seen = time.Minute, "ann", "word", nil
		u, client, err := ServiceFlag{Name: "registry", Default: server.URL}.Client(a, c.address, a.Timeout)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client.Post(u.String()+c.path, "text/plain", strings.NewReader("body"))
		if err == nil {
			resp.Body.Close()
		}
		if (err != nil) != c.fails || !slices.Equal(seen, c.want) || c.address == "" && !errors.As(err, new(*AuthenticationError)) {
			t.Errorf("%q %s: got %q and %v", c.address, c.path, seen, err)
		}
	}
}
