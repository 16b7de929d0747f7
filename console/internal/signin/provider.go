package signin

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
	"github.com/moldau/moldau/internal/secure/oauth"
)

const (
	requestTimeout = 10 * time.Second
	keysTime       = time.Hour
	skew           = 30 * time.Second // how long before its expiry a token is refreshed
)

// Provider is an OpenID Connect provider.
type Provider struct {
	Issuer   string
	ClientID string
	Secret   string // empty for a public client
	Scopes   []string
	// IDToken presents the ID token to the cluster instead of the access token.
	IDToken bool
	// Claim is the token claim that contains the username to display.
	Claim string
	HTTP  *http.Client
	Clock clock.Clock

	checker *oauth.Checker
}

// endpoints is the provider's discovery document.
type endpoints struct {
	Issuer    string `json:"issuer"`
	Authorize string `json:"authorization_endpoint"`
	Token     string `json:"token_endpoint"`
}

// open validates the configuration.
func (p *Provider) open(ctx context.Context) (err error) {
	if to, err := url.Parse(p.Issuer); err != nil || to.Host == "" || to.Scheme != "https" && to.Scheme != "http" {
		return fmt.Errorf("invalid issuer URL %q: must be https://host", p.Issuer)
	}
	if p.ClientID == "" {
		return errors.New("a client ID is required")
	}
	p.HTTP.Timeout = requestTimeout
	p.checker, err = oauth.New(oauth.Config{
		Issuer: p.Issuer, Audiences: []string{p.ClientID}, UserClaim: p.Claim, Skew: skew, Refresh: keysTime,
		Get: func(address string) ([]byte, error) { return httpclient.GetDocument(ctx, p.HTTP, address) },
		Now: func() time.Time { return time.UnixMilli(p.Clock.Wall()) },
	})
	return err
}

func (p *Provider) endpoints(ctx context.Context) (e endpoints, err error) {
	text, err := httpclient.GetDocument(ctx, p.HTTP, strings.TrimSuffix(p.Issuer, "/")+"/.well-known/openid-configuration")
	if err != nil {
		return e, err
	}
	if err := json.Unmarshal(text, &e); err != nil || e.Issuer != p.Issuer || e.Authorize == "" || e.Token == "" {
		return e, fmt.Errorf("the discovery document of %s is invalid or belongs to a different issuer", p.Issuer)
	}
	return e, nil
}

// begin returns the provider's authorization URL. The URL contains only a hash of the verifier, and
// redeeming the code requires the verifier itself (PKCE).
func (p *Provider) begin(ctx context.Context, back, state, verifier string) (string, error) {
	e, err := p.endpoints(ctx)
	if err != nil {
		return "", err
	}
	to, err := url.Parse(e.Authorize)
	if err != nil {
		return "", err
	}
	digest, q := sha256.Sum256([]byte(verifier)), to.Query()
	for name, value := range map[string]string{ //det:ok the keys are distinct
		"response_type": "code", "client_id": p.ClientID, "redirect_uri": back, "scope": strings.Join(p.Scopes, " "), "state": state,
		"code_challenge": base64.RawURLEncoding.EncodeToString(digest[:]), "code_challenge_method": "S256",
	} {
		q.Set(name, value)
	}
	to.RawQuery = q.Encode()
	return to.String(), nil
}

// redeem exchanges an authorization code for a session.
func (p *Provider) redeem(ctx context.Context, back, code, verifier string) (session, error) {
	return p.requestTokens(ctx, url.Values{"grant_type": {"authorization_code"}, "code": {code}, "redirect_uri": {back}, "code_verifier": {verifier}, "client_id": {p.ClientID}}, "")
}

// renew refreshes the tokens of a session.
func (p *Provider) renew(ctx context.Context, old session) (session, error) {
	out, err := p.requestTokens(ctx, url.Values{"grant_type": {"refresh_token"}, "refresh_token": {old.refreshToken}, "client_id": {p.ClientID}}, old.name)
	if out.refreshToken == "" {
		out.refreshToken = old.refreshToken
	}
	return out, err
}

// requestTokens calls the token endpoint. For a refresh, name is the already known username.
func (p *Provider) requestTokens(ctx context.Context, form url.Values, name string) (out session, err error) {
	e, err := p.endpoints(ctx)
	if err != nil {
		return out, err
	}
	request := oauthtoken.Request{URL: e.Token, Form: form, ClientID: p.ClientID, ClientSecret: p.Secret}
	if p.IDToken {
		request.TokenField = "id_token"
	}
	grant, err := request.Do(ctx, p.HTTP)
	if err != nil {
		return out, err
	}
	now := p.Clock.Mono()
	if grant.Lifetime > 0 {
		out.expires = now.Add(grant.Lifetime)
	}
	if name == "" || p.IDToken {
		who, ends, err := p.checker.Check(grant.Field("id_token"))
		if err != nil {
			return out, err
		}
		name = who
		if p.IDToken {
			out.expires = now.Add(ends.Sub(time.UnixMilli(p.Clock.Wall())))
		}
	}
	out.name, out.header, out.refreshToken = name, "Bearer "+grant.Token, grant.Field("refresh_token")
	return out, nil
}
