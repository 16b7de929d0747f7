package service

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/protocol/usergroups"
	"github.com/moldau/moldau/internal/security/mskiam"
	"github.com/moldau/moldau/internal/security/providers"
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

// tlsSetting reports whether name configures a TLS client or server. If only some values are
// supported, it returns them.
func tlsSetting(name string) (values []string, known bool) {
	switch name {
	case "ssl.keystore.location", "ssl.keystore.password", "ssl.key.password", "ssl.keystore.key", "ssl.keystore.certificate.chain",
		"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates",
		"ssl.enabled.protocols", "ssl.cipher.suites", "ssl.endpoint.identification.algorithm", "ssl.secure.random.implementation":
		return nil, true
	case "ssl.keystore.type", "ssl.truststore.type":
		return []string{"PEM", "PKCS12", "JKS", "JCEKS"}, true
	case "ssl.protocol": // selects a Java implementation; ssl.enabled.protocols selects the versions
		return []string{"TLS", "TLSv1.2", "TLSv1.3"}, true
	case "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm":
		return []string{"PKIX", "SunX509", "NewSunX509", "X509"}, true
	case "ssl.provider":
		return []string{"SunJSSE"}, true
	}
	return nil, false
}

// listenerSetting is like tlsSetting, and includes the settings that only a server has.
func listenerSetting(name string) (values []string, known bool) {
	switch name {
	case "ssl.client.auth":
		return []string{"none", "requested", "required", "true", "false"}, true
	case "ssl.client.authentication":
		return []string{"NONE", "REQUESTED", "REQUIRED"}, true
	case "ssl.keystore.reload", "ssl.keystore.watch.location": // keystores are always reloaded
		return nil, true
	}
	return tlsSetting(name)
}

// clientSetting is like tlsSetting, for all security settings of a Kafka client.
func clientSetting(name string) (values []string, known bool) {
	switch name {
	case "security.protocol", "sasl.mechanism", "sasl.jaas.config", "java.security.krb5.conf",
		"sasl.oauthbearer.token.endpoint.url", "sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.scope":
		return nil, true
	case "sasl.login.callback.handler.class":
		const pkg = "org.apache.kafka.common.security.oauthbearer."
		return []string{pkg + "OAuthBearerLoginCallbackHandler", pkg + "secured.OAuthBearerLoginCallbackHandler", mskiam.BearerHandler}, true
	case "sasl.client.callback.handler.class":
		return []string{mskiam.ClientHandler, mskiam.BearerHandler}, true
	}
	for _, prefix := range []string{"sasl.kerberos.", "moldau.sasl.kerberos.", "sasl.login.refresh.", "sasl.login.retry.", "sasl.login.connect.", "sasl.login.read."} {
		if strings.HasPrefix(name, prefix) {
			return nil, true
		}
	}
	return tlsSetting(name)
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
			return clientSetting(rest)
		}
	}
	if values, known = clientSetting(strings.TrimPrefix(name, s.prefix)); known {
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
		if values, known := clientSetting(rest); known { // Kafka Connect's files repeat the worker's settings for each kind of client
			if value != s.client(rest) && (values == nil || !containsFold(values, value)) {
				return true, fmt.Errorf("setting %s differs from %s: all clients of a service share one set of security settings", name, rest)
			}
			return true, nil
		}
	}
	if value == "" || !resemblesSecurity(name) && !resemblesSecurity(near) && near != "listeners" {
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

// securityWords matches the words of a name that indicate a protection.
var securityWords = regexp.MustCompile(`\.ssl|ssl\.|\.(m?tls|https|sasl|jaas|acls?|rbac|ldap|oidc|jwt|jwks|csrf|cors|hsts|sni|spire|fips|super|login|roles?|realm|masks?|mds|tokens?)\.|` +
	`\.o?auth(\.|n|z|ent|ori|bearer)|secur|kerberos|krb5|keytab|passw|secret|credential|keystore|truststore|\.certs?\.|certificate|cipher|principal|encrypt|extension|anonymous|` +
	`(allow|white|deny|black)list|allowed|access\.control|public\.key|read\.?only|protocol\.map|confluent\.metadata\.|admin\.listeners`)

// resemblesSecurity reports whether ignoring a setting could leave the service less protected than
// its operator expects.
func resemblesSecurity(name string) bool {
	return securityWords.MatchString("." + strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(name)) + ".")
}

// suggestion returns the known name that is most similar to name, or "".
func (s *Settings) suggestion(name string) string {
	return properties.Near(name, append(slices.Sorted(maps.Keys(s.table)),
		"security.protocol", "sasl.mechanism", "sasl.jaas.config", "ssl.client.auth", "ssl.client.authentication", "ssl.keystore.location", "ssl.truststore.location",
		s.prefix+"security.protocol", httpsPrefix+"ssl.client.auth"))
}

func containsFold(values []string, value string) bool {
	return slices.ContainsFunc(values, func(v string) bool { return strings.EqualFold(v, value) })
}
