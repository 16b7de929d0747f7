package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/registry/internal/store"
)

// Core is the part of the registry that reads and writes the schemas topic.
type Core interface {
	// Leader returns the URL of the leader, or "" if this instance is the leader. It waits for an
	// election in progress.
	Leader(ctx context.Context) (url string, err error)
	// While returns a context that is canceled when an instance other than the one at url is
	// elected.
	While(ctx context.Context, url string) (context.Context, context.CancelFunc)
	// Pause waits briefly for a new leader and reports whether the caller should retry.
	Pause(ctx context.Context, tries int) bool
	// Change runs decide exclusively, writes the resulting records, and returns when the store has
	// applied them.
	Change(ctx context.Context, decide func() ([]store.Record, error)) error
	// Position returns the offset after the last record that the store has applied. Await blocks
	// until the store has applied all records before position.
	Position() int64
	Await(ctx context.Context, position int64) error
}

// Config holds the dependencies of the REST API.
type Config struct {
	Store     *store.Store
	Core      Core
	HTTP      *http.Client // used to reach other instances
	Logger    *slog.Logger
	ClusterID string // the Kafka cluster ID
	GroupID   string // the group of the registry instances
	Subjects  service.Resources
}

// mediaTypes lists the supported media types in order of preference.
var mediaTypes = []string{"application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json"}

type api struct{ Config }

// call is one request.
type call struct {
	*http.Request
	api        *api
	body       []byte
	parameters url.Values // see query
	// restricted is set if the caller has permissions only on single subjects.
	restricted bool

	// The handler uses the values that were authorized, although an alias can change during the call.
	decodedBody     any
	resolvedSubject *string
	resolvedParam   *string
	foundVersion    *store.Schema
}

// query returns the URL parameters, or nil if there are none. It parses them only once.
func (c *call) query() url.Values {
	if c.parameters == nil && c.URL.RawQuery != "" {
		c.parameters = c.URL.Query()
	}
	return c.parameters
}

// handler handles a call and returns the value to encode as JSON.
type handler func(c *call) (any, error)

// New returns the HTTP handler of the REST API.
func New(cfg Config) http.Handler {
	a := &api{cfg}
	mux := http.NewServeMux()
	for pattern, h := range a.reads() { //det:ok the order of registration does not matter
		mux.Handle(pattern, a.read(h))
	}
	for pattern, h := range a.changes() { //det:ok the order of registration does not matter
		mux.Handle(pattern, a.change(h, nil))
	}
	mux.Handle("POST /subjects/{subject}/versions", a.change(register, registered))
	mux.Handle("/", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { a.noRoute(w, r, mux) }))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if path := r.URL.Path; len(path) > 1 && strings.HasSuffix(path, "/") && strings.HasSuffix(r.URL.EscapedPath(), "/") { // %2F is part of a subject name
			r.URL.Path = strings.TrimSuffix(r.URL.Path, "/")
			r.URL.RawPath = strings.TrimSuffix(r.URL.RawPath, "/")
		}
		withinContext(r.URL)
		route(mux, w, r)
	})
}

func (a *api) reads() map[string]handler {
	return map[string]handler{
		"GET /{$}":                                                  func(*call) (any, error) { return struct{}{}, nil },
		"GET /subjects":                                             listSubjects,
		"POST /subjects/{subject}":                                  lookUp,
		"GET /subjects/{subject}/metadata":                          latestWithMetadata,
		"GET /subjects/{subject}/versions":                          listVersions,
		"GET /subjects/{subject}/versions/{version}":                getVersion,
		"GET /subjects/{subject}/versions/{version}/schema":         getVersionText,
		"GET /subjects/{subject}/versions/{version}/referencedby":   referencedBy,
		"GET /schemas":                                              listSchemas,
		"GET /schemas/types":                                        func(*call) (any, error) { return []string{"JSON", "PROTOBUF", "AVRO"}, nil },
		"GET /schemas/ids/{id}":                                     getID,
		"GET /schemas/ids/{id}/schema":                              getIDText,
		"GET /schemas/ids/{id}/subjects":                            subjectsOfID,
		"GET /schemas/ids/{id}/versions":                            versionsOfID,
		"GET /schemas/guids/{guid}":                                 getGUID,
		"GET /schemas/guids/{guid}/ids":                             idsOfGUID,
		"GET /config":                                               getConfig,
		"GET /config/{subject}":                                     getConfig,
		"GET /mode":                                                 getMode,
		"GET /mode/{subject}":                                       getMode,
		"POST /compatibility/subjects/{subject}/versions":           checkAll,
		"POST /compatibility/subjects/{subject}/versions/{version}": checkOne,
		"GET /contexts":                                             listContexts,
		"GET /v1/metadata/id":                                       clusterIDs,
		"GET /v1/metadata/version": func(*call) (any, error) {
			return map[string]string{"version": confluentVersion, "commitId": "moldau"}, nil
		},
		"GET /v1/metadata/deployment": func(*call) (any, error) { return map[string][]string{"attributes": {}}, nil },
	}
}

// confluentVersion is the Confluent Schema Registry release whose API this package implements.
const confluentVersion = "8.2.0"

func (a *api) changes() map[string]handler {
	return map[string]handler{
		"POST /subjects/{subject}/versions/{version}/tags": changeTags,
		"DELETE /subjects/{subject}":                       deleteSubject,
		"DELETE /subjects/{subject}/versions/{version}":    deleteVersion,
		"PUT /config":                setConfig,
		"PUT /config/{subject}":      setConfig,
		"DELETE /config":             deleteConfig,
		"DELETE /config/{subject}":   deleteConfig,
		"PUT /mode":                  setMode,
		"PUT /mode/{subject}":        setMode,
		"DELETE /mode":               deleteMode,
		"DELETE /mode/{subject}":     deleteMode,
		"DELETE /contexts/{subject}": deleteContext,
	}
}

// noRoute responds to a request for an unknown path or an unsupported method.
func (a *api) noRoute(w http.ResponseWriter, r *http.Request, mux *http.ServeMux) {
	var allowed []string
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
		other := routable(r).Clone(r.Context())
		other.Method = method
		if _, pattern := mux.Handler(other); pattern != "/" && pattern != "" {
			allowed = append(allowed, method)
		}
	}
	if len(allowed) > 0 {
		w.Header().Set("Allow", strings.Join(allowed, ","))
		a.fail(w, &store.Error{Code: http.StatusMethodNotAllowed, Message: "HTTP 405 Method Not Allowed"})
		return
	}
	a.fail(w, &store.Error{Code: http.StatusNotFound, Message: "HTTP 404 Not Found"})
}

// read wraps a handler for a read-only call.
func (a *api) read(h handler) http.Handler {
	return a.serve(false, func(w http.ResponseWriter, c *call) (any, error) { return h(c) })
}

// change wraps a handler for a call that only the leader may handle. Other instances forward the
// call. If known is not nil, it may produce the response without the leader.
func (a *api) change(h, known handler) http.Handler {
	return a.serve(true, func(w http.ResponseWriter, c *call) (any, error) {
		if known != nil {
			if response, err := known(c); response != nil || err != nil {
				return response, err
			}
		}
		auditChange(c.Request)
		for tries := 1; ; tries++ {
			leader, err := a.Core.Leader(c.Context())
			if err != nil {
				return nil, err
			}
			if leader == "" {
				response, err := h(c)
				if err == nil {
					w.Header().Set(positionHeader, strconv.FormatInt(a.Core.Position(), 10))
				}
				if isNoLeader(err) && c.Header.Get(forwardHeader) == "" && a.Core.Pause(c.Context(), tries) {
					continue // this instance has lost leadership
				}
				return response, err
			}
			if err = a.forward(w, c, leader); !errors.Is(err, errStaleLeader) || !a.Core.Pause(c.Context(), tries) {
				return nil, err
			}
		}
	})
}

// auditChange names the subject of a request in the audit log. The name is empty for a global
// setting.
func auditChange(r *http.Request) { service.Audit(r.Context(), "Subject", r.PathValue("subject")) }

func isNoLeader(err error) bool {
	var storeErr *store.Error
	return errors.As(err, &storeErr) && storeErr.Code == noLeader
}

// noLeader is the error code for a change that cannot be written because there is no leader.
const noLeader = 50004

// errResponded indicates that the response has already been written.
var errResponded = errors.New("response already written")

func (a *api) serve(change bool, response func(http.ResponseWriter, *call) (any, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind := accepted(r.Header.Values("Accept"))
		w.Header().Set("Content-Type", cmp.Or(kind, mediaTypes[0]))
		c := &call{Request: r, api: a}
		var result any
		err := c.admit(kind)
		if err == nil {
			if err = c.authorize(change); err != nil && change {
				auditChange(r)
			}
		}
		if err == nil {
			result, err = response(w, c)
		}
		list, isList := result.(entityList)
		if isList && err == nil {
			err = list.write(w)
		}
		switch {
		case errors.Is(err, errResponded):
		case err != nil:
			a.fail(w, err)
		default:
			write(w, http.StatusOK, result)
		}
	})
}

// admit checks the media types and reads the body.
func (c *call) admit(kind string) error {
	if kind == "" {
		return &store.Error{Code: http.StatusNotAcceptable, Message: "HTTP 406 Not Acceptable"}
	}
	if given := c.Header.Get("Content-Type"); given != "" {
		parsed, _, err := mime.ParseMediaType(given)
		if err != nil || !slices.Contains(mediaTypes, parsed) && parsed != "application/octet-stream" {
			return &store.Error{Code: http.StatusUnsupportedMediaType, Message: "HTTP 415 Unsupported Media Type"}
		}
	}
	if c.ContentLength == 0 {
		return nil // most requests have no body, and reading it would still allocate a buffer
	}
	var err error
	c.body, err = service.ReadJSON(c.Request)
	var large *http.MaxBytesError
	if errors.As(err, &large) {
		return &store.Error{Code: 42209, Message: fmt.Sprintf("Register operation failed because schema is too large: the request exceeds %d bytes", large.Limit)}
	}
	if err != nil {
		return err
	}
	text, err := textfile.DecodeLenient(c.body) // the JSON parser reports invalid UTF-8
	if err != nil {
		return &store.Error{Code: http.StatusBadRequest, Message: "Cannot read the request body: " + err.Error()}
	}
	c.body = []byte(text)
	return nil
}

// accepted returns the supported media type that the client prefers, or "" if the client accepts
// none.
func accepted(headers []string) (best string) {
	if len(headers) == 0 {
		return mediaTypes[0]
	}
	weight := 0.0
	for part := range strings.SplitSeq(strings.Join(headers, ","), ",") {
		kind, parameters, _ := strings.Cut(part, ";")
		kind = strings.ToLower(strings.TrimSpace(kind))
		if strings.HasPrefix(kind, "*/") || kind == "*" || kind == "application/*" || kind == "" {
			kind = mediaTypes[0]
		}
		if w := preference(parameters); w > weight && slices.Contains(mediaTypes, kind) {
			best, weight = kind, w
		}
	}
	return best
}

// preference returns the q value from the parameters of a media type.
func preference(parameters string) float64 {
	for p := range strings.SplitSeq(parameters, ";") {
		if text, ok := strings.CutPrefix(strings.TrimSpace(p), "q="); ok {
			w, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
			if err != nil {
				return 0
			}
			return w
		}
	}
	return 1
}

// decoded returns the request body. Only the first call decodes it, and all calls of a request must use one type.
func decoded[T any](c *call) (T, error) {
	if c.decodedBody == nil {
		var value T
		err := c.into(&value)
		if err != nil {
			return value, err
		}
		c.decodedBody = value
	}
	return c.decodedBody.(T), nil
}

// into decodes the request body. Unknown fields are ignored, as in Confluent Schema Registry.
func (c *call) into(v any) error {
	if len(bytes.TrimSpace(c.body)) == 0 || string(bytes.TrimSpace(c.body)) == "null" {
		return &store.Error{Code: http.StatusUnprocessableEntity, Message: "the request has no body: expected a JSON object"}
	}
	if !utf8.Valid(c.body) {
		at := 0
		for r, size := utf8.DecodeRune(c.body); r != utf8.RuneError || size != 1; r, size = utf8.DecodeRune(c.body[at:]) {
			at += size
		}
		return store.BadRequest("invalid UTF-8 at byte %d of the request", at)
	}
	err := service.DecodeBody(c.body, v, 0)
	var syntax *json.SyntaxError
	var field *json.UnmarshalTypeError
	switch {
	case errors.As(err, &syntax):
		return store.BadRequest("the request is not JSON: %v at byte %d", err, syntax.Offset)
	case errors.As(err, &field) && field.Field == "":
		return store.BadRequest("the request is %s: expected a JSON object", field.Value)
	case errors.As(err, &field):
		return store.BadRequest("field %s cannot be %s: expected %s", field.Field, field.Value, inJSON(field.Type))
	case err != nil:
		return store.BadRequest("%v", err)
	}
	return nil
}

// inJSON describes a Go type in JSON terms.
func inJSON(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Slice:
		return "a list"
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	}
	return "an integer"
}

// pathSubject returns the subject in the path in its stored form.
func (c *call) pathSubject() string { return store.CleanName(c.PathValue("subject")) }

// subject is like pathSubject, but resolves aliases.
func (c *call) subject() string {
	if c.resolvedSubject == nil {
		c.resolvedSubject = new(c.api.Store.Resolve(c.pathSubject()))
	}
	return *c.resolvedSubject
}

// subjectParam is like subject for the subject parameter, which may be absent or name only a
// context.
func (c *call) subjectParam() string {
	if c.resolvedParam == nil {
		c.resolvedParam = new(c.api.Store.Resolve(store.CleanName(c.query().Get("subject"))))
	}
	return *c.resolvedParam
}

// on reports whether a parameter is true.
func (c *call) on(name string) bool { return strings.EqualFold(c.query().Get(name), "true") }

// number returns an integer parameter, or missing if it has no value.
func (c *call) number(name string, missing int) (int, error) {
	text := c.query().Get(name)
	if text == "" {
		return missing, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil { // Confluent Schema Registry treats such a URL as not found
		return 0, &store.Error{Code: http.StatusNotFound, Message: "HTTP 404 Not Found"}
	}
	return n, nil
}

// version returns the version in the path.
func (c *call) version() (int32, error) {
	text := strings.TrimSpace(c.PathValue("version"))
	if strings.EqualFold(text, "latest") {
		return store.Latest, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n <= 0 && n != store.Latest {
		return 0, store.InvalidVersion(text)
	}
	return int32(n), nil
}

// page applies the offset and limit parameters to a list. If most is not 0, it caps the limit.
func page[T any](c *call, list []T, most int) ([]T, error) {
	offset, err := c.number("offset", 0)
	if err != nil {
		return nil, err
	}
	limit, err := c.number("limit", -1)
	if err != nil {
		return nil, err
	}
	list = list[min(max(offset, 0), len(list)):]
	if most > 0 && (limit <= 0 || limit > most) {
		limit = most
	}
	if limit > 0 {
		list = list[:min(limit, len(list))]
	}
	if list == nil {
		list = []T{}
	}
	return list, nil
}

func write(w http.ResponseWriter, status int, response any) {
	if response == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if text, ok := response.(rawText); ok {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, string(text)) // fails only if the client has disconnected
		return
	}
	e := json.NewEncoder(encoded{w, status})
	e.SetEscapeHTML(false)
	if err := e.Encode(response); err != nil {
		panic(err) // this package's types always encode
	}
}

// countedBytesMax is the size of the largest body for which net/http sets Content-Length
// automatically. It sends larger bodies in chunks.
const countedBytesMax = 2048

// encoded writes the output of a json.Encoder, which arrives in a single call, as the response body
// without the trailing newline.
type encoded struct {
	to     http.ResponseWriter
	status int
}

func (e encoded) Write(line []byte) (int, error) {
	body := bytes.TrimSuffix(line, []byte("\n"))
	if len(body) > countedBytesMax {
		e.to.Header().Set("Content-Length", strconv.Itoa(len(body)))
	}
	e.to.WriteHeader(e.status)
	_, _ = e.to.Write(body) // fails only if the client has disconnected
	return len(line), nil
}

// rawText is a response that is written verbatim, such as a schema without a JSON wrapper.
type rawText string

func (a *api) fail(w http.ResponseWriter, err error) {
	var known *store.Error
	var denied *service.DeniedError
	var limit *service.LimitError
	if errors.As(err, &denied) {
		known = &store.Error{Code: notAuthorized, Message: denied.Error()}
	} else if errors.As(err, &limit) {
		known = &store.Error{Code: limit.Status, Message: limit.Message}
	} else if !errors.As(err, &known) {
		a.Logger.Warn("a request failed", "error", err)
		known = &store.Error{Code: 50001, Message: "Error in the backend data store: " + err.Error()}
	}
	write(w, known.Status(), struct {
		Code    int    `json:"error_code"`
		Message string `json:"message"`
	}{known.Code, known.Message})
}
