package tables_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/internal/tables/tablestest"
)

type object = map[string]any

// store is a tables.Store in memory.
type store struct {
	mu    sync.Mutex
	files map[string]string
	// removalsLeft is the number of files that can be deleted before the store fails.
	removalsLeft int
}

func newStore() *store { return &store{files: map[string]string{}, removalsLeft: 1 << 30} }

func (s *store) Put(_ context.Context, location string, data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[location] = string(data)
	return nil
}

func (s *store) Get(_ context.Context, location string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if data, ok := s.files[location]; ok {
		return []byte(data), nil
	}
	return nil, errors.New("no such file")
}

func (s *store) List(_ context.Context, directory string) ([]string, error) {
	return s.in(directory), nil
}

func (s *store) in(directory string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	isOutside := func(name string) bool { return !strings.HasPrefix(name, directory) }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.files)), isOutside)
}

func (s *store) Remove(_ context.Context, locations []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, location := range locations {
		s.removalsLeft--
		if s.removalsLeft < 0 {
			return errors.New("the store is down")
		}
		delete(s.files, location)
	}
	return nil
}

// worker sends requests to a catalog. A response is its status, a space and its body.
type worker struct {
	t *testing.T
	*tables.Catalog
}

func start(t *testing.T, c *tablestest.Cluster, s *store) worker {
	return worker{t, c.Worker("w", s, nil)}
}

func (w worker) asUser(method, path string) string {
	response := httptest.NewRecorder()
	tables.Handler(w.Catalog, nil).ServeHTTP(response, httptest.NewRequest(method, path, nil))
	return fmt.Sprint(response.Code, " ", response.Body)
}

func (w worker) asSink(connector, method, path string, body any) string {
	text, _ := json.Marshal(body) // has only plain values
	request := httptest.NewRequest(method, "/v1/namespaces/"+path, strings.NewReader(string(text)))
	response, _ := w.Transport(connector).RoundTrip(request) // never fails
	defer response.Body.Close()
	var result json.RawMessage
	_ = json.NewDecoder(response.Body).Decode(&result) // the caller expects some content
	return fmt.Sprint(response.StatusCode, " ", string(result))
}

func (w worker) create(namespace, name string, properties object) string {
	list := object{"type": "list", "element-id": 7, "element": "int"}
	return w.asSink("c", "POST", namespace+"/tables", object{
		"name": name, "properties": properties, "partition-spec": object{"fields": []any{}},
		"schema": object{"type": "struct", "fields": []any{object{"id": 1, "name": "a", "type": list}}},
	})
}

func (w worker) update(requirements []object, updates ...object) string {
	return w.asSink("c", "POST", "db/tables/t", object{"requirements": requirements, "updates": updates})
}

func position(text string) object {
	return object{"action": "set-properties", "updates": object{"moldau.position.c/main/orders/0": text}}
}

// commit adds snapshot n to db.t, if its predecessor is the head.
func (w worker) commit(n int) string {
	requirement := object{"type": "assert-ref-snapshot-id", "ref": "main"}
	if n > 1 {
		requirement["snapshot-id"] = n - 1
	}
	summary := object{tables.StagedKey: fmt.Sprint(time.Now().UnixMilli())}
	snapshot := object{"snapshot-id": n, "sequence-number": n, "summary": summary}
	return w.update([]object{requirement},
		object{"action": "add-snapshot", "snapshot": snapshot},
		object{"action": "set-snapshot-ref", "ref-name": "main", "snapshot-id": n}, position(fmt.Sprint(n, " 0 1")))
}

func (w worker) expect(response, pattern string) {
	w.t.Helper()
	if !regexp.MustCompile("^" + pattern).MatchString(response) {
		w.t.Fatalf("got %.700s\nwant %s", response, pattern)
	}
}

func (w worker) expectHead(n int) {
	w.t.Helper()
	w.expect(w.asUser("GET", "/iceberg/v1/namespaces/db/tables/t"), fmt.Sprintf(`200 .*"current-snapshot-id":%d,`, n))
}

// filled returns a cluster whose table db.t has some commits.
func filled(t *testing.T, commits int) (*tablestest.Cluster, *store, worker) {
	c, s := &tablestest.Cluster{ID: "first"}, newStore()
	w := start(t, c, s)
	w.expect(w.create("db", "t", nil), `200 .*"last-column-id":7`)
	for n := range commits {
		w.expect(w.commit(n+1), "200")
	}
	return c, s, w
}

// Workers compete for each commit, and some responses of the topic are lost. At most one of them wins.
func TestCompetingWorkers(t *testing.T) {
	c, s, random := &tablestest.Cluster{ID: "first"}, newStore(), rand.New(rand.NewPCG(1, 1))
	workers := []worker{start(t, c, s), start(t, c, s), start(t, c, s)}
	compete := func(request func(w worker) string) {
		responses := make([]string, len(workers))
		var running sync.WaitGroup
		for i, w := range workers {
			running.Go(func() { responses[i] = request(w)[:3] })
		}
		running.Wait()
		slices.Sort(responses)
		workers[0].expect(strings.Join(responses, " "), "(200|409|503)( 409| 503){2}$")
	}
	compete(func(w worker) string { return w.create("db", "t", nil) })
	c.AfterWrite = func() error { return []error{nil, nil, journal.ErrFenced, errors.New("timeout")}[random.IntN(4)] }
	const commits = 40
	for n := range commits {
		compete(func(w worker) string { return w.commit(n + 1) })
		workers[n%3].expectHead(n + 1)
	}
	w := start(t, c, s)
	w.expect(w.asUser("GET", "/tables"), `200 \[{"name":"db.t","connector":"c","topics":\["orders"\][^{]*$`)
	w.expect(w.asSink("c", "GET", "db/tables/t", nil), "200")
	if files := s.in("w/catalog/"); len(files) < 11 || len(files) > 33 {
		t.Errorf("the table has %d metadata files", len(files))
	}
}

// hooked is a store that calls a function before its next Put.
type hooked struct {
	*store
	before func()
}

func (h *hooked) Put(ctx context.Context, location string, data []byte) error {
	if before := h.before; before != nil {
		h.before = nil
		before()
	}
	return h.store.Put(ctx, location, data)
}

// A worker that believes that it holds the claim must not overwrite the commit of another worker.
func TestStaleWorker(t *testing.T) {
	c, s, other := filled(t, 1)
	slow := &hooked{store: s}
	w := worker{t, c.Worker("w", slow, nil)}
	w.expect(w.commit(2), "200")
	slow.before = func() { w.expect(other.commit(3), "200") }
	w.expect(w.commit(3), "409")
	slow.before = func() { w.expect(other.commit(4), "200") }
	w.expect(w.update(nil, object{"action": "remove-snapshots", "snapshot-ids": []int{2}}), "200")
	w.expectHead(4)
	w.expect(w.asSink("c", "GET", "db/tables/t", nil), `200 .*"snapshot-log":\[{"timestamp-ms":\d+,"snapshot-id":3}`)
}

func TestRejectedRequests(t *testing.T) {
	c, s, w := filled(t, 2)
	before := maps.Clone(s.files)
	w.expect(w.create("db", "t", nil), "409")
	w.expect(w.create("Topics", "t", nil), "400 .*reserved")
	w.expect(w.create("db", "u", object{"write.data.path": "/etc"}), "400 .*write.data.path")
	w.expect(w.create("db", "u", object{"moldau.topic.public": "1"}), "400 .*moldau.topic.public")
	w.expect(w.asSink("other", "GET", "db/tables/t", nil), "403 .*another connector")
	w.expect(w.asSink("other", "POST", "db/tables/t", object{}), "403 .*another connector")
	w.expect(w.update(nil, position("9 0 2")), "400 .*orders was recreated")
	w.expect(w.update(nil, object{"action": "set-location"}), "400 .*not supported")
	w.expect(w.update(nil, object{"action": "remove-snapshots", "snapshot-ids": []int{2}}), "409")
	w.expect(w.update([]object{{"type": "assert-table-uuid", "uuid": "other"}}), "409")
	w.expect(w.asUser("POST", "/iceberg/v1/namespaces/db/tables/t"), "403 .*read-only")
	w.expect(w.asUser("DELETE", "/iceberg/v1/namespaces/db/tables/t"), "403 .*read-only")
	c.DeniesClaims = true
	w.expect(start(t, c, s).commit(3), "403 .*transactional ID")
	c.DeniesClaims = false
	if !maps.Equal(s.files, before) {
		t.Errorf("the warehouse has changed to %v", s.in(""))
	}
	c.Ahead.Store(int64(tables.OrphanAge + time.Hour))
	w.expect(w.commit(3), "200")
	w.expect(w.commit(4), "409 .*orphans")
}

func TestNamespaces(t *testing.T) {
	_, s, w := filled(t, 0)
	for _, namespace := range []string{"db%1Finner", "db-2", "%2Fetc%2F"} {
		w.expect(w.create(namespace, "t", nil), "200")
	}
	const root = "/iceberg/v1/namespaces"
	w.expect(w.asUser("GET", root), regexp.QuoteMeta(`200 {"namespaces":[["/etc/"],["db-2"],["db"]]}`))
	w.expect(w.asUser("GET", root+"?parent=db"), regexp.QuoteMeta(`200 {"namespaces":[["db","inner"]]}`))
	w.expect(w.asUser("GET", root+"/db/tables"),
		regexp.QuoteMeta(`200 {"identifiers":[{"name":"t","namespace":["db"]}]}`))
	w.expect(w.asUser("HEAD", root+"/db%1Finner/tables/t"), "204 $")
	w.expect(w.asUser("GET", root+"/d"), "404 .*NoSuchNamespace")
	w.expect(w.asUser("GET", root+"/db/tables/u"), "404 .*NoSuchTable")
	for _, file := range s.in("") {
		w.expect(file, `w/(owner/owner.json|catalog/[-0-9a-f]{36}/00000-[0-9a-f]{32}.metadata.json)$`)
	}
	w.expect(worker{t, nil}.asUser("GET", "/tables"), "404 .*moldau.tables.warehouse")
}

// A cluster whose topic does not describe the warehouse changes nothing in it until a recovery.
func TestRecovery(t *testing.T) {
	for _, c := range []struct {
		name, id string
		records  int // the number of records that the topic keeps
		want     string
	}{
		{"restored cluster", "second", 5, `belongs to the cluster \\"first`},
		{"new cluster", "second", 0, `belongs to the cluster \\"first`},
		{"lost topic", "first", 0, "does not describe"},
		{"topic without the last commits", "first", 5, "does not describe"},
		{"topic without the table", "first", 2, "does not describe"},
	} {
		t.Run(c.name, func(t *testing.T) {
			first, s, old := filled(t, 15)
			next := &tablestest.Cluster{ID: c.id, Records: slices.Clone(first.Records[:c.records]), IsDrill: true}
			w, before := start(t, next, s), maps.Clone(s.files)
			w.expect(w.commit(3), "403 .*"+c.want+".*moldau table recover")
			w.expect(w.create("db", "u", nil), "403")
			w.expect(w.asUser("DELETE", "/tables/db.t"), "403")
			if w.expect(w.asUser("POST", "/tables/recover"), "403 .*drill"); !maps.Equal(s.files, before) {
				t.Fatalf("the warehouse has changed to %v", s.in(""))
			}
			next.IsDrill = false
			w.expect(w.asUser("POST", "/tables/recover"), `200 {"tables":\["db.t"\]}`)
			w.expect(old.commit(16), "403")
			w.expectHead(15)
			w.expect(w.commit(16), "200")
		})
	}
}

func TestRecoveryDetails(t *testing.T) {
	c, s, w := filled(t, 2)
	newest := s.in("w/catalog/")[2]
	s.files[strings.Replace(newest, "/00002-", "/00003-", 1)] = `{"format-version":` // a crash during a write
	c.Records = append(c.Records, journal.Entry{Key: c.Records[len(c.Records)-1].Key, Value: []byte("?")})
	w.expect(w.asUser("GET", "/tables"), "503 .*is invalid.*recover")
	c.TopicIDs = map[string][16]byte{"orders": {15: 4}}
	w.expect(w.asUser("POST", "/tables/recover?rebind=true"), `200 {"tables":\["db.t"\],"warnings":.*00003-`)
	w.expect(w.commit(3), "400 .*recreated")
	w.expect(w.update(nil, position("3 0 2")), "200")

	// This worker sees another directory under the same name.
	w = start(t, c, newStore())
	w.expect(w.commit(3), "403 .*shared storage")
	moved := newStore()
	for name, content := range s.files {
		moved.files["v"+name[1:]] = content
	}
	w = worker{t, c.Worker("v", moved, nil)}
	w.expect(w.commit(3), "403 .*moved")
	w.expect(w.asUser("POST", "/tables/recover"), "400 .*cannot move")
}

// An interrupted drop can be repeated, and no recovery finds a table whose data is incomplete.
func TestDrop(t *testing.T) {
	for removals := range 6 {
		c, s, w := filled(t, 2)
		directory := strings.Replace(s.in("w/catalog/")[0][:len("w/catalog/")+36], "catalog", "tables", 1)
		for _, name := range []string{"/data/a", "/data/b", "/data/c", "-other/data"} {
			s.files[directory+name] = ""
		}
		c.Active = map[string]bool{"c": true}
		w.expect(w.asUser("DELETE", "/tables/db.t"), "400 .*stop or delete")
		c.Active = nil
		s.removalsLeft = removals
		w.expect(w.asUser("DELETE", "/tables/db.t"), "503")
		if len(s.in("w/catalog/")) > 0 && len(s.in(directory+"/")) < 3 {
			t.Errorf("data is deleted before metadata: %v", s.in(""))
		}
		w.expect(w.asUser("GET", "/iceberg/v1/namespaces/db/tables/t"), "404")
		w.expect(w.commit(3), "403 .*being dropped")
		s.removalsLeft = 100
		w.expect(w.asUser("DELETE", "/tables/db.t"), "200")
		if got := s.in(""); !slices.Equal(got, []string{"w/owner/owner.json", directory + "-other/data"}) {
			t.Errorf("the warehouse has %v", got)
		}
		w.expect(w.create("db", "t", nil), "200")
	}
}
