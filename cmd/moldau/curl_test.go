package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCurlOfTheImage(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if _, password, _ := r.BasicAuth(); password != "b" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprintf(w, "<%s %s %s>", r.Method, r.Header.Get("Content-Type"), body)
	}))
	defer server.Close()
	for _, c := range []struct {
		options, want string
		fails         bool
	}{
		{"-ksf --user a:b", "<GET  >", false},
		{"-k -XPUT -H Content-Type:a/b -d @-", "<PUT a/b xy>", false},
		{"-k -o /dev/null -w %{http_code}", "401", false},
		{"-ki", "HTTP/1.1 401", false},
		{"-kf", "401 Unauthorized", true},
		{"-w %{http_code}", "000", true},
		{"-k --cert c.pem", "unknown flag: --cert", true},
	} {
		got := invoke(nil, "x\r\ny", strings.Fields("container curl "+c.options+" "+server.URL)...)
		if !strings.Contains(got, c.want) || strings.Contains(got, "exit 1") != c.fails {
			t.Errorf("%s: got %s", c.options, got)
		}
	}
}
