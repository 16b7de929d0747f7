package tool

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// utf16 encodes ASCII text as PowerShell saves it.
func utf16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

func TestReadJSON(t *testing.T) {
	const plain = `{"topic": "a#b//c", "partition": 1}`
	for text, want := range map[string]string{
		plain:                 "a#b//c-1",
		"\ufeff " + plain:     "a#b//c-1",
		utf16(plain + "\r\n"): "a#b//c-1",
		"# one\r\n/* two\n*/ {\"topic\": \"a\\\"#\", // three\r\n\"partition\": 1}": "a\"#-1",
		"\n":                          "f is empty",
		"{\"topic\": \"a\",\r\n\r\n}": "f:3: invalid JSON",
		"{\"topic\": \"a\"\n":         "f:1: invalid JSON: unexpected end",
		plain + "\n" + plain:          "f:2: invalid JSON",
		"{\n“topic”: 1}":              "f:2: invalid JSON: unexpected character U+201C",
		"{} /* open":                  "f:1: invalid JSON",
		"\n[]":                        "f:2: the content must be an object",
		"\n\n{\"topic\": \"a\"}":      `f:3: the field "partition" is missing`,
		"{\"topic\": \"a\",\n\"partition\":\"1\"}": `f:2: "partition" must be a 32-bit integer`,
		"{\"topic\": \"a\",\n\"topic\": \"b\"}":    `f:2: the field "topic" appears twice`,
		"{\n\"version\": 2}":                       "f:2: version 2 is not supported",
		strings.Repeat("[", 100_000):               "f:1: invalid JSON",
	} {
		file, err := ReadJSON(write(t, "f", text))
		var got any = err
		if err == nil {
			file.CheckVersion()
			if got = file.Partition(); file.Err() != nil {
				got = file.Err()
			}
		}
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%.60q: got %v, want %s", text, got, want)
		}
	}
}

func TestLoadProperties(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeffsecurity.protocol = SSL \r\n# a=b\r\n":        "map[security.protocol:SSL]",
		utf16("security.protocol=SSL\r\n"):                   "map[security.protocol:SSL]",
		"\nsecurity.protocol=\"SSL\"":                        "f:2: invalid value",
		"security.protocol=SSL # production":                 "f:1: invalid value",
		"a=b\n\ufeffsecurity.protocol=SSL":                   "f:2: invalid name",
		"\n\nrequest.timeout.ms=30s":                         "f:3: invalid value",
		"ssl.truststore.location=C:\\users\\me\\trusted.jks": "f:1",
	} {
		p, err := LoadProperties(write(t, "f", text))
		if got := fmt.Sprint(p, err); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

// A security property is honored, or the tool fails before it connects.
func TestSecurityProperties(t *testing.T) {
	const sasl, login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n", `x.PlainLoginModule required username="a" password="secret";`
	jaasFile := write(t, "jaas.conf", "KafkaClient {\r\n"+login+"\r\n};")
	for _, c := range []struct{ text, opts, want string }{
		{sasl + "sasl.jaas.config=" + login + "\nsasl.login.refresh.window.factor=0.8", "", ""},
		{sasl, "-Xmx1g -Djava.security.auth.login.config=" + jaasFile, ""},
		{"ssl.engine.factory.class=Unused", "", ""},
		{sasl, "", "SASL requires sasl.jaas.config"},
		{sasl, "-Djava.security.auth.login.config=" + write(t, "server.conf", "KafkaServer {};"), "has no KafkaClient section"},
		{"security.protocol=SASL_PLAINTEXT\nsasl.jaas.config=" + login, "", "sasl.mechanism is GSSAPI, its default"},
		{sasl + "sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;", "", "IAMLoginModule is not supported"},
		{sasl + "sasl.jaas.config=" + login + "\nsasl.client.callback.handler.class=X", "", "sasl.client.callback.handler.class is not supported"},
		{sasl + `sasl.jaas.config=OAuthBearerLoginModule required extension_pool="secret";`, "", "extension_pool in sasl.jaas.config is not supported"},
		{"security.protocol=SSL\nssl.keystore.type=PKCS11", "", "ssl.keystore.type is not supported"},
		{"security.protocol=SSL", "-Djavax.net.ssl.trustStore=/absent.jks", "absent.jks"},
		{"security.protocal=SSL", "", "did you mean security.protocol"},
	} {
		var stderr strings.Builder
		call := Call{Err: &stderr, Getenv: func(string) string { return c.opts }}
		p, err := LoadProperties(write(t, "f", c.text))
		if err != nil {
			call.Warnf("%v", err)
		} else {
			_, err = call.Connector([]string{"127.0.0.1:1"}, p, requestTimeout)
		}
		if got := stderr.String(); (c.want == "") != (err == nil) || (c.want == "") != (got == "") || !strings.Contains(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%q: got %v and %q, want %q", c.text, err, got, c.want)
		}
	}
}

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }

// A tool fails if its output is lost, but not if the reader of a pipe has exited.
func TestLostOutput(t *testing.T) {
	printer := Tool{Run: func(c *Call) error { c.Println("a"); return nil }}
	for err, want := range map[error]int{syscall.ENOSPC: 1, syscall.EPIPE: 0, errors.ErrUnsupported: 1} {
		if got := printer.Main(Call{Out: failingWriter{err}, Err: io.Discard}); got != want {
			t.Errorf("%v: got status %d", err, got)
		}
	}
}
