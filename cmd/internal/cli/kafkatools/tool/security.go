package tool

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/jaas"
	"github.com/moldau/moldau/internal/security/mskiam"
)

// securityNames lists the security properties that need no check. A name that ends with a dot is a
// prefix.
var securityNames = [...]string{
	// Package secure/client applies these properties.
	"security.protocol", "sasl.mechanism", "sasl.jaas.config", "sasl.kerberos.service.name",
	"sasl.oauthbearer.token.endpoint.url", "sasl.oauthbearer.client.credentials.", "sasl.oauthbearer.scope",
	"ssl.cipher.suites", "ssl.enabled.protocols", "ssl.endpoint.identification.algorithm", "ssl.key.password",
	"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.key", "ssl.keystore.certificate.chain",
	"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates",
	// These properties tune retries and renewals, and do not affect whom a client trusts.
	"sasl.login.refresh.", "sasl.login.retry.", "sasl.login.connect.timeout.ms", "sasl.login.read.timeout.ms",
	"sasl.kerberos.kinit.cmd", "sasl.kerberos.min.time.before.relogin", "sasl.kerberos.ticket.", "ssl.secure.random.implementation",
	// These properties apply only to servers, whose files people also pass to tools.
	"security.inter.broker.protocol", "ssl.client.auth", "ssl.principal.mapping.rules", "ssl.allow.", "sasl.enabled.mechanisms",
	"sasl.mechanism.", "sasl.server.", "sasl.kerberos.principal.to.local.rules", "sasl.oauthbearer.jwks.",
	"sasl.oauthbearer.expected.", "sasl.oauthbearer.clock.skew.seconds", "sasl.oauthbearer.scope.claim.name", "sasl.oauthbearer.sub.claim.name",
}

const oauthPackage = "org.apache.kafka.common.security.oauthbearer."

// restrictedProperties lists the security properties that select Java code, each with the values
// whose behavior the tools have. Any other value is an error.
var restrictedProperties = [...]struct {
	name   string
	values []string
}{
	{"security.providers", nil},
	{"ssl.engine.factory.class", []string{"org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"}},
	{"ssl.provider", []string{"SunJSSE"}},
	{"ssl.protocol", []string{"TLS", "SSL", "TLSv1.2", "TLSv1.3"}},
	{"ssl.keymanager.algorithm", []string{"SunX509", "NewSunX509", "PKIX"}},
	{"ssl.trustmanager.algorithm", []string{"PKIX", "SunX509", "X509"}},
	{"ssl.keystore.type", []string{"JKS", "JCEKS", "PKCS12", "PEM"}},
	{"ssl.truststore.type", []string{"JKS", "JCEKS", "PKCS12", "PEM"}},
	{"sasl.login.class", nil},
	{"sasl.client.callback.handler.class", []string{mskiam.ClientHandler, mskiam.BearerHandler}},
	{"sasl.login.callback.handler.class", []string{oauthPackage + "OAuthBearerLoginCallbackHandler", oauthPackage + "secured.OAuthBearerLoginCallbackHandler", mskiam.BearerHandler}},
	{"sasl.oauthbearer.jwt.retriever.class", []string{oauthPackage + "DefaultJwtRetriever", oauthPackage + "ClientCredentialsJwtRetriever"}},
	{"sasl.oauthbearer.jwt.validator.class", []string{oauthPackage + "DefaultJwtValidator", oauthPackage + "ClientJwtValidator"}},
	{"sasl.oauthbearer.header.urlencode", []string{"false"}},
	{"sasl.oauthbearer.assertion.", nil},
}

func matchesName(pattern, name string) bool {
	return name == pattern || strings.HasSuffix(pattern, ".") && strings.HasPrefix(name, pattern)
}

// checkSecuritySyntax rejects a line that was probably meant to enable security, but does not.
func checkSecuritySyntax(p properties.Property) error {
	const name = "security.protocol"
	switch value := strings.TrimSpace(p.Value); {
	case p.Name == name && !slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, strings.ToUpper(value)):
		return fmt.Errorf("invalid value %q for %s: must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", value, name)
	case p.Name != name && strings.TrimFunc(p.Name, func(r rune) bool { return r > '~' || r == '"' || r == '\'' }) == name:
		return fmt.Errorf("invalid name %+q: remove the extra characters around %s", p.Name, name)
	}
	return nil
}

// securityProperties returns the properties with the settings of KAFKA_OPTS added. It fails if a
// property that applies to the security protocol cannot be honored.
func (c *Call) securityProperties(given Properties) (Properties, error) {
	p := Properties{}
	maps.Copy(p, given)
	protocol := strings.ToUpper(p["security.protocol"])
	usesTLS, usesSASL := strings.HasSuffix(protocol, "SSL"), strings.HasPrefix(protocol, "SASL_")
	for _, name := range slices.Sorted(maps.Keys(p)) {
		applies := strings.HasPrefix(name, "security.") || usesTLS && strings.HasPrefix(name, "ssl.") || usesSASL && strings.HasPrefix(name, "sasl.")
		if applies && p[name] != "" {
			if err := c.checkSecurityProperty(name, p[name]); err != nil {
				return nil, err
			}
		}
	}
	system := systemProperties(c.Getenv("KAFKA_OPTS"))
	if store := system["javax.net.ssl.trustStore"]; store != "" && p["ssl.truststore.location"]+p["ssl.truststore.certificates"] == "" {
		p["ssl.truststore.location"], p["ssl.truststore.password"] = store, system["javax.net.ssl.trustStorePassword"]
	}
	if !usesSASL {
		return p, nil
	}
	if file := system["java.security.krb5.conf"]; file != "" {
		if err := os.Setenv("KRB5_CONFIG", file); err != nil {
			return nil, err
		}
	}
	if file := system["java.security.auth.login.config"]; file != "" && p["sasl.jaas.config"] == "" {
		var err error
		if p["sasl.jaas.config"], err = clientLogin(strings.TrimPrefix(file, "=")); err != nil {
			return nil, err
		}
	}
	return p, checkLogin(p)
}

// checkSecurityProperty rejects an unsupported value. It warns about a name that Kafka does not know
// either, because files that work with Kafka's tools contain such names.
func (c *Call) checkSecurityProperty(name, value string) error {
	for _, r := range restrictedProperties {
		switch {
		case !matchesName(r.name, name):
		case slices.ContainsFunc(r.values, func(v string) bool { return strings.EqualFold(v, value) }):
			return nil
		case r.values == nil:
			return fmt.Errorf("the security property %s is not supported, because it requires Java code", name)
		default:
			return fmt.Errorf("the value %q of the security property %s is not supported: must be %s", value, name, strings.Join(r.values, " or "))
		}
	}
	if slices.ContainsFunc(securityNames[:], func(pattern string) bool { return matchesName(pattern, name) }) {
		return nil
	}
	if near := properties.Near(name, []string{"security.protocol"}); near != "" && strings.HasPrefix(name, "security.") {
		return fmt.Errorf("unknown security property %s: did you mean %s?", name, near)
	}
	c.Warnf("WARN %s is not a Kafka client property and has no effect", name)
	return nil
}

// systemProperties returns the -Dname=value options of a JVM command line.
func systemProperties(line string) map[string]string {
	system := map[string]string{}
	for _, option := range strings.Fields(line) {
		if option, ok := strings.CutPrefix(option, "-D"); ok {
			name, value, _ := strings.Cut(option, "=")
			system[name] = value
		}
	}
	return system
}

// clientLogin returns the section KafkaClient of a JAAS file.
func clientLogin(path string) (string, error) {
	text, err := ReadText(path)
	if err != nil {
		return "", err
	}
	sections, err := jaas.Sections(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	if sections["KafkaClient"] == "" {
		return "", fmt.Errorf("%s has no KafkaClient section", path)
	}
	return sections["KafkaClient"], nil
}

// checkLogin rejects a JAAS line that the tools would not apply as Kafka does.
func checkLogin(p Properties) error {
	if p["sasl.jaas.config"] == "" && !slices.Contains([]string{"OAUTHBEARER", mskiam.Mechanism}, strings.ToUpper(p["sasl.mechanism"])) {
		return errors.New("SASL requires sasl.jaas.config, or -Djava.security.auth.login.config=FILE in KAFKA_OPTS")
	}
	login, err := jaas.Parse(p["sasl.jaas.config"])
	if err != nil {
		return nil // package secure/client reports the error
	}
	module := login.Module[strings.LastIndex(login.Module, ".")+1:]
	if !slices.Contains([]string{"PlainLoginModule", "ScramLoginModule", "OAuthBearerLoginModule", "Krb5LoginModule", "IAMLoginModule", "moldau"}, module) {
		return fmt.Errorf("the login module %s is not supported, because it requires Java code", login.Module)
	}
	if cmp.Or(p["sasl.mechanism"], "GSSAPI") == "GSSAPI" && login.Options["password"] != "" {
		return errors.New("sasl.jaas.config has a password, but sasl.mechanism is GSSAPI, its default: set it to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	for _, name := range slices.Sorted(maps.Keys(login.Options)) {
		if strings.HasPrefix(name, "extension_") || strings.HasPrefix(name, "ssl.") {
			return fmt.Errorf("the option %s in sasl.jaas.config is not supported", name)
		}
	}
	return nil
}
