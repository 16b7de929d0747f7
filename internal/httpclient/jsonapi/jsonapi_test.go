package jsonapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestResponses(t *testing.T) {
	for _, c := range []struct {
		status     int
		body       string
		wantStatus int
		want       string
	}{
		{200, `["a"]`, 0, "<nil>"},
		{200, ``, 0, "unexpected response"},
		{200, `<html>`, 0, "unexpected response"},
		{200, `[] []`, 0, "unexpected response"},
		{200, `[]` + strings.Repeat(" ", 100), 0, "cannot read the response of the service"},
		{300, `[]`, 0, "returned 300"},
		{403, `<html>`, 403, "returned 403"},
		{404, `<html>`, 0, "is the address correct?"},
		{404, `{"error_code":40401,"message":"no subject"}`, 404, "no subject (40401)"},
		{409, `{"error_code":409,"message":"rebalancing"}`, 409, "rebalancing"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		}))
		e := Endpoint{Name: "the service", URL: server.URL, HTTP: server.Client(), BytesMax: 100}
		err := e.Call(t.Context(), http.MethodGet, "/", nil, new([]string))
		server.Close()
		if StatusOf(err) != c.wantStatus || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v with the status %d", c, err, StatusOf(err))
		}
	}
}

func TestPathKeepsNames(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/connectors/{name}/status", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.PathValue("name"))
	})
	for _, name := range []string{"a.b", ".", "..", "a/b", "a b?c#d%", ":.context:ž"} {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest(http.MethodGet, Path("connectors", name, "status"), nil))
		if w.Body.String() != name {
			t.Errorf("%q: got %d %q", name, w.Code, w.Body)
		}
	}
}
