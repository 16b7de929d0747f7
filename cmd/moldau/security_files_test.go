package main

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	nodeservices "github.com/moldau/moldau/cmd/internal/node/services"
	"github.com/moldau/moldau/console"
	"github.com/moldau/moldau/internal/security/secprops"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror"
)

// securityLine is a property that adds protection.
type securityLine struct {
	name, value string
	// isSecret is true if any text is valid, so that quotes and comments only make a wrong secret.
	isSecret bool
	// badValues lists more values that must be rejected.
	badValues []string
}

// harmless returns ways to write a property that must give the same result as the clean line.
func (l securityLine) harmless() []string {
	clean := l.name + "=" + l.value
	return []string{clean + " \n", clean + "\t\r\n", "  " + l.name + " = " + l.value + " \r\n", l.name + ": " + l.value}
}

// mistyped returns ways to write a property that must be rejected.
func (l securityLine) mistyped() (lines []string) {
	last := len(l.name) - 1
	for _, name := range []string{
		l.name[1:], l.name[:last], l.name + "s", l.name[:2] + l.name[3:], l.name[:last-1] + l.name[last:] + l.name[last-1:last],
		`"` + l.name + `"`, "\ufeff" + l.name,
	} {
		lines = append(lines, name+"="+l.value)
	}
	for _, value := range l.badValues {
		lines = append(lines, l.name+"="+value)
	}
	if !l.isSecret {
		for _, format := range []string{`"%s"`, "'%s'", "\u201c%s\u201d", "%s # production", "%s // production", "%s\u200b"} {
			lines = append(lines, l.name+"="+fmt.Sprintf(format, l.value))
		}
	}
	return lines
}

func clientLines(prefix string) (lines []securityLine) {
	values := map[string]string{
		"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512", "ssl.enabled.protocols": "TLSv1.3",
		"ssl.cipher.suites": "TLS_AES_256_GCM_SHA384", "ssl.endpoint.identification.algorithm": "https",
		"ssl.keystore.location": "key.pem", "ssl.truststore.location": "ca.pem",
	}
	for _, name := range secprops.Protections() {
		value, isPublic := values[name]
		if !isPublic {
			value = "secret"
		}
		lines = append(lines, securityLine{name: prefix + name, value: value, isSecret: !isPublic})
	}
	return lines
}

// mistypedMasks returns values of moldau.console.masks that would hide less than they name.
func mistypedMasks() (values []string) {
	for _, separator := range []string{
		";", "; ", "|", " ", "  ", "\t", `\n`, `\r\n`, "\\\n  ", "&", "+", "/", ":", ".", " and ", "\uff0c", "\u3001", "\uff1b", "\u060c", "\u00a0", "\u200b", `","`,
	} {
		for _, first := range []string{"orders:value.card", "orders:key", "orders:header.token", "orders:value.items[]"} {
			for _, second := range []string{"users:value.email", "users:key", "users*:header.token"} {
				values = append(values, first+separator+second)
			}
		}
		if separator != "." && separator != "\\\n  " { // these give a valid name
			values = append(values, "orders:value.card"+separator+"value.cvv", "orders"+separator+"users:value.card")
		}
	}
	for _, format := range []string{"[%s]", "{%s}", "(%s)", "<%s>", `["%s"]`, `"%s`, `%s"`, "%s'", "`%s`", "- %s", "=%s", "%s;", "%s.", "%s ; note", "%s /* note */", "%s]"} {
		values = append(values, fmt.Sprintf(format, "orders:value.card"), "users:key,"+fmt.Sprintf(format, "orders:value.card"))
	}
	for _, topic := range []string{"", "*orders", "or*ers", "orders**", ".*", "^orders$", "orders?", "orders ", `"orders"`, "\u043erders"} {
		values = append(values, topic+":value.card")
	}
	for _, path := range []string{
		"", "card", "Value.card", " value.card", "$.card", "value/card", "value:card", "value.", "value..card", "value. card", "value.user .card",
		`value."card"`, "value['card']", "value.[card]", "value.{card,cvv}", "value.card,cvv", "value.card;cvv", "value.card|cvv", "value.card\uff0ccvv",
		"value.user\uff0ecard", "value.ca\u200brd", "value.card*", "value.**.card", "value.items[", "value.items[-1]", "value.items[0:2]", "value.items[0]sku",
		"header.x-*", "header.x.*",
	} {
		values = append(values, "orders:"+path)
	}
	return values
}

// checkReader gives a reader each line in all its forms, after the lines of head.
func checkReader(t *testing.T, head string, lines []securityLine, read func(path string) (any, error)) {
	path := filepath.Join(t.TempDir(), "f.properties")
	try := func(text string) (any, error) {
		err := os.WriteFile(path, []byte(text), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		return read(path)
	}
	head += "\n"
	place := fmt.Sprintf("f.properties:%d", strings.Count(head, "\n")+1)
	for _, l := range lines {
		clean := l.name + "=" + l.value
		want, err := try(head + clean)
		if err != nil {
			t.Errorf("%s: %v", clean, err)
			continue
		}
		for _, line := range l.harmless() {
			got, err := try("\ufeff" + head + line)
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%q differs from the clean line: %v", line, err)
			}
		}
		for _, line := range l.mistyped() {
			_, err := try(head + line)
			if err == nil || !strings.Contains(err.Error(), place) {
				t.Errorf("%+q: got %v, want an error at %s", line, err, place)
			}
		}
		got, err := try(head + "\u00a0" + clean)
		if err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%s is ignored after a no-break space", clean)
		}
		_, err = try(head + "client.id=a\\\n" + clean)
		if err == nil || !strings.Contains(err.Error(), "backslash") {
			t.Errorf("%s after a backslash: %v", clean, err)
		}
	}
}

func TestSecurityPropertiesOfClients(t *testing.T) {
	checkReader(t, "security.protocol=SASL_PLAINTEXT", clientLines(""), func(path string) (any, error) { return tool.LoadProperties(path) })
}

func TestSecurityPropertiesOfServices(t *testing.T) {
	for _, def := range services() {
		t.Run(def.Name, func(t *testing.T) {
			lines := append(clientLines(def.Prefix),
				securityLine{name: "authentication.method", value: "BASIC"}, securityLine{name: "ssl.client.auth", value: "required"},
				securityLine{name: "moldau.http.password.file", value: "users"}, securityLine{name: "moldau.sasl.oauthbearer.groups.claim.name", value: "groups"})
			for _, prefix := range def.Remotes {
				lines = append(lines, clientLines(prefix)...)
			}
			if def.Name == "console" {
				lines = append(lines, securityLine{name: "moldau.console.masks", value: "orders:value.card", badValues: mistypedMasks()})
			}
			checkReader(t, "#", lines, func(path string) (any, error) { return loadService(&def, path) })
		})
	}
}

func loadService(def *service.Definition, path string) (*service.Settings, error) {
	given, err := nodeservices.ReadProperties(path)
	if err != nil {
		return nil, err
	}
	settings, _, err := service.Load(def, given)
	return settings, err
}

func TestMasksOnSeveralLines(t *testing.T) {
	def := console.Service()
	path := filepath.Join(t.TempDir(), "f.properties")
	for rest, cause := range map[string]string{
		"\nusers:value.email":                                 "looks like a mask",
		",\n  users*:key,":                                    "looks like a mask",
		"\n, users:header.token":                              "looks like a mask",
		"\nmoldau.console.masks=users:key":                    "is repeated",
		",\\\n  users:key":                                    "",
		"\nssl.truststore.location=key.pem":                   "",
		"\nmoldau.console.masks=users:key, orders:value.card": "",
	} {
		err := os.WriteFile(path, []byte("moldau.console.masks=orders:value.card"+rest), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		_, err = loadService(&def, path)
		isExpected := err == nil
		if cause != "" {
			isExpected = err != nil && strings.Contains(err.Error(), cause) && strings.Contains(err.Error(), "f.properties:2")
		}
		if !isExpected {
			t.Errorf("%q: got %v, want %q", rest, err, cause)
		}
	}
}

func TestSecurityPropertiesOfMirrorMaker(t *testing.T) {
	const head = "clusters=east,west\nbootstrap.servers=127.0.0.1:1\neast->west.enabled=true"
	checkReader(t, head, append(clientLines(""), clientLines("east.")...), func(path string) (any, error) {
		given, err := nodeservices.ReadProperties(path)
		if err != nil {
			return nil, err
		}
		_, settings, _, err := mirror.LoadMaker(given, nil)
		return settings, err
	})
}

func TestSecurityPropertiesOfBrokers(t *testing.T) {
	const head = "listeners=CLIENTS://127.0.0.1:1\nlistener.security.protocol.map=CLIENTS:SASL_SSL,CONTROLLER:PLAINTEXT\n" +
		"inter.broker.listener.name=CLIENTS\nsasl.enabled.mechanisms=PLAIN,OAUTHBEARER\nauthorizer.class.name=" + config.StandardAuthorizer
	for _, prefix := range []string{"", "listener.name.clients."} {
		for name, value := range map[string]string{
			"ssl.client.auth": "required", "ssl.enabled.protocols": "TLSv1.3", "ssl.cipher.suites": "TLS_AES_256_GCM_SHA384", "ssl.truststore.location": "ca.pem",
			"ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/", "connections.max.reauth.ms": "1000", "sasl.oauthbearer.expected.audience": "kafka",
			"sasl.oauthbearer.expected.issuer": "https://issuer.test", "moldau.sasl.oauthbearer.required.scopes": "kafka", "moldau.sasl.oauthbearer.groups.claim.name": "groups",
		} {
			checkReader(t, head, []securityLine{{name: prefix + name, value: value}}, func(path string) (any, error) {
				text, err := os.ReadFile(path)
				if err != nil {
					return nil, err
				}
				given, err := config.ParseProperties(path, strings.NewReader(string(text)))
				if err != nil {
					return nil, err
				}
				b, _, err := config.Load(given)
				if err != nil {
					return nil, err
				}
				return b.ListenerValue("CLIENTS", name), nil
			})
		}
	}
}
