package security

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// The shell, the console and psql act as their user.
func TestSQLClientsHaveTheirUsersACLs(t *testing.T) {
	program := peer.Program(t, "psql")
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	s.start("", nil)
	address := regexp.MustCompile(`PostgreSQL clients" address=(\S+)`).FindStringSubmatch(s.node.Log())[1]
	psql := func(user, password, statement string) string {
		out, _ := exec.Command(program, "-X", "-At", "postgres://"+user+":"+password+"@"+address+"/moldau", "-c", statement).CombinedOutput() // the output has the error
		return string(out)
	}
	for _, name := range []string{"orders", "payroll"} {
		s.moldau("sql", "--sql", s.urls["sql"], "-e", "CREATE STREAM "+name+" (v STRING) WITH (KAFKA_TOPIC='"+name+"', VALUE_FORMAT='JSON', PARTITIONS=1); INSERT INTO "+name+" VALUES ('tea');")
	}
	s.moldau("acl", "add", "--allow", "bob", "--operation", "read", "--topic", "orders")
	wait.True(t, waitTimeout, "bob reads orders", func() bool { return psql("bob", passwordOf("bob"), "SELECT * FROM orders") == "tea\n" })
	shell, _ := s.run([]string{"MOLDAU_USER=bob", "MOLDAU_PASSWORD=" + passwordOf("bob")}, "sql", "--sql", s.urls["sql"], "-e", "SELECT * FROM payroll")
	_, console := s.call("bob", "POST", s.urls["console"]+"/api/clusters/-/sql", `{"ksql":"SELECT * FROM payroll"}`)
	for _, c := range [][2]string{
		{psql("bob", "wrong", "SELECT 1"), "authentication failed"},
		{psql("bob", passwordOf("bob"), "SELECT '<' || string_agg(tablename, ',') || '>' FROM pg_tables"), "<orders>"},
		{psql("bob", passwordOf("bob"), "SELECT * FROM payroll"), "is not authorized"},
		{psql("bob", passwordOf("bob"), "INSERT INTO orders VALUES ('x')"), "is not authorized"},
		{shell, "is not authorized"},
		{console, "is not authorized"},
	} {
		if !strings.Contains(c[0], c[1]) {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
	wait.True(t, waitTimeout, "the audit log has the denial", func() bool {
		return strings.Contains(s.auditLog(), `"User:bob","host":"127.0.0.1","request":"sql postgres","allowed":false`)
	})
}
