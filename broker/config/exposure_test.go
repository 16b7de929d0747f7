package config

import (
	"strings"
	"testing"
)

// Exposed finds the unauthenticated listeners from a broker's described configuration, including
// per-listener properties.
func TestExposedAsDescribed(t *testing.T) {
	b, _, err := Load([]Property{
		{Name: "listeners", Value: "OPEN://0.0.0.0:1,GUARDED://0.0.0.0:2,CONTROLLER://localhost:3"}, {Name: "advertised.listeners", Value: "OPEN://a:1,GUARDED://a:2"},
		{Name: "listener.security.protocol.map", Value: "OPEN:SSL,GUARDED:SSL,CONTROLLER:PLAINTEXT"}, {Name: "inter.broker.listener.name", Value: "GUARDED"},
		{Name: "ssl.client.auth", Value: "required"}, {Name: "listener.name.open.ssl.client.auth", Value: "none"}, {Name: "listener.name.open.ssl.key.password", Value: "hunter2"},
	})
	if err != nil {
		t.Fatal(err)
	}
	described := map[string]string{}
	for _, d := range DescribeBroker(b.Layers(), nil) {
		if described[d.Name] = d.Value; d.Value == "hunter2" {
			t.Errorf("the value of %s is exposed", d.Name)
		}
	}
	if open := Exposed(func(name string) string { return described[name] }); len(open) != 1 || open[0] != "OPEN://0.0.0.0:1" {
		t.Errorf("open are %v", open)
	}
}

// The HTTP server has no authentication, so Load warns if other hosts can reach it.
func TestHTTPIsExposed(t *testing.T) {
	for address, warned := range map[string]bool{"0.0.0.0:9644": true, ":9644": true, "127.0.0.1:9644": false, "[::1]:0": false, "": false} {
		_, report, err := Load([]Property{{Name: "moldau.http.listen", Value: address}})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(report.Warnings, "\n"); strings.Contains(got, "moldau.http.listen") != warned {
			t.Errorf("%q: warnings %q", address, got)
		}
	}
}
