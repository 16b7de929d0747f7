package tables

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"sync"
)

// Transport returns the REST API for the tasks of a connector, which ignores the host of a URL. Its requests
// never leave the process, so no user can send them. A connector can change only the tables that it has created.
func (c *Catalog) Transport(connector string) http.RoundTripper {
	mux, w := http.NewServeMux(), &writer{catalog: c, connector: connector, heads: map[string]loadResult{}}
	mux.Handle("GET "+tableRoute, handler(w.load))
	mux.Handle("POST "+tablesRoute, decoding(w, func(r *http.Request, request creation) (version, error) {
		return c.create(r.Context(), connector, namespaceOf(r), request)
	}))
	mux.Handle("POST "+tableRoute, decoding(w, func(r *http.Request, request change) (version, error) {
		return c.commit(r.Context(), connector, nameOf(r), request)
	}))
	return inProcess{mux}
}

// version is a table with its metadata.
type version struct {
	*table
	metadata *metadata
}

// writer serves one task. Its responses omit what the task does not need, because the snapshots of a day would
// otherwise take most of each commit's time.
type writer struct {
	catalog   *Catalog
	connector string

	mu    sync.Mutex
	heads map[string]loadResult // the last version of each table by name, with only the heads of its branches
}

func (w *writer) load(r *http.Request) (any, error) {
	t, err := w.catalog.writable(r.Context(), w.connector, nameOf(r))
	if err != nil {
		return nil, err
	}
	if r.URL.Query().Get("snapshots") != "refs" {
		return w.catalog.load(r.Context(), t)
	}
	w.mu.Lock()
	heads := w.heads[t.Name]
	w.mu.Unlock()
	if heads.File == t.File {
		return heads, nil
	}
	m, err := w.catalog.getMetadata(r.Context(), t.File)
	if err != nil {
		return nil, err
	}
	return w.headsOf(version{t, m})
}

// outline returns the metadata without its logs, and without the summaries of the snapshots that are not heads.
func (m *metadata) outline() *metadata {
	out := *m
	out.SnapshotLog, out.MetadataLog, out.Snapshots = nil, nil, slices.Clone(m.Snapshots)
	isHead := map[int64]bool{}
	for _, r := range m.Refs { //det:ok builds a set
		isHead[r.SnapshotID] = true
	}
	for i, s := range out.Snapshots {
		if !isHead[s.ID] {
			out.Snapshots[i].Summary = nil
		}
	}
	return &out
}

// headsOf returns a version with only the heads of its branches, and remembers it.
func (w *writer) headsOf(v version) (loadResult, error) {
	m := v.metadata.outline()
	m.Snapshots = slices.DeleteFunc(m.Snapshots, func(s snapshot) bool { return s.Summary == nil })
	data, err := json.Marshal(m)
	if err != nil {
		return loadResult{}, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.heads[v.Name] = resultOf(v.table, data)
	return w.heads[v.Name], nil
}

func decoding[Request any](w *writer, h func(*http.Request, Request) (version, error)) handler {
	return func(r *http.Request) (any, error) {
		var request Request
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			return nil, invalid("invalid request body: %v", err)
		}
		v, err := h(r, request)
		if err == nil {
			_, err = w.headsOf(v)
		}
		if err != nil {
			return nil, err
		}
		data, err := json.Marshal(v.metadata.outline())
		return resultOf(v.table, data), err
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
