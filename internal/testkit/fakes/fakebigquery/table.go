package fakebigquery

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

// field is a TableFieldSchema.
type field struct {
	Name        string  `json:"name"`
	Type        string  `json:"type"`
	Mode        string  `json:"mode,omitempty"`
	Fields      []field `json:"fields,omitempty"`
	Default     string  `json:"defaultValueExpression,omitempty"`
	Description string  `json:"description,omitempty"`
	PolicyTags  any     `json:"policyTags,omitempty"`
}

// table is a table resource and its rows.
type table struct {
	Etag         string            `json:"etag"`
	CreationTime string            `json:"creationTime"`
	Expiration   string            `json:"expirationTime,omitempty"`
	Description  string            `json:"description,omitempty"`
	Reference    map[string]string `json:"tableReference"`
	Partitioning map[string]string `json:"timePartitioning,omitempty"`
	Schema       struct {
		Fields []field `json:"fields"`
	} `json:"schema"`
	Clustering struct {
		Fields []string `json:"fields"`
	} `json:"clustering,omitzero"`
	Constraints struct {
		PrimaryKey struct {
			Columns []string `json:"columns"`
		} `json:"primaryKey"`
	} `json:"tableConstraints,omitzero"`

	rows    []row
	updates []time.Time
	// The next lag requests of the Storage Write API see the schema stale, or no table if it is nil.
	lag      int
	stale    []field
	writable time.Time // the Storage Write API sees no table before this time
}

type row struct {
	values           fakes.Row
	change, sequence string
}

// visible applies the upserts and deletes.
func (t *table) visible() (rows []fakes.Row) {
	last := map[string]row{}
	for _, r := range t.rows {
		key := ""
		for _, column := range t.Constraints.PrimaryKey.Columns {
			key += r.values[column] + "\x00"
		}
		if r.change == "" {
			rows = append(rows, r.values)
		} else if r.sequence >= last[key].sequence {
			last[key] = r
		}
	}
	for _, key := range slices.Sorted(maps.Keys(last)) {
		if last[key].change == "UPSERT" {
			rows = append(rows, last[key].values)
		}
	}
	return rows
}

func find(fields []field, name string) int {
	return slices.IndexFunc(fields, func(f field) bool { return strings.EqualFold(f.Name, name) })
}

func checkFields(fields []field) error {
	if len(fields) == 0 {
		return errors.New("a schema or a RECORD needs fields")
	}
	types := strings.Fields("STRING BYTES INTEGER FLOAT BOOLEAN TIMESTAMP DATE TIME DATETIME GEOGRAPHY NUMERIC BIGNUMERIC JSON RECORD")
	for i, f := range fields {
		if !regexp.MustCompile(`^[A-Za-z_]\w{0,299}$`).MatchString(f.Name) || strings.HasPrefix(f.Name, "_CHANGE_") || find(fields, f.Name) != i || !slices.Contains(types, f.Type) {
			return fmt.Errorf("field %q of type %q is invalid or repeated", f.Name, f.Type)
		}
		if f.Type == "RECORD" {
			if err := checkFields(f.Fields); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkUpdate allows only new nullable or repeated fields, and the relaxation of required fields. It
// also rejects the loss of an attribute, which BigQuery would apply.
func checkUpdate(old, next []field) error {
	for i, f := range next {
		if i >= len(old) {
			if f.Mode == "REQUIRED" {
				return errors.New("cannot add required fields to an existing schema")
			}
			continue
		}
		want := old[i]
		if want.Mode != "REPEATED" && f.Mode == "NULLABLE" {
			want.Mode = f.Mode
		}
		if want.Fields = f.Fields; !reflect.DeepEqual(want, f) {
			return fmt.Errorf("field %s has changed", want.Name)
		}
		if err := checkUpdate(old[i].Fields, f.Fields); err != nil {
			return err
		}
	}
	if len(next) < len(old) {
		return errors.New("a field is missing in the new schema")
	}
	return nil
}

func (t *table) check() error {
	keys, fields := t.Constraints.PrimaryKey.Columns, t.Schema.Fields
	if len(keys) > 16 || len(t.Clustering.Fields) > 4 {
		return errors.New("too many key or clustering columns")
	}
	for _, name := range slices.Concat(keys, t.Clustering.Fields, strings.Fields(t.Partitioning["field"])) {
		if i := find(fields, name); i < 0 || fields[i].Type == "RECORD" || fields[i].Mode == "REPEATED" {
			return fmt.Errorf("%s is not a top-level scalar field", name)
		}
	}
	return checkFields(fields)
}

// Create creates a table from the JSON of its resource.
func (s *Server) Create(t interface{ Fatal(...any) }, resource string) {
	r, _ := http.NewRequest(http.MethodPost, s.URL, strings.NewReader(resource))
	status, body := 0, any(nil)
	if s.locked(func() { status, body = s.serveREST(r, datasetPath+"/tables") }); status != http.StatusOK {
		t.Fatal(body)
	}
}

func (s *Server) serveREST(r *http.Request, path string) (int, any) {
	name, isTable := strings.CutPrefix(path, datasetPath+"/tables/")
	switch t := s.tables[name]; {
	case path == datasetPath:
		return http.StatusOK, fakes.Object{"location": "EU"}
	case strings.HasPrefix(path, "projects/"+Project+"/queries"):
		return s.query(r, path[strings.LastIndexByte(path, '/')+1:])
	case isTable && t != nil && r.Method == http.MethodGet:
		return http.StatusOK, t
	case isTable && t != nil && r.Method == http.MethodPatch && r.Header.Get("If-Match") == "":
		if body, _ := io.ReadAll(r.Body); string(body) != `{"expirationTime":null}` {
			return failure(http.StatusBadRequest, "invalid", "The fake requires If-Match for this change.")
		}
		t.Expiration = ""
		return http.StatusOK, t
	case isTable && t != nil && r.Method == http.MethodPatch, path == datasetPath+"/tables" && r.Method == http.MethodPost:
		next, decoder := &table{}, json.NewDecoder(r.Body)
		decoder.DisallowUnknownFields()
		if err := cmp.Or(decoder.Decode(next), next.check()); err != nil {
			return failure(http.StatusBadRequest, "invalid", err.Error())
		}
		if s.serial++; t != nil {
			return s.update(t, next, r.Header.Get("If-Match"))
		}
		if s.tables[next.Reference["tableId"]] != nil {
			return failure(http.StatusConflict, "duplicate", "Already Exists")
		}
		next.Etag, next.CreationTime, next.lag = strconv.Itoa(s.serial), strconv.Itoa(1700000000000+s.serial), s.lag
		next.Expiration, next.writable = s.expiration, s.clock.Now().Add(s.tableLatency)
		s.tables[next.Reference["tableId"]] = next
		return http.StatusOK, next
	}
	return failure(http.StatusNotFound, "notFound", "Not found: "+path)
}

func (s *Server) update(t, next *table, etag string) (int, any) {
	t.updates = slices.DeleteFunc(t.updates, func(at time.Time) bool { return time.Since(at) > 10*time.Second })
	if err := checkUpdate(t.Schema.Fields, next.Schema.Fields); etag != "" && etag != t.Etag {
		return failure(http.StatusPreconditionFailed, "conditionNotMet", "Precondition check failed.")
	} else if err != nil {
		return failure(http.StatusBadRequest, "invalid", err.Error())
	} else if len(t.updates) >= 5 {
		return failure(http.StatusForbidden, "rateLimitExceeded", "Exceeded rate limits: too many table update operations for this table.")
	}
	if t.lag == 0 {
		t.stale, t.lag = t.Schema.Fields, s.lag
	}
	t.Schema, t.Etag, t.updates = next.Schema, strconv.Itoa(s.serial), append(t.updates, time.Now())
	return http.StatusOK, t
}

// pageRows is small, so that clients must follow page tokens.
const pageRows = 20

// query starts a job, which is incomplete at first, or returns a page of its result.
func (s *Server) query(r *http.Request, job string) (int, any) {
	if r.Method == http.MethodPost {
		rows, err := s.run(r)
		if err != nil {
			return failure(http.StatusBadRequest, "invalidQuery", err.Error())
		}
		s.serial++
		job = fmt.Sprint("job_", s.serial)
		s.jobs[job] = rows
		return http.StatusOK, fakes.Object{"jobComplete": false, "jobReference": fakes.Object{"projectId": Project, "jobId": job, "location": "EU"}}
	}
	rows, ok := s.jobs[job]
	if !ok || r.FormValue("location") != "EU" {
		return failure(http.StatusNotFound, "notFound", "Not found: Job "+job)
	}
	from, _ := strconv.Atoi(r.FormValue("pageToken"))
	page, list := fakes.Object{"jobComplete": true}, []any{}
	for _, row := range rows[from:min(from+pageRows, len(rows))] {
		var cells []any
		for _, cell := range row {
			cells = append(cells, fakes.Object{"v": cell})
		}
		list = append(list, fakes.Object{"f": cells})
	}
	if page["rows"] = list; from+pageRows < len(rows) {
		page["pageToken"] = strconv.Itoa(from + pageRows)
	}
	return http.StatusOK, page
}

// journalQuery matches the only query on a table that the fake can run.
var journalQuery = regexp.MustCompile("^SELECT route, stream, step, entry FROM `" + Project + `\.` + Dataset + `\.(\w+)` + "` " +
	regexp.QuoteMeta("WHERE route IN UNNEST(@routes) QUALIFY ROW_NUMBER() OVER (PARTITION BY route, stream ORDER BY step DESC) = 1") + "$")

func (s *Server) run(r *http.Request) (rows [][]string, err error) {
	var request struct {
		Query, Location string
		UseLegacySQL    *bool
		QueryParameters []struct {
			ParameterValue struct{ ArrayValues []struct{ Value string } }
		}
	}
	if json.NewDecoder(r.Body).Decode(&request) != nil || request.UseLegacySQL == nil || *request.UseLegacySQL {
		return nil, errors.New("the query is not legacy SQL, which is the default")
	}
	if request.Query == "SELECT 1" {
		if request.Location != "EU" {
			return nil, errors.New("a query without a table runs in the US, which the location policy forbids")
		}
		return [][]string{{"1"}}, nil
	}
	m := journalQuery.FindStringSubmatch(request.Query)
	if m == nil || len(request.QueryParameters) != 1 || s.tables[m[1]] == nil {
		return nil, errors.New("the fake cannot run " + request.Query)
	}
	last, steps := map[string][]string{}, map[string]int64{}
	for _, row := range s.tables[m[1]].visible() {
		step, _ := strconv.ParseInt(row["step"], 10, 64)
		if key := row["route"] + " " + row["stream"]; step >= steps[key] && slices.Contains(request.QueryParameters[0].ParameterValue.ArrayValues, struct{ Value string }{row["route"]}) {
			last[key], steps[key] = []string{row["route"], row["stream"], row["step"], row["entry"]}, step
		}
	}
	for _, key := range slices.Sorted(maps.Keys(last)) {
		rows = append(rows, last[key])
	}
	return rows, nil
}
