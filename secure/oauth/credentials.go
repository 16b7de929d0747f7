package oauth

import (
	"errors"
	"fmt"
	"net/url"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/security/redact"
)

// Credentials requests tokens with the OAuth client credentials grant.
type Credentials struct {
	URL        string // the provider's token endpoint
	ID, Secret string
	Scope      string // space-separated; empty for the provider's default
	// Post sends a form with basic authentication, and returns the response's body and status.
	Post func(url, user, password, form string) (body []byte, status int, err error)
	Now  func() time.Time

	requesting longlock.Lock

	mu    sync.Mutex
	token string
	renew time.Time
}

// Check returns an error if a required field is missing or invalid.
func (c *Credentials) Check() error {
	switch u, err := url.Parse(c.URL); {
	case c.URL == "":
		return errors.New("OAUTHBEARER requires a token endpoint: set sasl.oauthbearer.token.endpoint.url")
	case err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http":
		return errors.New("invalid value for sasl.oauthbearer.token.endpoint.url: expected https://host/path")
	case c.ID == "" || c.Secret == "":
		return errors.New("OAUTHBEARER requires a client id and secret: set sasl.oauthbearer.client.credentials.client.id and ….client.secret, or clientId and clientSecret in sasl.jaas.config")
	}
	return nil
}

// Token returns a valid token. It requests a new one after 80% of the current token's lifetime.
func (c *Credentials) Token() (string, error) {
	if token, fresh := c.known(); fresh {
		return token, nil
	}
	c.requesting.Lock()
	defer c.requesting.Unlock()
	if token, fresh := c.known(); fresh { // another caller has renewed it
		return token, nil
	}
	form := url.Values{"grant_type": {"client_credentials"}}
	if c.Scope != "" {
		form.Set("scope", c.Scope)
	}
	asked := c.Now()
	body, status, err := c.Post(c.URL, url.QueryEscape(c.ID), url.QueryEscape(c.Secret), form.Encode())
	if err != nil {
		return "", fmt.Errorf("request a token: %w", err)
	}
	grant, err := ParseGrant(status, body)
	if err != nil {
		return "", errors.New(redact.ClientSecret(err.Error(), c.ID, c.Secret))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.token, c.renew = grant.AccessToken, asked.Add(grant.Lifetime/5*4)
	return c.token, nil
}

func (c *Credentials) known() (token string, fresh bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.token, c.token != "" && c.Now().Before(c.renew)
}
