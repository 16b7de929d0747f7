package user

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/moldau/moldau/cmd/internal/cli/clitest"
)

func TestCreate(t *testing.T) {
	t.Chdir(t.TempDir())
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	for _, step := range []struct{ line, want string }{
		{"create ANONYMOUS --produce t", "all unauthenticated clients"},
		{"create a --consume t --group=", "has no value"},
		{"create a --produce t --transactional-id=", "has no value"},
		{"create a --produce t,,u", `invalid topic name ""`},
		{"create a --produce t\nu --dry-run", `write on topic "u"`},
		{"create a --produce * --dry-run", "covers the topic connect-configs"},
		{"create a --produce * --dry-run --expose-service-state", "would create user a"},
		{"create a --consume _ --prefixed --dry-run", "add --expose-service-state"},
		{"create b --produce t --output -", "bootstrap.servers="},
		{"create c --produce t --format json", `"user": "c"`},
		{"remove b", "removed"},
		{"create b --consume t", "would inherit"},
		{"create b --consume t --keep-acls", `allow User:b write on topic "t"`},
	} {
		out := clitest.RunCommand(Command, append(strings.Split(step.line, " "), "--brokers", cluster.ListenAddrs()[0])...)
		if !strings.Contains(out, step.want) {
			t.Errorf("%q: %q is missing from:\n%s", step.line, step.want, out)
		}
	}
}
