package salesforce

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
	"github.com/moldau/moldau/internal/security/pemfile"
	"github.com/moldau/moldau/secure"
)

const (
	// assertionLifetime is below the three minutes that Salesforce allows a JWT.
	assertionLifetime = 2 * time.Minute
	// sessionLifetime is the assumed lifetime of a token. Salesforce does not report the lifetime.
	sessionLifetime = time.Hour
	firstBackoff    = time.Second
)

// session is an authenticated client of one organization. It is not safe for concurrent use.
type session struct {
	config *sdk.Config
	// plain sends no bearer token. rest shares its connections.
	plain, rest *hosted.Client
	clock       hosted.Clock
	// instance and tenant are the URL and the ID of the organization. login sets them.
	instance, tenant string
}

func newSession(c *sdk.Config, now func() time.Time) *session {
	s := &session{config: c, plain: hosted.NewClient("Salesforce", c.Millis(timeoutKey)), clock: hosted.Clock{Local: now}}
	s.plain.Explain = explain
	s.rest = s.plain.WithToken(oauthtoken.NewCache(now, s.login))
	return s
}

// inspect authenticates, and then validates the configuration with f.
func inspect(ctx context.Context, c *sdk.Config, f func(*session) []sdk.Problem) []sdk.Problem {
	for _, name := range requiredCredentials(c) {
		if c.Text(name) == "" {
			return problem(name, fmt.Errorf("%s is required if %s is %s", name, grantKey, strings.ToUpper(grantType(c))))
		}
	}
	s := newSession(c, time.Now)
	defer s.close()
	if _, err := s.rest.Token.Get(ctx); err != nil {
		return problem(instanceKey, err)
	}
	return f(s)
}

func (s *session) close() { s.plain.Close() }

func grantType(c *sdk.Config) string {
	switch {
	case c.Given(grantKey):
		return c.Lower(grantKey)
	case c.Text(keystoreKey)+c.Text(privateKeyKey) != "":
		return "jwt_bearer"
	case c.Text(passwordKey) != "":
		return "password"
	}
	return "client_credentials"
}

func requiredCredentials(c *sdk.Config) []string {
	switch grantType(c) {
	case "jwt_bearer":
		return []string{userKey, keyProperty(c)}
	case "password":
		return []string{secretKey, userKey, passwordKey}
	}
	return []string{secretKey}
}

// grant returns the form that requests a token, and advice for the case that Salesforce rejects it.
func (s *session) grant() (form url.Values, advice string, err error) {
	c := s.config
	form = url.Values{"grant_type": {grantType(c)}, "client_id": {c.Text(consumerKey)}, "client_secret": {c.Text(secretKey)}}
	switch grantType(c) {
	case "client_credentials":
		return form, "check the consumer key and secret, enable the client credentials flow, and set " + instanceKey + " to the My Domain URL", nil
	case "password":
		form.Set("username", c.Text(userKey))
		form.Set("password", c.Text(passwordKey)+c.Text(passwordTokenKey))
		return form, "check the password and " + passwordTokenKey + ", or use another flow, because new organizations block this flow", nil
	}
	key, err := readKey(c)
	if err != nil {
		return nil, "", fmt.Errorf("cannot read the key in %s: %w", keyProperty(c), err)
	}
	audience, now := "https://login.salesforce.com", s.clock.Local()
	if instance := c.Lower(instanceKey); strings.Contains(instance, "//test.") || strings.Contains(instance, ".sandbox.") || strings.Contains(instance, ".scratch.") {
		audience = "https://test.salesforce.com"
	}
	assertion, err := hosted.SignJWT(key, map[string]any{
		"iss": c.Text(consumerKey), "sub": c.Text(userKey), "aud": cmp.Or(c.Text(audienceKey), audience), "iat": now.Unix(), "exp": now.Add(assertionLifetime).Unix(),
	})
	form = url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:jwt-bearer"}, "assertion": {assertion}}
	return form, "check that the application has the key's certificate and that the user is preauthorized", err
}

// keyProperty returns the property that supplies the key of the JWT bearer flow.
func keyProperty(c *sdk.Config) string {
	if c.Text(privateKeyKey) != "" {
		return privateKeyKey
	}
	return keystoreKey
}

func readKey(c *sdk.Config) (*rsa.PrivateKey, error) {
	file, password := c.Text(keystoreKey), c.Text(keystorePasswordKey)
	if keyProperty(c) == privateKeyKey {
		return hosted.ParseRSAKey(c.Text(privateKeyKey), password)
	}
	b, err := pemfile.Read(c.Host.Files.ReadFile, file)
	if err != nil {
		return nil, err
	}
	if bytes.Contains(b, []byte("PRIVATE KEY-----")) && !bytes.Contains(b, []byte("CERTIFICATE-----")) {
		return hosted.ParseRSAKey(string(b), password)
	}
	settings := map[string]string{"ssl.keystore.location": file, "ssl.keystore.password": password, "ssl.key.password": password}
	store, err := secure.Source{Read: c.Host.Files.ReadFile, Get: func(name string) (string, bool) {
		text, ok := settings[name]
		return text, ok
	}}.Client()
	if err != nil {
		return nil, err
	}
	for _, pair := range store.Certificates {
		if key, ok := pair.PrivateKey.(*rsa.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, errors.New("the file contains no RSA key")
}

func (s *session) login(ctx context.Context) (string, time.Duration, error) {
	form, advice, err := s.grant()
	if err != nil {
		return "", 0, err
	}
	endpoint := strings.TrimRight(s.config.Text(instanceKey), "/") + "/services/oauth2/token"
	grant, err := s.plain.Grant(ctx, oauthtoken.Request{URL: endpoint, Form: form})
	switch status := hosted.AsError(err).Status; {
	case status == http.StatusBadRequest:
		return "", 0, fmt.Errorf("%w: %s", err, advice)
	case status/100 == 2: // such as a maintenance page
		return "", 0, sdk.Retriable(fmt.Errorf("%w: check %s", err, instanceKey))
	case err != nil:
		return "", 0, err
	}
	instance := strings.TrimRight(grant.Field("instance_url"), "/")
	if hosted.CheckURL(instance) != nil {
		return "", 0, sdk.Retriable(fmt.Errorf("cannot authenticate: the response has no HTTPS instance URL: check %s", instanceKey))
	}
	s.clock.Observe(grant.Header)
	s.instance, s.tenant = instance, path.Base(path.Dir(grant.Field("id"))) // the ID ends with /ORGANIZATION/USER
	return grant.Token, sessionLifetime, nil
}

// explain parses an error of the REST API.
func explain(body []byte) (code, message string) {
	var list []struct{ ErrorCode, Message string }
	if json.Unmarshal(body, &list) == nil && len(list) > 0 {
		return list[0].ErrorCode, list[0].Message
	}
	return "", "" // the error then quotes the body
}

// root returns the path of the API version, which ends with a slash.
func (s *session) root() string {
	version := strings.Replace(strings.TrimPrefix(s.config.Text(versionKey), "v"), "latest", defaultVersion, 1)
	return "/services/data/v" + version + "/"
}

// do sends a request. Its URL is relative to the root of the API version, unless it starts with a
// slash.
func (s *session) do(ctx context.Context, r hosted.Request) (*hosted.Response, error) {
	if _, err := s.rest.Token.Get(ctx); err != nil { // sets s.instance
		return nil, err
	}
	if !strings.HasPrefix(r.URL, "/") {
		r.URL = s.root() + r.URL
	}
	r.URL = s.instance + r.URL
	resp, err := s.rest.Do(ctx, r)
	if err == nil {
		s.clock.Observe(resp.Header)
	} else if code := hosted.AsError(err).Code; code == "REQUEST_LIMIT_EXCEEDED" || transient(code) {
		err = sdk.Retriable(err)
	}
	return resp, err
}

// call sends a request and decodes the JSON response into result.
func (s *session) call(ctx context.Context, method, resource string, body, result any) error {
	return s.decode(ctx, hosted.Request{Method: method, URL: resource, Body: body}, result)
}

func (s *session) decode(ctx context.Context, r hosted.Request, result any) error {
	resp, err := s.do(ctx, r)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(resp.Body, result); err != nil {
		return sdk.Retriable(fmt.Errorf("the response of Salesforce is not the expected JSON: %w", err))
	}
	return nil
}

// transient reports whether an error code describes the state of the organization, not a record.
func transient(code string) bool {
	switch code {
	case "UNABLE_TO_LOCK_ROW", "SERVER_UNAVAILABLE", "REQUEST_RUNNING_TOO_LONG", "UNKNOWN_EXCEPTION", "STORAGE_LIMIT_EXCEEDED", "LIMIT_EXCEEDED",
		"PLATFORM_EVENT_PUBLISHING_UNAVAILABLE", "PLATFORM_EVENT_PUBLISH_FAILED":
		return true
	}
	return false
}

func withRetries(ctx context.Context, t *sdk.Task, f func() error) error {
	return hosted.Retry(ctx, t, t.Config.Number(retriesKey), firstBackoff, f)
}

// poll calls f with retries. It returns an empty result when ctx is done.
func poll(ctx context.Context, t *sdk.Task, f func(context.Context) ([]sdk.Record, error)) (records []sdk.Record, err error) {
	err = withRetries(ctx, t, func() (err error) {
		records, err = f(ctx)
		return err
	})
	if err != nil && ctx.Err() != nil {
		return nil, nil
	}
	return records, err
}
