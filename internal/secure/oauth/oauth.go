// Package oauth validates OAuth tokens for SASL/OAUTHBEARER. It checks the signature, the issuer,
// the audience and the validity period.
//
// The caller supplies the function that fetches documents. The package refetches the provider's
// keys when they rotate, at a limited rate, so that invalid tokens cannot overload the provider.
package oauth

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/base/longlock"
)

// Config configures token validation.
type Config struct {
	KeysURL   string // the JWKS URL; if empty, it comes from the issuer's discovery document
	Issuer    string // empty to accept any issuer
	Audiences []string
	UserClaim string
	// Scopes lists the scopes that the token's ScopeClaim must all contain.
	Scopes     []string
	ScopeClaim string
	// Skew is the tolerated difference from the provider's clock.
	Skew    time.Duration
	Refresh time.Duration
	// Get fetches a document. Now returns the current time.
	Get func(url string) ([]byte, error)
	Now func() time.Time

	groups groupsClaim // set by Read
}

// retryAfter is the minimum time between two attempts to fetch the keys.
const retryAfter = 10 * time.Second

// Checker validates tokens. It is safe for concurrent use.
type Checker struct {
	cfg      Config
	fetching longlock.Lock

	mu      sync.Mutex
	keys    []jose.JSONWebKey
	fetched time.Time // time of the last successful fetch
	tried   time.Time // time of the last attempt
	failed  error     // error of the last attempt
}

// New returns a Checker. It fetches the keys when it checks the first token.
func New(cfg Config) (*Checker, error) {
	if cfg.KeysURL == "" && cfg.Issuer == "" {
		return nil, errors.New("OAUTHBEARER requires an OAuth provider: set sasl.oauthbearer.jwks.endpoint.url or sasl.oauthbearer.expected.issuer")
	}
	return &Checker{cfg: cfg}, nil
}

// algorithms returns the public-key signature algorithms. With a shared secret, every verifier
// could also sign tokens.
func algorithms() []jose.SignatureAlgorithm {
	return []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA}
}

// Check validates a token, and returns its user and its expiry time.
func (c *Checker) Check(text string) (user string, ends time.Time, err error) {
	user, _, ends, err = c.CheckWithGroups(text)
	return user, ends, err
}

// CheckWithGroups is like Check, and also returns the user's groups if the properties name their claim.
func (c *Checker) CheckWithGroups(text string) (user string, groups acl.Groups, ends time.Time, err error) {
	token, err := jwt.ParseSigned(text, algorithms())
	if err != nil {
		return "", "", ends, errors.New("the token is malformed")
	}
	key, err := c.key(token.Headers[0].KeyID)
	if err != nil {
		return "", "", ends, err
	}
	var registered jwt.Claims
	all := map[string]any{}
	if err := token.Claims(key, &registered, &all); err != nil {
		return "", "", ends, errors.New("the token's signature is invalid")
	}
	if registered.Expiry == nil {
		return "", "", ends, errors.New("the token has no expiry time")
	}
	expected := jwt.Expected{Issuer: c.cfg.Issuer, AnyAudience: c.cfg.Audiences, Time: c.cfg.Now()}
	if err := registered.ValidateWithLeeway(expected, c.cfg.Skew); err != nil {
		return "", "", ends, fmt.Errorf("the token is not valid: %s", strings.TrimPrefix(err.Error(), "go-jose/go-jose/jwt: "))
	}
	if user, _ = all[c.cfg.UserClaim].(string); user == "" {
		return "", "", ends, fmt.Errorf("the token has no claim %s, which names the user", c.cfg.UserClaim)
	}
	granted := scopes(all[c.cfg.ScopeClaim])
	for _, scope := range c.cfg.Scopes {
		if !slices.Contains(granted, scope) {
			return "", "", ends, fmt.Errorf("the token is missing the scope %s in its claim %s", scope, c.cfg.ScopeClaim)
		}
	}
	if groups, err = c.cfg.groups.read(all); err != nil {
		return "", "", ends, fmt.Errorf("cannot read the groups in the token's claim %s: %w", c.cfg.groups.path, err)
	}
	return user, groups, registered.Expiry.Time(), nil
}

// scopes parses a scope claim. Providers use either a space-separated string or a list.
func scopes(claim any) (all []string) {
	if text, ok := claim.(string); ok {
		return strings.Fields(text)
	}
	list, _ := claim.([]any)
	for _, one := range list {
		if text, ok := one.(string); ok {
			all = append(all, text)
		}
	}
	return all
}

// key returns the provider's key with the given id. While the provider is unreachable, the last
// fetched keys stay in use.
func (c *Checker) key(id string) (any, error) {
	if key, due, _ := c.known(id); key != nil && !due {
		return key, nil
	}
	c.fetching.Lock()
	defer c.fetching.Unlock()
	if _, due, _ := c.known(id); due { // another caller may have just fetched the keys
		c.refresh()
	}
	key, _, failed := c.known(id)
	switch {
	case key != nil:
		return key, nil
	case failed != nil:
		return nil, fmt.Errorf("cannot fetch the OAuth provider's keys: %w", failed)
	}
	return nil, errors.New("the token is signed with a key that the provider does not list")
}

// known looks up a key, and reports whether a refresh is due. If the provider has only one key, a
// token need not name it.
func (c *Checker) known(id string) (key any, due bool, failed error) {
	now := c.cfg.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	alone := id == "" && len(c.keys) == 1
	if i := slices.IndexFunc(c.keys, func(k jose.JSONWebKey) bool { return (k.KeyID == id || alone) && k.IsPublic() }); i >= 0 {
		key = c.keys[i].Key
	}
	return key, (key == nil || now.Sub(c.fetched) >= c.cfg.Refresh) && now.Sub(c.tried) >= retryAfter, c.failed
}

// refresh fetches the keys. It records the attempt first, so that tokens with a known key do not
// wait for it.
func (c *Checker) refresh() {
	now := c.cfg.Now()
	c.mu.Lock()
	c.tried = now
	c.mu.Unlock()
	keys, err := c.fetch()
	now = c.cfg.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tried, c.failed = now, err; err == nil {
		c.keys, c.fetched = keys, now
	}
}

func (c *Checker) fetch() ([]jose.JSONWebKey, error) {
	url := c.cfg.KeysURL
	if url == "" {
		b, err := c.cfg.Get(strings.TrimSuffix(c.cfg.Issuer, "/") + "/.well-known/openid-configuration")
		if err != nil {
			return nil, err
		}
		var found struct {
			Issuer string `json:"issuer"`
			Keys   string `json:"jwks_uri"`
		}
		if err := json.Unmarshal(b, &found); err != nil || found.Keys == "" || found.Issuer != c.cfg.Issuer {
			return nil, errors.New("the discovery document of sasl.oauthbearer.expected.issuer names a different issuer")
		}
		url = found.Keys
	}
	b, err := c.cfg.Get(url)
	if err != nil {
		return nil, err
	}
	return readKeys(b)
}

// readKeys parses a JWK set. It skips keys that it cannot parse, such as those of a newer type (RFC
// 7517, section 5).
func readKeys(b []byte) (keys []jose.JSONWebKey, err error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(b, &set); err != nil {
		return nil, err
	}
	for _, text := range set.Keys {
		var key jose.JSONWebKey
		if bad := json.Unmarshal(text, &key); bad != nil {
			err = bad
			continue
		}
		keys = append(keys, key)
	}
	if len(keys) > 0 {
		err = nil
	}
	return keys, err
}
