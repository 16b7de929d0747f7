package serde

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/serde/schema"
)

// Config says where a registry is and how to ask it.
type Config struct {
	// URL is the registry's address, such as http://localhost:8081. It may have a
	// user and a password in it.
	URL string

	// User and Password, or Token, are sent with each request if they are set.
	User, Password string
	Token          string

	// HTTP sends the requests, with the TLS of its transport. It has to be set. Its
	// Timeout bounds each request; without one that is 10 s.
	HTTP *http.Client

	// CodecsMax is how many schemas are kept. Default: 1000.
	CodecsMax int
}

// requestTimeout bounds a request of a client that has no bound of its own.
const requestTimeout = 10 * time.Second

// Registry finds the schemas of records in a registry, by its HTTP interface.
// What an id stands for never changes, so each is asked for once. It may be used
// by several goroutines.
type Registry struct {
	config Config

	mu     sync.Mutex
	codecs map[ID]*lookup
}

// lookup is one question; who has the same one waits for its answer.
type lookup struct {
	done  chan struct{}
	codec *Codec
	err   error
}

// NewRegistry returns the registry of a configuration. It sends nothing yet.
func NewRegistry(c Config) (*Registry, error) {
	u, err := url.Parse(strings.TrimSpace(c.URL))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%q is no address of a schema registry: it begins with http:// or https://", c.URL)
	}
	if u.User != nil && c.User == "" {
		c.User = u.User.Username()
		c.Password, _ = u.User.Password()
	}
	u.User = nil
	c.URL = strings.TrimSuffix(u.String(), "/")
	if c.HTTP == nil {
		return nil, errors.New("a schema registry needs an HTTP client")
	}
	if c.HTTP.Timeout <= 0 {
		bounded := *c.HTTP
		bounded.Timeout = requestTimeout
		c.HTTP = &bounded
	}
	if c.CodecsMax <= 0 {
		c.CodecsMax = 1000
	}
	return &Registry{config: c, codecs: make(map[ID]*lookup)}, nil
}

// Error is an answer of the registry that is no success.
type Error struct {
	Status  int    `json:"-"`          // of HTTP
	Code    int    `json:"error_code"` // the registry's, such as 40401
	Message string `json:"message"`
}

func (e *Error) Error() string {
	return fmt.Sprintf("schema registry: %s (%d)", e.Message, e.Code)
}

// ErrNoAnswer is found by errors.Is where no whole answer of a registry came: the connection failed,
// the time ran out, or something else answered at its address.
var ErrNoAnswer = errors.New("the schema registry does not answer")

// Codec returns the codec of a schema's id.
func (r *Registry) Codec(ctx context.Context, id ID) (*Codec, error) {
	r.mu.Lock()
	l := r.codecs[id]
	asks := l == nil
	if asks {
		l = &lookup{done: make(chan struct{})}
		r.forget()
		r.codecs[id] = l
	}
	r.mu.Unlock()
	if asks {
		l.codec, l.err = r.fetch(ctx, id)
		if l.err != nil { // the next one asks again
			r.mu.Lock()
			delete(r.codecs, id)
			r.mu.Unlock()
		}
		close(l.done)
	}
	select {
	case <-l.done:
		if !asks && l.err != nil && ctx.Err() == nil && errors.Is(l.err, context.Canceled) {
			return r.Codec(ctx, id) // who asked gave up, this one has not
		}
		return l.codec, l.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// forget makes room for one more. Which one goes does not matter much: one that
// is still in use is asked for again.
func (r *Registry) forget() {
	for id := range r.codecs {
		if len(r.codecs) < r.config.CodecsMax {
			return
		}
		delete(r.codecs, id)
	}
}

// answer is what the registry says of a schema.
type answer struct {
	Subject    string             `json:"subject"`
	Version    int                `json:"version"`
	ID         int32              `json:"id"`
	Type       schema.Type        `json:"schemaType"`
	Schema     string             `json:"schema"`
	References []schema.Reference `json:"references"`
}

func (r *Registry) fetch(ctx context.Context, id ID) (*Codec, error) {
	path := "/schemas/ids/" + strconv.Itoa(int(id.Number))
	if id.byGUID() {
		path = "/schemas/guids/" + id.GUID.String()
	}
	var a answer
	if err := r.do(ctx, http.MethodGet, path, nil, &a); err != nil {
		return nil, fmt.Errorf("schema %s: %w", id, err)
	}
	codec, err := r.codec(ctx, &a)
	if err != nil {
		return nil, fmt.Errorf("schema %s: %w", id, err)
	}
	return codec, nil
}

// asReferenced asks for a version that another schema refers to. Records outlive a soft deletion of both.
const asReferenced = "?deleted=true"

func (r *Registry) codec(ctx context.Context, a *answer) (*Codec, error) {
	sources, err := schema.Resolve(a.References, func(ref schema.Reference) (string, []schema.Reference, error) {
		version := strconv.Itoa(ref.Version)
		if ref.Version < 0 {
			version = "latest"
		}
		var inner answer
		err := r.do(ctx, http.MethodGet, "/subjects/"+url.PathEscape(ref.Subject)+"/versions/"+version+asReferenced, nil, &inner)
		return inner.Schema, inner.References, err
	})
	if err != nil {
		return nil, err
	}
	s, err := schema.ParseStored(a.Type, a.Schema, sources...)
	if err != nil {
		return nil, err
	}
	return NewCodec(s)
}

// Registered is a version of a subject.
type Registered struct {
	Subject string
	Version int
	ID      ID
	Codec   *Codec
}

// Version returns a version of a subject; -1 is the latest one, which is asked
// for each time.
func (r *Registry) Version(ctx context.Context, subject string, version int) (*Registered, error) {
	name := strconv.Itoa(version)
	if version < 0 {
		name = "latest"
	}
	var a answer
	if err := r.do(ctx, http.MethodGet, "/subjects/"+url.PathEscape(subject)+"/versions/"+name, nil, &a); err != nil {
		return nil, fmt.Errorf("subject %s: %w", subject, err)
	}
	codec, err := r.codec(ctx, &a)
	if err != nil {
		return nil, fmt.Errorf("subject %s: %w", subject, err)
	}
	return &Registered{Subject: a.Subject, Version: a.Version, ID: ID{Number: a.ID}, Codec: codec}, nil
}

// Register makes a schema the next version of a subject, or finds it there, and
// returns its id.
func (r *Registry) Register(ctx context.Context, subject string, kind schema.Type, text string, references ...schema.Reference) (ID, error) {
	body := map[string]any{"schema": text, "schemaType": kind}
	if len(references) > 0 {
		body["references"] = references
	}
	var a answer
	if err := r.do(ctx, http.MethodPost, "/subjects/"+url.PathEscape(subject)+"/versions", body, &a); err != nil {
		return ID{}, fmt.Errorf("subject %s: %w", subject, err)
	}
	return ID{Number: a.ID}, nil
}

// ToJSON returns a record's value or key as JSON. header is that of ValueHeader
// or KeyHeader, nil if there is none.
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

// answerBytesMax is the longest answer: a schema, escaped.
const answerBytesMax = 2*schema.StoredBytesMax + 1<<20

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
	b, err := io.ReadAll(io.LimitReader(response.Body, answerBytesMax+1))
	switch {
	case err != nil:
		return marked{err, ErrNoAnswer}
	case len(b) > answerBytesMax:
		return fmt.Errorf("%s %s: the answer has more than %d bytes", method, path, answerBytesMax)
	case response.StatusCode != http.StatusOK:
		failure := &Error{Status: response.StatusCode, Code: response.StatusCode}
		if json.Unmarshal(b, failure) != nil || failure.Message == "" {
			failure.Message = response.Status
		}
		return failure
	}
	if err := json.Unmarshal(b, into); err != nil {
		return marked{fmt.Errorf("%s %s is no schema registry: %w", method, r.config.URL+path, err), ErrNoAnswer}
	}
	return nil
}
