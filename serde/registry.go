package serde

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/serde/schema"
)

// Config configures a schema registry client.
type Config struct {
	// URL is the address of the registry, such as http://localhost:8081. It may include a user name
	// and a password.
	URL string

	// User and Password are sent with each request as basic authentication, or Token as a bearer
	// token, if they are set.
	User, Password string
	Token          string

	// HTTP is the client that sends the requests. It is required. Its transport determines the TLS
	// settings. Its Timeout applies to each request and defaults to 10 seconds.
	HTTP *http.Client

	// CodecsMax is the maximum number of cached schemas. By default, the cache holds up to 1000
	// schemas, and up to 8 MiB of their text.
	CodecsMax int

	// IgnoreRules permits writing with schemas whose rules this package cannot run. See ErrRules.
	IgnoreRules bool
}

// requestTimeout is the request timeout if the HTTP client has none.
const requestTimeout = 10 * time.Second

// Registry is a client for the REST API of a schema registry. The schema of an id never changes, so
// the client fetches it once and caches it. A Registry is safe for concurrent use.
type Registry struct {
	config       Config
	textBytesMax int

	mu     sync.Mutex
	codecs map[ID]*lookup
}

// lookup is the fetch of one schema. Concurrent callers with the same id share its result.
type lookup struct {
	done  chan struct{}
	codec *Codec
	err   error

	textBytes int // 0 until the fetch is complete; guarded by Registry.mu
}

// NewRegistry returns a registry client. It does not send any request.
func NewRegistry(c Config) (*Registry, error) {
	u, err := url.Parse(strings.TrimSpace(c.URL))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("invalid schema registry URL %q: it must start with http:// or https://", redact.URL(c.URL))
	}
	if u.User != nil && c.User == "" {
		c.User = u.User.Username()
		c.Password, _ = u.User.Password()
	}
	u.User = nil
	c.URL = strings.TrimSuffix(u.String(), "/")
	if c.HTTP == nil {
		return nil, errors.New("Config.HTTP is required for a schema registry client")
	}
	if c.HTTP.Timeout <= 0 {
		bounded := *c.HTTP
		bounded.Timeout = requestTimeout
		c.HTTP = &bounded
	}
	textBytesMax := math.MaxInt
	if c.CodecsMax <= 0 {
		c.CodecsMax = 1000
		textBytesMax = 8 << 20 // a codec takes 10 to 40 times as much memory as its text
	}
	return &Registry{config: c, textBytesMax: textBytesMax, codecs: make(map[ID]*lookup)}, nil
}

// Error is an error response from the registry.
type Error struct {
	Status  int    `json:"-"`          // HTTP status code
	Code    int    `json:"error_code"` // registry error code, such as 40401
	Message string `json:"message"`
}

func (e *Error) Error() string {
	return fmt.Sprintf("schema registry: %s (%d)", e.Message, e.Code)
}

// ErrNoAnswer is wrapped by errors for which the client received no complete response from a
// registry: the connection failed, the request timed out, or the server at that address is not a
// schema registry.
var ErrNoAnswer = errors.New("no response from the schema registry")

// Codec returns the codec for a schema id.
func (r *Registry) Codec(ctx context.Context, id ID) (*Codec, error) {
	r.mu.Lock()
	l := r.codecs[id]
	fetches := l == nil
	if fetches {
		l = &lookup{done: make(chan struct{})}
		r.evict()
		r.codecs[id] = l
	}
	r.mu.Unlock()
	if fetches {
		l.codec, l.err = r.fetch(ctx, id)
		r.mu.Lock()
		if l.err != nil { // the next caller retries
			delete(r.codecs, id)
		} else {
			l.textBytes = l.codec.textBytes
			r.evictText(id)
		}
		r.mu.Unlock()
		close(l.done)
	}
	select {
	case <-l.done:
		if !fetches && l.err != nil && ctx.Err() == nil && errors.Is(l.err, context.Canceled) {
			return r.Codec(ctx, id) // the first caller was canceled, but this caller was not
		}
		return l.codec, l.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// evict makes room for one more cache entry. It evicts arbitrary entries; a schema that is still in
// use is fetched again.
func (r *Registry) evict() {
	for id := range r.codecs {
		if len(r.codecs) < r.config.CodecsMax {
			return
		}
		delete(r.codecs, id)
	}
}

// evictText evicts arbitrary entries, except for one, until the texts fit into the cache.
func (r *Registry) evictText(keep ID) {
	bytes := 0
	for _, l := range r.codecs {
		bytes += l.textBytes
	}
	for id, l := range r.codecs {
		if bytes > r.textBytesMax && id != keep && l.textBytes > 0 {
			bytes -= l.textBytes
			delete(r.codecs, id)
		}
	}
}

// schemaResponse is the registry's description of a schema.
type schemaResponse struct {
	Subject    string             `json:"subject"`
	Version    int                `json:"version"`
	ID         int32              `json:"id"`
	Type       schema.Type        `json:"schemaType"`
	Schema     string             `json:"schema"`
	References []schema.Reference `json:"references"`
	Rules      *schema.RuleSet    `json:"ruleSet"`
}

func (r *Registry) fetch(ctx context.Context, id ID) (*Codec, error) {
	path := "/schemas/ids/" + strconv.Itoa(int(id.Number))
	if id.byGUID() {
		path = "/schemas/guids/" + id.GUID.String()
	}
	var a schemaResponse
	if err := r.do(ctx, http.MethodGet, path, nil, &a); err != nil {
		return nil, fmt.Errorf("schema %s: %w", id, err)
	}
	codec, err := r.codec(ctx, &a)
	if err != nil {
		return nil, fmt.Errorf("schema %s: %w", id, err)
	}
	return codec, nil
}

// asReferenced is the query string for fetching a referenced version. Records outlive the soft
// deletion of both schemas.
const asReferenced = "?deleted=true"

// sources fetches the texts of direct and transitive references.
func (r *Registry) sources(ctx context.Context, references []schema.Reference) ([]schema.Source, error) {
	return schema.Resolve(references, func(ref schema.Reference) (string, []schema.Reference, error) {
		version := strconv.Itoa(ref.Version)
		if ref.Version < 0 {
			version = "latest"
		}
		var inner schemaResponse
		err := r.do(ctx, http.MethodGet, "/subjects/"+url.PathEscape(ref.Subject)+"/versions/"+version+asReferenced, nil, &inner)
		return inner.Schema, inner.References, err
	})
}

func (r *Registry) codec(ctx context.Context, a *schemaResponse) (*Codec, error) {
	sources, err := r.sources(ctx, a.References)
	if err != nil {
		return nil, err
	}
	s, err := schema.ParseStored(a.Type, a.Schema, sources...)
	if err != nil {
		return nil, err
	}
	codec, err := NewCodec(s)
	if err != nil {
		return nil, err
	}
	codec.unwritable = r.CheckRules(a.Rules)
	codec.textBytes = len(a.Schema)
	for _, source := range sources {
		codec.textBytes += len(source.Text)
	}
	return codec, nil
}

// Registered is a registered version of a subject.
type Registered struct {
	Subject string
	Version int
	ID      ID
	Codec   *Codec
}

// Version returns a version of a subject. Version -1 means the latest version, which is fetched on
// every call.
func (r *Registry) Version(ctx context.Context, subject string, version int) (*Registered, error) {
	name := strconv.Itoa(version)
	if version < 0 {
		name = "latest"
	}
	var a schemaResponse
	if err := r.do(ctx, http.MethodGet, "/subjects/"+url.PathEscape(subject)+"/versions/"+name, nil, &a); err != nil {
		return nil, fmt.Errorf("subject %s: %w", subject, err)
	}
	codec, err := r.codec(ctx, &a)
	if err != nil {
		return nil, fmt.Errorf("subject %s: %w", subject, err)
	}
	return &Registered{Subject: a.Subject, Version: a.Version, ID: ID{Number: a.ID}, Codec: codec}, nil
}

// Register registers a schema as the next version of a subject, unless the subject already has it,
// and returns its id.
func (r *Registry) Register(ctx context.Context, subject string, kind schema.Type, text string, references ...schema.Reference) (ID, error) {
	body := map[string]any{"schema": text, "schemaType": kind}
	if len(references) > 0 {
		body["references"] = references
	}
	var a schemaResponse
	if err := r.do(ctx, http.MethodPost, "/subjects/"+url.PathEscape(subject)+"/versions", body, &a); err != nil {
		return ID{}, fmt.Errorf("subject %s: %w", subject, err)
	}
	return ID{Number: a.ID}, nil
}

// ToJSON converts the value or key of a record to JSON. header is the value of the record's
// ValueHeader or KeyHeader, or nil if the record has none.
func (r *Registry) ToJSON(ctx context.Context, value, header []byte) ([]byte, error) {
	id, payload, err := Split(value, header)
	if err != nil {
		return nil, err
	}
	codec, err := r.Codec(ctx, id)
	if err != nil {
		return nil, err
	}
	text, err := codec.ToJSON(payload)
	if err != nil {
		return nil, fmt.Errorf("schema %s: %w", id, err)
	}
	return text, nil
}

// responseBytesMax is the maximum size of a response, which allows for one escaped schema.
const responseBytesMax = 2*schema.StoredBytesMax + 1<<20

func (r *Registry) do(ctx context.Context, method, path string, body, into any) error {
	var content io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			return err
		}
		content = bytes.NewReader(b)
	}
	request, err := http.NewRequestWithContext(ctx, method, r.config.URL+path, content)
	if err != nil {
		return err
	}
	request.Header.Set("Accept", "application/vnd.schemaregistry.v1+json, application/json")
	if body != nil {
		request.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	}
	switch {
	case r.config.Token != "":
		request.Header.Set("Authorization", "Bearer "+r.config.Token)
	case r.config.User != "":
		request.SetBasicAuth(r.config.User, r.config.Password)
	}
	response, err := r.config.HTTP.Do(request)
	if err != nil {
		return marked{err, ErrNoAnswer}
	}
	defer response.Body.Close()
	b, err := io.ReadAll(io.LimitReader(response.Body, responseBytesMax+1))
	switch {
	case err != nil:
		return marked{err, ErrNoAnswer}
	case len(b) > responseBytesMax:
		return fmt.Errorf("%s %s: the response is larger than %d bytes", method, path, responseBytesMax)
	case response.StatusCode != http.StatusOK:
		failure := &Error{Status: response.StatusCode, Code: response.StatusCode}
		if json.Unmarshal(b, failure) != nil || failure.Message == "" {
			failure.Message = response.Status
		}
		return failure
	}
	if err := json.Unmarshal(b, into); err != nil {
		return marked{fmt.Errorf("%s %s: the server is not a schema registry: %w", method, r.config.URL+path, err), ErrNoAnswer}
	}
	return nil
}
