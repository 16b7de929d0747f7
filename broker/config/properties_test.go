package config

import (
	"strings"
	"testing"
)

// A trailing backslash makes the next line part of the value. A property must not be lost silently
// that way. Multi-line values are parsed as in Kafka.
func TestBackslashBeforeASetting(t *testing.T) {
	const jaas = "listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \\\n"
	for text, want := range map[string]string{
		"node.id=1\nlog.dirs=/data/x\\\nauthorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n": "f:2: the backslash at the end of this line makes line 3, which sets authorizer.class.name, part of the value of log.dirs:",
		`log.dirs=C:\kafka\data\` + "\r\n  controller.quorum.voters = 1@a:9093\r\n":                                      "f:1: the backslash at the end of this line makes line 2, which sets controller.quorum.voters, part of the value of log.dirs:",
		"super.users=User:a;\\\nUser:b\\\nlistener.name.SASL.ssl.client.auth=required\n":                                 "f:2: the backslash at the end of this line makes line 3, which sets listener.name.SASL.ssl.client.auth, part of the value of super.users:",
		"log.dirs=/data/x\\\n#num.partitions=3\n":                                                                        "f:1: the backslash at the end of this line makes line 2, which sets num.partitions, part of the value of log.dirs:",
		jaas + "ssl.protocol=TLSv1.3\n":                                                                                  "makes line 2, which sets ssl.protocol, part of the value of",
		jaas + "  clientId=\"a\" \\\n  ssl.truststore.location=\"/t.p12\";\n":                                            "",
		"listeners=PLAINTEXT://127.0.0.1:9092,\\\n  CONTROLLER://127.0.0.1:9093\n":                                       "",
		"log.dirs=/data/x\\\\\nnum.partitions=3\n":                                                                       "",
		"log.dirs=/data/x\\\n\nnum.partitions=3\n":                                                                       "",
	} {
		properties, err := ParseProperties("f", strings.NewReader(text))
		if want == "" && (err != nil || len(properties) == 0) || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s\ngot %v, want %q", text, err, want)
		}
	}
}
