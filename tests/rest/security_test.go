package rest

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

func grant(user, operation, kind, name string) string {
	return fmt.Sprintf(`{"principal":"User:%s","operation":%q,"resource_type":%q,"resource_name":%q,"pattern_type":"LITERAL","host":"*","permission":"ALLOW"}`, user, operation, kind, name)
}

// prepareCallers creates the topics and the ACLs that checkCallers expects.
func prepareCallers(root client) {
	cluster := root.cluster()
	root.createTopic("orders", 1)
	root.createTopic("payroll", 1)
	root.expect("POST /topics/payroll", records("1"), 200)
	hidden := root.subscribe("shop", "payroll", true)
	root.expect("GET "+hidden+"/records", "", 200, `"value":1`)
	root.expect("DELETE "+hidden, "", 204)
	root.expect("POST "+cluster+"/acls:batch", `{"data":[`+strings.Join([]string{
		grant("bob", "DESCRIBE", "TOPIC", "orders"), grant("bob", "READ", "GROUP", "audit"),
		grant("ann", "READ", "GROUP", "shop"), grant("ann", "READ", "TOPIC", "orders"), grant("ann", "WRITE", "TOPIC", "orders"),
	}, ",")+`]}`, 201)
	root.eventually("GET "+cluster+"/acls?principal=User:ann", "", 200, "WRITE")
}

// checkCallers checks a proxy whose users are the super user root, ann and bob.
func checkCallers(c client) {
	root := c.as("root")
	ann := c.as("ann")
	bob := c.as("bob")
	cluster := root.cluster()
	c.expect("GET /topics", "", 401)
	ann.eventually("GET /topics", "", 200, `["orders"]`)
	ann.expect("POST /topics/orders", records("1"), 200, `"offset":0`)
	bob.expect("POST /topics/orders", records("2"), 403, "40301")
	bob.expect("POST "+cluster+"/topics/orders/records", "{}", 200, "40301")
	bob.expect("DELETE "+cluster+"/topics/orders", "", 403, "40301")
	bob.expect("GET "+cluster+"/consumer-groups/shop", "", 403, "40301")
	bob.expect("GET "+bob.subscribe("shop", "orders", true)+"/records", "", 403, "40301")
	bob.expect("GET "+bob.subscribe("audit", "orders", true)+"/records", "", 403, "40301")

	instance := ann.subscribe("shop", "orders", true)
	bob.expect("GET "+instance+"/records", "", 404, "40403")
	root.expect("DELETE "+instance, "", 404, "40403")
	ann.expect("GET "+instance+"/records", "", 200, `"value":1`)
	ann.expect("POST "+instance+"/offsets", "", 200)
	ann.expect("GET "+instance+"/offsets", `{"partitions":[{"topic":"payroll","partition":0}]}`, 200, `{"offsets":[]}`)
	ann.expect("GET "+cluster+"/consumer-groups/shop/lags", "", 200, `"current_offset":1,`)
	ann.expect("POST "+instance+"/subscription", `{"topics":["payroll"]}`, 403, "40301")
	root.expect("GET "+cluster+"/consumer-groups/missing", "", 404)
}

func TestCallersOfAPasswordFile(t *testing.T) {
	t.Parallel()
	var users string
	for _, user := range []string{"root", "ann", "bob"} {
		users += user + ": " + passwordOf(user) + "\n"
	}
	n := startNode(t, authorizer, "super.users=User:ANONYMOUS")
	prepareCallers(startProxy(t, n.Kafka)) // the proxy under test starts later, because it caches the ACLs for seconds
	checkCallers(startProxy(t, n.Kafka, "authentication.method=BASIC", "super.users=User:root", "moldau.http.password.acls=true", "moldau.http.password.file="+writeFile(t, users)))
}

func TestCallersOfTheCluster(t *testing.T) {
	t.Parallel()
	address := ports.Address(t)
	n := node.Start(t, node.Options{Flags: append(
		node.SetFlags(authorizer, "super.users=User:root", "group.initial.rebalance.delay.ms=0", "sasl.enabled.mechanisms=SCRAM-SHA-512",
			"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		"--first-user", "root", "--first-user-password-file", writeFile(t, passwordOf("root")),
		"--with", "rest="+writeFile(t, "listeners=http://"+address)+",registry="+writeFile(t, "listeners=http://127.0.0.1:0"),
	)})
	t.Cleanup(func() { _ = n.Stop() }) // also stops the services
	for _, user := range []string{"ann", "bob"} {
		cmd := exec.Command(node.Binary(t), "user", "set", user, "-b", n.Kafka, "--new-password-file", writeFile(t, passwordOf(user)))
		cmd.Env = append(os.Environ(), "MOLDAU_USER=root", "MOLDAU_PASSWORD="+passwordOf("root"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	c := client{t: t, url: "http://" + address, format: "json"}
	c.eventually("GET /readyz", "", 200)
	prepareCallers(c.as("root"))
	checkCallers(c)
	c.as("root").expect("POST "+c.as("root").cluster()+"/acls", grant("ann", "ALL", "TOPIC", "_schemas"), 201)
	c.as("ann").eventually("GET /topics", "", 200, "_schemas")
	c.in("avro").as("ann").eventually("POST /topics/orders", withSchema(`"int"`, "1"), 200, `"value_schema_id":1`)
	c.in("avro").as("bob").expect("POST /topics/orders", withSchema(`"long"`, "1"), 403, "40301")
	c.as("root").expect("POST /topics/automatic", records("1"), 200, `"offset":0`)
}

func TestCallersWithoutACLsAreNotAdministrators(t *testing.T) {
	t.Parallel()
	t.Run("anonymous", func(t *testing.T) { checkSharedUser(t, "authentication.method=NONE") })
	t.Run("password file", func(t *testing.T) {
		checkSharedUser(t, "moldau.http.password.file="+writeFile(t, "ann: "+passwordOf("ann")))
	})
}

// checkSharedUser checks a proxy whose callers all get the permissions of its own user.
func checkSharedUser(t *testing.T, settings string) {
	t.Parallel()
	address, password := ports.Address(t), writeFile(t, passwordOf("root"))
	options := node.Options{Data: t.TempDir(), Flags: append(
		node.SetFlags(authorizer, "super.users=User:root", "sasl.enabled.mechanisms=SCRAM-SHA-512", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		"--first-user", "root", "--first-user-password-file", password, "--with", "rest="+writeFile(t, settings+"\nlisteners=http://"+address),
	)}
	n := node.Start(t, options)
	changeACLs := func(verb string) {
		run(t, "acl", verb, "--allow", "moldau-rest-1", "--operation", "all", "--cluster", "--topic", "*", "--group", "*", "-b", n.Kafka, "--user", "root", "--password-file", password)
	}
	c := client{t: t, url: "http://" + address, format: "json", user: "ann"}
	c.eventually("GET /brokers", "", 200)
	c.expect("POST "+c.cluster()+"/acls", grant("ann", "ALL", "TOPIC", "*"), 403)
	c.expect("POST /topics/orders", records("1"), 403)
	changeACLs("add") // as a node does for CERTIFICATE
	must(t, n.Stop())
	if t.Failed() {
		return
	}

	n = node.Start(t, options)
	wait.For(t, waitTimeout, func() error {
		return wait.Expect(strings.Contains(n.Log(), "every caller would be an administrator"), "the proxy has not rejected its ACLs")
	})
	changeACLs("remove")
	c.eventually("POST /topics/orders", records("1"), 403)
	must(t, n.Stop())
}
