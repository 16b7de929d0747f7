package oauthtoken

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/redact"
)

// Request is a request to a token endpoint.
type Request struct {
	URL string
	// Form holds grant_type and its parameters. If it is nil, the method is GET, as metadata services
	// require.
	Form url.Values
	// ClientID and ClientSecret are sent with basic authentication, unless ClientSecret is empty.
	ClientID, ClientSecret string
	// Header holds additional headers.
	Header http.Header
	// TokenField is the field of the response that must hold the token. The default is access_token.
	TokenField string
}

// Do requests a token. It returns an *Error if the endpoint responds without one.
func (r Request) Do(ctx context.Context, client *http.Client) (Grant, error) {
	resp, err := r.Send(ctx, client)
	if err != nil {
		return Grant{}, err
	}
	return r.Parse(resp)
}

// Send sends the request without parsing the response. It replaces the client's redirect policy, so
// that no other server receives the credentials.
func (r Request) Send(ctx context.Context, client *http.Client) (Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.URL, strings.NewReader(r.Form.Encode()))
	if err != nil {
		return Response{}, errInvalidURL // the cause would quote a password in the URL
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("User-Agent", "moldau")
	if r.Form != nil {
		req.Method = http.MethodPost
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if r.ClientSecret != "" {
		req.SetBasicAuth(url.QueryEscape(r.ClientID), url.QueryEscape(r.ClientSecret)) // RFC 6749, section 2.3.1
	}
	maps.Copy(req.Header, r.Header)
	strict := *client
	strict.CheckRedirect = httpclient.FollowWrites
	resp, err := strict.Do(req)
	if err != nil {
		return Response{}, err
	}
	defer resp.Body.Close()
	if remedy := httpclient.ExplainRedirect(resp, "the token endpoint in the configuration"); remedy != "" {
		return Response{}, &Error{Status: resp.StatusCode, Header: resp.Header, Reason: r.excerpt(remedy)}
	}
	body, err := httpclient.ReadBody(resp.Body, httpclient.DocumentBytesMax)
	if _, ok := errors.AsType[*httpclient.TooLargeError](err); ok {
		return Response{}, &Error{Status: resp.StatusCode, Header: resp.Header, Reason: err.Error()}
	}
	return Response{resp.StatusCode, resp.Header, body}, err
}

// excerpt prepares the endpoint's text for an error. Some endpoints quote the secret that they reject.
func (r Request) excerpt(text string) string {
	text = redact.ClientSecret(text, r.ClientID, r.ClientSecret)
	text = redact.ClientSecret(text, "", strings.TrimPrefix(r.Header.Get("Authorization"), "Basic "))
	for _, name := range []string{"assertion", "client_assertion", "refresh_token", "client_secret", "password"} {
		text = redact.ClientSecret(text, r.Form.Get("client_id"), r.Form.Get(name))
	}
	return httpclient.Excerpt(text)
}
