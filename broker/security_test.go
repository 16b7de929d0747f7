package broker_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/disk/memfs"
)

// loginNode starts a node that requires authentication. User admin has the configured password and
// creates user alice.
func loginNode(t *testing.T, properties ...config.Property) *node {
	t.Helper()
	n := startNode(t, memfs.New(), append([]config.Property{
		{Name: "listeners", Value: "CLIENTS://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"},
		{Name: "listener.security.protocol.map", Value: "CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"},
		{Name: "sasl.enabled.mechanisms", Value: "PLAIN,SCRAM-SHA-512"},
		{Name: "sasl.jaas.config", Value: `x required username="admin" password="admin-secret";`},
	}, properties...)...)
	t.Cleanup(n.stop)
	c := n.client()
	if code := c.logIn(sasl.NewScramClient(sasl.ScramSHA512, "admin", "admin-secret", "n"), sasl.ScramSHA512); code != kafka.ErrNone {
		t.Fatalf("admin: %s", code)
	}
	salt := make([]byte, 16)
	_, _ = rand.Read(salt)
	salted, err := sasl.Salted(sasl.ScramSHA512, "alice-secret", salt, 4096)
	if err != nil {
		t.Fatal(err)
	}
	resp := c.roundTrip(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "alice", Mechanism: 2, Iterations: 4096, Salt: salt, SaltedPassword: salted},
	}}).(*kmsg.AlterUserSCRAMCredentialsResponse)
	if code := kafka.ErrorCode(resp.Results[0].ErrorCode); code != kafka.ErrNone {
		t.Fatalf("alice: %s", code)
	}
	return n
}

// logIn authenticates the client and returns the error code of the last response.
func (c *client) logIn(talk sasl.Client, mechanism string) kafka.ErrorCode {
	c.t.Helper()
	if r := c.roundTrip(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism}).(*kmsg.SASLHandshakeResponse); r.ErrorCode != 0 {
		return kafka.ErrorCode(r.ErrorCode)
	}
	var in []byte
	for {
		out, done, err := talk.Step(in)
		if err != nil {
			c.t.Fatal(err)
		}
		if done && out == nil {
			return kafka.ErrNone
		}
		r := c.roundTrip(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: out}).(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 || done {
			return kafka.ErrorCode(r.ErrorCode)
		}
		in = r.SASLAuthBytes
	}
}

// With each mechanism, a client with the correct password is served, and a client with a wrong
// password gets an error.
func TestLogIn(t *testing.T) {
	n := loginNode(t)
	for _, c := range []struct {
		mechanism string
		talk      sasl.Client
		want      kafka.ErrorCode
	}{
		{sasl.ScramSHA512, sasl.NewScramClient(sasl.ScramSHA512, "alice", "alice-secret", "n"), kafka.ErrNone},
		{sasl.Plain, sasl.NewPlainClient("alice", "alice-secret"), kafka.ErrNone},
		{sasl.ScramSHA512, sasl.NewScramClient(sasl.ScramSHA512, "alice", "wrong", "n"), kafka.ErrSASLAuthenticationFailed},
		{sasl.ScramSHA512, sasl.NewScramClient(sasl.ScramSHA512, "nobody", "x", "n"), kafka.ErrSASLAuthenticationFailed},
		{sasl.Plain, sasl.NewPlainClient("alice", "wrong"), kafka.ErrSASLAuthenticationFailed},
		{sasl.ScramSHA256, sasl.NewScramClient(sasl.ScramSHA256, "alice", "alice-secret", "n"), kafka.ErrUnsupportedSASLMechanism},
	} {
		client := n.client()
		if code := client.logIn(c.talk, c.mechanism); code != c.want {
			t.Errorf("%s: %s, want %s", c.mechanism, code, c.want)
		} else if code == kafka.ErrNone {
			client.roundTrip(&kmsg.MetadataRequest{Version: 12})
		}
	}
}

// A configured listener named INTERNAL is not the node's in-process listener.
func TestListenerNamedInternal(t *testing.T) {
	loginNode(t, config.Property{Name: "listeners", Value: "INTERNAL://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"},
		config.Property{Name: "listener.security.protocol.map", Value: "INTERNAL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"})
}

// Nothing is served before authentication, neither client requests nor requests between nodes.
func TestNothingBeforeLogIn(t *testing.T) {
	n := loginNode(t)
	for _, req := range []kmsg.Request{&kmsg.MetadataRequest{Version: 1}, &kmsg.ProduceRequest{Version: 9}, &kmsg.FetchRequest{Version: 12}, &kmsg.SASLAuthenticateRequest{}} {
		c := n.client()
		c.roundTrip(&kmsg.ApiVersionsRequest{Version: 0})
		if _, err := c.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 9)); err != nil {
			t.Fatal(err)
		}
		_ = c.conn.SetReadTimeout(10 * time.Second)
		b := make([]byte, 512)
		k, err := c.conn.Read(b)
		if _, isLogin := req.(*kmsg.SASLAuthenticateRequest); err == nil && !isLogin {
			t.Errorf("%T got a response: %x", req, b[:k])
		}
	}
}

// Clients must reauthenticate after connections.max.reauth.ms. Nodes are exempt, because they would
// lose their connections to each other.
func TestNodesLogInOnce(t *testing.T) {
	n := loginNode(t, config.Property{Name: "connections.max.reauth.ms", Value: "60000"},
		config.Property{Name: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
		config.Property{Name: "super.users", Value: "User:admin"})
	for _, c := range []struct {
		user, clientID string
		again          bool
	}{{"admin", kafka.NodeClientID, false}, {"admin", "app", true}, {"alice", kafka.NodeClientID, true}} {
		client := n.client()
		client.id = c.clientID
		client.roundTrip(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: sasl.Plain})
		r := client.roundTrip(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + c.user + "\x00" + c.user + "-secret")}).(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 || r.SessionLifetimeMillis > 0 != c.again {
			t.Errorf("%s as %s: code %d, has to log in again after %d ms", c.user, c.clientID, r.ErrorCode, r.SessionLifetimeMillis)
		}
	}
}

// The reauthentication interval can be set for one mechanism of a listener (KIP-368).
func TestReauthOfOneMechanism(t *testing.T) {
	for mechanism, again := range map[string]bool{"plain": true, "scram-sha-512": false} {
		client := loginNode(t, config.Property{Name: "listener.name.clients." + mechanism + ".connections.max.reauth.ms", Value: "60000"}).client()
		client.roundTrip(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: sasl.Plain})
		r := client.roundTrip(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00alice\x00alice-secret")}).(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 || r.SessionLifetimeMillis > 0 != again {
			t.Errorf("set for %s: code %d, PLAIN has to log in again after %d ms", mechanism, r.ErrorCode, r.SessionLifetimeMillis)
		}
	}
}
