package oauth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// provider signs tokens and serves its keys.
type provider struct {
	t     *testing.T
	keys  jose.JSONWebKeySet
	asked int
	down  bool
	now   time.Time
}

func (p *provider) rotate(id string) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		p.t.Fatal(err)
	}
	p.keys.Keys = []jose.JSONWebKey{{Key: key.Public(), KeyID: id, Algorithm: "ES256", Use: "sig"}}
	return key
}

func (p *provider) get(url string) ([]byte, error) {
	if p.asked++; p.down {
		return nil, errors.New("no response")
	}
	switch url {
	case "https://idp/.well-known/openid-configuration":
		return []byte(`{"issuer":"https://idp","jwks_uri":"https://idp/keys"}`), nil
	case "https://idp/keys":
		return json.Marshal(p.keys)
	}
	return nil, errors.New("not found")
}

func (p *provider) sign(key *ecdsa.PrivateKey, id string, c any) string {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: id}}, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	text, err := jwt.Signed(signer).Claims(c).Serialize()
	if err != nil {
		p.t.Fatal(err)
	}
	return text
}

func TestCheck(t *testing.T) {
	p := &provider{t: t, now: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)}
	key := p.rotate("one")
	c, err := New(Config{
		Issuer: "https://idp", Audiences: []string{"kafka"}, UserClaim: "sub", Skew: 30 * time.Second, Refresh: time.Hour,
		Get: p.get, Now: func() time.Time { return p.now },
	})
	if err != nil {
		t.Fatal(err)
	}
	claims := func(change func(*jwt.Claims)) jwt.Claims {
		c := jwt.Claims{Issuer: "https://idp", Subject: "alice", Audience: jwt.Audience{"kafka"}, Expiry: jwt.NewNumericDate(p.now.Add(time.Hour))}
		change(&c)
		return c
	}
	good := claims(func(*jwt.Claims) {})
	if user, ends, err := c.Check(p.sign(key, "one", good)); err != nil || user != "alice" || !ends.Equal(p.now.Add(time.Hour)) {
		t.Fatalf("%s until %s, %v", user, ends, err)
	}
	for what, bad := range map[string]jwt.Claims{
		"expired":        claims(func(c *jwt.Claims) { c.Expiry = jwt.NewNumericDate(p.now.Add(-time.Minute)) }),
		"not yet valid":  claims(func(c *jwt.Claims) { c.NotBefore = jwt.NewNumericDate(p.now.Add(10 * time.Minute)) }),
		"without an end": claims(func(c *jwt.Claims) { c.Expiry = nil }),
		"for others":     claims(func(c *jwt.Claims) { c.Audience = jwt.Audience{"mail"} }),
		"of another":     claims(func(c *jwt.Claims) { c.Issuer = "https://other" }),
		"without a user": claims(func(c *jwt.Claims) { c.Subject = "" }),
	} {
		if user, _, err := c.Check(p.sign(key, "one", bad)); err == nil {
			t.Errorf("a token %s is %s's", what, user)
		}
	}
	next := p.rotate("two")
	if _, _, err := c.Check(p.sign(next, "two", good)); err == nil {
		t.Error("the keys were fetched again immediately")
	}
	p.now = p.now.Add(retryAfter)
	if _, _, err := c.Check(p.sign(next, "two", good)); err != nil {
		t.Errorf("after a rotation: %v", err)
	}
	if _, _, err := c.Check(p.sign(key, "two", good)); err == nil {
		t.Error("a token signed by another key is taken")
	}
	asked := p.asked
	for range 100 {
		_, _, _ = c.Check(p.sign(key, "three", good))
	}
	if p.asked != asked {
		t.Errorf("bad tokens asked the provider %d times", p.asked-asked)
	}
}

// Keys of an unknown type before and after a valid key must not prevent its use.
func TestKeysOfUnknownTypes(t *testing.T) {
	p := &provider{t: t, now: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)}
	key := p.rotate("good")
	good, err := json.Marshal(p.keys.Keys[0])
	if err != nil {
		t.Fatal(err)
	}
	const (
		newer = `{"kty":"AKP","alg":"ML-DSA-44","kid":"newer","pub":"AAAA"}`
		other = `{"kty":"OKP","crv":"X25519","use":"enc","kid":"other","x":"3p7bfXt9wbTTW2HC7OQ1Nz-DQ8hbeGdNrfx-FG-IK08"}`
	)
	for set, taken := range map[string]bool{newer + "," + string(good) + "," + other: true, newer + "," + other: false} {
		c, err := New(Config{
			KeysURL: "https://idp/keys", UserClaim: "sub", Refresh: time.Hour, Now: func() time.Time { return p.now },
			Get: func(string) ([]byte, error) { return []byte(`{"keys":[` + set + `]}`), nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		user, _, err := c.Check(p.sign(key, "good", jwt.Claims{Subject: "alice", Expiry: jwt.NewNumericDate(p.now.Add(time.Hour))}))
		if taken != (err == nil && user == "alice") {
			t.Errorf("%s: the token is %q's, %v", set, user, err)
		}
	}
}

// checker returns a Checker for the provider, with additional Kafka properties.
func (p *provider) checker(more map[string]string) *Checker {
	set := map[string]string{"sasl.oauthbearer.expected.issuer": "https://idp", "sasl.oauthbearer.expected.audience": "kafka"}
	maps.Copy(set, more)
	cfg, err := Read(func(name string) string { return set[name] })
	if err != nil {
		p.t.Fatal(err)
	}
	cfg.Get, cfg.Now = p.get, func() time.Time { return p.now }
	c, err := New(cfg)
	if err != nil {
		p.t.Fatal(err)
	}
	return c
}

// alice returns the claims of a token that is valid for a day.
func (p *provider) alice() map[string]any {
	return map[string]any{"iss": "https://idp", "aud": "kafka", "sub": "alice", "exp": p.now.Add(24 * time.Hour).Unix()}
}

func TestScopes(t *testing.T) {
	p := &provider{t: t, now: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)}
	key := p.rotate("one")
	c := p.checker(map[string]string{"moldau.sasl.oauthbearer.required.scopes": "kafka, prod", "sasl.oauthbearer.scope.claim.name": "scp"})
	for _, token := range []struct {
		claim  string
		scopes any
		taken  bool
	}{
		{"scp", "mail prod kafka", true}, {"scp", []string{"kafka", "prod"}, true},
		{"scp", "kafka", false}, {"scp", "kafka production", false}, {"scp", 7, false}, {"scope", "kafka prod", false},
	} {
		claims := p.alice()
		claims[token.claim] = token.scopes
		if _, _, err := c.Check(p.sign(key, "one", claims)); (err == nil) != token.taken {
			t.Errorf("%+v: %v", token, err)
		}
	}
}

// While the provider is down, its last keys stay in use, and it is not contacted for every token. A
// withdrawn key becomes invalid with the provider's next response.
func TestProviderIsDown(t *testing.T) {
	p := &provider{t: t, now: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)}
	c, key := p.checker(nil), p.rotate("one")
	if _, _, err := c.Check(p.sign(key, "", p.alice())); err != nil {
		t.Errorf("a token that does not name the only key: %v", err)
	}
	token := p.sign(key, "one", p.alice())
	p.now, p.down, p.asked = p.now.Add(2*time.Hour), true, 0
	for range 10 {
		if _, _, err := c.Check(token); err != nil {
			t.Fatal(err)
		}
	}
	if p.asked != 1 {
		t.Errorf("the provider was asked %d times", p.asked)
	}
	p.rotate("two")
	p.now, p.down = p.now.Add(retryAfter), false
	if _, _, err := c.Check(token); err == nil {
		t.Error("a token of a withdrawn key is taken")
	}
}
