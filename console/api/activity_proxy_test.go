package api

import (
	"io"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestActivityNamesTheConnector(t *testing.T) {
	for _, c := range [][4]string{
		{"POST", "connectors/", `{"config":{"password":"p"},"name":"<b>"}` + strings.Repeat(" ", 9000), "created connector <b>"},
		{"POST", "connectors", `not JSON`, "created connector (no name)"},
		{"DELETE", "connectors/a%2Foffsets", "", "deleted connector a/offsets"},
		{"DELETE", "connectors/a/offsets", "", "reset the offsets of connector a"},
		{"POST", "connectors/a/tasks/1/restart", "", "changed connectors (POST) connectors/a/tasks/1/restart"},
	} {
		r := httptest.NewRequest(c[0], "/api/clusters/-/connect/"+c[1], strings.NewReader(c[2]))
		did, what, _ := describeProxied(r, "/connect/", "connectors")
		if body, err := io.ReadAll(r.Body); err != nil || string(body) != c[2] || did+" "+what != c[3] {
			t.Errorf("got %q %q and %d bytes (%v), want %q and %d bytes", did, what, len(body), err, c[3], len(c[2]))
		}
	}
}
