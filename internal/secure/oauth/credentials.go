package oauth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

// Credentials requests tokens with the OAuth client credentials grant.
type Credentials struct {
	URL        string // the provider's token endpoint
	ID, Secret string
	Scope      string // space-separated; empty for the provider's default
	// Post sends a form with basic authentication, and returns the response's body and status.
	Post func(url, user, password, form string) (body []byte, status int, err error)
	Now  func() time.Time

	once  sync.Once
	cache *oauthtoken.Cache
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
	c.once.Do(func() { c.cache = oauthtoken.NewCache(c.Now, c.fetch) })
	return c.cache.Get(context.Background())
}

func (c *Credentials) fetch(context.Context) (string, time.Duration, error) {
	form := url.Values{"grant_type": {"client_credentials"}}
	if c.Scope != "" {
		form.Set("scope", c.Scope)
	}
	body, status, err := c.Post(c.URL, url.QueryEscape(c.ID), url.QueryEscape(c.Secret), form.Encode())
	if err != nil {
		return "", 0, fmt.Errorf("request a token: %w", err)
	}
	request := oauthtoken.Request{ClientID: c.ID, ClientSecret: c.Secret}
	grant, err := request.Parse(oauthtoken.Response{Status: status, Body: body})
	// A SASL client does not report a rejected token, so a token of unknown lifetime is not reused.
	return grant.Token, cmp.Or(grant.Lifetime, oauthtoken.SingleUse), err
}
