package apply

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
)

const everything = "-f testdata/cluster -f testdata/services"

// An export recreates a cluster with its services, also if other commands have changed the cluster.
func TestRoundTrip(t *testing.T) {
	t.Parallel()
	a, b := startAll(t), startAll(t)
	empty := a.ok("get all -o yaml")
	a.ok("apply --dry-run "+everything, "+ topic orders\n    + partitions: 3\n", "+ password: ********", "dry run: ")
	if got := a.ok("get all -o yaml"); got != empty {
		t.Fatalf("a dry run created:\n%s", got)
	}
	a.converge(everything)

	// The copy must keep the gaps in the IDs and versions.
	a.run(0, `"int"`, "schema register gaps -")
	a.ok("schema delete gaps")
	a.run(0, `"long"`, "schema register gaps -")
	a.run(0, `{"type": "string"}`, "schema register :.team:other - --type json")
	a.converge(a.file(strings.Replace(a.ok("get connectors -o yaml"), "state: stopped", "state: paused", 1)))
	a.converge(everything, "~ state: paused -> stopped")

	b.with("USER_ALICE_PASSWORD=").run(1, a.ok("get all -o yaml"), "apply -f -", "USER_ALICE_PASSWORD is not set", "changed nothing")
	export := roundTrip(a, b)
	for _, line := range []string{
		"topic list", "acl list", "user list", "quota list", "tenant describe payments", "config describe topic orders", "schema list",
		"schema get gaps --format json", "schema get a-order --format json",
	} {
		if x, y := withoutTimes(a.ok(line)), withoutTimes(b.ok(line)); x != y {
			t.Errorf("%s differs:\n%s\n%s", line, x, y)
		}
	}
	if strings.Contains(export, "_schemas") || strings.Contains(export, "connect-") {
		t.Errorf("the export has the topics of services or the ACLs of tenants")
	}
	checkServiceChanges(a)

	b.converge(b.file(doc("Topic", "orders", "config: {cleanup.policy: 'compact,delete'}"))+" --prune --prune-kinds topics,users,acls,quotas,tenants,connectors --yes", "- tenant payments")
	b.converge(b.file(doc("Schema", "ping", "versions: [{type: PROTOBUF, schema: 'syntax = \"proto3\"; message Ping { int64 at = 1; }'}]"))+" --prune --yes", "- mode: READONLY", "- schema z/customer")
	b.ok("topic list --internal", "_schemas", "connect-configs")
	if got := b.ok("get topics,users,acls,quotas,tenants,connectors,schemas"); got != "KIND         NAME\nKafkaTopic   orders\nKafkaSchema  ping\n" {
		t.Errorf("pruning left:\n%s", got)
	}
}

func withoutTimes(text string) (rest string) {
	for line := range strings.Lines(text) {
		if !strings.Contains(line, `"ts"`) && !strings.Contains(strings.ToLower(line), "connections") {
			rest += line
		}
	}
	return rest
}

func checkServiceChanges(s *shell) {
	sink := func(state, topics string) string {
		return doc("Connector", "archive", "class: FileStreamSinkConnector", "state: "+state, "config: {file: /dev/null, topics: "+topics+"}")
	}
	s.converge(s.file(sink("running", "orders")), "~ state: stopped -> running", "- value.converter.basic.auth.user.info: ********")
	s.converge(s.file(sink("paused", "no")), "~ topics: orders -> no", "~ state: running -> paused")
	s.ok("connector status archive", "PAUSED")
	s.run(1, "", "apply "+s.file(doc("Connector", "x", "class: Missing")), "f.yaml:6: KafkaConnector x: ")

	s.run(1, "", "apply "+s.file(doc("Schema", "gaps", "versions:", `- schema: '"string"'`)), "f.yaml:7: KafkaSchema gaps: the registry rejects")
	s.run(1, "", "apply "+s.file(doc("Schema", "new", "versions:", `- schema: '{"type": "what"}'`)), "f.yaml:7: KafkaSchema new: ")
	s.run(1, "", "apply "+s.file(doc("Schema", "gaps", "versions:", `- schema: '"int"'`, `- schema: '"long"'`)), "f.yaml:7: ", "before version 2")
	s.converge(s.file(doc("Schema", "gaps", "compatibility: NONE", "versions:", `- schema: '"string"'`)))

	// After a failure, the independent changes are applied and nothing is deleted.
	broken := doc("Schema", "broken", "versions:", `- schema: '"Gone"'`, "  references: [{name: Gone, subject: gone, version: 1}]")
	s.run(1, "", "apply --prune --prune-kinds topics --yes "+s.file(broken, doc("Topic", "fresh")),
		"failed: create schema broken", "failed: delete topic orders: not attempted", "1 created, 0 updated, 0 deleted")
	s.ok("topic list", "fresh", "orders")
}

// 5,000 topics are planned within 5 s, both before and after they exist.
func TestManyTopics(t *testing.T) {
	peer.Heavy(t)
	s := newShell(t, startNode(t))
	var topics []string
	for i := range 5000 {
		topics = append(topics, doc("Topic", fmt.Sprint("topic-", i), "partitions: 1", "replicas: 1", "config: {retention.ms: 86400000}"))
	}
	plan := func(file, want string) {
		start := time.Now()
		s.ok("apply --dry-run --prune "+file, want)
		elapsed := time.Since(start)
		if t.Logf("%q after %v", want, elapsed); elapsed > 5*time.Second {
			t.Errorf("the plan took more than 5 s")
		}
	}
	plan(s.file(topics...), "5000 to create")
	s.ok("apply "+s.file(topics...), "5000 created")
	plan(s.file(topics...), unchanged)
	plan(s.file(strings.ReplaceAll(strings.Join(topics, ""), "retention.ms", "segment.ms")), "5000 to update")
}
