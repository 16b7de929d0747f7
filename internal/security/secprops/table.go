// Package secprops validates the security properties of Kafka clients and of services. Every reader
// of such a file uses it, so that a typing error cannot give less protection than its author asked
// for. The broker validates its properties with its own table, in broker/config.
package secprops

import (
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/security/mskiam"
)

const oauthPackage = "org.apache.kafka.common.security.oauthbearer."

// Protections returns the client properties whose default protects less than a value can.
func Protections() []string {
	return []string{
		"security.protocol", "sasl.mechanism", "sasl.jaas.config",
		"ssl.keystore.location", "ssl.keystore.password", "ssl.key.password", "ssl.keystore.key", "ssl.keystore.certificate.chain",
		"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates",
		"ssl.enabled.protocols", "ssl.cipher.suites", "ssl.endpoint.identification.algorithm",
	}
}

// TLS reports whether name is a supported property of a TLS client or server. If the property
// selects Java code, values lists the equivalent values whose behavior Moldau has.
func TLS(name string) (values []string, known bool) {
	switch name {
	case "ssl.secure.random.implementation":
		return nil, true
	case "ssl.keystore.type", "ssl.truststore.type":
		return []string{"PEM", "PKCS12", "JKS", "JCEKS"}, true
	case "ssl.protocol": // ssl.enabled.protocols selects the versions
		return []string{"TLS", "SSL", "TLSv1.2", "TLSv1.3"}, true
	case "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm":
		return []string{"PKIX", "SunX509", "NewSunX509", "X509"}, true
	case "ssl.provider":
		return []string{"SunJSSE"}, true
	case "ssl.engine.factory.class":
		return []string{"org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"}, true
	}
	return nil, strings.HasPrefix(name, "ssl.") && slices.Contains(Protections(), name)
}

// Client is like TLS for all security properties of a Kafka client.
func Client(name string) (values []string, known bool) {
	switch name {
	case "security.protocol", "sasl.mechanism", "sasl.jaas.config", "java.security.krb5.conf",
		"sasl.oauthbearer.token.endpoint.url", "sasl.oauthbearer.scope",
		"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret":
		return nil, true
	case "sasl.login.callback.handler.class":
		return []string{oauthPackage + "OAuthBearerLoginCallbackHandler", oauthPackage + "secured.OAuthBearerLoginCallbackHandler", mskiam.BearerHandler}, true
	case "sasl.client.callback.handler.class":
		return []string{mskiam.ClientHandler, mskiam.BearerHandler}, true
	case "sasl.oauthbearer.jwt.retriever.class":
		return []string{oauthPackage + "DefaultJwtRetriever", oauthPackage + "ClientCredentialsJwtRetriever"}, true
	case "sasl.oauthbearer.jwt.validator.class":
		return []string{oauthPackage + "DefaultJwtValidator", oauthPackage + "ClientJwtValidator"}, true
	case "sasl.oauthbearer.header.urlencode":
		return []string{"false"}, true
	}
	if hasAnyPrefix(name, "sasl.kerberos.", "moldau.sasl.kerberos.", "sasl.login.refresh.", "sasl.login.retry.", "sasl.login.connect.", "sasl.login.read.") {
		return nil, true
	}
	return TLS(name)
}

// requiresJava reports whether every value of a client property selects Java code.
func requiresJava(name string) bool {
	return name == "security.providers" || name == "sasl.login.class" || strings.HasPrefix(name, "sasl.oauthbearer.assertion.")
}

// serverOnly reports whether a property applies only to servers, whose files people also pass to
// clients.
func serverOnly(name string) bool {
	return hasAnyPrefix(name, "security.inter.broker.protocol", "ssl.client.auth", "ssl.principal.mapping.rules", "ssl.allow.",
		"sasl.enabled.mechanisms", "sasl.mechanism.", "sasl.server.", "sasl.oauthbearer.jwks.", "sasl.oauthbearer.expected.",
		"sasl.oauthbearer.clock.skew.seconds", "sasl.oauthbearer.scope.claim.name", "sasl.oauthbearer.sub.claim.name")
}

// choices returns the valid values of a client property that selects one of several protections.
func choices(name string) []string {
	switch name {
	case "security.protocol":
		return []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}
	case "sasl.mechanism":
		return []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI", mskiam.Mechanism, ""}
	case "ssl.endpoint.identification.algorithm":
		return []string{"https", ""}
	}
	return nil
}

// securityWords matches the words of a name that indicate a protection.
var securityWords = regexp.MustCompile(`\.ssl|ssl\.|\.(m?tls|https|sasl|jaas|acls?|rbac|ldap|oidc|jwt|jwks|csrf|cors|hsts|sni|spire|fips|super|login|roles?|realm|masks?|mds|tokens?)\.|` +
	`\.o?auth(\.|n|z|ent|ori|bearer)|secur|kerberos|krb5|keytab|passw|secret|credential|keystore|truststore|\.certs?\.|certificate|cipher|principal|encrypt|extension|anonymous|` +
	`(allow|white|deny|black)list|allowed|access\.control|public\.key|read\.?only|protocol\.map|confluent\.metadata\.|admin\.listeners`)

// Resembles reports whether ignoring a property could leave a process less protected than its
// operator expects.
func Resembles(name string) bool {
	return securityWords.MatchString("." + strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(name)) + ".")
}

// secretNames matches the names of properties whose values are arbitrary text.
var secretNames = regexp.MustCompile(`(password|secret|jaas\.config|\.key|\.token|user\.info|\.certificates|\.chain)$`)

func hasAnyPrefix(name string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func containsFold(values []string, value string) bool {
	return slices.ContainsFunc(values, func(v string) bool { return strings.EqualFold(v, value) })
}
