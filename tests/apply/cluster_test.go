package apply

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework"
)

// withSASL returns the properties of a broker with SCRAM, and with a super user that uses PLAIN.
func withSASL() []string {
	const scram = ".sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;"
	return []string{
		authorizer, "super.users=User:admin;User:ANONYMOUS;User:node", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		`listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="pw" user_admin="pw";`,
		"listener.name.plaintext.scram-sha-256" + scram, "listener.name.plaintext.scram-sha-512" + scram,
	}
}

func asAdmin(t *testing.T, brokers string) *shell {
	return newShell(t, brokers).with("MOLDAU_USER=admin", "MOLDAU_PASSWORD=pw", "MOLDAU_SASL_MECHANISM=PLAIN")
}

func startSASLNode(t *testing.T, start framework.Starter) *shell {
	properties := append(withSASL(), "sasl.mechanism.inter.broker.protocol=PLAIN")
	return asAdmin(t, start(t, framework.Config{SASL: true, Properties: properties}).Address())
}

func TestMoldau(t *testing.T) {
	t.Parallel()
	s := startSASLNode(t, framework.StartMoldau)
	s.converge("-f testdata/cluster")
	checkTopics(s)
	checkUsers(s)
}

// Apache Kafka passes the same checks, and its state can be copied to Moldau.
func TestApacheKafka(t *testing.T) {
	peer.Heavy(t)
	s := startSASLNode(t, framework.StartKafka)
	s.converge("-f testdata/cluster")
	export, copied := s.ok("get all -o yaml"), startSASLNode(t, framework.StartMoldau)
	copied.converge(copied.file(export))
	if got := s.run(0, copied.ok("get all -o yaml"), "apply -f - --prune --prune-kinds topics,users,acls,quotas,configs").Stdout; got != unchanged {
		t.Errorf("the export of the copy changes Kafka:\n%s", got)
	}
	s.run(1, "", "apply -f testdata/services/tenants.yaml", "tenants.yaml:2: KafkaTenant payments: the cluster does not support tenants", "does not support a topic policy")
	s.run(1, "", "get tenants", "does not support tenants")

	keystore := doc("Config", "b", "type: broker", "name: 1", "config: {listener.name.plaintext.ssl.key.password: {valueFrom: {env: USER_ALICE_PASSWORD}}}")
	s.converge(s.file(keystore), "ssl.key.password: ********")
	s.ok("apply --update-secrets "+s.file(keystore), "1 updated")
	s.ok("get configs -o yaml", "env: CONFIG_BROKER_1_LISTENER_NAME_PLAINTEXT_SSL_KEY_PASSWORD")
	checkTopics(s)
	checkUsers(s)

	// An export also restores the emptied cluster.
	s.ok("apply --prune --prune-kinds topics,users,acls,quotas,configs --yes " + s.file(doc("Config", "c", "type: cluster")))
	s.ok("topic delete app-store-changelog")
	s.converge(s.file(export))
	if got := s.ok("get all -o yaml"); got != export {
		t.Errorf("the original is:\n%s\nthe copy is:\n%s", export, got)
	}
}

func checkTopics(s *shell) {
	const unconfirmed = "there is no terminal to ask on: pass --yes"
	events := func(spec ...string) string { return s.file(doc("Topic", "events", spec...)) }
	s.converge(events("partitions: 2", "config: {retention.ms: -1, max.message.bytes: 5000}"))
	s.run(1, "", "apply "+events("partitions: 1"), "f.yaml:6: KafkaTopic events: cannot reduce the partitions from 2 to 1")
	s.run(1, "", "apply "+events("replicas: 3"), "f.yaml:6: ", "brokers in service is 1")
	s.run(1, "", "apply "+events("config:", "  retention.ms: -1", "  segment.bytes: 1e3"), "f.yaml:8: KafkaTopic events: INVALID_CONFIG")
	s.run(1, "", "apply "+s.file(doc("Topic", "good"), doc("Topic", "bad", "config:", "  retention.mss: 1"), doc("Topic", "wide", "replicas: 2")),
		"f.yaml:13: KafkaTopic bad: INVALID_CONFIG", "f.yaml:19: KafkaTopic wide: INVALID_REPLICATION_FACTOR", "found 2 problems, and changed nothing")
	s.run(1, "", "get topics good")

	// Without its override, the topic inherits the cluster's limit.
	s.run(1, "yes\n", "apply "+events(), "retention.ms changes from -1 to 1209600000", unconfirmed)
	s.converge(events("config: {retention.ms: 1000000}")+" --yes", "- max.message.bytes: 5000")
	s.ok("topic alter events -c leader.replication.throttled.replicas=0:1")
	s.converge(events("partitions: 3"), "~ partitions: 2 -> 3", "- retention.ms: 1000000")
	s.ok("config describe topic events", "leader.replication.throttled.replicas")
	s.run(1, "", "apply "+events("config: {cleanup.policy: compact}"), unconfirmed)
	s.run(1, "", "apply "+s.file(doc("Config", "c", "type: cluster")), "log.retention.ms changes from 1209600000 to 604800000", unconfirmed)

	s.converge(s.file(doc("Topic", "app-store-changelog")))
	s.run(1, "", "apply --prune --yes -f "+s.t.TempDir(), "contains no resources")
	s.run(1, "", "apply --prune --yes -f testdata/missing "+events(), "no such file or directory")
	s.run(1, "", "apply --prune "+events(), "- topic orders", unconfirmed)
	s.converge(events()+" --prune --prune-names ord* --yes", "0 created, 0 updated, 1 deleted")
	s.converge(events()+" --prune --yes", "did not prune topic app-store-changelog", "0 created, 0 updated, 2 deleted")
	s.ok("user list", "alice")
}

func checkUsers(s *shell) {
	as := func(user, password, mechanism string) *shell {
		return s.with("MOLDAU_USER="+user, "MOLDAU_PASSWORD="+password, "MOLDAU_SASL_MECHANISM="+mechanism)
	}
	user := func(name string, rules ...string) string {
		return doc("User", name, "authentication: {type: scram-sha-512, password: {valueFrom: {env: NEW}}}", "authorization: {type: simple, acls: ["+strings.Join(rules, ", ")+"]}")
	}
	const read = "{resource: {type: topic, name: orders}, operations: [Read]}"
	s.run(1, "", "apply "+s.file(user("alice")), "f.yaml:6: KafkaUser alice: ", "NEW is not set")

	// A new password replaces the old one for every mechanism.
	s = s.with("NEW=new-" + secret)
	s.converge(s.file(user("alice", read)), "~ password: ******** -> ********", "keeps ACLs that no file lists")
	as("alice", "new-"+secret, "SCRAM-SHA-512").ok("topic list")
	as("alice", "alice-"+secret, "SCRAM-SHA-256").run(1, "", "topic list", "SASL_AUTHENTICATION_FAILED")

	s.converge(s.file(user("deployer", "{resource: {type: cluster}, operations: [All]}"), user("node")))
	deployer := as("deployer", "new-"+secret, "SCRAM-SHA-512")
	deployer.converge(s.file(user("alice", read))+" --prune --yes",
		"did not prune user deployer", "did not prune ACLs of User:deployer", "did not prune user node",
		"- user Bob Smith", "- topic orders: allow WRITE", "- quota user=alice", "- mechanism: SCRAM-SHA-256")
	s.ok("get quotas", "client-id=batch")
	deployer.with("NEW=newer-"+secret).ok("apply "+s.file(user("deployer")), "1 updated")
	s.ok("user remove node")
}

// Strimzi's files apply unchanged. STRIMZI_EXAMPLES selects the directory examples of a checkout of
// Strimzi instead of the files in testdata.
func TestStrimziFiles(t *testing.T) {
	peer.Heavy(t)
	patient := []string{"moldau.raft.heartbeat.ms=3000", "moldau.raft.lease.ms=3000", "controller.quorum.election.timeout.ms=3000", "broker.session.timeout.ms=30000"}
	brokers := node.StartCluster(t, flags(append(patient, authorizer, "super.users=User:ANONYMOUS")...)...).Seeds()
	s := newShell(t, brokers).with("MOLDAU_CONNECT=" + node.Service(t, "connect", brokers))
	root, kind, applied := "testdata/strimzi", regexp.MustCompile(`(?m)^kind: Kafka(Topic|User|Connector)$`), 0
	if examples := os.Getenv("STRIMZI_EXAMPLES"); examples != "" {
		root = examples
	}
	err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if text, _ := os.ReadFile(path); kind.Match(text) {
			s.ok("topic delete my-topic --if-exists") // Strimzi's examples are alternatives that reuse this name
			t.Log(path, s.ok("apply --yes -f "+path))
			if got := s.ok("apply -f " + path); got != unchanged {
				t.Errorf("%s: the second run printed:\n%s", path, got)
			}
			applied++
		}
		return err
	})
	if err != nil || applied == 0 {
		t.Fatalf("applied %d files: %v", applied, err)
	}
	s.ok("acl list", "User:CN=")
	passwords, _ := filepath.Glob(filepath.Join(s.dir, ".config", "moldau", "secrets", "*", "*", "password"))
	if len(passwords) == 0 {
		t.Fatal("no generated password was stored")
	}
	if info, err := os.Stat(passwords[0]); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the password file has the mode %v: %v", info.Mode(), err)
	}

	s.converge(s.file(doc("Topic", "grows", "partitions: 2", "replicas: 1")))
	s.run(0, "a\nb\n", "produce grows")
	s.converge(s.file(doc("Topic", "grows", "partitions: 3", "replicas: 3", "config: {min.insync.replicas: 2}")), "~ replicas: 1 -> 3")
	s.run(1, "", "apply "+s.file(doc("Topic", "grows", "replicas: 2")), "replicas are deleted", "pass --yes")
	s.converge(s.file(doc("Topic", "grows", "replicas: 2")) + " --yes")
	s.ok("topic describe grows", "partitions 3  replicas 2")
	s.ok("consume grows -e", "a\n", "b\n")
}
