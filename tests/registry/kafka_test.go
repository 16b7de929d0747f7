package registry

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
)

const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret"`

// apacheKafka starts a Kafka node that requires authentication and returns its address.
func apacheKafka(t *testing.T) string {
	t.Helper()
	kafka := framework.StartKafka(t, framework.Config{SASL: true, Properties: []string{
		"sasl.mechanism.inter.broker.protocol=PLAIN", "sasl.enabled.mechanisms=PLAIN",
		"listener.name.plaintext.plain.sasl.jaas.config=" + jaas + ` user_admin="secret" user_ann="a" user_bob="b" user_eve="e";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:ANONYMOUS",
	}})
	allow(t, kafka.Address())
	return kafka.Address()
}

// allow grants ann permission to write schemas, and bob permission to read them.
func allow(t *testing.T, broker string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()), kgo.RetryTimeout(waitTimeout))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	adm := kadm.NewClient(client)
	for user, operations := range map[string][]kadm.ACLOperation{
		"User:ann": {kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe}, "User:bob": {kmsg.ACLOperationRead},
	} {
		acl := kadm.NewACLs().Topics("_schemas").ResourcePatternType(kadm.ACLPatternLiteral).Operations(operations...).Allow(user).AllowHosts("*")
		if results, err := adm.CreateACLs(ctx, acl); err != nil || results[0].Err != nil {
			t.Fatal(err, results)
		}
	}
}

const someSchema = `{"schema":"{\"type\":\"record\",\"name\":\"R%d\",\"fields\":[]}"}`

// Callers authenticate against the cluster, whose ACLs authorize them. One of two instances is
// paused while it is the leader, and its writes after it resumes are ignored.
func TestOnApacheKafka(t *testing.T) {
	broker := apacheKafka(t)
	set := []string{
		"kafkastore.security.protocol=SASL_PLAINTEXT", "kafkastore.sasl.mechanism=PLAIN", "kafkastore.sasl.jaas.config=" + jaas + ";",
		"authentication.method=BASIC", "kafkagroup.session.timeout.ms=6000", "kafkagroup.heartbeat.interval.ms=500", "schema.compatibility.level=none",
	}
	first := start(t, broker, set...)
	for _, c := range []struct {
		user, method, path, body string
		want                     int
	}{
		{"ann:a", "POST", "/subjects/s/versions", fmt.Sprintf(someSchema, 1), 200},
		{"bob:b", "GET", "/subjects/s/versions/1", "", 200},
		{"bob:b", "POST", "/subjects/s/versions", fmt.Sprintf(someSchema, 2), 403},
		{"eve:e", "GET", "/subjects", "", 403},
		{"ann:wrong", "GET", "/subjects", "", 401},
		{"", "GET", "/subjects", "", 401},
	} {
		if status, response := first.request(t, c.user, c.method, c.path, c.body); status != c.want {
			t.Errorf("%s %s as %s: got %d %s, want %d", c.method, c.path, c.user, status, response, c.want)
		}
	}
	if strings.Contains(first.Log(), "not fenced") {
		t.Error("no transactional id on Apache Kafka")
	}

	second := start(t, broker, set...)
	if status, response := second.request(t, "ann:a", "POST", "/subjects/s/versions", fmt.Sprintf(someSchema, 3)); status != http.StatusOK {
		t.Fatalf("passed on: %d %s", status, response)
	}
	if err := first.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	taken := second.eventually(t, "ann:a", "/subjects/t/versions", fmt.Sprintf(someSchema, 4))
	if err := first.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	late := first.eventually(t, "ann:a", "/subjects/u/versions", fmt.Sprintf(someSchema, 5))
	if taken == late {
		t.Errorf("two schemas have the same id: %s", taken)
	}
	for _, path := range []string{"/schemas", "/subjects"} {
		_, a := first.request(t, "ann:a", "GET", path, "")
		if _, b := second.request(t, "ann:a", "GET", path, ""); a != b {
			t.Errorf("%s: the instances differ:\n%s\n%s", path, a, b)
		}
	}
}

// eventually registers a schema, retrying while there is no leader, and returns its ID.
func (i *instance) eventually(t *testing.T, user, path, body string) string {
	t.Helper()
	var id string
	wait.For(t, waitTimeout, func() error {
		status, response := i.request(t, user, "POST", path, body)
		id, _, _ = strings.Cut(response, ",")
		err := wait.Expect(status == http.StatusOK, "%s: %d %s", path, status, response)
		if err != nil && status < 500 {
			return wait.Abort(err)
		}
		return err
	})
	return id
}
