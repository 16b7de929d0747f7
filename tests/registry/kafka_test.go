package registry

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret"`

// apacheKafka starts a Kafka node that requires authentication and returns its address.
func apacheKafka(t *testing.T) string {
	t.Helper()
	jars := kafkajvm.Server(t)
	dir := t.TempDir()
	ports := freePorts(t)
	properties := filepath.Join(dir, "s.properties")
	text := strings.Join([]string{
		"process.roles=broker,controller", "node.id=1", "controller.quorum.voters=1@" + ports[1], "controller.listener.names=CONTROLLER",
		"listeners=SASL_PLAINTEXT://" + ports[0] + ",CONTROLLER://" + ports[1], "listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name=SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol=PLAIN", "sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=" + jaas + ` user_admin="secret" user_ann="a" user_bob="b" user_eve="e";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:ANONYMOUS",
		"log.dirs=" + filepath.Join(dir, "data"), "offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1",
		"transaction.state.log.min.isr=1", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	}, "\n")
	if err := os.WriteFile(properties, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	jars.Run(t, "", "kafka.tools.StorageTool", "format", "-t", "4L6g3nShT-eMCtK--X86sw", "-c", properties)
	cmd := jars.Command("kafka.Kafka", properties)
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if text, err := os.ReadFile(log.Name()); t.Failed() && err == nil {
			t.Logf("Apache Kafka:\n%s", text)
		}
		_ = log.Close()
	})
	allow(t, ports[0])
	return ports[0]
}

// freePorts returns two unused addresses.
func freePorts(t *testing.T) (addresses []string) {
	t.Helper()
	for range 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close() // hold both listeners, so that the ports differ
		addresses = append(addresses, l.Addr().String())
	}
	return addresses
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
		for {
			results, err := adm.CreateACLs(ctx, acl)
			if err == nil && results[0].Err == nil {
				break
			}
			select {
			case <-time.After(200 * time.Millisecond): // the broker is still starting
			case <-ctx.Done():
				t.Fatal(err, results)
			}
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
	for until := time.Now().Add(waitTimeout); ; {
		status, response := i.request(t, user, "POST", path, body)
		if status == http.StatusOK {
			id, _, _ := strings.Cut(response, ",")
			return id
		}
		if time.Now().After(until) || status < 500 {
			t.Fatalf("%s: %d %s", path, status, response)
		}
	}
}
