package hosted

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/secure/oauth"
)

// defaultLifetime applies to a token whose lifetime is unknown.
const defaultLifetime = 10 * time.Minute

// Fetch obtains a token. The lifetime is zero if it is unknown.
type Fetch func(ctx context.Context) (token string, lifetime time.Duration, err error)

// Token is a cached bearer token. It is safe for concurrent use.
type Token struct {
	fetch Fetch
	now   func() time.Time

	mu      longlock.Lock
	value   string
	renewAt time.Time
}

// NewToken returns a token that is fetched on first use, and again after four fifths of its lifetime.
func NewToken(now func() time.Time, fetch Fetch) *Token { return &Token{fetch: fetch, now: now} }

// Get returns a valid token.
func (t *Token) Get(ctx context.Context) (string, error) {
	began := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.value != "" && began.Before(t.renewAt) {
		return t.value, nil
	}
	value, lifetime, err := t.fetch(ctx)
	if err != nil {
		return "", err
	}
	t.value, t.renewAt = value, began.Add(cmp.Or(lifetime, defaultLifetime)/5*4)
	return value, nil
}

// Expire discards the token, because the service has rejected it.
func (t *Token) Expire() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.value = ""
}

// Grant sends a request to an OAuth 2.0 token endpoint and returns the access token. The request is
// not authenticated with the client's own token.
func (c *Client) Grant(ctx context.Context, r Request) (token string, lifetime time.Duration, err error) {
	plain := c.WithToken(nil)
	plain.Service, plain.Explain = "the token endpoint", explainGrant
	resp, err := plain.Do(ctx, r)
	if err != nil {
		return "", 0, fmt.Errorf("cannot authenticate with %s: %w", c.Service, err)
	}
	grant, err := oauth.ParseGrant(resp.Status, resp.Body)
	return grant.AccessToken, grant.Lifetime, err
}

func explainGrant(body []byte) (code, message string) {
	var e struct {
		Code    string `json:"error"`
		Message string `json:"error_description"`
	}
	_ = json.Unmarshal(body, &e) // the error then quotes the body
	return e.Code, e.Message
}
