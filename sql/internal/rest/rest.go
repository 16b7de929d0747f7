// Package rest serves ksqlDB's REST API over the engine, with HTTP/1.1, HTTP/2 and WebSockets. It also
// carries the parts of pull queries between servers.
package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// version is the ksqlDB version whose API the service implements. Clients enable features by it.
const version = "8.1.0"

// bodyBytesMax is the maximum size of a request body, and of one row of /inserts-stream.
const bodyBytesMax = 32 << 20

// The media types of the API.
const (
	typeJSON      = "application/json"
	typeV1        = "application/vnd.ksql.v1+json"
	typeProtobuf  = "application/vnd.ksql.v1+protobuf"
	typeDelimited = "application/vnd.ksqlapi.delimited.v1"
)

type api struct {
	engine *engine.Engine
	clock  clock.Clock
	// postgres is the address for PostgreSQL clients, or empty.
	postgres string
}

// Handler returns the handler of all routes. postgres is the address for PostgreSQL clients, or empty.
func Handler(e *engine.Engine, on clock.Clock, postgres string) http.Handler {
	a, mux := &api{e, on, postgres}, http.NewServeMux()
	route := func(pattern string, handle func(http.ResponseWriter, *http.Request) error) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := handle(w, r); err != nil {
				fail(w, err)
			}
		})
	}
	route("POST /ksql", a.statements)
	route("POST /ksql/terminate", a.terminate)
	route("POST /query", a.query)
	route("POST /query-stream", a.query)
	route("POST /close-query", a.closeQuery)
	route("POST /inserts-stream", a.inserts)
	route("GET /ws/query", a.webSocket)
	route("POST /moldau/pull", a.servePull)
	route("POST /moldau/script", a.script)
	route("GET /moldau/catalog", a.catalog)
	route("GET /info", a.info)
	route("GET /healthcheck", a.health)
	route("GET /clusterStatus", a.clusterStatus)
	route("GET /v1/metadata", a.metadata)
	route("GET /v1/metadata/id", a.metadata)
	route("GET /status", a.status)
	route("GET /status/{type}/{name}/{action}", a.status)
	route("GET /is_valid_property/{name}", a.validProperty)
	mux.Handle("GET /{$}", http.RedirectHandler("/info", http.StatusTemporaryRedirect))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		fail(w, &requestError{http.StatusNotFound, fmt.Errorf("there is no route %s %s", r.Method, r.URL.Path)})
	})
	return mux
}

func reply(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", typeJSON)
	w.WriteHeader(status)
	_, _ = w.Write(marshal(body)) // fails only if the client has disconnected
}

func fail(w http.ResponseWriter, err error) {
	status, body := describeError(err)
	reply(w, status, body)
}

func marshal(v any) []byte {
	b, _ := json.Marshal(v) // the API's types always have a JSON form
	return b
}

// requestError is an error in a request rather than in a statement.
type requestError struct {
	status int
	error
}

// statementError is the error of a statement, after the statements whose results are given.
type statementError struct {
	error
	text string
	done []entity.Entity
}

func (e *statementError) Unwrap() error { return e.error }

// errorBody is the response to a failed request. Line, Column and Reason are extensions.
type errorBody struct {
	Type      string                      `json:"@type"`
	Code      int                         `json:"error_code"`
	Message   string                      `json:"message"`
	Statement *string                     `json:"statementText,omitempty"`
	Entities  *entity.List[entity.Entity] `json:"entities,omitempty"`
	Line      int                         `json:"line,omitempty"`
	Column    int                         `json:"column,omitempty"`
	Reason    sqlerr.Reason               `json:"reason,omitempty"`
}

// statementTextMax is the maximum length of the statement in an error response.
const statementTextMax = 64 << 10

// describeError returns the response for an error. An error code is an HTTP status times 100, plus a
// number.
func describeError(err error) (status int, body errorBody) {
	body = errorBody{Type: "generic_error", Message: err.Error(), Code: [...]int{
		engine.Internal: 50000, engine.Invalid: 40001, engine.Denied: 40301, engine.Unavailable: 50302, engine.Behind: 50301,
		engine.Busy: 40003, engine.Misplaced: 40002, engine.Untrue: 41700, engine.NoRegistry: 42801,
	}[engine.ClassOf(err)]}
	if e, ok := errors.AsType[*requestError](err); ok {
		body.Code = e.status * 100
	}
	if e, ok := errors.AsType[*statementError](err); ok {
		body.Type, body.Statement, body.Entities = "statement_error", new(e.text[:min(len(e.text), statementTextMax)]), new(entity.List[entity.Entity](e.done))
	}
	if e, ok := errors.AsType[*sqlerr.Error](err); ok {
		body.Line, body.Column, body.Reason = int(e.Pos.Line), int(e.Pos.Column), e.Reason
	}
	return body.Code / 100, body
}

// request is the body of /ksql and /query, or of /query-stream, which has other names for some fields.
type request struct {
	KSQL              string         `json:"ksql"`
	SQL               string         `json:"sql"`
	StreamsProperties map[string]any `json:"streamsProperties"`
	Properties        map[string]any `json:"properties"`
	Variables         map[string]any `json:"sessionVariables"`
	Sequence          *int64         `json:"commandSequenceNumber"`
}

func readBody(w http.ResponseWriter, r *http.Request, into any) error {
	r.Body = http.MaxBytesReader(w, r.Body, bodyBytesMax)
	data, err := service.ReadJSON(r)
	if err != nil {
		return &requestError{service.StatusOf(err, http.StatusBadRequest), err}
	}
	return decode(string(data), into)
}

func decode(text string, into any) error {
	text, err := textfile.Decode([]byte(text))
	if err != nil {
		return &requestError{http.StatusBadRequest, fmt.Errorf("cannot read the request: %w", err)}
	}
	err = service.DecodeBody([]byte(text), into, service.ExactNumbers|service.FirstValue)
	if err != nil {
		return &requestError{http.StatusBadRequest, fmt.Errorf("the request is not a valid JSON object: %w", err)}
	}
	return nil
}

// session returns a session with the properties and variables of a request.
func (a *api) session(ctx context.Context, req *request) (*engine.Session, error) {
	s := a.engine.NewSession()
	for _, group := range []struct {
		values map[string]any
		set    func(name, value string) error
	}{{req.StreamsProperties, s.Set}, {req.Properties, s.Set}, {req.Variables, s.Define}} {
		for _, name := range slices.Sorted(maps.Keys(group.values)) {
			if value := group.values[name]; value == nil {
				continue
			} else if err := group.set(name, fmt.Sprint(value)); err != nil {
				return nil, err
			}
		}
	}
	if req.Sequence == nil {
		return s, nil
	}
	return s, a.engine.Await(ctx, *req.Sequence)
}

// chargeScript charges the syntax trees of a script, which are all held until its last statement has run.
func chargeScript(ctx context.Context, script string) error {
	err := service.Charge(ctx, parser.TreeBytes(script))
	if err != nil {
		return &requestError{service.StatusOf(err, http.StatusInternalServerError), err}
	}
	return nil
}

// parse returns the session and the statements of a request.
func (a *api) parse(ctx context.Context, req *request) (*engine.Session, []engine.Statement, error) {
	s, err := a.session(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	err = chargeScript(ctx, req.KSQL+req.SQL)
	if err != nil {
		return nil, nil, err
	}
	stmts, err := s.ParseScript(req.KSQL + req.SQL)
	if err != nil {
		return nil, nil, &statementError{error: err, text: stmts[len(stmts)-1].Text}
	}
	return s, stmts, nil
}

// statements executes statements in order, until one fails.
func (a *api) statements(w http.ResponseWriter, r *http.Request) error {
	var req request
	if err := readBody(w, r, &req); err != nil {
		return err
	}
	s, stmts, err := a.parse(r.Context(), &req)
	if err != nil {
		return err
	}
	var done entity.List[entity.Entity]
	for _, stmt := range stmts {
		result, err := s.Execute(r.Context(), stmt)
		if err != nil {
			return &statementError{err, stmt.Text, done}
		}
		if result != nil {
			done = append(done, result)
		}
	}
	reply(w, http.StatusOK, done)
	return nil
}
