package http

import (
	"cmp"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

// caller sends authenticated HTTP requests.
type caller struct {
	*sdk.Task
	client      *http.Client
	urlProperty string // the property that holds the URL, for messages
	token       *oauthtoken.Cache
}

func newCaller(t *sdk.Task, urlProperty string, redirects httpclient.RedirectPolicy) *caller {
	timeout := time.Duration(t.Config.Number("http.timeout")) * time.Second
	c := &caller{Task: t, urlProperty: urlProperty}
	c.client = httpclient.New(httpclient.Options{Timeout: timeout, Redirects: redirects})
	c.token = oauthtoken.NewCache(t.Now, c.fetchToken)
	return c
}

// retriableStatuses lists the status codes after which the same request may succeed.
var retriableStatuses = []int{http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}

// errorBytesMax is the maximum number of bytes read from the body of an error response.
const errorBytesMax = 1000

// response holds the headers and the body of an HTTP response.
type response struct {
	status int
	url    *url.URL // after redirects
	header http.Header
	body   []byte
}

// statusError is the error for a response with an unsuccessful status code.
type statusError struct {
	error
	status int
}

// call sends a request once and reads the response body, limited by bytesMax. pause is the delay
// that the server requests before a retry.
func (c *caller) call(ctx context.Context, req *http.Request, bytesMax int64) (a response, pause time.Duration, err error) {
	if err := c.authorize(ctx, req); err != nil {
		return a, 0, err
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return a, 0, sdk.Retriable(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 == 2 {
		a = response{status: resp.StatusCode, url: resp.Request.URL, header: resp.Header}
		a.body, err = readBody(resp, bytesMax)
		return a, 0, sdk.Retriable(err)
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, errorBytesMax)) // only used in the error message
	if resp.StatusCode == http.StatusUnauthorized {
		c.token.Expire()
	}
	detail := cmp.Or(httpclient.ExplainRedirect(resp, c.urlProperty), strings.TrimSpace(string(text)))
	err = statusError{fmt.Errorf("%s returned %s: %s", req.URL.Redacted(), resp.Status, detail), resp.StatusCode}
	if slices.Contains(retriableStatuses, resp.StatusCode) || resp.StatusCode == http.StatusUnauthorized && c.Config.Lower("auth.type") == "oauth2" {
		return a, httpclient.RetryAfter(resp.Header, c.Now()), sdk.Retriable(err)
	}
	return a, 0, err
}

// readBody reads at most bytesMax bytes of a response. net/http does not decompress the body if the
// configuration sets Accept-Encoding.
func readBody(resp *http.Response, bytesMax int64) ([]byte, error) {
	var body io.Reader = resp.Body
	if strings.EqualFold(resp.Header.Get("Content-Encoding"), "gzip") && resp.StatusCode != http.StatusNoContent && resp.ContentLength != 0 {
		var err error
		if body, err = gzip.NewReader(body); err != nil {
			return nil, fmt.Errorf("decompress the response: %w", err)
		}
	}
	return io.ReadAll(io.LimitReader(body, bytesMax))
}

// escapeQuery escapes a value for any part of a URL after the host.
func escapeQuery(value string) string { return strings.ReplaceAll(url.QueryEscape(value), "+", "%20") }
