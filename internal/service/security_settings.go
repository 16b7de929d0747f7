package service

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/protocol/usergroups"
	"github.com/moldau/moldau/internal/security/providers"
	"github.com/moldau/moldau/internal/security/secprops"
)

// A security setting is enforced, or the service does not start. This file classifies the names
// that are not in a service's table.

// unsupportedSettings returns the protections of Confluent's REST framework and of Kafka's clients
// that services cannot provide.
func unsupportedSettings() (rows []Setting) {
	add := func(advice string, harmless []string, names ...string) {
		for _, name := range names {
			rows = append(rows, Setting{Name: name, Kind: Unsupported, OneOf: harmless, Doc: advice})
		}
	}
	off := []string{"false"}
	add("Java classes cannot be loaded; use authentication.method and the cluster's ACLs", nil,
		"resource.extension.class", "resource.extension.classes", "schema.registry.resource.extension.class", "init.resource.extension.class",
		"rest.servlet.initializor.classes", "websocket.servlet.initializor.classes")
	add("only /healthz, /readyz and /metrics are served without authentication", nil, "authentication.skip.paths")
	add("the service always rejects cross-site requests, without tokens", off, "csrf.prevention.enable")
	add("list the allowed host names in moldau.http.hosts", off, "sni.check.enabled", "sni.host.check.enabled", "prefix.sni.check.enabled", "reject.invalid.sni.headers", "expected.sni.headers")
	add("use a reverse proxy", off, "dos.filter.enabled", "dos.filter.tenant.enabled", "network.traffic.rate.limit.enable", "proxy.protocol.enabled", "reject.options.request")
	add("use a reverse proxy", []string{"0"}, "server.connection.limit", "connector.connection.limit")
	add("use a keystore file", off, "ssl.spire.enabled", "ssl.spire.trust.only.enabled")
	add("ZooKeeper is not used", off, "zookeeper.set.acl")
	add("Java classes cannot be loaded", nil, "security.providers", "sasl.login.class")
	return rows
}

// listenerSetting is like secprops.TLS, and includes the settings that only a server has.
func listenerSetting(name string) (values []string, known bool) {
	switch name {
	case "ssl.client.auth":
		return []string{"none", "requested", "required", "true", "false"}, true
	case "ssl.client.authentication":
		return []string{"NONE", "REQUESTED", "REQUIRED"}, true
	case "ssl.keystore.reload", "ssl.keystore.watch.location": // keystores are always reloaded
		return nil, true
	}
	return secprops.TLS(name)
}

// tokenSettings returns the settings with which a service validates its callers' tokens.
func tokenSettings() (names []string) {
	for _, name := range []string{
		"jwks.endpoint.url", "jwks.endpoint.refresh.ms", "jwks.endpoint.retry.backoff.ms", "jwks.endpoint.retry.backoff.max.ms", "expected.issuer", "expected.audience",
		"sub.claim.name", "scope.claim.name", "clock.skew.seconds", "allow.unverified.audience", "allow.unverified.issuer",
	} {
		names = append(names, "sasl.oauthbearer."+name)
	}
	return append(names, "moldau.sasl.oauthbearer.required.scopes", usergroups.ClaimProperty, usergroups.DelimiterProperty)
}

// securitySetting reports whether name is a supported security setting that the table does not
// list, and returns its supported values if they are limited.
func (s *Settings) securitySetting(name string) (values []string, known bool) {
	if rest, ok := strings.CutPrefix(name, httpsPrefix); ok {
		return listenerSetting(rest)
	}
	if rest, ok := strings.CutPrefix(name, listenerPrefix); ok {
		_, rest, _ = strings.Cut(rest, ".")
		return listenerSetting(rest)
	}
	for _, prefix := range s.remotes {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			return secprops.Client(rest)
		}
	}
	if values, known = secprops.Client(strings.TrimPrefix(name, s.prefix)); known {
		return values, true
	}
	if name == "ssl.principal.mapping.rules" || slices.Contains(tokenSettings(), name) {
		return nil, true
	}
	return listenerSetting(name)
}

// checkUnlisted checks a setting that the table does not list. It reports whether the setting is
// known. The errors do not quote values, which may be secrets.
func (s *Settings) checkUnlisted(name, near string) (known bool, err error) {
	value := s.given[name]
	if values, known := s.securitySetting(name); known {
		if values != nil && value != "" && !containsFold(values, value) {
			return true, fmt.Errorf("unsupported value for setting %s: must be %s", name, strings.Join(values, ", "))
		}
		return true, nil
	}
	if providers.Owns(name) && s.configuresProvider(name) {
		return true, nil
	}
	if kind, rest, _ := strings.Cut(name, "."); kind == "producer" || kind == "consumer" || kind == "admin" {
		if values, known := secprops.Client(rest); known { // Kafka Connect's files repeat the worker's settings for each kind of client
			if value != s.client(rest) && (values == nil || !containsFold(values, value)) {
				return true, fmt.Errorf("setting %s differs from %s: all clients of a service share one set of security settings", name, rest)
			}
			return true, nil
		}
	}
	if value == "" || !secprops.Resembles(name) && !secprops.Resembles(near) && near != "listeners" {
		return false, nil
	}
	text := fmt.Sprintf("unknown setting %q resembles a security setting and cannot be ignored", name)
	if near != "" {
		text += fmt.Sprintf(": did you mean %q?", near)
	}
	return true, errors.New(text)
}

// configuresProvider reports whether a setting that starts with config.providers has an effect, or
// is a harmless class of an unlisted provider. Package providers validates these settings.
func (s *Settings) configuresProvider(name string) bool {
	if name == "config.providers" || strings.HasSuffix(name, ".class") {
		return true
	}
	return slices.ContainsFunc(strings.Split(s.given["config.providers"], ","), func(provider string) bool {
		return strings.HasPrefix(name, "config.providers."+strings.TrimSpace(provider)+".param.")
	})
}

// checkSyntax rejects a security setting whose value is invalid, quoted or followed by a comment.
// Such a value could match nothing, and so disable a mask or the groups of users.
func (s *Settings) checkSyntax(name string) error {
	if !secprops.Resembles(name) {
		return nil
	}
	bare := name
	for _, prefix := range append([]string{s.prefix}, s.remotes...) {
		bare = strings.TrimPrefix(bare, prefix)
	}
	return secprops.CheckValue(bare, s.given[name])
}

// suggestion returns the known name that is most similar to name, or "".
func (s *Settings) suggestion(name string) string {
	names := append(slices.Sorted(maps.Keys(s.table)), "ssl.client.auth", "ssl.client.authentication", httpsPrefix+"ssl.client.auth")
	for _, prefix := range append([]string{"", s.prefix}, s.remotes...) {
		for _, protection := range secprops.Protections() {
			names = append(names, prefix+protection)
		}
	}
	return properties.Near(name, names)
}

func containsFold(values []string, value string) bool {
	return slices.ContainsFunc(values, func(v string) bool { return strings.EqualFold(v, value) })
}
