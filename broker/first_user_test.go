package broker_test

import (
	"testing"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// A node creates the first user even if a service user exists. Once ordinary users exist, it
// reports that it did not create one.
func TestFirstUser(t *testing.T) {
	fsys := memfs.New()
	start := func(seed uint64, first string) *node {
		settings, _, err := config.Load([]config.Property{
			{Name: "log.dirs", Value: "data"}, {Name: "listeners", Value: "CLIENTS://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"},
			{Name: "listener.security.protocol.map", Value: "CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"}, {Name: "sasl.enabled.mechanisms", Value: "PLAIN"},
		})
		if err != nil {
			t.Fatal(err)
		}
		if first != "" {
			settings.FirstUser = &config.Credentials{User: first, Password: "secret"}
		}
		return startSettings(t, fsys, seed, tune.Params{}, settings, nil)
	}
	n := start(1, "")
	if _, err := n.broker.ServiceUser(broker.ServiceUserName("registry", 1), nil); err != nil {
		t.Fatal(err)
	}
	n.stop()
	for i, c := range []struct {
		first string
		made  bool
	}{{"admin", true}, {"admin", true}, {"moldau-x", false}} {
		n := start(uint64(i+2), c.first)
		code := n.client().logIn(sasl.NewPlainClient(c.first, "secret"), sasl.Plain)
		if (code == kafka.ErrNone) != c.made || n.events.has("first-user-not-made") == c.made {
			t.Errorf("start %d, %s: %s, reported %t", i, c.first, code, n.events.has("first-user-not-made"))
		}
		n.stop()
	}
}
