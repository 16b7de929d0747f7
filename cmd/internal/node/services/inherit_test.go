package services

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/service"
)

func TestInheritance(t *testing.T) {
	const (
		inherit     = "moldau.services.inherit=true\n"
		keystore    = "ssl.keystore.location=node.pem\nssl.truststore.location=ca.pem\n"
		passwords   = "sasl.enabled.mechanisms=SCRAM-SHA-512\n"
		certificate = " listener.name.https.ssl.keystore.location=node.pem"
		network     = " listeners=https://:8081 host.name=kafka1"
	)
	for name, c := range map[string]struct{ protocol, node, own, want string }{
		"off":                      {"SASL_SSL", keystore + passwords, "", " authentication.method=BASIC"},
		"passwords":                {"SASL_SSL", inherit + keystore + passwords, "", " authentication.method=BASIC" + network + certificate},
		"passwords without TLS":    {"SASL_PLAINTEXT", inherit + passwords, "", " authentication.method=BASIC listeners=http://:8081 host.name=kafka1"},
		"certificates":             {"SSL", inherit + keystore + "ssl.client.auth=required\n", "", " authentication.method=CERTIFICATE" + network + certificate},
		"only encryption":          {"SSL", inherit + keystore, "", ""},
		"plaintext":                {"PLAINTEXT", inherit, "", ""},
		"authentication disabled":  {"SASL_SSL", inherit + keystore + passwords, "authentication.method=none", " authentication.method=BASIC"},
		"another cluster":          {"SASL_SSL", inherit + keystore + passwords, "bootstrap.servers=other:9092", ""},
		"own loopback listener":    {"SASL_SSL", inherit + keystore + passwords, "listeners=http://127.0.0.1:1", " authentication.method=BASIC"},
		"own port":                 {"SASL_SSL", inherit + keystore + passwords, "listeners=https://0.0.0.0:1", " authentication.method=BASIC host.name=kafka1" + certificate},
		"own certificate":          {"SASL_SSL", inherit + keystore + passwords, "ssl.keystore.location=own.pem", " authentication.method=BASIC" + network},
		"own method without login": {"PLAINTEXT", inherit, "authentication.method=BASIC", " listeners=http://:8081 host.name=kafka1"},
	} {
		login, _ := loginFor(t, c.protocol, c.node)
		file := filepath.Join(t.TempDir(), "registry.properties")
		if err := os.WriteFile(file, []byte(c.own), 0o600); err != nil {
			t.Fatal(err)
		}
		_, given, err := login.Prepare(&service.Definition{Name: "registry", Port: 8081}, file)
		got := ""
		for _, p := range given {
			switch p.Name {
			case "authentication.method", "listeners", "host.name", httpsListener + "ssl.keystore.location":
				got += " " + p.Name + "=" + p.Value
			}
		}
		if err != nil || got != c.want {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
	}
}

func TestSharedUser(t *testing.T) {
	for secret, want := range map[string]string{"": "moldau-connect-1", "moldau.services.secret=0123456789abcdef\n": "moldau-connect"} {
		login, user := loginFor(t, "SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512\n"+secret)
		if _, _, err := login.Prepare(&service.Definition{Name: "connect"}, ""); err != nil || *user != want {
			t.Errorf("got the user %q, %v, want %s", *user, err, want)
		}
	}
}

// loginFor returns the Login of a node with one client listener, and the last user that it has created.
func loginFor(t *testing.T, protocol, more string) (*Login, *string) {
	t.Helper()
	list, err := config.ParseProperties("server.properties", strings.NewReader(`
listeners=CLIENTS://:9092,CONTROLLER://127.0.0.1:9093
advertised.listeners=CLIENTS://kafka1:9092
controller.listener.names=CONTROLLER
inter.broker.listener.name=CLIENTS
listener.security.protocol.map=CONTROLLER:PLAINTEXT,CLIENTS:`+protocol+"\n"+more))
	if err != nil {
		t.Fatal(err)
	}
	cfg, _, err := config.Load(list)
	if err != nil {
		t.Fatal(err)
	}
	user := new(string)
	return &Login{Config: cfg, CreateUser: func(name string, _ []acl.Rule) (string, error) {
		*user = name
		return "password", nil
	}}, user
}
