package service_test

import (
	"net"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/service"
)

// onLoopback makes a service listen on loopback, whatever its settings say.
func onLoopback(edges *service.Edges) {
	edges.Listen = func(string) (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
}

func TestCredentialsAreNotLent(t *testing.T) {
	const network, password = "listeners=http://0.0.0.0:1 ", "security.protocol=SASL_PLAINTEXT "
	s := newSecrets(t)
	login := `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ` +
		`username="a" password="b";`
	for list, credentials := range map[string]string{
		network:                            "",
		network + password:                 "security.protocol",
		network + "kafkastore." + password: "kafkastore.security.protocol",
		"listeners=http://127.0.0.1:1,http://:2 " + password:                  "security.protocol",
		"listeners=http://example.test:1 " + password:                         "security.protocol",
		"listeners=http://[::1]:1 " + password:                                "",
		network + password + "authentication.method=none":                     "",
		network + password + "BASIC":                                          "",
		network + "security.protocol=SSL TRUST":                               "",
		network + "security.protocol=SSL TRUST KEY":                           "ssl.keystore.location",
		network + "security.protocol=SSL kafkastore.KEY":                      "kafkastore.ssl.keystore.location",
		network + "schema.registry.url=https://a:b@c.test":                    "schema.registry.url",
		"listeners=https://:1 KEY":                                            "",
		"listeners=https://:1 KEY " + password:                                "security.protocol",
		"listeners=https://:1 KEY TRUST ssl.client.auth=required " + password: "",
	} {
		err := within(t, append(s.settings(list), login), func(*service.Host) {}, onLoopback)
		if (err == nil) != (credentials == "") || (err != nil && !strings.Contains(err.Error(), "("+credentials+")")) {
			t.Errorf("%s: got %v, want a rejection for %q", list, err, credentials)
		}
	}
	endpoints := map[string]bool{"": false, password: true, password + "authentication.method=NONE": false}
	for list, rejected := range endpoints {
		err := within(t, append(s.settings(list), login), func(h *service.Host) {
			endpoint, err := h.ListenEndpoint("postgresql", "0.0.0.0:1", 0)
			if err == nil {
				endpoint.Close()
			}
			if (err != nil) != rejected {
				t.Errorf("an endpoint with %q: got %v", list, err)
			}
		}, onLoopback)
		if err != nil {
			t.Error(err)
		}
	}
}
