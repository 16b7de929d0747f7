package hosted

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

const (
	// responseBytesMax is the maximum size of a response or of a gRPC message.
	responseBytesMax = 64 << 20
	// grpcPingInterval is the shortest interval between pings that gRPC servers allow by default.
	grpcPingInterval = 5 * time.Minute
)

// Client sends requests to one service. It is safe for concurrent use.
type Client struct {
	// Service is the name of the service in errors.
	Service string
	// Token authenticates the requests. It may be nil.
	Token Tokens
	// Explain extracts the error code and the message from the body of an error response. It may be
	// nil.
	Explain func(body []byte) (code, message string)
	// Sign signs an HTTP request that has all of its other headers. It may be nil.
	Sign func(*http.Request) error

	timeout    time.Duration
	http, grpc *http.Client
}

// NewClient returns a client whose requests fail after the timeout.
func NewClient(service string, timeout time.Duration) *Client {
	grpc := httpclient.NewBase()
	grpc.DisableCompression = true
	grpc.HTTP2.SendPingTimeout = grpcPingInterval
	grpc.Protocols = new(http.Protocols)
	grpc.Protocols.SetHTTP2(true)
	grpc.Protocols.SetUnencryptedHTTP2(true)
	return &Client{
		Service: service, timeout: timeout,
		http: httpclient.New(httpclient.Options{}), grpc: httpclient.New(httpclient.Options{Base: grpc}),
	}
}

// WithToken returns a client that shares the connections of c and authenticates with token.
func (c *Client) WithToken(token *oauthtoken.Cache) *Client {
	out := *c
	out.Token = token
	return &out
}

// WithTransport returns a client like c that sends its HTTP requests through a transport.
func (c *Client) WithTransport(transport http.RoundTripper) *Client {
	out := *c
	out.http = httpclient.Over(transport, 0)
	return &out
}

// Close closes the idle connections.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	c.grpc.CloseIdleConnections()
}

// Request is an HTTP request.
type Request struct {
	Method, URL string
	Header      http.Header
	// Body is sent unchanged if it is a []byte, as a form if it is a url.Values, and otherwise as
	// JSON. It may be nil.
	Body any
}

// Response is a response with a 2xx status.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// Error is a response with any other status.
type Error struct {
	Service       string
	Status        int
	Code, Message string
	// RetryAfter is the delay that the server requests, or zero.
	RetryAfter time.Duration
}

func (e *Error) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("%s returned status %d: %s", e.Service, e.Status, strings.TrimSpace(e.Code+" "+e.Message)), ": ")
}

// AsError returns the Error in the chain of err, or a zero Error if there is none.
func AsError(err error) Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return *e
	}
	return Error{}
}

// Do sends a request. After status 401, it obtains a new token and sends the request once more.
func (c *Client) Do(ctx context.Context, r Request) (*Response, error) {
	resp, err := c.send(ctx, r)
	if e, ok := err.(*Error); ok && e.Status == http.StatusUnauthorized && c.Token != nil {
		c.Token.Expire()
		return c.send(ctx, r)
	}
	return resp, err
}

// JSON sends a request and decodes the response into result.
func (c *Client) JSON(ctx context.Context, r Request, result any) error {
	resp, err := c.Do(ctx, r)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(resp.Body, result); err != nil {
		return sdk.Retriable(fmt.Errorf("the response of %s is not the expected JSON: %w", c.Service, err))
	}
	return nil
}

func (c *Client) send(ctx context.Context, r Request) (*Response, error) {
	limited, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	req, err := newRequest(limited, r)
	if err != nil {
		return nil, err
	}
	if err := c.authorize(ctx, req.Header); err != nil {
		return nil, err
	}
	if c.Sign != nil {
		if err := c.Sign(req); err != nil {
			return nil, err
		}
	}
	resp, err := c.http.Transport.RoundTrip(req) // the errors of Do would quote the query
	if err != nil {
		return nil, c.unreachable(ctx, err)
	}
	defer resp.Body.Close()
	body, err := httpclient.ReadBody(resp.Body, responseBytesMax)
	_, tooLarge := errors.AsType[*httpclient.TooLargeError](err)
	switch {
	case tooLarge:
		return nil, fmt.Errorf("%s: %w", c.Service, err)
	case err != nil:
		return nil, c.unreachable(ctx, err)
	case resp.StatusCode/100 != 2:
		return nil, c.statusError(resp, body)
	}
	return &Response{resp.StatusCode, resp.Header, body}, nil
}

func newRequest(ctx context.Context, r Request) (req *http.Request, err error) {
	body, header := []byte(nil), http.Header{"Accept": {"application/json"}, "User-Agent": {"moldau"}}
	switch b := r.Body.(type) {
	case nil:
	case []byte:
		body = b
	case url.Values:
		body, header["Content-Type"] = []byte(b.Encode()), []string{"application/x-www-form-urlencoded"}
	default:
		header["Content-Type"] = []string{"application/json"}
		if body, err = json.Marshal(b); err != nil {
			return nil, err
		}
	}
	if req, err = http.NewRequestWithContext(ctx, r.Method, r.URL, bytes.NewReader(body)); err == nil {
		maps.Copy(header, r.Header)
		req.Header = header
	}
	return req, err
}

func (c *Client) authorize(ctx context.Context, header http.Header) error {
	if c.Token == nil {
		return nil
	}
	token, err := c.Token.Get(ctx)
	header.Set("Authorization", "Bearer "+token)
	return err
}

// unreachable returns the error for a request that has no complete response.
func (c *Client) unreachable(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, httpclient.ErrRecipient) {
		return err
	}
	return sdk.Retriable(fmt.Errorf("no response from %s: %w", c.Service, err))
}

func (c *Client) statusError(resp *http.Response, body []byte) error {
	e := &Error{Service: c.Service, Status: resp.StatusCode, RetryAfter: httpclient.RetryAfter(resp.Header, time.Now())}
	if c.Explain != nil {
		e.Code, e.Message = c.Explain(body)
	}
	if e.Code+e.Message == "" {
		e.Message = cmp.Or(httpclient.ExplainRedirect(resp, "the URL in the configuration"), string(body))
	}
	e.Message = httpclient.Excerpt(e.Message)
	if httpclient.TemporaryStatus(e.Status) {
		return sdk.Retriable(e)
	}
	return e
}

// CheckURL returns an error unless credentials may be sent to a URL. It requires HTTPS, except on
// the loopback interface.
func CheckURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http" {
		return errors.New("must be a URL that starts with https://")
	}
	if u.Scheme == "http" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback() {
		return errors.New("must start with https://, because requests contain credentials")
	}
	return nil
}
