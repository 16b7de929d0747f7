// Package client builds the security settings of a Kafka client from the standard client
// properties: security.protocol, ssl.*, sasl.mechanism and sasl.jaas.config.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	tokensource "github.com/moldau/moldau/internal/secure/oauth"
	"github.com/moldau/moldau/internal/security/jaas"
	"github.com/moldau/moldau/internal/security/mskiam"
	"github.com/moldau/moldau/secure"
)

// Security holds the TLS and SASL settings for connections to a cluster.
type Security struct {
	TLS   *tls.Config    // nil without TLS
	Login sasl.Mechanism // nil without SASL
	// Mechanism is the SASL mechanism for password authentication.
	Mechanism string
	// User and Password are the configured credentials.
	User, Password string
}

// New reads a client's security properties.
func New(s secure.Source) (out Security, err error) {
	text := func(name string) string { t, _ := s.Get(name); return strings.TrimSpace(t) }
	protocol := strings.ToUpper(text("security.protocol"))
	switch protocol {
	case "", "PLAINTEXT", "SASL_PLAINTEXT":
	case "SSL", "SASL_SSL":
		if out.TLS, err = s.Client(); err != nil {
			return out, err
		}
	default:
		return out, fmt.Errorf("invalid value %q for security.protocol: must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", protocol)
	}
	if out.Mechanism = strings.ToUpper(text("sasl.mechanism")); out.Mechanism == "" {
		out.Mechanism = "PLAIN"
	}
	if !strings.HasPrefix(protocol, "SASL_") {
		return out, nil
	}
	line := text("sasl.jaas.config")
	login, err := jaas.Parse(line)
	if err != nil && (line != "" || out.Mechanism != "OAUTHBEARER" && out.Mechanism != mskiam.Mechanism) {
		if line == "" {
			return out, fmt.Errorf("security.protocol %s requires credentials, but sasl.jaas.config is not set", protocol)
		}
		return out, fmt.Errorf("invalid sasl.jaas.config: %w", err)
	}
	if text("sasl.mechanism") == "" && strings.HasSuffix(login.Module, "Krb5LoginModule") {
		out.Mechanism = "GSSAPI" // Kafka's default, which Kerberos configurations often omit
	}
	if text("sasl.mechanism") == "" && strings.HasSuffix(login.Module, "ScramLoginModule") { // PLAIN would send the password
		return out, errors.New("ScramLoginModule requires sasl.mechanism: set it to SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	mskHandler := func(name string) bool { return strings.EqualFold(text(name), mskiam.BearerHandler) }
	mskBearer := mskHandler("sasl.login.callback.handler.class") || mskHandler("sasl.client.callback.handler.class")
	if out.Mechanism == mskiam.Mechanism || out.Mechanism == "OAUTHBEARER" && mskBearer {
		out.Login, err = mskiam.New(out.Mechanism, login.Options)
		out.Mechanism = mskiam.Mechanism // its tokens must not be sent to HTTP services
		return out, err
	}
	if login.Module == mskiam.LoginModule {
		return out, errors.New("IAMLoginModule is not supported with this mechanism: set sasl.mechanism=AWS_MSK_IAM")
	}
	if out.Mechanism == "OAUTHBEARER" {
		out.Login, err = tokens(s, login.Options)
		return out, err
	}
	if out.Mechanism == "GSSAPI" {
		out.Mechanism = "SCRAM-SHA-512" // for the passwords of a service's callers
		out.Login, err = newGSSAPI(login.Options, text("sasl.kerberos.service.name"))
		return out, err
	}
	user := login.Options["username"]
	if user == "" {
		return out, errors.New(`sasl.jaas.config has no username: expected ... required username="…" password="…";`)
	}
	if strings.EqualFold(login.Options["tokenauth"], "true") {
		out.Login, err = delegationToken(out.Mechanism, user, login.Options["password"])
		return out, err
	}
	out.User, out.Password = user, login.Options["password"]
	out.Login, err = Password(out.Mechanism, user, out.Password)
	return out, err
}

// Password returns a SASL mechanism that authenticates with a user and a password.
func Password(mechanism, user, password string) (sasl.Mechanism, error) {
	switch mechanism {
	case "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	case "SCRAM-SHA-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism(), nil
	case "SCRAM-SHA-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism(), nil
	}
	return nil, fmt.Errorf("sasl.mechanism %s does not use passwords: use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", mechanism)
}

// tokens returns an OAUTHBEARER mechanism that requests its tokens from an OAuth provider.
func tokens(s secure.Source, given map[string]string) (sasl.Mechanism, error) {
	if s.Post == nil {
		return nil, errors.New("this client does not support sasl.mechanism OAUTHBEARER: use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	text := func(setting, option string) string {
		t, _ := s.Get("sasl.oauthbearer." + setting)
		return cmp.Or(strings.TrimSpace(t), given[option])
	}
	c := &tokensource.Credentials{
		URL: text("token.endpoint.url", ""), ID: text("client.credentials.client.id", "clientId"), Secret: text("client.credentials.client.secret", "clientSecret"),
		Scope: text("scope", "scope"), Post: s.Post, Now: s.Now,
	}
	return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		token, err := c.Token()
		return oauth.Auth{Token: token}, err
	}), c.Check()
}

// Token returns an OAUTHBEARER mechanism that sends the given token.
func Token(token string) sasl.Mechanism { return oauth.Auth{Token: token}.AsMechanism() }
