// Package clientfile renders the properties with which Kafka clients connect as a SCRAM user.
package clientfile

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Client describes a connection. User and Password must not contain quotes or backslashes.
type Client struct {
	Brokers        string // a comma-separated list
	User, Password string
	Mechanism      string
	TLS            bool
	// Truststore is the file with the CA certificates. If it is empty, clients trust the system's.
	Truststore string
	// TruststoreType is PEM, JKS or PKCS12.
	TruststoreType string
	// Certificates holds the CA certificates in PEM format, instead of a Truststore.
	Certificates string
	// Registries is a comma-separated list of URLs. It may be empty.
	Registries string
}

func (c Client) protocol() string {
	if c.TLS {
		return "SASL_SSL"
	}
	return "SASL_PLAINTEXT"
}

// Java returns the file for the Java client, for Kafka's tools and for --command-config.
func (c Client) Java() []byte {
	text := fmt.Appendf(nil, `# The user %s, for the Java client, Kafka's tools and moldau --command-config. Keep this file secret.
bootstrap.servers=%s
security.protocol=%s
sasl.mechanism=%s
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="%[1]s" password="%[5]s";
`, c.User, c.Brokers, c.protocol(), c.Mechanism, c.Password)
	truststore := func(prefix string) {
		if c.Certificates != "" {
			escaped := strings.NewReplacer(`\`, `\\`, "\r", "", "\n", `\n`).Replace(c.Certificates)
			text = fmt.Appendf(text, "%sssl.truststore.type=PEM\n", prefix)
			text = fmt.Appendf(text, "%sssl.truststore.certificates=%s\n", prefix, escaped)
		}
		if c.Truststore != "" {
			text = fmt.Appendf(text, "%sssl.truststore.type=%s\n%[1]sssl.truststore.location=%[3]s\n", prefix, c.TruststoreType, strings.ReplaceAll(c.Truststore, `\`, `\\`))
		}
	}
	truststore("")
	if c.Registries != "" {
		text = fmt.Appendf(text, "\n# Confluent's serializers use the same password for Schema Registry.\nschema.registry.url=%s\nbasic.auth.credentials.source=SASL_INHERIT\n", c.Registries)
		truststore("schema.registry.")
	}
	return EscapeForJava(string(text))
}

// EscapeForJava replaces the characters beyond ASCII, because Java reads a properties file as ISO 8859-1.
func EscapeForJava(text string) (escaped []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		if unit > unicode.MaxASCII {
			escaped = fmt.Appendf(escaped, `\u%04x`, unit)
		} else {
			escaped = append(escaped, byte(unit))
		}
	}
	return escaped
}

// Librdkafka returns the file for kcat and for the other clients that are based on librdkafka.
func (c Client) Librdkafka() []byte {
	// librdkafka 2.0 looks for the brackets of an IPv6 address in the certificate. The default port needs none.
	c.Brokers = regexp.MustCompile(`\[([^\]]+)\]:9092\b`).ReplaceAllString(c.Brokers, "$1")
	text := fmt.Appendf(nil, `# The user %s, for kcat -F and other clients that are based on librdkafka. Keep this file secret.
bootstrap.servers=%s
security.protocol=%s
sasl.mechanism=%s
sasl.username=%[1]s
sasl.password=%[5]s
`, c.User, c.Brokers, c.protocol(), c.Mechanism, c.Password)
	switch {
	case c.Certificates != "":
		text = append(text, "# Save the cluster's CA certificate in a file, and name it in ssl.ca.location.\n"...)
	case c.Truststore == "":
	case c.TruststoreType == "PEM":
		text = fmt.Appendf(text, "ssl.ca.location=%s\n", c.Truststore)
	default:
		text = fmt.Appendf(text, "# Convert %s to PEM, and name the result in ssl.ca.location.\n", c.Truststore)
	}
	if c.Registries != "" {
		text = fmt.Appendf(text, "# Schema Registry accepts the same user and password at %s\n", c.Registries)
	}
	return text
}
