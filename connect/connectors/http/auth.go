package http

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/connectors/internal/httprules"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/secure/oauth"
)

const (
	// tokenBytesMax is the maximum size of a token response.
	tokenBytesMax = 1 << 20
	// defaultTokenLifetime applies to a token response without expires_in.
	defaultTokenLifetime = 5 * time.Minute
)

// authKeys returns the authentication properties.
func authKeys() []sdk.Key {
	return []sdk.Key{
		{Name: "auth.type", Also: []string{"http.authorization.type", "http.auth.type"}, Default: "none", OneOf: []string{"none", "basic", "static", "oauth2"}, Doc: "The authentication method."},
		{Name: "connection.user", Also: []string{"http.auth.user"}, Doc: "The user name for auth.type=basic."},
		{Name: "connection.password", Also: []string{"http.auth.password"}, Type: sdk.Password, Doc: "The password for auth.type=basic."},
		{Name: "http.headers.authorization", Type: sdk.Password, Doc: "The value of the Authorization header for auth.type=static."},
		{Name: "oauth2.token.url", Also: []string{"oauth2.access.token.url"}, Doc: "The URL of the token endpoint for auth.type=oauth2."},
		{Name: "oauth2.client.id", Doc: "The OAuth 2.0 client ID."},
		{Name: "oauth2.client.secret", Type: sdk.Password, Doc: "The OAuth 2.0 client secret."},
		{Name: "oauth2.client.scope", Doc: "The OAuth 2.0 scope to request."},
		{Name: "oauth2.client.auth.mode", Also: []string{"oauth2.client.authorization.mode"}, Default: "header", OneOf: []string{"header", "url"}, Doc: "How to send the client ID and secret: with basic authentication (header), or in the URL-encoded request body (url)."},
	}
}

// checkAuth reports a property that the authentication method requires but that is not set.
func checkAuth(c *sdk.Config) []sdk.Problem {
	for kind, needs := range map[string][]string{"basic": {"connection.user"}, "static": {"http.headers.authorization"}, "oauth2": {"oauth2.token.url", "oauth2.client.id", "oauth2.client.secret"}} {
		for _, key := range needs {
			if c.Lower("auth.type") == kind && c.Text(key) == "" {
				return []sdk.Problem{{Key: key, Text: "auth.type=" + kind + " requires this property"}}
			}
		}
	}
	return nil
}

func (c *caller) authorize(ctx context.Context, req *http.Request) error {
	switch c.Config.Lower("auth.type") {
	case "basic":
		req.SetBasicAuth(c.Config.Text("connection.user"), c.Config.Text("connection.password"))
	case "static":
		req.Header.Set("Authorization", c.Config.Text("http.headers.authorization"))
	case "oauth2":
		if c.token == "" || c.Now().After(c.until) {
			if err := c.fetchToken(ctx); err != nil {
				return err
			}
		}
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	return nil
}

// fetchToken obtains an access token with the client credentials. The token is renewed after 80% of
// its lifetime.
func (c *caller) fetchToken(ctx context.Context) error {
	id, secret := c.Config.Text("oauth2.client.id"), c.Config.Text("oauth2.client.secret")
	form := url.Values{"grant_type": {"client_credentials"}}
	if scope := c.Config.Text("oauth2.client.scope"); scope != "" {
		form.Set("scope", scope)
	}
	inBody := c.Config.Lower("oauth2.client.auth.mode") == "url"
	if inBody {
		form.Set("client_id", id)
		form.Set("client_secret", secret)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.Config.Text("oauth2.token.url"), strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Accept", "application/json")
	if !inBody {
		req.SetBasicAuth(url.QueryEscape(id), url.QueryEscape(secret))
	}
	client, requested := *c.client, c.Now()
	client.CheckRedirect = httprules.CheckWriteRedirect
	resp, err := client.Do(req)
	if err != nil {
		return sdk.Retriable(fmt.Errorf("get a token: %w", err))
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, tokenBytesMax))
	if err != nil {
		return sdk.Retriable(fmt.Errorf("get a token: %w", err))
	}
	grant, err := oauth.ParseGrant(resp.StatusCode, body)
	if err != nil {
		err = fmt.Errorf("cannot get an OAuth token from %s: %s%s", req.URL.Redacted(), redact.ClientSecret(err.Error(), id, secret), httprules.ExplainRedirect(resp, "oauth2.token.url"))
		if slices.Contains(retriableStatuses, resp.StatusCode) {
			return sdk.Retriable(err)
		}
		return err
	}
	c.token, c.until = grant.AccessToken, requested.Add(cmp.Or(grant.Lifetime, defaultTokenLifetime)/5*4)
	return nil
}
