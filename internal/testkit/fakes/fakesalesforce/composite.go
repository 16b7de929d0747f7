package fakesalesforce

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

const subrequestsMax, collectionsMax = 25, 5

type subrequest struct {
	Method, URL, ReferenceID string
	Body                     json.RawMessage
	HTTPHeaders              map[string]string
}

// reference matches the text that stands for a result of an earlier subrequest.
var reference = regexp.MustCompile(`@\{[^}]*\}`)

// composite supports only requests that run in order, and succeed or fail as a whole.
func (s *Server) composite(w http.ResponseWriter, r *http.Request) {
	request := struct {
		AllOrNone, CollateSubrequests bool
		CompositeRequest              []subrequest
	}{CollateSubrequests: true}
	err := json.NewDecoder(r.Body).Decode(&request)
	parts, collections, references := request.CompositeRequest, 0, map[string]bool{"": true}
	for _, part := range parts {
		collections += strings.Count(part.URL, "/composite/sobjects")
		references[part.ReferenceID] = true
	}
	supported := request.AllOrNone && !request.CollateSubrequests
	fits := len(parts) <= subrequestsMax && collections <= collectionsMax
	if err != nil || !supported || !fits || len(references) != len(parts)+1 {
		fail(w, http.StatusBadRequest, "JSON_PARSER_ERROR", "invalid composite request")
		return
	}
	rollBack := s.savepoint()
	halted := []fakes.Object{{"errorCode": "PROCESSING_HALTED", "message": "The transaction was rolled back."}}
	results := make([]fakes.Object, len(parts))
	for i, part := range parts {
		results[i] = fakes.Object{"httpStatusCode": http.StatusBadRequest, "body": halted}
		results[i]["referenceId"] = part.ReferenceID
	}
	for i, part := range parts {
		response := s.serveSubrequest(part)
		results[i]["httpStatusCode"], results[i]["body"] = response.Code, json.RawMessage(response.Body.Bytes())
		if response.Code/100 != 2 || strings.Contains(response.Body.String(), `"success":false`) {
			rollBack() // the earlier results still report a success
			break
		}
	}
	fakes.Respond(w, http.StatusOK, fakes.Object{"compositeResponse": results})
}

// subresources returns the routes of subrequests. Their handlers run with the mutex held.
func (s *Server) subresources() *http.ServeMux {
	const root = " /services/data/{version}/"
	mux := http.NewServeMux()
	mux.HandleFunc("POST"+root+"composite/sobjects", s.save)
	mux.HandleFunc("PATCH"+root+"composite/sobjects", s.save)
	mux.HandleFunc("PATCH"+root+"composite/sobjects/Contact/{external}", s.save)
	mux.HandleFunc("DELETE"+root+"composite/sobjects", s.remove)
	mux.HandleFunc("DELETE"+root+"sobjects/Contact/{id}", s.removeOne)
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { notFound(w) })
	return mux
}

func (s *Server) serveSubrequest(part subrequest) *httptest.ResponseRecorder {
	body := reference.ReplaceAll(part.Body, []byte("a result"))
	r, response := httptest.NewRequest(part.Method, part.URL, bytes.NewReader(body)), httptest.NewRecorder()
	for _, name := range slices.Sorted(maps.Keys(part.HTTPHeaders)) {
		r.Header.Set(name, part.HTTPHeaders[name])
	}
	s.parts.ServeHTTP(response, r)
	return response
}

func (s *Server) removeOne(w http.ResponseWriter, r *http.Request) {
	c := s.contact(r.PathValue("id"))
	if c == nil || c.Row["IsDeleted"] == "true" {
		fail(w, http.StatusNotFound, "ENTITY_IS_DELETED", "entity is deleted")
		return
	}
	s.change("DELETE", nil, c.Row["Id"])
	w.WriteHeader(http.StatusNoContent)
}

// savepoint returns a function that undoes the later changes of contacts.
func (s *Server) savepoint() (rollBack func()) {
	contacts, events, changes := len(s.contacts), len(s.events), len(s.changes)
	return func() {
		for _, c := range slices.Backward(s.changes[changes:]) {
			s.contact(c.id).Row = c.before
		}
		s.contacts, s.events, s.changes = s.contacts[:contacts], s.events[:events], s.changes[:changes]
	}
}
