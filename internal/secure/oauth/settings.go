package oauth

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"
)

// Kafka's default values.
const (
	skewSeconds = "30"
	refreshMs   = "3600000"
	userClaim   = "sub"
	scopeClaim  = "scope"
)

// Read builds a Config from the server-side sasl.oauthbearer.* properties. The caller must set Get
// and Now.
func Read(setting func(name string) string) (Config, error) {
	text := func(name, otherwise string) string {
		return cmp.Or(strings.TrimSpace(setting("sasl.oauthbearer."+name)), otherwise)
	}
	number := func(name, otherwise string) time.Duration {
		n, _ := strconv.ParseInt(text(name, otherwise), 10, 64)
		return time.Duration(n)
	}
	c := Config{
		KeysURL: text("jwks.endpoint.url", ""), Issuer: text("expected.issuer", ""), UserClaim: text("sub.claim.name", userClaim),
		Skew: number("clock.skew.seconds", skewSeconds) * time.Second, Refresh: number("jwks.endpoint.refresh.ms", refreshMs) * time.Millisecond,
		ScopeClaim: text("scope.claim.name", scopeClaim),
		Scopes:     strings.Fields(strings.ReplaceAll(setting("moldau.sasl.oauthbearer.required.scopes"), ",", " ")),
	}
	for a := range strings.SplitSeq(text("expected.audience", ""), ",") {
		if a = strings.TrimSpace(a); a != "" {
			c.Audiences = append(c.Audiences, a)
		}
	}
	if len(c.Audiences) == 0 && text("allow.unverified.audience", "") != "true" {
		return c, errors.New("tokens issued for other services would be accepted: set sasl.oauthbearer.expected.audience, or sasl.oauthbearer.allow.unverified.audience=true")
	}
	if c.Issuer == "" && text("allow.unverified.issuer", "") != "true" {
		return c, errors.New("set sasl.oauthbearer.expected.issuer, or sasl.oauthbearer.allow.unverified.issuer=true")
	}
	var err error
	c.groups, err = readGroupsClaim(setting)
	return c, err
}
