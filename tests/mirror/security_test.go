package mirror

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

func as(user string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: user, Pass: "secret"}.AsSha512Mechanism())
}

func file(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// startSecured starts a node with SCRAM and ACLs, whose super user is admin.
func startSecured(t *testing.T, flags ...string) *cluster {
	t.Helper()
	n := node.Start(t, options(t, "", "", append(flags, "--first-user=admin", "--first-user-password-file="+file(t, "secret\n"),
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512", "super.users=User:admin;User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")))
	return connect(t, n.Kafka, as("admin"))
}

func login(prefix, user string) string {
	return fmt.Sprintf("%[1]ssecurity.protocol=SASL_PLAINTEXT\r\n%[1]ssasl.mechanism=SCRAM-SHA-512\r\n"+
		"%[1]ssasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=\"secret\";\r\n", prefix, user)
}

func (c *cluster) addUser(name string, acls ...*kadm.ACLBuilder) {
	c.t.Helper()
	_, err := c.AlterUserSCRAMs(c.t.Context(), nil, []kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}})
	must(c.t, err)
	for _, b := range acls {
		_, err = c.CreateACLs(c.t.Context(), b.Allow("User:"+name).AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral))
		must(c.t, err)
	}
}

// rights returns the resources and operations of a user's ACLs.
func (c *cluster) rights(user string) (list []string) {
	all, _ := c.DescribeACLs(c.t.Context(), kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow("User:"+user).AllowHosts().Operations()) // a failure gives no rights
	for _, r := range all {
		for _, a := range r.Described {
			list = append(list, a.Name+":"+a.Operation.String())
		}
	}
	slices.Sort(list)
	return list
}

// A node runs the mirror with its own user, and the source gives it only the documented permissions.
func TestSecuredClusters(t *testing.T) {
	t.Parallel()
	from := startSecured(t)
	from.create("orders", 1)
	from.create("private", 1)
	from.write("orders", 0, "a")
	from.commit("billing", "orders", 0, 1)
	from.addUser("mirror", kadm.NewACLs().Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs), kadm.NewACLs().Groups("*").Clusters().Operations(kadm.OpDescribe))
	from.addUser("shop", kadm.NewACLs().Topics("orders", "private").Operations(kadm.OpWrite), kadm.NewACLs().Groups("billing").Operations(kadm.OpRead), kadm.NewACLs().Clusters().Operations(kadm.OpAlter))
	config := "\ufeffsource.bootstrap.servers=" + from.address + "\r\ntopics=orders\r\nsync.interval.ms=100\r\nlisteners=http://127.0.0.1:0\r\n" + login("source.", "mirror")
	to := startSecured(t, "--with=mirror="+file(t, config))
	to.addUser("shop", kadm.NewACLs().Topics("own").Operations(kadm.OpRead))
	awaitCopies(t, from, to, "orders")
	wait.For(t, waitTimeout, func() error {
		return errors.Join(same(to.rights("shop"), []string{"billing:READ", "orders:WRITE", "own:READ"}), same(to.committed("billing", "orders", 0), "1 note"))
	})

	target := &mirroring.Cluster{Client: to.client, Clock: sysclock.New(), Timeout: waitTimeout}
	catalog, err := target.Describe(t.Context(), regex.All, mirroring.Configs()...)
	must(t, err)
	appendAt := func(offset int64, change func(*mirroring.Call)) error {
		calls := catalog.Topic("orders").Calls(mirrorapi.OpAppend)
		calls[0].Records = mirroring.AppendEmpty(nil, offset, offset)
		change(calls[0])
		target.Apply(t.Context(), calls)
		return calls[0].Err
	}
	must(t, same([]bool{
		errors.Is(appendAt(0, func(*mirroring.Call) {}), kerr.OffsetOutOfRange),
		errors.Is(appendAt(2, func(*mirroring.Call) {}), kerr.OffsetOutOfRange),
		errors.Is(appendAt(1, func(c *mirroring.Call) { c.Source += "0" }), kerr.StaleControllerEpoch),
		errors.Is(appendAt(1, func(c *mirroring.Call) { c.Op, c.Records = mirrorapi.OpReset, nil }), kerr.StaleControllerEpoch),
		errors.Is(appendAt(1, func(c *mirroring.Call) { c.Records[30]++ }), kerr.InvalidRecord),
		errors.Is(appendAt(1, func(c *mirroring.Call) { c.Records = mirroring.AppendEmpty(c.Records, 3, 3) }), kerr.InvalidRecord),
		errors.Is(appendAt(1, func(*mirroring.Call) { target.Client = connect(t, to.address, as("shop")).client }), kerr.TopicAuthorizationFailed),
	}, slices.Repeat([]bool{true}, 7)))
	must(t, same(to.ends("orders"), []int64{1}))

	_, err = from.DeleteACLs(t.Context(), kadm.NewACLs().Groups("billing").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:shop").AllowHosts().Operations())
	must(t, err)
	wait.For(t, waitTimeout, func() error { return same(to.rights("shop"), []string{"orders:WRITE", "own:READ"}) })
	commands := func(user string) string { return file(t, config+"bootstrap.servers="+to.address+"\n"+login("", user)) }
	if out, err := try(t, "mirror", "failover", "--config", commands("shop")); err == nil || !strings.Contains(out, "TOPIC_AUTHORIZATION_FAILED") {
		t.Fatalf("a producer's user failed over: %v: %s", err, out)
	}
	contains(t, moldau(t, "mirror", "promote", "--config", commands("admin")), "promoted 1 topic")
	write(t, connect(t, to.address, as("shop")).client, "orders", 0, "b")
}

// The target's registry serves the source's schemas with their IDs, and accepts changes once promoted.
func TestSchemas(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	register := func(url, subject, kind string) string {
		resp, err := http.Post(url+"/subjects/"+subject+"/versions", "application/json", strings.NewReader(`{"schema":"\"`+kind+`\""}`))
		must(t, err)
		defer resp.Body.Close()
		var result struct{ ID int }
		must(t, json.NewDecoder(resp.Body).Decode(&result))
		return fmt.Sprint(resp.StatusCode == http.StatusOK, " ", result.ID)
	}
	old := node.Service(t, "registry", from.address)
	must(t, same(register(old, "a", "int"), "true 1"))
	runMirror(t, from, to, "topics=orders")
	awaitCopies(t, from, to, "_schemas")
	standby := node.Service(t, "registry", to.address)
	must(t, same(register(old, "b", "long"), "true 2"))
	wait.For(t, waitTimeout, func() error { return same(strings.Contains(get(t, standby+"/schemas/ids/2"), "long"), true) })
	must(t, same(register(standby, "c", "string"), "false 0"))
	operate(t, "promote", from, to)
	must(t, same(register(standby, "c", "string"), "true 4")) // the rejected attempt has reserved an ID
}

// The mirror loses its permissions on a promoted topic, and restarts. The applications keep their ACLs.
func TestPromotedTopicThatTheMirrorCannotSee(t *testing.T) {
	t.Parallel()
	from := startSecured(t)
	to := startSecured(t)
	from.create("orders", 1)
	from.create("payments", 1)
	from.addUser("shop", kadm.NewACLs().Topics("orders", "payments").Groups("billing").Operations(kadm.OpRead))
	to.addUser("mirror", kadm.NewACLs().Topics("orders", "payments", mirrorinfo.Topic).Groups("*").Clusters().Operations(kadm.OpAll))
	source := "source.bootstrap.servers=" + from.address + "\n" + login("source.", "admin")
	settings := strings.FieldsFunc(source+login("", "mirror"), func(r rune) bool { return r == '\r' || r == '\n' })
	first := runMirror(t, from, to, settings...)
	awaitCopies(t, from, to, "orders", "payments")
	wait.For(t, waitTimeout, func() error { return same(len(to.rights("shop")), 3) })
	stop(t, first)
	moldau(t, "mirror", "promote", "--topics", "orders", "--config", file(t, source+"bootstrap.servers="+to.address+"\n"+login("", "admin")))

	revoke := func(c *cluster, user string, resources *kadm.ACLBuilder) {
		_, err := c.DeleteACLs(t.Context(), resources.ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:"+user).AllowHosts().Operations())
		must(t, err)
	}
	revoke(to, "mirror", kadm.NewACLs().Topics("orders"))
	revoke(from, "shop", kadm.NewACLs().AnyResource())
	runMirror(t, from, to, settings...)
	wait.For(t, waitTimeout, func() error { return same(slices.Contains(to.rights("shop"), "payments:READ"), false) })
	must(t, same(to.rights("shop"), []string{"billing:READ", "orders:READ"}))
	wait.Contains(t, waitTimeout, "topic orders may have been promoted", func() string { return fmt.Sprint(to.status().Problems) })
	contains(t, fmt.Sprint(to.status().Problems), "missing the Describe permission")

	for _, c := range []*cluster{from, to} {
		_, err := c.DeleteTopic(t.Context(), "orders")
		must(t, err)
	}
	to.addUser("mirror", kadm.NewACLs().Topics("orders").Operations(kadm.OpDescribe))
	wait.For(t, waitTimeout, func() error { return same(len(to.rights("shop")), 0) })
}
