package http

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
	"github.com/moldau/moldau/internal/security/redact"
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
		token, err := c.token.Get(ctx)
		if err != nil {
			return err
		}
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return nil
}

// fetchToken obtains an access token with the client credentials.
func (c *caller) fetchToken(ctx context.Context) (string, time.Duration, error) {
	id, secret := c.Config.Text("oauth2.client.id"), c.Config.Text("oauth2.client.secret")
	r := oauthtoken.Request{URL: c.Config.Text("oauth2.token.url"), Form: url.Values{"grant_type": {"client_credentials"}}}
	if scope := c.Config.Text("oauth2.client.scope"); scope != "" {
		r.Form.Set("scope", scope)
	}
	if c.Config.Lower("oauth2.client.auth.mode") == "url" {
		r.Form.Set("client_id", id)
		r.Form.Set("client_secret", secret)
	} else {
		r.ClientID, r.ClientSecret = id, secret
	}
	grant, err := r.Do(ctx, c.client)
	if err != nil {
		err = fmt.Errorf("cannot get an OAuth token from %s: %w", redact.URL(r.URL), err)
	}
	if oauthtoken.Temporary(err) {
		err = sdk.Retriable(err)
	}
	return grant.Token, grant.Lifetime, err
}
