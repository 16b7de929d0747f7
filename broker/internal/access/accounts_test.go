package access

import (
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/sasl"
)

// The nodes use a password between brokers, and certificates with the same name between controllers.
func TestAccountsKeepTheirMechanisms(t *testing.T) {
	set, _, err := config.Load([]config.Property{
		{Name: "listeners", Value: "NODES://127.0.0.1:1,APPS://127.0.0.1:2,CONTROLLER://127.0.0.1:3"},
		{Name: "listener.security.protocol.map", Value: "NODES:SASL_SSL,APPS:SSL,CONTROLLER:SSL"},
		{Name: "controller.listener.names", Value: "CONTROLLER"}, {Name: "inter.broker.listener.name", Value: "NODES"},
		{Name: "sasl.jaas.config", Value: `x required username="node" password="s";`},
	})
	if err != nil {
		t.Fatal(err)
	}
	set.FirstUser = &config.Credentials{User: "admin"}
	for _, c := range []struct {
		listener, mechanism, user string
		accepted                  bool
	}{
		{"NODES", sasl.ScramSHA512, "node", true},
		{"CONTROLLER", Certificate, "node", true},
		{"APPS", Certificate, "alice", true},
		{"APPS", Certificate, "node", false},
		{"NODES", sasl.GSSAPI, "node", false},
		{"NODES", sasl.OAuthBearer, "admin", false},
	} {
		err := CheckAccount(set, nil, c.listener, c.mechanism, c.user)
		if (err == nil) != c.accepted {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
