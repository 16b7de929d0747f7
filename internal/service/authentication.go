package service

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/internal/protocol/usergroups"
	"github.com/moldau/moldau/internal/security/mskiam"
	"github.com/moldau/moldau/secure"
)

// method returns how callers authenticate: NONE, BASIC, BEARER or CERTIFICATE.
func (h *Host) method() string {
	if h.Settings.usesBasicExtension() {
		return "BASIC"
	}
	return strings.ToUpper(h.Settings.Text("authentication.method"))
}

// Authenticates reports whether callers must identify themselves.
func (h *Host) Authenticates() bool { return h.method() != "NONE" }

// newCallers configures the authentication of callers. It fails if a setting would have no effect.
func newCallers(h *Host) (c *callers, err error) {
	s := h.Settings
	c = &callers{host: h, method: h.method(), cache: map[[sha256.Size]byte]*Caller{}}
	if given := strings.ToUpper(s.Text("authentication.method")); given != c.method && given != "NONE" {
		return nil, fmt.Errorf("authentication.method=%s conflicts with the basic authentication extension in rest.extension.classes", given)
	}
	if c.rules, err = newACLCache(h); err != nil {
		return nil, err
	}
	if c.names, err = secure.ParseNames(s.plain("ssl.principal.mapping.rules")); err != nil {
		return nil, err
	}
	if c.passwords, err = newPasswordFile(h); err != nil {
		return nil, err
	}
	if c.passwords == nil && s.Bool("moldau.http.password.acls") {
		return nil, errors.New("moldau.http.password.acls requires a password file: set moldau.http.password.file")
	}
	if c.passwordRules = c.rules; c.passwords != nil && !s.Bool("moldau.http.password.acls") {
		c.passwordRules = &aclCache{host: h, allowAll: true, own: c.rules.own, ids: map[[16]byte]string{}}
	}
	if err := c.configureTokens(); err != nil {
		return nil, err
	}
	if c.method == "BASIC" && c.passwords == nil && h.clients.security.mechanism == mskiam.Mechanism {
		return nil, errors.New("authentication.method=BASIC requires a password file in moldau.http.password.file: the IAM listener of Amazon MSK verifies no passwords")
	}
	if strings.HasPrefix(strings.ToUpper(s.client("security.protocol")), "SASL_") {
		return c, nil
	}
	const noSASL = "the cluster cannot verify callers, because security.protocol does not use SASL"
	switch {
	case c.method == "BASIC" && c.passwords == nil:
		return nil, errors.New("authentication.method=BASIC requires a password file in moldau.http.password.file or in a JAAS file: " + noSASL)
	case c.method == "BEARER" && c.tokens == nil:
		return nil, errors.New("authentication.method=BEARER requires sasl.oauthbearer.expected.issuer: " + noSASL)
	}
	return c, nil
}

// configureTokens enables the validation of tokens if the settings name a provider.
func (c *callers) configureTokens() (err error) {
	s := c.host.Settings
	provider := s.plain("sasl.oauthbearer.expected.issuer")+s.plain("sasl.oauthbearer.jwks.endpoint.url") != ""
	switch {
	case provider && (c.method == "NONE" || c.byCertificate()):
		return errors.New("the validation of tokens (sasl.oauthbearer.expected.issuer, sasl.oauthbearer.jwks.endpoint.url) requires authentication.method=BEARER")
	case provider:
		c.tokens, err = c.host.tokenChecker()
		if s.plain(usergroups.ClaimProperty) == "" {
			c.tokenRules = c.rules.withoutGroups()
		}
	case s.plain(usergroups.ClaimProperty)+s.plain(usergroups.DelimiterProperty) != "":
		return errors.New(usergroups.ClaimProperty + " requires sasl.oauthbearer.expected.issuer; if the brokers validate the tokens, set it only on the brokers")
	case s.plain("sasl.oauthbearer.expected.audience")+s.plain("moldau.sasl.oauthbearer.required.scopes") != "":
		return errors.New("sasl.oauthbearer.expected.audience and moldau.sasl.oauthbearer.required.scopes require sasl.oauthbearer.expected.issuer")
	}
	return err
}
