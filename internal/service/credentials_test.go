package service

import "testing"

func TestTokensCannotNamePasswordAccounts(t *testing.T) {
	for _, c := range []struct {
		own, user string
		accepted  bool
	}{
		{"moldau-rest-1", "moldau-operator", false},
		{"moldau-rest-1", "alice", true},
		{"proxy", "proxy", false},
		{"proxy", "moldau-fan", true},
	} {
		callers := callers{host: &Host{clients: &clients{security: security{user: c.own}}}}
		err := callers.checkAccount(c.user)
		if (err == nil) != c.accepted {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
