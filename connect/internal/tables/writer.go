package tables

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
)

// Transport returns the REST API for the tasks of a connector, which ignores the host of a URL. Its requests
// never leave the process, so no user can send them. A connector can change only the tables that it has created.
func (c *Catalog) Transport(connector string) http.RoundTripper {
	mux := http.NewServeMux()
	mux.Handle("GET "+tableRoute, handler(func(r *http.Request) (any, error) {
		t, err := c.writable(r.Context(), connector, nameOf(r))
		if err != nil {
			return nil, err
		}
		return c.load(r.Context(), t)
	}))
	mux.Handle("POST "+tablesRoute, decoding(func(r *http.Request, request creation) (loadResult, error) {
		return c.create(r.Context(), connector, namespaceOf(r), request)
	}))
	mux.Handle("POST "+tableRoute, decoding(func(r *http.Request, request change) (loadResult, error) {
		return c.commit(r.Context(), connector, nameOf(r), request)
	}))
	return inProcess{mux}
}

func decoding[Request any](h func(*http.Request, Request) (loadResult, error)) handler {
	return func(r *http.Request) (any, error) {
		var request Request
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			return nil, invalid("invalid request body: %v", err)
		}
		return h(r, request)
	}
}

// inProcess is a transport that calls a handler.
type inProcess struct{ handler http.Handler }

func (t inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		defer r.Body.Close()
	}
	w := &recorder{header: http.Header{}, status: http.StatusOK}
	t.handler.ServeHTTP(w, r.Clone(r.Context()))
	return &http.Response{StatusCode: w.status, Header: w.header, Body: io.NopCloser(w), Request: r}, nil
}

// recorder is an http.ResponseWriter in memory.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *recorder) Header() http.Header    { return w.header }
func (w *recorder) WriteHeader(status int) { w.status = status }
