package streams

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/httpclient"
)

// Handler returns an HTTP handler for interactive queries, status and metrics:
//
//	GET /                            a status page
//	GET /status                      the status of this instance and the addresses of the others; ?all=1 adds their status
//	GET /metrics                     Prometheus metrics
//	GET /stores/NAME/KEY             the value, windows or versions of a key
//	GET /stores/NAME?key=KEY         the same, also for keys such as ".." that clients remove from a path
//	GET /stores/NAME?from=A&to=B     a key range across all instances, in key order
//
// The store routes accept the parameters since, until and limit; see Query. Times are in RFC 3339
// format, such as 2026-06-01T12:00:00Z. A string key is written as plain text, and any other key as
// JSON.
//
// The handler forwards a query to the instances that host the state. With ?local=1, it reads only
// local state. It responds with status 503 while part of the state is moving or being restored. A
// key or value that JSON cannot represent, such as one that contains NaN, is returned as text.
func (a *App) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", servePage)
	mux.HandleFunc("GET /metrics", a.serveMetrics)
	mux.HandleFunc("GET /status", a.serveStatus)
	mux.HandleFunc("GET /stores/{store}", a.serveEntries)
	mux.HandleFunc("GET /stores/{store}/{key...}", a.serveKey)
	return mux
}

// parseQuery returns the Query of an HTTP request.
func parseQuery(r *http.Request) (q Query, err error) {
	q = Query{Store: r.PathValue("store"), Key: r.PathValue("key"), From: r.FormValue("from"), To: r.FormValue("to")}
	q.Key = cmp.Or(q.Key, r.FormValue("key"))
	if text := r.FormValue("limit"); text != "" {
		if q.Limit, err = strconv.Atoi(text); err != nil || q.Limit < 1 || q.Limit > rowsMax {
			return q, fmt.Errorf("limit must be a number from 1 to %d", rowsMax)
		}
	}
	for name, at := range map[string]*time.Time{"since": &q.Since, "until": &q.Until} { //det:ok entries are independent
		if text := r.FormValue(name); text != "" {
			if *at, err = time.Parse(time.RFC3339, text); err != nil {
				return q, fmt.Errorf("%s must be a time such as 2026-06-01T12:00:00Z, not %q", name, text)
			}
		}
	}
	return q, nil
}

func (a *App) serveEntries(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has("key") {
		a.serveKey(w, r)
		return
	}
	q, err := parseQuery(r)
	if err != nil {
		writeError(w, http.StatusBadRequest, err)
		return
	}
	q.Limit = cmp.Or(q.Limit, rowsDefault)
	rows, err := a.local(q)
	if err == nil && !a.runsAll(q.Store) {
		err = errNotReady // a partial result would look complete
	}
	_, sub := a.plan().Store(q.Store) // nil for a global table, which is entirely local
	if err == nil && sub != nil && r.FormValue("local") == "" {
		for host := range sortedKeys(a.others()) {
			more, e := a.forwardQuery(r, host, q)
			rows, err = append(rows, more...), errors.Join(err, e)
		}
	}
	writeRows(w, r, firstRows(rows, q.Limit), err)
}

// runsAll reports whether all assigned tasks that have the store are running.
func (a *App) runsAll(store string) bool {
	_, sub := a.plan().Store(store)
	if sub == nil {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for p := range sub.Count(a.counts()) {
		name := taskName(sub, p)
		if t := a.tasks[name]; (t == nil || t.engine == nil) && (a.ours[name] || slices.Contains(a.hosts[a.cfg.Advertise], name)) {
			return false
		}
	}
	return a.ours != nil
}

func (a *App) serveKey(w http.ResponseWriter, r *http.Request) {
	q, err := parseQuery(r)
	if err != nil {
		writeError(w, http.StatusBadRequest, err)
		return
	}
	q.EmptyKey = q.Key == ""
	spec, sub := a.plan().Store(q.Store)
	if spec == nil || spec.Parse == nil {
		writeRows(w, r, nil, errNoStore(a, q.Store))
		return
	}
	encoded, err := parseKey(spec, q.Key)
	if err != nil {
		writeRows(w, r, nil, err)
		return
	}
	if sub != nil {
		task := taskName(sub, spec.PartitionOf(encoded, a.counts()))
		var rows []keyedRow
		err := errNotReady
		for host, tasks := range a.others() { //det:ok only one host has the task
			if slices.Contains(tasks, task) && r.FormValue("local") == "" {
				rows, err = a.forwardQuery(r, host, q)
			}
		}
		if err == nil || !a.has(task) { // fall back to a standby if the active instance is unreachable
			writeRows(w, r, rows, err)
			return
		}
	}
	rows, err := a.local(q)
	writeRows(w, r, rows, err)
}

// has reports whether this instance runs the task or keeps a standby replica of it.
func (a *App) has(task string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	r, t := a.replicas[task], a.tasks[task]
	return t != nil && t.engine != nil || t == nil && r != nil && r.stores != nil && r.wanted && r.known.Load()
}

func (a *App) others() map[string][]string {
	a.mu.Lock()
	defer a.mu.Unlock()
	others := map[string][]string{}
	for host, tasks := range a.hosts { //det:ok copies a map
		if host != a.cfg.Advertise {
			others[host] = tasks
		}
	}
	return others
}

// forwardQuery sends a query to another instance.
func (a *App) forwardQuery(r *http.Request, host string, q Query) (rows []keyedRow, err error) {
	path := "/stores/" + segment(q.Store)
	if q.single() { // in the path, because earlier releases do not support ?key=
		path += "/" + segment(q.Key)
	}
	form := r.URL.Query()
	form.Del("key")
	form.Set("local", "1")
	form.Set("places", "1")
	err = a.get(r, host, path+"?"+form.Encode(), &rows)
	return rows, err
}

// segment escapes a path segment, including its dots. Otherwise a server would resolve "." and
// "..".
func segment(s string) string { return strings.ReplaceAll(url.PathEscape(s), ".", "%2E") }

// get sends a GET request to another instance and decodes the JSON response.
func (a *App) get(r *http.Request, host, path string, result any) error {
	req, err := http.NewRequestWithContext(r.Context(), http.MethodGet, "http://"+host+path, nil)
	if err != nil {
		return err
	}
	resp, err := a.cfg.HTTP.Do(req)
	if err != nil {
		return fmt.Errorf("cannot query the instance at %s: %w", host, err)
	}
	defer resp.Body.Close()
	body, err := httpclient.ReadBody(resp.Body, 64<<20)
	if err != nil {
		return fmt.Errorf("cannot query the instance at %s: %w", host, err)
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("cannot query the instance at %s: status %d: %.200s", host, resp.StatusCode, body)
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber() // a float64 would round large integers
	return d.Decode(result)
}

func writeRows(w http.ResponseWriter, r *http.Request, rows []keyedRow, err error) {
	for i := range rows {
		rows[i].Key, rows[i].Value = jsonOrText(rows[i].Key), jsonOrText(rows[i].Value)
	}
	var m requestError
	switch {
	case errors.As(err, &m):
		writeError(w, m.status, err)
	case err != nil:
		writeError(w, http.StatusServiceUnavailable, err)
	case r.FormValue("places") != "": // the request is from another instance
		reply(w, http.StatusOK, rows)
	default:
		reply(w, http.StatusOK, plainRows(rows))
	}
}

// jsonOrText returns v as JSON, or as text if JSON cannot represent it.
func jsonOrText(v any) any {
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprintf("%+v", reflect.Indirect(reflect.ValueOf(v)))
	}
	return json.RawMessage(b)
}

func writeError(w http.ResponseWriter, status int, err error) {
	reply(w, status, map[string]string{"error": err.Error()})
}

func reply(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client disconnected
}
