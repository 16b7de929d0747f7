package fakeservicenow

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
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

const (
	defaultLimit        = 10000
	shortDescriptionMax = 160
)

func columns() []string {
	return strings.Fields("sys_id sys_created_on sys_updated_on number short_description description category priority active due_date caller_id")
}

// row is a row of the table. Queries find it from the time visible.
type row struct {
	values  fakes.Row
	visible time.Time
}

func (r *row) hidden() bool { return r.values["category"] == "secret" }

// Rows returns all rows in the order of their creation.
func (s *Server) Rows() (rows []fakes.Row) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.rows {
		rows = append(rows, maps.Clone(r.values))
	}
	return rows
}

// Backup returns a function that restores the present rows.
func (s *Server) Backup() (restore func()) {
	saved := s.Rows()
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.rows = nil
		for _, values := range saved {
			s.rows = append(s.rows, &row{values: values})
		}
	}
}

// Delete deletes a row.
func (s *Server) Delete(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rows = slices.DeleteFunc(s.rows, func(r *row) bool { return r.values["sys_id"] == id })
}

// Save creates or changes a row, and returns its sys_id. The row becomes visible after the delay.
func (s *Server) Save(values fakes.Row, delay time.Duration) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.save(values)
	r.visible = s.now.Add(delay)
	return r.values["sys_id"]
}

func (s *Server) index(id string) int {
	return slices.IndexFunc(s.rows, func(r *row) bool { return r.values["sys_id"] == id })
}

func (s *Server) save(values fakes.Row) *row {
	i := s.index(values["sys_id"])
	if i < 0 {
		s.serial++
		id := cmp.Or(values["sys_id"], fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, s.serial))))
		i, s.rows = len(s.rows), append(s.rows, &row{values: fakes.Row{"sys_id": id, "sys_created_on": s.now.Format(time.DateTime)}})
	}
	r := s.rows[i]
	for _, name := range columns() {
		if text, given := values[name]; given && !strings.HasPrefix(name, "sys_") {
			if runes := []rune(text); name == "short_description" && len(runes) > shortDescriptionMax {
				text = string(runes[:shortDescriptionMax])
			}
			if name == "due_date" {
				text = dateTime(text)
			}
			r.values[name] = text
		}
	}
	r.values["sys_updated_on"] = s.now.Format(time.DateTime)
	return r
}

// dateTime returns the value that a date/time field stores for a text.
func dateTime(text string) string {
	for _, layout := range []string{time.DateTime, time.DateOnly} {
		if t, err := time.Parse(layout, text[:min(len(text), len(layout))]); err == nil {
			return t.Format(time.DateTime)
		}
	}
	return ""
}

// render returns the JSON form that the parameters of a request select.
func render(r *http.Request, values fakes.Row) fakes.Object {
	query := r.URL.Query()
	out, selected := fakes.Object{}, strings.Split(query.Get("sysparm_fields"), ",")
	for _, name := range columns() {
		switch text := values[name]; {
		case selected[0] != "" && !slices.Contains(selected, name):
		case query.Get("sysparm_display_value") == "all":
			out[name] = fakes.Object{"value": text, "display_value": text}
		case name == "caller_id" && text != "" && query.Get("sysparm_exclude_reference_link") != "true":
			out[name] = fakes.Object{"value": text, "link": "http://" + r.Host + "/api/now/table/sys_user/" + text}
		default:
			out[name] = text
		}
	}
	return out
}

// parse returns the conditions of an encoded query, as groups of alternatives, and its order.
func (s *Server) parse(query string) (groups [][]func(fakes.Row) bool, order []string) {
	pattern := regexp.MustCompile(`^(OR)?([a-z_]+)(>=|<=|!=|=|<|>)(.*)$`)
	for term := range strings.SplitSeq(query, "^") {
		if name, ok := strings.CutPrefix(term, "ORDERBY"); ok {
			order = append(order, name)
		}
		m := pattern.FindStringSubmatch(term)
		if m == nil || !slices.Contains(columns(), m[2]) || m[2] == s.quirks.Unqueryable {
			continue
		}
		if t, err := time.Parse(time.DateTime, m[4]); err == nil {
			m[4] = t.Add(s.quirks.Zone).Format(time.DateTime)
		}
		if m[1] == "" || groups == nil {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], func(values fakes.Row) bool {
			relation := strings.Compare(values[m[2]], m[4])
			if m[3] == "!=" {
				return relation != 0
			}
			return strings.Contains(m[3], []string{"<", "=", ">"}[relation+1])
		})
	}
	return groups, order
}

func (s *Server) list(w http.ResponseWriter, r *http.Request) {
	groups, order := s.parse(r.FormValue("sysparm_query"))
	found := slices.DeleteFunc(slices.Clone(s.rows), func(r *row) bool {
		return r.visible.After(s.now) || slices.ContainsFunc(groups, func(group []func(fakes.Row) bool) bool {
			return !slices.ContainsFunc(group, func(test func(fakes.Row) bool) bool { return test(r.values) })
		})
	})
	for _, name := range slices.Backward(order) {
		slices.SortStableFunc(found, func(a, b *row) int { return strings.Compare(a.values[name], b.values[name]) })
	}
	offset, _ := strconv.Atoi(r.FormValue("sysparm_offset")) // optional
	limit, _ := strconv.Atoi(r.FormValue("sysparm_limit"))   // optional
	limit = cmp.Or(limit, defaultLimit)
	limit = min(limit, cmp.Or(s.quirks.LimitMax, limit))
	page := []fakes.Object{}
	for _, row := range found[min(offset, len(found)):min(offset+limit, len(found))] {
		if !row.hidden() {
			page = append(page, render(r, row.values))
		}
	}
	w.Header().Set("X-Total-Count", strconv.Itoa(len(found)))
	body := fakes.Object{"result": page}
	if s.quirks.Canceled > 0 && len(page) > 1 {
		s.quirks.Canceled--
		body = fakes.Object{"result": []any{page[0], ""}, "error": fakes.Object{"message": "Transaction cancelled: maximum execution time exceeded"}, "status": "failure"}
	}
	fakes.Respond(w, http.StatusOK, body)
}

// read returns the values of a write, or nil after it has sent an error.
func read(w http.ResponseWriter, r *http.Request) (values fakes.Row) {
	switch {
	case !strings.HasPrefix(r.Header.Get("Content-Type"), "application/json"):
		fail(w, http.StatusUnsupportedMediaType, "Invalid content-type", "")
	case json.NewDecoder(r.Body).Decode(&values) != nil || values == nil:
		fail(w, http.StatusBadRequest, "Exception while reading request", "The payload is not valid JSON.")
	case values["priority"] == "0":
		fail(w, http.StatusForbidden, "Operation Failed", "Data Policy Exception: Priority is invalid")
	default:
		return values
	}
	return nil
}

func (s *Server) insert(w http.ResponseWriter, r *http.Request) {
	switch values := read(w, r); {
	case values == nil:
	case s.index(values["sys_id"]) >= 0:
		fail(w, http.StatusForbidden, "Operation Failed", "Error during insert of incident")
	default:
		fakes.Respond(w, http.StatusCreated, fakes.Object{"result": render(r, s.save(values).values)})
	}
}

func (s *Server) serveRow(w http.ResponseWriter, r *http.Request) {
	switch i := s.index(r.PathValue("id")); {
	case i < 0 || s.rows[i].hidden():
		fail(w, http.StatusNotFound, "No Record found", "Record doesn't exist or ACL restricts the record retrieval")
	case r.Method == http.MethodDelete:
		s.rows = slices.Delete(s.rows, i, i+1)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodGet:
		fakes.Respond(w, http.StatusOK, fakes.Object{"result": render(r, s.rows[i].values)})
	default:
		if values := read(w, r); values != nil {
			values["sys_id"] = r.PathValue("id")
			fakes.Respond(w, http.StatusOK, fakes.Object{"result": render(r, s.save(values).values)})
		}
	}
}
