package broker_test

import (
	"crypto/rand"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/sasl"
)

// Kafka's tools change the password of one mechanism at a time. PLAIN rejects the old password
// after the first change, and accepts the new one once all mechanisms have it.
func TestOldPasswordEnds(t *testing.T) {
	n := loginNode(t)
	admin := n.client()
	if code := admin.logIn(sasl.NewPlainClient("admin", "admin-secret"), sasl.Plain); code != kafka.ErrNone {
		t.Fatalf("admin: %s", code)
	}
	set := func(mechanism string, number int8, password string) {
		t.Helper()
		salt := make([]byte, 16)
		_, _ = rand.Read(salt)
		salted, err := sasl.Salted(mechanism, password, salt, 4096)
		if err != nil {
			t.Fatal(err)
		}
		resp := admin.roundTrip(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			{Name: "alice", Mechanism: number, Iterations: 4096, Salt: salt, SaltedPassword: salted},
		}}).(*kmsg.AlterUserSCRAMCredentialsResponse)
		if code := kafka.ErrorCode(resp.Results[0].ErrorCode); code != kafka.ErrNone {
			t.Fatalf("%s: %s", mechanism, code)
		}
	}
	check := func(when, password string, want kafka.ErrorCode) {
		t.Helper()
		if code := n.client().logIn(sasl.NewPlainClient("alice", password), sasl.Plain); code != want {
			t.Errorf("%s, %s: %s, want %s", when, password, code, want)
		}
	}
	set(sasl.ScramSHA256, 1, "alice-secret")
	check("one password", "alice-secret", kafka.ErrNone)
	set(sasl.ScramSHA256, 1, "new")
	check("SHA-256 has changed", "alice-secret", kafka.ErrSASLAuthenticationFailed)
	check("SHA-256 has changed", "new", kafka.ErrSASLAuthenticationFailed)
	set(sasl.ScramSHA512, 2, "new")
	check("both have changed", "alice-secret", kafka.ErrSASLAuthenticationFailed)
	check("both have changed", "new", kafka.ErrNone)
}
