package fakesalesforce

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

const resultRetention = 7 * 24 * time.Hour

// run evaluates the SOQL subset SELECT fields FROM Contact WHERE conditions.
func (s *Server) run(query string, withDeleted bool) (names []string, rows []fakes.Row, err error) {
	m := regexp.MustCompile(`^SELECT ([\w, ]+) FROM Contact(?: WHERE (.+))?$`).FindStringSubmatch(query)
	if m == nil {
		return nil, nil, errors.New("unexpected token")
	}
	names = strings.Split(strings.ReplaceAll(m[1], " ", ""), ",")
	for i, name := range names {
		if find(s.fields, name) == nil || slices.Contains(names[:i], name) {
			return nil, nil, fmt.Errorf("no such column, or duplicate field: %s", name)
		}
	}
	tests, err := conditions(m[2])
	for _, c := range s.contacts {
		if !c.visible.After(s.now) && (withDeleted || c.Row["IsDeleted"] == "false") && !slices.ContainsFunc(tests, func(test func(fakes.Row) bool) bool { return !test(c.Row) }) {
			rows = append(rows, maps.Clone(c.Row))
		}
	}
	return names, rows, err
}

func conditions(text string) (tests []func(fakes.Row) bool, err error) {
	const literal = `'(?:[^'\\\n\r]|\\['\\nrt])*'`
	pattern := regexp.MustCompile(`^(?:IsDeleted = false|(SystemModstamp) (<|>=) ([\dT:-]{19})Z|(?:Ext__c|Id) IN \((` + literal + `(?:,` + literal + `)*)\))(?: AND |$)`)
	for text != "" {
		m := pattern.FindStringSubmatch(text)
		if m == nil {
			return nil, fmt.Errorf("unexpected token: %s", text)
		}
		text = text[len(m[0]):]
		var values []string
		for _, quoted := range regexp.MustCompile(literal).FindAllString(m[4], -1) {
			values = append(values, strings.ToLower(strings.NewReplacer(`\\`, `\`, `\'`, `'`, `\n`, "\n", `\r`, "\r", `\t`, "\t").Replace(quoted[1:len(quoted)-1])))
		}
		tests = append(tests, func(row fakes.Row) bool {
			switch {
			case m[1] != "":
				return (row[m[1]][:len(m[3])] < m[3]) == (m[2] == "<")
			case values != nil:
				return slices.Contains(values, strings.ToLower(row[strings.Fields(m[0])[0]]))
			}
			return row["IsDeleted"] == "false"
		})
	}
	return tests, nil
}

// query serves short pages, which Salesforce may also do.
func (s *Server) query(w http.ResponseWriter, r *http.Request) {
	const pageRows = 50
	query := r.URL.Query()
	names, rows, err := s.run(strings.Replace(query.Get("q"), "COUNT()", "Id", 1), strings.HasSuffix(r.URL.Path, "All"))
	if err != nil {
		fail(w, http.StatusBadRequest, "MALFORMED_QUERY", err.Error())
		return
	}
	if strings.HasPrefix(query.Get("q"), "SELECT COUNT() ") {
		fakes.Respond(w, http.StatusOK, fakes.Object{"totalSize": len(rows), "done": true, "records": []any{}})
		return
	}
	from, _ := strconv.Atoi(query.Get("from")) // absent for the first page
	records, end := []fakes.Object{}, min(len(rows), from+pageRows)
	for _, row := range rows[min(from, end):end] {
		records = append(records, s.object(row, names))
	}
	page := fakes.Object{"totalSize": len(rows), "done": end == len(rows), "records": records}
	if query.Set("from", strconv.Itoa(end)); end < len(rows) {
		page["nextRecordsUrl"] = r.URL.Path + "?" + query.Encode()
	}
	fakes.Respond(w, http.StatusOK, page)
}

// job is a query job. It is complete from the second request for its state.
type job struct {
	version string
	created time.Time
	polls   int
	names   []string
	rows    []fakes.Row
}

// Jobs returns the number of query jobs so far.
func (s *Server) Jobs() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.jobs)
}

func (s *Server) createJob(w http.ResponseWriter, r *http.Request) {
	var request struct{ Operation, Query string }
	if json.NewDecoder(r.Body).Decode(&request) != nil || request.Operation != "query" && request.Operation != "queryAll" {
		fail(w, http.StatusBadRequest, "INVALIDJOB", "invalid operation")
		return
	}
	if s.noBulk {
		fail(w, http.StatusBadRequest, "INVALIDENTITY", "Entity 'Contact' is not supported by the Bulk API.")
		return
	}
	if !s.jobBudget.Take(s.now) {
		fail(w, http.StatusBadRequest, "LIMIT_EXCEEDED", "Max bulk v2 query jobs (10000) per 24 hrs has been reached")
		return
	}
	names, rows, err := s.run(request.Query, request.Operation == "queryAll")
	if slices.Contains(names, "MailingAddress") || slices.Contains(names, "Photo") {
		err = errors.New("selecting compound data or blobs is not supported in Bulk Query")
	}
	if err != nil {
		fail(w, http.StatusBadRequest, "API_ERROR", err.Error())
		return
	}
	slices.Reverse(rows) // results have no order
	slices.Sort(names)   // nor do the columns
	s.jobs = append(s.jobs, &job{version: r.PathValue("version"), created: s.now, names: names, rows: rows})
	fakes.Respond(w, http.StatusOK, fakes.Object{"id": fmt.Sprintf("750%015d", len(s.jobs)-1), "state": "UploadComplete"})
}

func (s *Server) job(w http.ResponseWriter, r *http.Request) *job {
	n, err := strconv.Atoi(strings.TrimPrefix(r.PathValue("job"), "750"))
	if err != nil || n < 0 || n >= len(s.jobs) || s.now.Sub(s.jobs[n].created) > resultRetention {
		notFound(w)
		return nil
	}
	return s.jobs[n]
}

func (s *Server) jobState(w http.ResponseWriter, r *http.Request) {
	if j := s.job(w, r); j != nil {
		state := "InProgress"
		if j.polls++; j.polls > 1 {
			state = "JobComplete"
		}
		fakes.Respond(w, http.StatusOK, fakes.Object{"id": r.PathValue("job"), "state": state})
	}
}

func (s *Server) jobResults(w http.ResponseWriter, r *http.Request) {
	j := s.job(w, r)
	if j == nil {
		return
	}
	size, _ := strconv.Atoi(r.FormValue("maxRecords")) // optional
	from, err := strconv.Atoi("0" + strings.TrimPrefix(r.FormValue("locator"), "L"))
	switch {
	case j.version != r.PathValue("version"):
		fail(w, http.StatusConflict, "API_ERROR", "the job was created with another API version")
		return
	case j.polls < 2 || err != nil || from > len(j.rows):
		fail(w, http.StatusBadRequest, "INVALIDJOBSTATE", "the job is not complete, or the locator is invalid")
		return
	}
	end, locator := len(j.rows), "null"
	if size > 0 && from+size < end {
		end, locator = from+size, fmt.Sprint("L", from+size)
	}
	w.Header().Set("Content-Type", "text/csv")
	w.Header().Set("Sforce-Locator", locator)
	w.Header().Set("Sforce-NumberOfRecords", strconv.Itoa(end-from))
	fmt.Fprintf(w, "\"%s\"\n", strings.Join(j.names, `","`))
	for _, row := range j.rows[from:end] {
		values := make([]string, len(j.names))
		for i, name := range j.names {
			values[i] = strings.ReplaceAll(row[name], `"`, `""`)
		}
		fmt.Fprintf(w, "\"%s\"\n", strings.Join(values, `","`))
	}
}
