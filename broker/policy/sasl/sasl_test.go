package sasl

import (
	"errors"
	"testing"
)

// exchange runs a client and a server to completion.
func exchange(c Client, s Server) error {
	var toClient []byte
	for {
		toServer, clientDone, err := c.Step(toClient)
		if err != nil {
			return err
		}
		if clientDone && toServer == nil {
			return nil
		}
		var done bool
		if toClient, done, err = s.Step(toServer); err != nil {
			return err
		}
		if done && clientDone {
			return nil
		}
	}
}

func TestScram(t *testing.T) {
	for _, mechanism := range []string{ScramSHA256, ScramSHA512} {
		credential, err := Derive(mechanism, "päss,=word", []byte("salt"), 4096)
		if err != nil {
			t.Fatal(err)
		}
		find := func(user string) (Credential, bool) { return credential, user == "a,b=c" }
		s := NewScram(mechanism, "server", find, nil)
		if err := exchange(NewScramClient(mechanism, "a,b=c", "päss,=word", "client"), s); err != nil || s.User() != "a,b=c" {
			t.Errorf("%s: %v, user %q", mechanism, err, s.User())
		}
		s = NewScram(mechanism, "server", find, nil)
		if err := exchange(NewScramClient(mechanism, "a,b=c", "wrong", "client"), s); !errors.Is(err, ErrRefused) || s.User() != "" {
			t.Errorf("%s with a wrong password: %v, user %q", mechanism, err, s.User())
		}
		unknown := NewScramClient(mechanism, "nobody", "päss,=word", "client")
		if err := exchange(unknown, NewScram(mechanism, "server", find, nil)); !errors.Is(err, ErrRefused) {
			t.Errorf("%s for an unknown user: %v", mechanism, err)
		}
	}
}

// The example of RFC 7677.
func TestScramOfTheRFC(t *testing.T) {
	salt := []byte{0x5b, 0x6d, 0x99, 0x68, 0x9d, 0x12, 0x35, 0x8e, 0xec, 0xa0, 0x4b, 0x14, 0x12, 0x36, 0xfa, 0x81}
	credential, _ := Derive(ScramSHA256, "pencil", salt, 4096)
	find := func(string) (Credential, bool) { return credential, true }
	s := NewScram(ScramSHA256, "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0", find, nil)
	out, _, err := s.Step([]byte("n,,n=user,r=rOprNGfwEbeRWgbNEkqO"))
	if err != nil || string(out) != "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096" {
		t.Fatalf("%s, %v", out, err)
	}
	out, done, err := s.Step([]byte("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="))
	if err != nil || !done || string(out) != "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=" {
		t.Errorf("%s, %v, %v", out, done, err)
	}
}

func TestPlain(t *testing.T) {
	check := func(user, password string) bool { return user == "alice" && password == "secret" }
	s := NewPlain(check)
	if err := exchange(NewPlainClient("alice", "secret"), s); err != nil || s.User() != "alice" {
		t.Errorf("%v, user %q", err, s.User())
	}
	for _, in := range []string{"\x00alice\x00wrong", "bob\x00alice\x00secret", "alice", "\x00\x00", "\x00alice\x00"} {
		if _, done, err := NewPlain(check).Step([]byte(in)); done || err == nil {
			t.Errorf("%q is taken", in)
		}
	}
}

func TestBearer(t *testing.T) {
	s := NewBearer(func(token string) (string, error) {
		if token != "good" {
			return "", ErrRefused
		}
		return "alice", nil
	})
	if _, done, err := s.Step([]byte("n,,\x01auth=Bearer good\x01\x01")); !done || err != nil || s.User() != "alice" {
		t.Errorf("done %v, %v", done, err)
	}
	out, done, err := s.Step([]byte("n,,\x01auth=Bearer bad\x01\x01"))
	if done || err != nil || string(out) != invalidToken {
		t.Errorf("%s, %v, %v", out, done, err)
	}
	if _, _, err := s.Step([]byte{1}); !errors.Is(err, ErrRefused) {
		t.Errorf("after the acknowledgement: %v", err)
	}
}

// A Memo salts a password once, and does not return that result for another password or salt.
func TestMemo(t *testing.T) {
	var m Memo
	for _, c := range []struct {
		salt, password string
		right          bool
	}{{"a", "secret", true}, {"a", "secret", true}, {"a", "wrong", false}, {"b", "secret", true}} {
		credential, err := m.Derive(ScramSHA512, "secret", []byte(c.salt), 4096)
		if err != nil || !credential.Proves(ScramSHA512, "secret") {
			t.Fatalf("%+v: the credential is not the password's, %v", c, err)
		}
		find := func(string) (Credential, bool) { return credential, true }
		s := NewScram(ScramSHA512, "server", find, nil)
		if err := exchange(m.NewScramClient(ScramSHA512, "node", c.password, "client"), s); (err == nil) != c.right {
			t.Errorf("%+v: %v", c, err)
		}
	}
	first, _ := m.salt(ScramSHA512, "secret", []byte("a"), 4096)
	if again, _ := m.salt(ScramSHA512, "secret", []byte("a"), 4096); &first[0] != &again[0] {
		t.Error("the password was salted again")
	}
}
