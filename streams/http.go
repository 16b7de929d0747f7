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
	"github.com/moldau/moldau/streams/internal/engine"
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
	found, err := a.local(q)
	_, sub := a.plan().Store(q.Store)
	switch {
	case err != nil, sub == nil: // a global table is entirely local
	case !a.includesAssigned(found, sub):
		err = errNotReady // a partial result would look complete
	case r.FormValue("local") == "":
		err = a.addOthers(&found, r, q)
		if err == nil && !found.covers(sub.Count(a.counts())) { // a task is between two instances
			err = errNotReady
		}
	}
	found.rows = firstRows(found.rows, q.Limit)
	writeRows(w, r, found, err)
}

// addOthers adds the results of all other instances.
func (a *App) addOthers(found *queryResult, r *http.Request, q Query) (err error) {
	for host := range sortedKeys(a.others()) {
		more, e := a.forwardQuery(r, host, q)
		found.rows = append(found.rows, more.rows...)
		found.partitions = append(found.partitions, more.partitions...)
		err = errors.Join(err, e)
	}
	return err
}

// includesAssigned reports whether a result includes all tasks that are assigned to this instance.
func (a *App) includesAssigned(found queryResult, sub *engine.Sub) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for p := range sub.Count(a.counts()) {
		name := taskName(sub, p)
		assigned := a.ours[name] || slices.Contains(a.hosts[a.cfg.Advertise], name)
		if assigned && !slices.Contains(found.partitions, p) {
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
		writeRows(w, r, queryResult{}, errNoStore(a, q.Store))
		return
	}
	encoded, err := parseKey(spec, q.Key)
	if err != nil {
		writeRows(w, r, queryResult{}, err)
		return
	}
	if sub == nil {
		found, err := a.local(q)
		writeRows(w, r, found, err)
		return
	}
	partition := spec.PartitionOf(encoded, a.counts())
	var found queryResult
	err = errNotReady
	for host, tasks := range a.others() { //det:ok only one host has the task
		if slices.Contains(tasks, taskName(sub, partition)) && r.FormValue("local") == "" {
			found, err = a.forwardQuery(r, host, q)
		}
	}
	if err != nil { // this instance may run the task, or have a standby for an unreachable one
		here, localErr := a.local(q)
		if localErr != nil || slices.Contains(here.partitions, partition) {
			found, err = here, localErr
		}
	}
	writeRows(w, r, found, err)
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

// partitionsHeader lists, as JSON, the partitions that an instance has searched for another one.
const partitionsHeader = "Moldau-Partitions"

// forwardQuery sends a query to another instance.
func (a *App) forwardQuery(r *http.Request, host string, q Query) (found queryResult, err error) {
	path := "/stores/" + segment(q.Store)
	if q.single() { // in the path, because earlier releases do not support ?key=
		path += "/" + segment(q.Key)
	}
	form := r.URL.Query()
	form.Del("key")
	form.Set("local", "1")
	form.Set("places", "1")
	header, err := a.get(r, host, path+"?"+form.Encode(), &found.rows)
	if list := header.Get(partitionsHeader); list != "" {
		err = errors.Join(err, json.Unmarshal([]byte(list), &found.partitions))
	}
	return found, err
}

// segment escapes a path segment, including its dots. Otherwise a server would resolve "." and
// "..".
func segment(s string) string { return strings.ReplaceAll(url.PathEscape(s), ".", "%2E") }

// get sends a GET request to another instance and decodes the JSON response.
func (a *App) get(r *http.Request, host, path string, result any) (http.Header, error) {
	req, err := http.NewRequestWithContext(r.Context(), http.MethodGet, "http://"+host+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := a.cfg.HTTP.Do(req)
	if err != nil {
		return nil, fmt.Errorf("cannot query the instance at %s: %w", host, err)
	}
	defer resp.Body.Close()
	body, err := httpclient.ReadBody(resp.Body, 64<<20)
	if err != nil {
		return nil, fmt.Errorf("cannot query the instance at %s: %w", host, err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("cannot query the instance at %s: status %d: %.200s", host, resp.StatusCode, body)
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber() // a float64 would round large integers
	return resp.Header, d.Decode(result)
}

func writeRows(w http.ResponseWriter, r *http.Request, found queryResult, err error) {
	rows := found.rows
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
		list, _ := json.Marshal(found.partitions) // numbers cannot fail
		w.Header().Set(partitionsHeader, string(list))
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
