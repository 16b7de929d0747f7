package upgrade

import (
	"os"
	"strings"
	"testing"
)

// TestDelegationTokensContinue covers a valid token, its renewer, and a revoked token.
func TestDelegationTokensContinue(t *testing.T) {
	const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="root" password="secret"`
	const asRoot = " --command-config root.properties"
	properties := []string{
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name=PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=PLAIN",
		"listener.name.plaintext.plain.sasl.jaas.config=" + login + ` user_root="secret";`,
		"delegation.token.secret.key=" + strings.Repeat("5a", 16), "super.users=User:root;User:ANONYMOUS",
	}
	eachUpgrade(t, func(t *testing.T, u upgrade) {
		s := startNode(t, u.released, t.TempDir(), nil, properties...)
		client := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" + login + ";\n"
		must(t, os.WriteFile("root.properties", []byte(client), 0o600))
		s.run("", "token create --save revoked.properties"+asRoot)
		s.run("", "token expire"+asRoot+" -- "+s.savedToken("revoked.properties")) // an ID may start with a hyphen
		s.run("", "token create --owner alice --renewer scheduler --save job.properties"+asRoot)
		s.run("", "acl add --allow alice --operation create --topic results"+asRoot)
		tokens := s.run("", "token list --show-hmac --format json"+asRoot)
		u.end(s)

		s = startNode(t, u.current, s.dir, nil, properties...)
		s.expect("token list --show-hmac --format json"+asRoot, tokens)
		s.run("", "topic create results --command-config job.properties")
		s.expectFailure("topic create others --command-config job.properties", "uthoriz")
		s.expectFailure("topic list --command-config revoked.properties", "invalid credentials")
	})
}

// savedToken returns the ID of the token in a client properties file.
func (s *system) savedToken(file string) string {
	text, err := os.ReadFile(file)
	must(s.t, err)
	_, rest, _ := strings.Cut(string(text), `username="`)
	id, _, _ := strings.Cut(rest, `"`)
	return id
}
