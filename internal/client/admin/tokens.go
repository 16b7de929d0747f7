package admin

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Token is a delegation token.
type Token struct {
	ID string `json:"id"`
	// HMAC is the token's password, in base64.
	HMAC      string    `json:"hmac,omitempty"`
	Owner     string    `json:"owner"`
	Requester string    `json:"requester"`
	Renewers  []string  `json:"renewers"`
	Issued    time.Time `json:"issued"`
	Expires   time.Time `json:"expires"`
	// MaxExpires is the time beyond which the token cannot be renewed.
	MaxExpires time.Time `json:"maxExpires"`
}

func tokenOf(t kadm.DelegationToken) Token {
	name := func(p kadm.Principal) string { return cmp.Or(p.Type, "User") + ":" + p.Name }
	out := Token{
		ID: t.TokenID, HMAC: base64.StdEncoding.EncodeToString(t.HMAC), Owner: name(t.Owner), Requester: name(t.TokenRequesterPrincipal),
		Renewers: []string{}, Issued: tokenTime(t.IssueTimestamp), Expires: tokenTime(t.ExpiryTimestamp), MaxExpires: tokenTime(t.MaxTimestamp),
	}
	for _, r := range t.Renewers {
		out.Renewers = append(out.Renewers, name(r))
	}
	return out
}

// tokenTime returns t in UTC, limited to the years that RFC 3339 can express.
func tokenTime(t time.Time) time.Time {
	if last := time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC); t.After(last) {
		return last
	}
	return t.UTC()
}

func userPrincipals(names []string) (out []kadm.Principal) {
	for _, name := range names {
		out = append(out, kadm.Principal{Type: "User", Name: name})
	}
	return out
}

// CreateToken creates a delegation token. An empty owner stands for the caller, and a lifetime of 0
// for the cluster's maximum.
func (c *Client) CreateToken(ctx context.Context, owner string, renewers []string, lifetime time.Duration) (Token, error) {
	req := kadm.CreateDelegationToken{Renewers: userPrincipals(renewers), MaxLifetime: lifetime}
	if owner != "" {
		req.Owner = &kadm.Principal{Type: "User", Name: owner}
	}
	t, err := c.adm.CreateDelegationToken(ctx, req)
	t.Renewers = req.Renewers
	return tokenOf(t), tokenError(err)
}

// ListTokens returns the delegation tokens that the caller may see, oldest first. If users is not
// empty, it returns only the tokens that those users own, have requested or may renew.
func (c *Client) ListTokens(ctx context.Context, users ...string) ([]Token, error) {
	all, err := c.adm.DescribeDelegationTokens(ctx, userPrincipals(users)...)
	tokens := []Token{}
	for _, t := range all {
		tokens = append(tokens, tokenOf(t))
	}
	slices.SortStableFunc(tokens, func(a, b Token) int { return a.Issued.Compare(b.Issued) })
	return tokens, tokenError(err)
}

// Token returns the delegation token with the id.
func (c *Client) Token(ctx context.Context, id string) (Token, error) {
	all, err := c.ListTokens(ctx)
	if i := slices.IndexFunc(all, func(t Token) bool { return t.ID == id }); i >= 0 {
		return all[i], nil
	}
	return Token{}, cmp.Or(err, tokenError(kerr.DelegationTokenNotFound))
}

// RenewToken makes a token valid for a period from now, and returns its expiry time. A period of 0
// stands for the cluster's maximum.
func (c *Client) RenewToken(ctx context.Context, t Token, period time.Duration) (time.Time, error) {
	hmac, _ := base64.StdEncoding.DecodeString(t.HMAC) // tokenOf has encoded it
	expires, err := c.adm.RenewDelegationToken(ctx, hmac, period)
	return tokenTime(expires), tokenError(err)
}

// ExpireToken makes a token expire after a period, and returns its expiry time. A period of 0
// removes the token.
func (c *Client) ExpireToken(ctx context.Context, t Token, period time.Duration) (time.Time, error) {
	hmac, _ := base64.StdEncoding.DecodeString(t.HMAC) // tokenOf has encoded it
	expires, err := c.adm.ExpireDelegationToken(ctx, hmac, cmp.Or(period, -time.Millisecond))
	return tokenTime(expires), tokenError(err)
}

// ClientProperties returns a Kafka client properties file that authenticates with the token.
func (t Token) ClientProperties(mechanism string, tls bool) string {
	protocol := "SASL_PLAINTEXT"
	if tls {
		protocol = "SASL_SSL"
	}
	return fmt.Sprintf("security.protocol=%s\nsasl.mechanism=%s\n"+
		"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q tokenauth=\"true\";\n", protocol, mechanism, t.ID, t.HMAC)
}

// UsesTLS reports whether the connector's clients use TLS.
func (c *Connector) UsesTLS() bool { return c.tracker.tls != nil }

// tokenError explains the error of a delegation token request. The responses carry no message.
func tokenError(err error) error {
	for _, e := range []struct {
		code *kerr.Error
		text string
	}{
		{kerr.DelegationTokenAuthDisabled, "delegation tokens are disabled: set delegation.token.secret.key on all brokers and controllers"},
		{kerr.DelegationTokenRequestNotAllowed, "delegation token requests require authentication with a password, a certificate, Kerberos or OAuth, and not with a delegation token or with an OAuth token that has groups"},
		{kerr.DelegationTokenAuthorizationFailed, "creating a delegation token for another user requires the CreateTokens permission on that user"},
		{kerr.DelegationTokenOwnerMismatch, "only the owner and the renewers of a delegation token may renew or expire it"},
		{kerr.DelegationTokenNotFound, "no delegation token with this id exists, or you may not describe it"},
		{kerr.DelegationTokenExpired, "the delegation token has expired: create a new one"},
		{kerr.UnsupportedVersion, "not all nodes of the cluster support delegation tokens yet: complete the upgrade"},
		{kerr.PolicyViolation, "the limit on the number of delegation tokens is reached: expire unused tokens"},
	} {
		if errors.Is(err, e.code) {
			return RequestError(err, e.text)
		}
	}
	return RequestError(err, "")
}
