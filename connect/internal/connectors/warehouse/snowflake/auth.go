package snowflake

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

// tokenTypeHeader tells Snowflake the kind of a bearer token.
const tokenTypeHeader = "X-Snowflake-Authorization-Token-Type"

func usesOAuth(c *sdk.Config) bool { return c.Lower(authenticatorKey) == "oauth" }

// keyPairTokens returns the function that signs JWTs with the user's key.
func (a *api) keyPairTokens(c *sdk.Config, host string, now func() time.Time) (oauthtoken.Fetch, error) {
	if c.Text(privateKeyKey) == "" {
		return nil, errors.New("set " + privateKeyKey + ", or set " + authenticatorKey + "=oauth")
	}
	key, err := hosted.ParseRSAKey(c.Text(privateKeyKey), c.Text("snowflake.private.key.passphrase"))
	if err != nil {
		return nil, err
	}
	public, _ := x509.MarshalPKIXPublicKey(&key.PublicKey) // supports RSA
	digest := sha256.Sum256(public)
	a.fingerprint = "SHA256:" + base64.StdEncoding.EncodeToString(digest[:])
	account, _, _ := strings.Cut(cmp.Or(c.Text("snowflake.account.name"), host), ".")
	user := strings.ToUpper(account + "." + c.Text("snowflake.user.name"))
	return func(context.Context) (string, time.Duration, error) {
		issued := now()
		token, err := hosted.SignJWT(key, map[string]any{"iss": user + "." + a.fingerprint, "sub": user, "iat": issued.Unix(), "exp": issued.Add(tokenLifetime).Unix()})
		return token, tokenLifetime, err
	}, nil
}

// oauthTokens returns the function that obtains tokens from Snowflake or from an external provider.
func (a *api) oauthTokens(c *sdk.Config) (oauthtoken.Fetch, error) {
	r := oauthtoken.Request{
		URL:      cmp.Or(c.Text("snowflake.oauth.token.endpoint"), a.account.String()+"/oauth/token-request"),
		ClientID: c.Text(clientIDKey), ClientSecret: c.Text(clientSecretKey), Form: url.Values{"grant_type": {"client_credentials"}},
	}
	if r.ClientID == "" || r.ClientSecret == "" {
		return nil, errors.New("set " + clientIDKey + " and " + clientSecretKey)
	}
	// Snowflake's client IDs and secrets are base64 text, which its clients do not escape.
	r.Header = http.Header{"Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte(r.ClientID+":"+r.ClientSecret))}}
	if token := c.Text("snowflake.oauth.refresh.token"); token != "" {
		r.Form = url.Values{"grant_type": {"refresh_token"}, "refresh_token": {token}}
	}
	if scope := c.Text("snowflake.oauth.scope"); c.Bool("snowflake.oauth.include.scope") && scope+a.role != "" {
		r.Form.Set("scope", cmp.Or(scope, "session:role:"+a.role))
	}
	return func(ctx context.Context) (string, time.Duration, error) {
		grant, err := a.Grant(ctx, r)
		if err != nil && !sdk.IsRetriable(err) {
			err = fmt.Errorf("%w: check the OAuth client, and that the refresh token has not expired", err)
		}
		return grant.Token, grant.Lifetime, err
	}, nil
}
