// Package fakesalesforce is a strict fake of one Salesforce organization: OAuth, the REST API, queries
// of Bulk API 2.0 and the Pub/Sub API. It has the object Contact and the platform event Order__e.
//
// Its clock moves only when a test calls Advance. Tokens expire after two hours, events after 72
// hours, and query results after seven days. A day allows 100,000 API requests and 10,000 query jobs.
// An assignment rule sets the field Owner__c, if a test has added it.
package fakesalesforce

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

const (
	tenant        = "00D000000000001EAA"
	userID        = "005000000000001AAA"
	tokenLifetime = 2 * time.Hour
	day           = 24 * time.Hour
	uriBytesMax   = 16384
)

// Server is the fake.
type Server struct {
	URL        string
	mux, parts *http.ServeMux

	mu      sync.Mutex
	now     time.Time
	changed chan struct{} // closed and replaced when subscribers may have work
	tokens  map[string]time.Time
	faults  []string
	limited bool
	noBulk  bool
	latency time.Duration

	requests, jobBudget fakes.Budget

	fields   []field
	contacts []*contact
	jobs     []*job
	events   []event
	changes  []change
	schemas  map[string]string
}

// Start starts a fake that runs until the test ends.
func Start(t testing.TB) *Server {
	s := &Server{
		mux: http.NewServeMux(), now: time.Date(2025, 3, 1, 12, 0, 0, 0, time.UTC), changed: make(chan struct{}),
		tokens: map[string]time.Time{}, fields: contactFields(), schemas: map[string]string{},
		requests: fakes.Budget{Limit: 100_000, Window: day}, jobBudget: fakes.Budget{Limit: 10_000, Window: day},
	}
	s.route("GET sobjects/{object}/describe", s.describe)
	s.route("GET query", s.query)
	s.route("GET queryAll", s.query)
	s.route("POST composite/sobjects/Contact", s.retrieve)
	s.route("POST composite/sobjects", s.save)
	s.route("PATCH composite/sobjects", s.save)
	s.route("PATCH composite/sobjects/Contact/{external}", s.save)
	s.route("DELETE composite/sobjects", s.remove)
	s.route("POST composite", s.composite)
	s.parts = s.subresources()
	s.route("POST jobs/query", s.createJob)
	s.route("GET jobs/query/{job}", s.jobState)
	s.route("GET jobs/query/{job}/results", s.jobResults)
	s.mux.HandleFunc("POST /services/oauth2/token", s.token)
	s.mux.HandleFunc("POST /eventbus.v1.PubSub/{method}", s.pubSub)
	s.URL = fakes.Serve(t, s)
	return s
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	r.URL.Path = strings.TrimSuffix(r.URL.Path, "/")
	w.Header().Set("Date", s.Now().Format(http.TimeFormat))
	s.mux.ServeHTTP(w, r)
}

// Config returns the connection properties for the client credentials flow.
func (s *Server) Config() map[string]string {
	return map[string]string{"salesforce.instance": s.URL, "salesforce.consumer.key": "key", "salesforce.consumer.secret": "secret"}
}

// Now returns the time of the organization.
func (s *Server) Now() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// Advance moves the clock forward.
func (s *Server) Advance(d time.Duration) { s.update(func() { s.now = s.now.Add(d) }) }

// Limit sets whether the daily limit of API requests is used up.
func (s *Server) Limit(reached bool) { s.update(func() { s.limited = reached }) }

// Requests returns the number of API requests of the last 24 hours.
func (s *Server) Requests() (n int) {
	s.update(func() { n = s.requests.Used(s.now) })
	return n
}

// SetLatency makes each API request advance the clock.
func (s *Server) SetLatency(d time.Duration) { s.update(func() { s.latency = d }) }

// DisableBulk makes the Bulk API reject Contact, as it rejects objects such as CaseStatus.
func (s *Server) DisableBulk() { s.update(func() { s.noBulk = true }) }

// FailSaves makes one record of each of the next write requests fail with the next code.
func (s *Server) FailSaves(codes ...string) { s.update(func() { s.faults = codes }) }

func (s *Server) update(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *Server) token(w http.ResponseWriter, r *http.Request) {
	client, secret, basic := r.BasicAuth()
	if !basic {
		client, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	}
	valid := client == "key" && secret == "secret"
	switch r.PostFormValue("grant_type") {
	case "client_credentials":
	case "password":
		valid = valid && r.PostFormValue("username") == "user" && r.PostFormValue("password") == "passwordTOKEN"
	case "urn:ietf:params:oauth:grant-type:jwt-bearer":
		c, err := fakes.Verify(r.PostFormValue("assertion"))
		valid = err == nil && c.Issuer == "key" && c.Subject == "user" && slices.Contains(c.Audience, "https://login.salesforce.com") && *c.Expiry-*c.IssuedAt <= 180
	default:
		valid = false
	}
	if !valid {
		fakes.Respond(w, http.StatusBadRequest, fakes.Object{"error": "invalid_grant", "error_description": "authentication failure"})
		return
	}
	var token string
	s.update(func() {
		token = fmt.Sprint(tenant[:15], "!", len(s.tokens))
		s.tokens[token] = s.now.Add(tokenLifetime)
	})
	fakes.Respond(w, http.StatusOK, fakes.Object{"access_token": token, "instance_url": "http://" + r.Host, "id": "http://" + r.Host + "/id/" + tenant + "/" + userID, "token_type": "Bearer"})
}

// route adds a resource of the REST API. The handler runs with the mutex held.
func (s *Server) route(pattern string, handler http.HandlerFunc) {
	s.mux.HandleFunc(strings.Replace(pattern, " ", " /services/data/{version}/", 1), func(w http.ResponseWriter, r *http.Request) {
		s.update(func() {
			s.now = s.now.Add(s.latency)
			token, bearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
			switch version := r.PathValue("version"); {
			case !bearer || !s.now.Before(s.tokens[token]):
				fail(w, http.StatusUnauthorized, "INVALID_SESSION_ID", "Session expired or invalid")
			case len(r.RequestURI) > uriBytesMax:
				w.WriteHeader(http.StatusRequestURITooLong)
			case s.limited, !s.requests.Take(s.now):
				fail(w, http.StatusForbidden, "REQUEST_LIMIT_EXCEEDED", "TotalRequests Limit exceeded.")
			case len(version) != len("v47.0") || version < "v47.0" || version > "v67.0":
				notFound(w)
			default:
				handler(w, r)
			}
		})
	})
}

func fail(w http.ResponseWriter, status int, code, message string) {
	fakes.Respond(w, status, []fakes.Object{{"errorCode": code, "message": message}})
}

func notFound(w http.ResponseWriter) {
	fail(w, http.StatusNotFound, "NOT_FOUND", "The requested resource does not exist")
}
