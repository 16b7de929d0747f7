package controller

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

type (
	scramUpsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	scramDeletion  = kmsg.AlterUserSCRAMCredentialsRequestDeletion
)

// TestAlterScramCredentials checks the result for each user and the credentials afterward.
func TestAlterScramCredentials(t *testing.T) {
	type results = map[string]kafka.ErrorCode
	set := func(user string, mechanism int8, iterations int32) []scramUpsertion {
		return []scramUpsertion{{Name: user, Mechanism: mechanism, Iterations: iterations, Salt: []byte("salt"), SaltedPassword: []byte("salted")}}
	}
	remove := func(user string, mechanism int8) []scramDeletion {
		return []scramDeletion{{Name: user, Mechanism: mechanism}}
	}
	const existing = "alice/1/5000" // user, mechanism and iterations
	unchanged := []string{existing}
	for _, c := range []struct {
		name       string
		deletions  []scramDeletion
		upsertions []scramUpsertion
		want       results
		stored     []string
	}{
		{"fewest iterations", nil, set("bob", 1, 4096), results{"bob": kafka.ErrNone}, []string{existing, "bob/1/4096"}},
		{"most iterations", nil, set("bob", 2, 16384), results{"bob": kafka.ErrNone}, []string{existing, "bob/2/16384"}},
		{"replace", nil, set("alice", 1, 8192), results{"alice": kafka.ErrNone}, []string{"alice/1/8192"}},
		{"second mechanism", nil, set("alice", 2, 4096), results{"alice": kafka.ErrNone}, []string{existing, "alice/2/4096"}},
		{"delete", remove("alice", 1), nil, results{"alice": kafka.ErrNone}, nil},
		{"too few iterations", nil, set("bob", 1, 4095), results{"bob": kafka.ErrUnacceptableCredential}, unchanged},
		{"too many iterations", nil, set("bob", 1, 16385), results{"bob": kafka.ErrUnacceptableCredential}, unchanged},
		{"set empty user", nil, set("", 1, 4096), results{"": kafka.ErrUnacceptableCredential}, unchanged},
		{"delete empty user", remove("", 1), nil, results{"": kafka.ErrUnacceptableCredential}, unchanged},
		{"set unknown mechanism", nil, set("bob", 3, 1), results{"bob": kafka.ErrUnsupportedSASLMechanism}, unchanged},
		{"delete unknown mechanism", remove("alice", 0), nil, results{"alice": kafka.ErrUnsupportedSASLMechanism}, unchanged},
		{"delete unknown user", remove("bob", 1), nil, results{"bob": kafka.ErrResourceNotFound}, unchanged},
		{"delete unset mechanism", remove("alice", 2), nil, results{"alice": kafka.ErrResourceNotFound}, unchanged},
		{"set twice", nil, slices.Repeat(set("bob", 1, 4096), 2), results{"bob": kafka.ErrDuplicateResource}, unchanged},
		{"delete twice", slices.Repeat(remove("alice", 1), 2), nil, results{"alice": kafka.ErrDuplicateResource}, unchanged},
		{"delete and set", remove("alice", 1), set("alice", 1, 4096), results{"alice": kafka.ErrDuplicateResource}, unchanged},
		{"change mechanism", remove("alice", 1), set("alice", 2, 4096), results{"alice": kafka.ErrNone}, []string{"alice/2/4096"}},
		{"invalid replacement", remove("alice", 1), set("alice", 2, 1), results{"alice": kafka.ErrUnacceptableCredential}, unchanged},
		{"invalid deletion", remove("alice", 2), set("alice", 1, 4096), results{"alice": kafka.ErrResourceNotFound}, unchanged},
		{
			"users are independent", remove("carol", 1), set("bob", 1, 4096),
			results{"carol": kafka.ErrResourceNotFound, "bob": kafka.ErrNone}, []string{existing, "bob/1/4096"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, &metarecord.UserScramCredential{Name: "alice", Mechanism: 1, Iterations: 5000})
			d := f.Handle(f.now, &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: c.deletions, Upsertions: c.upsertions})
			got := results{}
			for _, r := range d.Reply.(*kmsg.AlterUserSCRAMCredentialsResponse).Results {
				if code, earlier := got[r.User]; earlier && code != kafka.ErrorCode(r.ErrorCode) {
					t.Errorf("%s has the results %v and %v", r.User, code, kafka.ErrorCode(r.ErrorCode))
				}
				got[r.User] = kafka.ErrorCode(r.ErrorCode)
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
			var stored []string
			for s := range f.Image().Scrams() {
				stored = append(stored, fmt.Sprintf("%s/%d/%d", s.Name, s.Mechanism, s.Iterations))
			}
			if slices.Sort(stored); !slices.Equal(stored, c.stored) {
				t.Errorf("stored %v, want %v", stored, c.stored)
			}
		})
	}
}

// TestScramKeys checks that the stored keys verify the example exchange of RFC 7677, and that
// SCRAM-SHA-512 uses its own hash function.
func TestScramKeys(t *testing.T) {
	decode := func(text string) []byte {
		b, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	salt := decode("W22ZaJ0SNY7soEsUEjb6gQ==")
	salted, err := pbkdf2.Key(sha256.New, "pencil", salt, 4096, sha256.Size)
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	for _, mechanism := range []int8{1, 2} {
		f.Handle(f.now, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []scramUpsertion{
			{Name: "user", Mechanism: mechanism, Iterations: 4096, Salt: salt, SaltedPassword: salted},
		}})
	}
	stored := f.Image().Scram("user", 1)
	sign := func(key []byte) []byte {
		const nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
		h := hmac.New(sha256.New, key)
		h.Write([]byte("n=user,r=rOprNGfwEbeRWgbNEkqO,r=" + nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,c=biws,r=" + nonce))
		return h.Sum(nil)
	}
	clientKey := decode("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=") // the client's proof, until it is unmasked
	for i, b := range sign(stored.StoredKey) {
		clientKey[i] ^= b
	}
	if sum := sha256.Sum256(clientKey); !bytes.Equal(sum[:], stored.StoredKey) {
		t.Error("the stored key does not verify the client's proof")
	}
	if !bytes.Equal(sign(stored.ServerKey), decode("6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")) {
		t.Error("the server key does not produce the server's signature")
	}
	if !bytes.Equal(stored.Salt, salt) {
		t.Errorf("stored the salt %x, want %x", stored.Salt, salt)
	}
	if long := f.Image().Scram("user", 2); len(long.StoredKey) != sha512.Size || len(long.ServerKey) != sha512.Size {
		t.Errorf("the SCRAM-SHA-512 keys have %d and %d bytes", len(long.StoredKey), len(long.ServerKey))
	}
}
