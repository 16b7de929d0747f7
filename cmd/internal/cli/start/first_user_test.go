package start

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
)

// A first user who is not in super.users loses all permissions at the next start without the flag,
// so the node warns.
func TestFirstUserNotInSuperUsers(t *testing.T) {
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for super, warned := range map[string]bool{"User:node": true, "User:node;User:admin": false} {
		cfg, _, err := config.Load([]config.Property{{Name: "authorizer.class.name", Value: config.StandardAuthorizer}, {Name: "super.users", Value: super}})
		if err != nil {
			t.Fatal(err)
		}
		s := options{firstUser: "admin", firstPassword: password}
		if err := s.applyFirstUser(cfg); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(s.warnings, "\n"); strings.Contains(got, "add User:admin to super.users") != warned {
			t.Errorf("super.users=%s: warned of %q", super, got)
		}
	}
}
