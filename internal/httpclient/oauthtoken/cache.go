package oauthtoken

import (
	"cmp"
	"context"
	"time"

	"github.com/moldau/moldau/internal/base/longlock"
)

const (
	// SingleUse is the lifetime of a token that must not be cached.
	SingleUse time.Duration = -1
	// defaultLifetime applies to a token whose lifetime is unknown.
	defaultLifetime = 5 * time.Minute
)

// Fetch obtains a token. The lifetime is zero if it is unknown.
type Fetch func(ctx context.Context) (token string, lifetime time.Duration, err error)

// Cache holds one bearer token. It is safe for concurrent use, and fetches one token at a time.
type Cache struct {
	fetch Fetch
	now   func() time.Time

	mu      longlock.Lock
	token   string
	renewAt time.Time
}

// NewCache returns a cache that fetches a token on first use, and again after 80% of its lifetime.
func NewCache(now func() time.Time, fetch Fetch) *Cache { return &Cache{fetch: fetch, now: now} }

// Get returns a valid token.
func (c *Cache) Get(ctx context.Context) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	if c.token != "" && now.Before(c.renewAt) {
		return c.token, nil
	}
	token, lifetime, err := c.fetch(ctx)
	if err != nil {
		return "", err
	}
	c.token, c.renewAt = token, now.Add(cmp.Or(lifetime, defaultLifetime)/5*4)
	return token, nil
}

// Expire discards the token, because a server has rejected it.
func (c *Cache) Expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.token = ""
}
