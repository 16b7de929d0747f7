package jaas

import (
	"errors"
	"testing"

	"github.com/moldau/moldau/internal/codec/textfile"
)

func TestParse(t *testing.T) {
	l, err := Parse(`org.apache.kafka.common.security.plain.PlainLoginModule required  username="admin"
	   password="a \"b\\ = ;c"	user_alice='x "y' user_bob=plain;`)
	if err != nil || l.Options["username"] != "admin" || l.Options["password"] != `a "b\ = ;c` || l.Options["user_alice"] != `x "y` || l.Options["user_bob"] != "plain" {
		t.Errorf("%+v, %v", l, err)
	}
	if _, err := Parse(`org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;`); err != nil {
		t.Error(err)
	}
	for _, bad := range []string{"", "Module", `M required username="open`, `M required username`, `M maybe a="b";`} {
		if _, err := Parse(bad); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}

// TestSections parses a file like those in Kafka's documentation and container image.
func TestSections(t *testing.T) {
	sections, err := Sections([]byte(`// the broker's
KafkaServer {
    org.apache.kafka.common.security.plain.PlainLoginModule required
    username="admin" /* of the nodes */
    password="admin;} secret"
    user_admin="admin;} secret";

    org.apache.kafka.common.security.scram.ScramLoginModule required
    username="scram" password="x";
};
external.KafkaServer { M required a="b"; };
# of ZooKeeper's time
Client {};
`))
	if err != nil || len(sections) != 3 || sections["external.KafkaServer"] != `M required a="b";` {
		t.Fatalf("%q, %v", sections, err)
	}
	all, err := ParseAll(sections["KafkaServer"])
	if err != nil || len(all) != 2 {
		t.Fatalf("%+v, %v", all, err)
	}
	for mechanism, want := range map[string]string{"PLAIN": "admin", "SCRAM-SHA-512": "scram", "OAUTHBEARER": ""} {
		if got := Of(all, mechanism).Options["username"]; got != want {
			t.Errorf("%s: %q", mechanism, got)
		}
	}
	if got := Of(all[:1], "SCRAM-SHA-256").Options["password"]; got != "admin;} secret" {
		t.Errorf("one for all: %q", got)
	}
	for _, bad := range []string{"KafkaServer", "KafkaServer {", "KafkaServer { M required a=b }", `M required a="b";`, "{ }"} {
		if _, err := Sections([]byte(bad)); !errors.Is(err, ErrMalformedFile) {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func TestSectionsAsSaved(t *testing.T) {
	const login = `M required password="größe";`
	for _, text := range []string{"\ufeffS {" + login + "};\r\n", "// Gr\xf6\xdfe\rS {" + login + "};\r"} {
		sections, err := Sections([]byte(text))
		if err != nil || sections["S"] != login {
			t.Errorf("%q: got %q, %v", text, sections, err)
		}
	}
	for _, text := range []string{"S { M required password=\"gr\xf6\xdfe\"; };", "S\x00{\x00}\x00"} {
		sections, err := Sections([]byte(text))
		if !errors.Is(err, textfile.ErrEncoding) {
			t.Errorf("%q: got %q, %v", text, sections, err)
		}
	}
}
