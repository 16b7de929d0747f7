package access

import (
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/policy/sasl"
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

// The brokers use Kerberos, and the controllers use a certificate for each node.
func TestNodesKeepTheirMechanisms(t *testing.T) {
	set, _, err := config.Load([]config.Property{
		{Name: "listeners", Value: "NODES://127.0.0.1:1,CONTROLLER://127.0.0.1:2"},
		{Name: "listener.security.protocol.map", Value: "NODES:SASL_SSL,CONTROLLER:SSL"},
		{Name: "controller.listener.names", Value: "CONTROLLER"}, {Name: "inter.broker.listener.name", Value: "NODES"},
		{Name: "sasl.jaas.config", Value: `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="k" principal="kafka/a@EXAMPLE.COM";`},
		{Name: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
		{Name: "super.users", Value: "User:kafka;User:node-1;User:node-2;User:CN=b,O=Example;User:alice"},
	})
	if err != nil {
		t.Fatal(err)
	}
	nodes := NodeAccounts{Settings: set, CertificateUser: func(string) string { return "node-1" }}
	for _, c := range []struct {
		mechanism, user string
		accepted        bool
	}{
		{sasl.GSSAPI, "kafka", true},
		{Certificate, "kafka", false},
		{sasl.OAuthBearer, "kafka", false},
		{Certificate, "node-1", true},
		{Certificate, "node-2", true},
		{sasl.ScramSHA512, "node-1", true},
		{sasl.OAuthBearer, "node-1", false},
		{sasl.GSSAPI, "node-2", false},
		{sasl.OAuthBearer, "CN=b,O=Example", false},
		{sasl.OAuthBearer, "node-3", true},
		{sasl.OAuthBearer, "alice", true},
	} {
		err := nodes.Check(c.mechanism, c.user)
		if (err == nil) != c.accepted {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
