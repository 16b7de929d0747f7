package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/identity"
)

const (
	// idleConnectionsMax is the number of connections that are kept for concurrent reads.
	idleConnectionsMax = 128
	// PageBytesMax limits a page, which has at most 1,000 keys of at most 1,024 characters.
	PageBytesMax = 16 << 20
)

// Client holds the connections and the default credentials that several buckets share.
type Client struct {
	http                  *http.Client
	anyEndpoint           bool
	azureOnce, googleOnce sync.Once
	azure, google         *identity.Tokens
}

// NewClient returns a client. It sends the tokens of the process only to the vendors' own hosts,
// unless anyEndpoint is set. Set it only if the operator of the process trusts every endpoint.
func NewClient(anyEndpoint bool) *Client {
	base := httpclient.NewBase()
	base.DisableCompression = true // objects must arrive as they are stored
	base.MaxIdleConnsPerHost = idleConnectionsMax
	return &Client{http: httpclient.New(httpclient.Options{Base: base}), anyEndpoint: anyEndpoint}
}

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// useHostTokens makes a sender use tokens that belong to the process. alternative names the settings
// that avoid them.
func (c *Client) useHostTokens(s *sender, source *identity.Tokens, alternative string) error {
	recipients := source.Recipients(c.anyEndpoint)
	s.tokens = source
	s.transport = recipients.Guard(s.transport)
	err := recipients.Check(s.endpoint)
	if err != nil {
		return fmt.Errorf("%w; otherwise, set %s", err, alternative)
	}
	return nil
}

// parseEndpoint does not quote the text, which may contain a secret by mistake.
func parseEndpoint(text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimRight(text, "/"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.ContainsAny(text, "?#") {
		return nil, fmt.Errorf("%w: it must have the form https://HOST[:PORT][/PATH], without credentials", ErrEndpoint)
	}
	return u, nil
}

// consistsOf reports whether a name has only lower-case letters, digits and the given characters,
// and starts with a letter or a digit.
func consistsOf(name, others string) bool {
	const plain = "abcdefghijklmnopqrstuvwxyz0123456789"
	return name != "" && strings.Contains(plain, name[:1]) && strings.Trim(name, plain+others) == ""
}

// escape encodes all reserved characters, so that no server takes a plus sign for a space.
func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// tokens is a source of bearer tokens.
type tokens interface {
	Get(ctx context.Context) (string, error)
	Expire()
}

// fixedToken is a token that cannot be renewed. The empty token is not sent.
type fixedToken string

func (t fixedToken) Get(context.Context) (string, error) { return string(t), nil }
func (fixedToken) Expire()                               {}

// request describes one request.
type request struct {
	method string
	path   string // escaped, and relative to the endpoint
	query  url.Values
	header map[string]string // empty values are not sent
	body   [][]byte
}

// sender sends the requests for one bucket.
type sender struct {
	transport http.RoundTripper
	endpoint  *url.URL
	tokens    tokens
	// alternative names the settings that replace the default credentials, if those are in use.
	alternative string
	// sign completes a request. It may be nil.
	sign func(*http.Request)
	// explain returns nil for a successful response.
	explain func(*http.Response) error
}

// do returns a successful response. If the service rejects a token, do tries a new token once.
func (s *sender) do(ctx context.Context, r request) (*http.Response, error) {
	used, err := s.token(ctx)
	if err != nil {
		return nil, err
	}
	resp, failure := s.send(ctx, r, used)
	if !errors.Is(failure, object.ErrCredentials) {
		return resp, failure
	}
	s.tokens.Expire()
	fresh, err := s.token(ctx)
	if err != nil || fresh == used {
		return nil, cmp.Or(err, failure)
	}
	return s.send(ctx, r, fresh)
}

func (s *sender) token(ctx context.Context) (string, error) {
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	token, err := s.tokens.Get(ctx)
	switch {
	case !identity.Permanent(err):
		return token, err
	case s.alternative != "":
		return "", fmt.Errorf("%w: %w; alternatively, set %s", object.ErrCredentials, err, s.alternative)
	}
	return "", fmt.Errorf("%w: %w", object.ErrCredentials, err)
}

func (s *sender) send(ctx context.Context, r request, token string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, s.endpoint.String()+r.path, nil)
	if err != nil {
		return nil, err
	}
	req.URL.RawQuery = strings.ReplaceAll(r.query.Encode(), "+", "%20")
	release := Attach(req, r.body)
	defer release()
	for name, value := range r.header { //det:ok builds a map
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	if s.sign != nil {
		s.sign(req)
	}
	resp, err := s.transport.RoundTrip(req) // the errors of an http.Client would quote the query
	if err != nil {
		return nil, cmp.Or(ctx.Err(), explainConnection(req.URL.Host, err))
	}
	if err := s.explain(resp); err != nil {
		Discard(resp)
		return nil, err
	}
	return resp, nil
}

// fetch is like do, but also reads and closes the response's body.
func (s *sender) fetch(ctx context.Context, r request) (*http.Response, []byte, error) {
	resp, err := s.do(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	data, err := httpclient.ReadBody(resp.Body, PageBytesMax)
	return resp, data, err
}

// parameters returns the query for pairs of names and values, without the empty values.
func parameters(pairs ...string) url.Values {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return query
}
