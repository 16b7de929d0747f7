// Package fakeservicenow is a strict fake of the Table API of a ServiceNow instance, with the table
// incident. Like ServiceNow, it applies a limit before its ACLs, ignores invalid conditions and unknown
// fields, and truncates long values. It keeps only the date of a time that is not in its own format.
// An ACL hides the rows whose category is "secret".
//
// Its clock moves only when a test calls Advance. Tokens and idle sessions expire after 30 minutes.
package fakeservicenow

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

const tokenLifetime = 30 * time.Minute

// Quirks selects the behavior of an instance that is overloaded or configured unusually.
type Quirks struct {
	// Throttled is the number of the next requests that exceed the rate limit.
	Throttled int
	// Canceled is the number of the next queries that end with an error after their first row.
	Canceled int
	// Hibernating makes the instance serve a web page for every request.
	Hibernating bool
	// Zone is added to the times in queries.
	Zone time.Duration
	// Unqueryable is a field whose conditions are ignored.
	Unqueryable string
	// LimitMax, unless it is zero, is the number to which the instance lowers a larger sysparm_limit.
	LimitMax int
	// Latency is the time by which each request advances the clock.
	Latency time.Duration
	// RequestsPerHour, unless it is zero, is the limit of a rate limit rule.
	RequestsPerHour int
	// ReadOnly makes an ACL deny all writes.
	ReadOnly bool
}

// Server is the fake.
type Server struct {
	URL string
	mux *http.ServeMux

	mu     sync.Mutex
	now    time.Time
	quirks Quirks
	tokens map[string]time.Time
	rows   []*row
	serial int

	requests fakes.Budget
	sessions map[string]time.Time // the time of the last request, by cookie
}

// Start starts a fake that runs until the test ends.
func Start(t testing.TB) *Server {
	s := &Server{mux: http.NewServeMux(), now: time.Date(2025, 3, 1, 12, 0, 0, 0, time.UTC), tokens: map[string]time.Time{}, sessions: map[string]time.Time{}}
	s.mux.HandleFunc("POST /oauth_token.do", s.token)
	s.route("GET", "", s.list)
	s.route("POST", "", s.insert)
	for _, method := range []string{"GET", "PATCH", "PUT", "DELETE"} {
		s.route(method, "/{id}", s.serveRow)
	}
	s.URL = fakes.Serve(t, s)
	return s
}

// Config returns the connection properties for basic authentication.
func (s *Server) Config() map[string]string {
	return map[string]string{"servicenow.url": s.URL + "/", "servicenow.table": "incident", "servicenow.user": "admin", "servicenow.password": "secret"}
}

// Advance moves the clock forward.
func (s *Server) Advance(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = s.now.Add(d)
}

// Set replaces the quirks.
func (s *Server) Set(q Quirks) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quirks, s.requests = q, fakes.Budget{Limit: q.RequestsPerHour, Window: time.Hour}
}

// Sessions returns the number of sessions so far. A request without a session cookie starts a session.
func (s *Server) Sessions() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sessions)
}

// resume continues or starts a session. It returns false for the cookie of an expired session.
func (s *Server) resume(w http.ResponseWriter, r *http.Request) bool {
	c, err := r.Cookie("JSESSIONID")
	if err != nil {
		c = &http.Cookie{Name: "JSESSIONID", Value: fmt.Sprint("session", len(s.sessions))}
		http.SetCookie(w, c)
	} else if s.now.Sub(s.sessions[c.Value]) > tokenLifetime {
		return false
	}
	s.sessions[c.Value] = s.now
	return true
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = s.now.Add(s.quirks.Latency)
	w.Header().Set("Date", s.now.Format(http.TimeFormat))
	switch {
	case s.quirks.Hibernating:
		fmt.Fprint(w, "<html><body>Instance Hibernating page</body></html>")
	case s.quirks.Throttled > 0, s.requests.Limit > 0 && !s.requests.Take(s.now):
		s.quirks.Throttled = max(s.quirks.Throttled-1, 0)
		w.Header().Set("Retry-After", "60")
		fail(w, http.StatusTooManyRequests, "Rate limit exceeded", "Rate limit of 100 requests per hour for Table API exceeded")
	default:
		s.mux.ServeHTTP(w, r)
	}
}

func (s *Server) token(w http.ResponseWriter, r *http.Request) {
	grant := r.PostFormValue("grant_type")
	user := grant == "password" && r.PostFormValue("username") == "admin" && r.PostFormValue("password") == "secret"
	client, secret, basic := r.BasicAuth()
	if !basic {
		client, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	}
	if client != "client" || secret != "client-secret" || !user && grant != "client_credentials" {
		fakes.Respond(w, http.StatusUnauthorized, fakes.Object{"error": "server_error", "error_description": "access_denied"})
		return
	}
	token := fmt.Sprint("token", len(s.tokens))
	s.tokens[token] = s.now.Add(tokenLifetime)
	fakes.Respond(w, http.StatusOK, fakes.Object{"access_token": token, "refresh_token": "refresh", "scope": "useraccount", "token_type": "Bearer", "expires_in": 1799})
}

func (s *Server) route(method, suffix string, handler http.HandlerFunc) {
	s.mux.HandleFunc(method+" /api/now/table/{table}"+suffix, func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		known := user == "admin" && password == "secret" || r.Header.Get("X-Sn-Apikey") == "key"
		switch {
		case !known && !s.now.Before(s.tokens[strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")]), !s.resume(w, r):
			fail(w, http.StatusUnauthorized, "User Not Authenticated", "Required to provide Auth information")
		case r.PathValue("table") != "incident":
			fail(w, http.StatusBadRequest, "Invalid table "+r.PathValue("table"), "")
		case method != "GET" && s.quirks.ReadOnly:
			fail(w, http.StatusForbidden, "Operation Failed", "ACL Exception Insert Failed due to security constraints")
		default:
			handler(w, r)
		}
	})
}

func fail(w http.ResponseWriter, status int, message, detail string) {
	fakes.Respond(w, status, fakes.Object{"error": fakes.Object{"message": message, "detail": detail}, "status": "failure"})
}
