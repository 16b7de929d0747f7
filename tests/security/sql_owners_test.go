package security

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// ownedCopy is a stack with the stream salaries, which bob may copy to the topics with the prefix bobs-.
type ownedCopy struct {
	*stack
	url string
}

const copyOfSalaries = `CREATE OR REPLACE STREAM copied WITH (KAFKA_TOPIC='bobs-copy') AS SELECT * FROM salaries;`

func startOwnedCopy(t *testing.T) *ownedCopy {
	s := &stack{t: t, dir: t.TempDir()}
	s.start("", nil)
	o := &ownedCopy{s, s.urls["sql"]}
	o.mustSQL("root", `CREATE STREAM salaries (n INT)
		WITH (KAFKA_TOPIC='salaries', VALUE_FORMAT='JSON', PARTITIONS=1);`)
	o.grant("bob")
	return o
}

func (o *ownedCopy) grant(user string) {
	o.moldau("acl", "add", "--allow", user, "--operation", "read", "--topic", "salaries")
	o.moldau("acl", "add", "--allow", user, "--operation", "create,write,read", "--topic", "bobs-", "--prefixed")
}

func (o *ownedCopy) sql(user, text string) (int, string) {
	path := "/ksql"
	if strings.HasPrefix(text, "SELECT") {
		path = "/query"
	}
	body, _ := json.Marshal(map[string]string{"ksql": text})
	return o.call(user, http.MethodPost, o.url+path, string(body))
}

func (o *ownedCopy) mustSQL(user, text string) {
	o.t.Helper()
	if status, response := o.sql(user, text); status != http.StatusOK {
		o.t.Fatalf("%s: %d %s", text, status, response)
	}
}

func (o *ownedCopy) rejects(user, text, want string) {
	o.t.Helper()
	if status, response := o.sql(user, text); status == http.StatusOK || !strings.Contains(response, want) {
		o.t.Errorf("%s: got %d %s, want %q", text, status, response, want)
	}
}

// await repeats a statement of root until its response contains each of want.
func (o *ownedCopy) await(text string, want ...string) {
	o.t.Helper()
	for _, part := range want {
		wait.True(o.t, waitTimeout, text+" shows "+part, func() bool {
			_, response := o.sql("root", text)
			return strings.Contains(response, part)
		})
	}
}

// checkNotCopied fails if bob's query copies a record within the time in which a new query of root copies it.
func (o *ownedCopy) checkNotCopied(value string) {
	o.t.Helper()
	o.mustSQL("root", "INSERT INTO salaries VALUES ("+value+");")
	o.mustSQL("root", "CREATE STREAM witness"+value+" AS SELECT * FROM salaries;")
	o.await("SELECT * FROM witness"+value+";", "["+value+"]")
	if _, response := o.sql("root", "SELECT * FROM copied;"); strings.Contains(response, "["+value+"]") {
		o.t.Errorf("the paused query has copied %s: %s", value, response)
	}
}

func (o *ownedCopy) awaitFinding(text string) {
	o.t.Helper()
	wait.True(o.t, waitTimeout, "doctor fails with: "+text, func() bool {
		out, err := o.run(nil, "doctor")
		return err != nil && strings.Contains(out, text)
	})
}

func TestQueryPausesWhileItsOwnerHasNoAccess(t *testing.T) {
	t.Parallel()
	o := startOwnedCopy(t)
	o.mustSQL("bob", copyOfSalaries)
	o.mustSQL("bob", `CREATE TABLE total WITH (KAFKA_TOPIC='bobs-total')
		AS SELECT n, COUNT(*) AS c FROM salaries GROUP BY n;`)
	o.mustSQL("root", "INSERT INTO salaries VALUES (111);")
	o.await("SELECT * FROM copied;", "[111]")

	out, err := o.run(nil, "acl", "add", "--deny", "root", "--operation", "read", "--topic", "salaries")
	if err == nil || !strings.Contains(out, "no ACL applies to the super user") {
		t.Errorf("the denial of a super user: %v: %s", err, out)
	}
	denial := []string{"--deny", "bob", "--operation", "read", "--topic", "salaries"}
	o.moldau(append([]string{"acl", "add"}, denial...)...)
	o.await("EXPLAIN CSAS_COPIED_1;", `"state":"PAUSED"`, `"owner":"bob"`, "may not read the topic salaries")
	o.mustSQL("root", "PAUSE CTAS_TOTAL_2; RESUME CTAS_TOTAL_2;")
	o.rejects("root", "SELECT * FROM total WHERE n = 111;", "paused until its owner has access")
	o.checkNotCopied("222")
	o.awaitFinding("Query CSAS_COPIED_1 is paused, because its owner has no access")
	o.rejects("bob", "REASSIGN OWNED BY 'bob' TO 'root';", "requires Alter on the cluster")

	o.moldau(append([]string{"acl", "remove"}, denial...)...)
	o.await("SELECT * FROM copied;", "[222]")

	out = o.moldau("user", "remove", "bob", "--sql", o.url) // keeps the ACLs
	if !strings.Contains(out, "CSAS_COPIED_1") || !strings.Contains(out, "CTAS_TOTAL_2") {
		t.Errorf("the removal does not list the queries: %s", out)
	}
	o.await("EXPLAIN CSAS_COPIED_1;", `"state":"PAUSED"`, "the user bob does not exist")
	o.checkNotCopied("333")

	o.moldau("user", "remove", "bob", "--remove-acls")
	out, err = o.run(nil, "user", "create", "bob", "--consume", "salaries", "--sql", o.url)
	if err == nil || !strings.Contains(out, "CSAS_COPIED_1") {
		t.Errorf("a new user inherits the queries unseen: %v: %s", err, out)
	}

	o.setUser("carol", passwordOf("carol"))
	o.rejects("root", "REASSIGN OWNED BY 'bob' TO 'carol';", "carol may not read the topic salaries")
	o.grant("carol")
	o.mustSQL("root", "REASSIGN OWNED BY 'bob' TO 'carol';")
	o.await("SELECT * FROM copied;", "[333]")

	o.moldau("user", "copy", "carol", "dave", "--sql", o.url)
	o.await("EXPLAIN CSAS_COPIED_1;", `"owner":"dave"`)

	o.moldau("user", "remove", "dave", "--remove-acls", "--reassign-queries", "root", "--sql", o.url)
	o.mustSQL("root", "INSERT INTO salaries VALUES (444);")
	o.await("EXPLAIN CSAS_COPIED_1;", `"owner":"root"`, `"state":"RUNNING"`)
	o.await("SELECT * FROM copied;", "[444]")
}

// Whoever decides what a query copies must not keep the access of the previous owner.
func TestAuthorOfAQueryBecomesItsOwner(t *testing.T) {
	t.Parallel()
	o := startOwnedCopy(t)
	o.mustSQL("root", copyOfSalaries)
	o.mustSQL("bob", copyOfSalaries)
	o.await("EXPLAIN CSAS_COPIED_1;", `"owner":"bob"`)
	o.mustSQL("root", copyOfSalaries)
	o.await("EXPLAIN CSAS_COPIED_1;", `"owner":"bob"`)

	o.mustSQL("root", "ALTER QUERY csas_copied_1 OWNER TO 'root';")
	o.await("EXPLAIN CSAS_COPIED_1;", `"owner":"root"`)
	o.mustSQL("bob", "RESUME CSAS_COPIED_1 WITH (DEAD_LETTER_TOPIC='bobs-letters');")
	o.await("EXPLAIN CSAS_COPIED_1;", `"owner":"bob"`)

	o.setUser("carol", passwordOf("carol"))
	o.moldau("acl", "add", "--allow", "carol", "--operation", "write", "--topic", "bobs-", "--prefixed")
	o.rejects("carol", "ALTER QUERY CSAS_COPIED_1 OWNER TO 'carol';", "requires READ on the topic salaries")
}

// A server that starts must not read a backlog before it has checked the owners.
func TestOwnersAcrossRestarts(t *testing.T) {
	t.Parallel()
	o := startOwnedCopy(t)
	var server *node.ServiceProcess
	stop := func() {
		_ = server.Process.Signal(os.Interrupt)
		_, _ = server.Process.Wait()
	}
	start := func(method string) {
		server = node.StartService(t, "sql", o.node.Kafka, append(rootLogin(""), "authentication.method="+method,
			"ksql.service.id=second", "ksql.streams.state.dir="+t.TempDir())...)
		o.url = server.URL
	}
	start("NONE")
	o.mustSQL("", `CREATE STREAM salaries (n INT) WITH (KAFKA_TOPIC='salaries', VALUE_FORMAT='JSON');`+copyOfSalaries)

	stop()
	start("BASIC")
	o.await("SHOW QUERIES;", "the query has no owner", `"state":"RUNNING"`)
	o.awaitFinding("Query CSAS_COPIED_1 has no owner")
	o.mustSQL("root", "REASSIGN OWNED BY '' TO 'bob';")

	stop()
	o.moldau("acl", "remove", "--allow", "bob", "--operation", "read", "--topic", "salaries")
	o.url = o.urls["sql"]
	o.mustSQL("root", "INSERT INTO salaries VALUES (555);")
	start("BASIC")
	o.checkNotCopied("555")
	o.await("SHOW QUERIES;", "bob may not read the topic salaries")
}
