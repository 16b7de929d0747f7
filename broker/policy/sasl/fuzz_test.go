package sasl

import (
	"errors"
	"strings"
	"testing"
)

// No pair of messages crashes a server or authenticates a user without the secret.
func FuzzServers(f *testing.F) {
	f.Add([]byte("\x00alice\x00secret"), []byte(nil))
	f.Add([]byte("bob\x00alice\x00secret"), []byte(nil))
	f.Add([]byte("n,,\x01auth=Bearer secret\x01\x01"), []byte("\x01"))
	f.Add([]byte("n,,\x01auth=Bearer other\x01\x01"), []byte("n,,\x01auth=Bearer secret\x01\x01"))
	f.Add([]byte("n,a=alice,n=alice,r=client,tokenauth=true"), []byte("c=biws,r=clientserver,p="))
	f.Add([]byte("n,,n=alice,r=client"), []byte("c=biws,r=clientserver,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="))
	credential, err := Derive(ScramSHA256, "secret", []byte("salt"), 4096)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		find := func(user string) (Credential, bool) { return credential, user == "alice" }
		scram := NewScram(ScramSHA256, "server", find, nil)
		plain := NewPlain(func(user, password string) bool { return user == "alice" && password == "secret" })
		bearer := NewBearer(func(token string) (string, error) {
			if token != "secret" {
				return "", errors.New("invalid token")
			}
			return "alice", nil
		})
		for _, s := range []Server{scram, plain, bearer} {
			_, done, err := s.Step(first)
			if !done && err == nil {
				_, done, err = s.Step(second)
			}
			accepted := done && err == nil
			if accepted && (s == scram || s.User() != "alice" || !strings.Contains(string(first), "secret")) || !accepted && s.User() != "" {
				t.Errorf("%T: done %v, error %v, user %q", s, done, err, s.User())
			}
		}
	})
}

// A SCRAM client rejects a server that does not know the password.
func FuzzScramClient(f *testing.F) {
	f.Add([]byte("r=clientserver,s=c2FsdA==,i=4096"), []byte("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="))
	f.Add([]byte("r=other,s=,i=-1"), []byte("e=invalid-proof"))
	f.Add([]byte("r=clientserver,s=c2FsdA==,i=2000000000"), []byte("v="))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		c := NewScramClient(ScramSHA256, "alice", "secret", "client")
		for _, in := range [][]byte{nil, first, second} {
			_, done, err := c.Step(in)
			if err != nil {
				return
			}
			if done {
				t.Fatal("the client accepted the server")
			}
		}
	})
}
