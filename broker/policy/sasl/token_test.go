package sasl

import (
	"strings"
	"testing"
)

// A first message selects at most one kind of credential, and a token only with tokenauth=true.
func FuzzTokenExtension(f *testing.F) {
	for message, want := range map[string]string{
		"n,,n=id,r=x,tokenauth=true":      "token id",
		"n,,n=id,r=x,a=b,tokenauth=TRUE":  "token id",
		"n,,n=id,r=x,tokenauth=false":     "user id",
		"n,,n=id=2Ctokenauth=3Dtrue,r=x":  "user id,tokenauth=true",
		"n,,n=id,r=tokenauth=true,other=": "user id",
	} {
		if got := lookups(message); len(got) != 1 || got[0] != want {
			f.Errorf("%s: got %q, want %q", message, got, want)
		}
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message string) {
		got := lookups(message)
		if len(got) > 1 || len(got) == 1 && strings.HasPrefix(got[0], "token") && !strings.Contains(message, ",tokenauth=") {
			t.Fatalf("%q: %q", message, got)
		}
	})
}

// lookups returns the credentials that a server requests for a first message.
func lookups(message string) (got []string) {
	find := func(kind string) func(string) (Credential, bool) {
		return func(name string) (Credential, bool) { got = append(got, kind+" "+name); return Credential{}, false }
	}
	_, _, _ = NewScram(ScramSHA256, "nonce", find("user"), find("token")).Step([]byte(message))
	return got
}
