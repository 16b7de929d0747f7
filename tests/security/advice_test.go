package security

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// attempt runs a job as a user. A job is either a command, or a request such as "registry GET /subjects BODY".
func (s *stack) attempt(user, job string) (output string, done bool) {
	s.t.Helper()
	command, isCommand := strings.CutPrefix(job, "moldau ")
	if isCommand {
		env := []string{
			"MOLDAU_USER=" + user, "MOLDAU_PASSWORD=" + passwordOf(user),
			"MOLDAU_REGISTRY=" + s.urls["registry"], "MOLDAU_CONNECT=" + s.urls["connect"],
		}
		output, err := s.run(env, strings.Fields(command)...)
		return output, err == nil
	}
	status, output := s.request(user, job)
	return output, status < http.StatusBadRequest
}

// request sends a request such as "registry GET /subjects BODY".
func (s *stack) request(user, line string) (status int, response string) {
	s.t.Helper()
	words := append(strings.SplitN(line, " ", 4), "")
	return s.call(user, words[1], s.urls[words[0]]+words[2], strings.ReplaceAll(words[3], "DIR", s.dir))
}

// prepare repeats the requests of root until each one succeeds.
func (s *stack) prepare(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		words := append(strings.SplitN(line, " ", 4), "")
		s.eventually(words[1], s.urls[words[0]]+words[2], strings.ReplaceAll(words[3], "DIR", s.dir), "")
	}
}

var advice = regexp.MustCompile("`moldau (acl add [^`]*)`")

// followAdvice repeats a job, and runs the command of each denial. It returns the arguments after --operation.
func (s *stack) followAdvice(user, job string) (grants []string) {
	s.t.Helper()
	for range 4 {
		output, done := s.attempt(user, job)
		if strings.Contains(output, planted) {
			s.t.Errorf("%s shows a secret: %s", job, output)
		}
		if done {
			return grants
		}
		found := advice.FindStringSubmatch(output)
		if found == nil {
			s.t.Fatalf("%s failed without advice, after the grants %q: %s", job, grants, output)
		}
		s.moldau(strings.Fields(found[1])...)
		_, grant, _ := strings.Cut(found[1], "--operation ")
		grants = append(grants, grant)
	}
	s.t.Fatalf("%s still fails after the grants %q", job, grants)
	return nil
}

const (
	intSchema    = `{"schema":"\"int\""}`
	secretSink   = `"connector.class":"file-sink","topics":"orders","file":"DIR/out","value.converter":"avro",`
	secretConfig = `{` + secretSink + `"value.converter.schema.registry.url":"http://127.0.0.1:1",` +
		`"value.converter.basic.auth.user.info":"ann:` + planted + `"}`
	plainConfig = `{"connector.class":"file-sink","topics":"orders","file":"DIR/plain"}`
)

// startWithConnectors starts a stack with the topic orders, and with connectors that have a secret.
func startWithConnectors(t *testing.T, names ...string) *stack {
	s := &stack{t: t, dir: t.TempDir()}
	s.start("", nil)
	s.moldau("topic", "create", "orders", "-p", "1")
	s.moldau("acl", "add", "--allow", "moldau-connect-1", "--operation", "read,write", "--topic", "orders")
	for _, name := range names {
		s.prepare(`connect POST /connectors {"name":"` + name + `","initial_state":"STOPPED","config":` +
			secretConfig + `}`)
	}
	return s
}

// The advice of each kind of denial is the smallest grant. It lets a new user do the job, and exposes no secret.
func TestAdviceOfDenials(t *testing.T) {
	t.Parallel()
	s := startWithConnectors(t, "out", "changed", "deleted", "dropped")
	s.moldau("acl", "add", "--allow", "moldau-sql-1", "--operation", "all", "--topic", "orders")
	s.prepare(
		`registry POST /subjects/address/versions {"schema":"{\"type\":\"fixed\",\"name\":\"A\",\"size\":1}"}`,
		"registry POST /subjects/old/versions "+intSchema,
		`sql POST /ksql {"ksql":"CREATE STREAM o (v STRING) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='KAFKA');"}`,
	)
	const reference = `{"schema":"[\"A\"]","references":[{"name":"A","subject":"address","version":1}]}`
	const create = `CREATE SINK CONNECTOR \"made\" WITH ('connector.class'='file-sink', 'topics'='orders', ` +
		`'file'='DIR/made');`
	jobs := [][2]string{
		{"moldau produce orders", "write --topic orders"},
		{"moldau consume orders -n 1", "read --topic orders"},
		{"moldau topic create mine", "create --topic mine"},
		{"moldau acl list", "describe --cluster"},
		{"moldau schema list", "read --topic _schemas/ --prefixed"},
		{"moldau connector list", "read --topic connect-configs/ --prefixed"},
		{"moldau connector pause out", "alter --topic connect-configs/out"},
		{"registry GET /subjects/address/versions/1", "read --topic _schemas/address"},
		{"registry GET /schemas/ids/1?subject=address", "read --topic _schemas/address"},
		{"registry GET /schemas/ids/1", "read --topic _schemas/ --prefixed"},
		{"registry POST /subjects/a/versions " + reference, "write --topic _schemas/a; read --topic _schemas/address"},
		{`registry PUT /config/old {"compatibility":"FULL"}`, "describe,alter-configs --topic _schemas/old"},
		{"registry DELETE /subjects/old", "delete --topic _schemas/old"},
		{"registry GET /config", "read --topic _schemas/"},
		{`registry PUT /config {"compatibility":"FULL"}`, "describe,alter-configs --topic _schemas/"},
		{`registry PUT /mode {"mode":"READWRITE"}`, "describe,alter-configs --topic _schemas/"},
		{"connect GET /connectors/out/config", "read --topic connect-configs/out"},
		{
			"connect PUT /connectors/changed/config " + plainConfig,
			"write --topic connect-configs/changed; read --topic orders",
		},
		{"connect DELETE /connectors/deleted", "delete --topic connect-configs/deleted"},
		{`connect PUT /admin/loggers/root {"level":"INFO"}`, "alter --topic connect-configs/"},
		{`sql POST /ksql {"ksql":"SHOW CONNECTORS;"}`, "read --topic connect-configs/ --prefixed"},
		{`sql POST /ksql {"ksql":"DESCRIBE CONNECTOR \"out\";"}`, "read --topic connect-configs/out"},
		{`sql POST /ksql {"ksql":"DROP CONNECTOR \"dropped\";"}`, "delete --topic connect-configs/dropped"},
		{`sql POST /ksql {"ksql":"` + create + `"}`, "write --topic connect-configs/made; read --topic orders"},
		{`sql POST /ksql {"ksql":"INSERT INTO o VALUES ('a');"}`, "write --topic orders"},
		{"sql GET /status", "describe --topic _moldau-sql-default__commands/"},
		{"console GET /api/clusters/-/connect/connectors/out", "read --topic connect-configs/out"},
		{"balancer GET /kafkacruisecontrol/state", "describe --cluster"},
	}
	for i, job := range jobs {
		user := fmt.Sprint("user", i)
		s.setUser(user, passwordOf(user))
		grants := strings.Join(s.followAdvice(user, job[0]), "; ")
		if grants != job[1] {
			t.Errorf("%s needed %q, want %q", job[0], grants, job[1])
		}
		s.checkReadsNoSecret(user)
	}

	for _, topic := range []string{"connect-configs", "_schemas", "_moldau-sql-default__commands"} {
		output, done := s.attempt("bob", "moldau consume -n 1 "+topic)
		if done || advice.MatchString(output) || !strings.Contains(output, "holds the state of a service") {
			t.Errorf("consume %s: %s", topic, output)
		}
	}
	for _, command := range []string{
		"acl add --allow bob --operation read --topic connect-configs",
		"acl add --allow bob --consumer --topic *",
		"user create ann --consume _ --prefixed",
		"tenant create team --prefix connect- --member bob",
		"apply -f " + s.file("acl.yaml", `{apiVersion: kafka.moldau.io/v1, kind: KafkaACL, `+
			`metadata: {name: a}, spec: {principal: "User:bob", `+
			`acls: [{resource: {type: topic, name: _schemas}, operations: [Write]}]}}`),
	} {
		output, done := s.attempt("root", "moldau "+command)
		if done || !strings.Contains(output, "add --expose-service-state") {
			t.Errorf("%s: %s", command, output)
		}
		s.moldau(strings.Fields(command + " --expose-service-state --dry-run")...)
	}
	s.checkReadsNoSecret("bob")
}

func (s *stack) checkReadsNoSecret(user string) {
	s.t.Helper()
	_, response := s.request(user, "connect GET /connectors?expand=info&expand=status")
	if strings.Contains(response, planted) {
		s.t.Errorf("%s sees the secret of a connector: %s", user, response)
	}
	for _, topic := range []string{"connect-configs", "_schemas", "_moldau-sql-default__commands"} {
		status, response := s.request(user, "console GET /api/clusters/-/permissions?topic="+topic)
		if !strings.Contains(response, `"topic:read"`) || !strings.Contains(response, `"topic:write"`) {
			s.t.Errorf("%s has access to %s: %d %s", user, topic, status, response)
		}
	}
}

// A user who may configure a connector cannot use it to reach the secrets that the worker stores.
func TestConnectorOwnerReadsNoSecret(t *testing.T) {
	t.Parallel()
	s := startWithConnectors(t, "out", "other")
	s.moldau("acl", "add", "--allow", "bob", "--operation", "write", "--topic", "connect-configs/out")
	s.moldau("acl", "add", "--allow", "bob", "--operation", "read", "--topic", "orders")
	const put = `connect PUT /connectors/out/config {"connector.class":"file-sink","file":"DIR/copy",`
	const patch = `connect PATCH /connectors/out/config {"value.converter.schema.registry.url":"http://127.0.0.1:2"`
	s.expectAll("bob", []expectation{
		{"connect GET /connectors", 200, `["out"]`},
		{"connect GET /connectors/other/config", 403, "connect-configs/other"},
		{"connect GET /connectors/out/config", 200, `user.info":"********"`},
		{put + `"topics":"orders, connect-configs"}`, 403, "holds the state of a service"},
		{put + `"topics":"orders","topics":"connect-configs"}`, 403, "holds the state of a service"},
		{put + `"topics.regex":"connect-.*"}`, 403, "topics.regex"},
		{put + `"topics":"${env:TOPIC}"}`, 403, "without references"},
		{put + `"topics":"orders","errors.deadletterqueue.topic.name":"connect-configs"}`, 403, "requires WRITE"},
		{put + `"topics":"orders","value.converter.basic.auth.user.info":"********"}`, 400, "real value"},
		{patch + `}`, 400, "real value"},
		{patch + `,"value.converter.basic.auth.user.info":"bob:own"}`, 200, "127.0.0.1:2"},
	})

	s.file("lines", "a line\n")
	s.expectAll("bob", []expectation{{
		`connect PUT /connectors/out/config {"connector.class":"file-source","file":"DIR/lines",` +
			`"topic":"connect-configs"}`,
		200, "",
	}, {"connect PUT /connectors/out/resume", 403, "alter"}})
	s.prepare("connect PUT /connectors/out/resume")
	wait.True(t, waitTimeout, "the source fails", func() bool {
		_, response := s.request("bob", "connect GET /connectors/out/status")
		return strings.Contains(response, "holds the state of the workers")
	})
}

// expectation is a request for stack.request, with its status and a part of its response.
type expectation struct {
	line   string
	status int
	text   string
}

func (s *stack) expectAll(user string, all []expectation) {
	s.t.Helper()
	for _, e := range all {
		status, response := s.request(user, e.line)
		if status != e.status || !strings.Contains(response, e.text) {
			s.t.Errorf("%s as %s: got %d %.300s, want %d %q", e.line, user, status, response, e.status, e.text)
		}
	}
}
