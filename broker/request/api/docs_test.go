package api

import (
	_ "embed"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/permission"
)

//go:generate go test -run TestDocsAreCurrent . -write-docs

var writeDocs = flag.Bool("write-docs", false, "regenerate docs/reference/protocol.md")

// docsHead is the start of the page. A raw string cannot contain backquotes, so it uses acute
// accents (´) instead.
const docsHead = `# Kafka protocol support

<!-- Generated from broker/request/api by go generate. Do not edit. -->

Moldau implements the wire protocol of Apache Kafka 4.4. This page lists the supported requests and the ACLs that they require, and
describes where responses differ from Kafka's. For an overview, see [Differences from Apache Kafka](../differences-from-kafka.md).
[Protocol extensions](protocol-extensions.md) lists the requests, tagged fields and records that Moldau adds.

- [Version negotiation](#version-negotiation)
- [Requests on broker listeners](#requests-on-broker-listeners)
- [Requests on controller listeners](#requests-on-controller-listeners)
- [Unsupported requests](#unsupported-requests)
- [Idempotent and transactional producers](#idempotent-and-transactional-producers)
- [Other differences from Kafka's responses](#other-differences-from-kafkas-responses)

## Version negotiation

A node supports the versions that it lists in its ApiVersions response. If a request has another API key or version, the node logs the
request and closes the connection. There are three exceptions:

- An ApiVersions request with an unknown version gets a response, so that the client can retry with a lower version.
- ApiVersions lists Produce from version %d, because older clients disable compression otherwise. Versions below %d are rejected.
- ApiVersions lists the client telemetry requests. Kafka lists them only if a plugin receives the metrics.

`

const permissionsNote = `The last column shows the ACL operation and resource type that a request requires. If it lists several, the contents of the request
determine which ones apply. ACLs are enforced only if [´authorizer.class.name´](configuration.md#broker-properties) is set. Without an
authorizer, the requests that manage ACLs return ´SECURITY_DISABLED´, as in Kafka.

`

const unsupportedHead = `## Unsupported requests

AlterReplicaLogDirs does not remember a directory for a replica that does not exist yet. It returns
REPLICA_NOT_AVAILABLE, and moves the new replica when the client retries.

No listener supports these Kafka 4.4 requests:

`

const producerNotes = `## Idempotent and transactional producers

**Duplicate batches.** The broker never writes a retried idempotent batch twice. If the batch is one of the producer's last six, the
broker repeats the original response. For an older duplicate it returns ´DUPLICATE_SEQUENCE_NUMBER´, which clients treat as success.
Kafka returns ´OUT_OF_ORDER_SEQUENCE_NUMBER´ for every retry of such a batch. Moldau returns that error only if it no longer knows the
batch. After a restart, or after compaction and a move to another broker, this affects batches older than the last six. If they belong to a completed
transaction, or if the log was compacted by an earlier release, it can also affect some of the last six.

**A rejected first batch.** If the first batch of a new idempotent producer fails with a transient error, the batches that follow it
get ´NOT_LEADER_OR_FOLLOWER´ until the producer has retried the first batch. Kafka may accept the later batches and then permanently
reject the first one.

**Unknown producers.** A producer that is unknown to a partition may continue with its previous sequence numbers, for example after
the topic was deleted and recreated. From Produce version 8, it must send its first batch twice.
The first attempt gets ´NOT_LEADER_OR_FOLLOWER´, which makes the client retry its batches in order. With earlier
versions, that happens only if this broker has rejected the preceding batch
([ADR 0129](../adr/0129-first-batch-of-an-unknown-producer.md)).
Kafka accepts the first attempt. From version 4.5, Kafka rejects it with
´OUT_OF_ORDER_SEQUENCE_NUMBER´ if the log is empty, which is fatal to a librdkafka producer.

**Recreated topics.** If a topic is recreated during a transaction that wrote to it, the next batch for that partition gets
´OUT_OF_ORDER_SEQUENCE_NUMBER´ on its second attempt, and the producer must abort. Kafka returns the error on the first attempt. As in
Kafka, the rule applies from Produce version 12, and a producer that sends nothing more can commit. Unlike Kafka, Moldau accepts the
batch if records have been deleted from the new partition.

**Fatal errors.** Before a broker returns an error that is fatal to a producer, it checks with the active controller that it still leads
the partition. These errors are ´OUT_OF_ORDER_SEQUENCE_NUMBER´ and, from a coordinator, ´PRODUCER_FENCED´,
´INVALID_PRODUCER_ID_MAPPING´ and ´INVALID_TXN_STATE´. If the broker is no longer the leader, or if no controller responds within one
second, the broker returns ´NOT_LEADER_OR_FOLLOWER´ or ´NOT_COORDINATOR´, and the client retries. A Kafka broker that has lost
leadership rejects the producer based on stale state.

**Stable offsets.** Java and librdkafka consumers fetch their offsets with ´require_stable´. If ´__consumer_offsets´ is replicated, the
coordinator first [proves that it still leads](../adr/0072-stable-offsets.md) by committing a tombstone with an empty group and topic. If
its log rejects appends, it checks with the controller instead. If both fail, it returns ´COORDINATOR_LOAD_IN_PROGRESS´, and the client
retries.

**Producer state.** Every replica retains a producer's state for ´producer.id.expiration.ms´. If a replica was offline while the
producer's records were deleted, it gets the state from the leader. In Kafka, such a replica treats a retried batch as new when it
becomes the leader. As in Kafka, a replica that rebuilds the state from a compacted log misses an epoch whose markers have expired.

**Concurrent transactions.** If a transaction is being completed, the next request for its transactional ID waits for up to one second.
The broker returns ´CONCURRENT_TRANSACTIONS´ only after that time. Kafka returns the error immediately, and clients retry.

`

// differences lists the allowed differences from Kafka's responses, with explanations.
//
//go:embed testdata/differences.txt
var differences string

const differencesHead = `## Other differences from Kafka's responses

A test sends the same valid and invalid requests to Apache Kafka 4.4.0 and to Moldau, and compares the responses field by field. It
ignores human-readable messages, addresses and random IDs. The responses are identical except in these cases:

`

// docs returns the contents of docs/reference/protocol.md.
func docs() string {
	var b strings.Builder
	fmt.Fprintf(&b, docsHead, advertisedProduceMin, rules()[0].broker.min)
	table := func(title, note string, t *ruleTable) {
		fmt.Fprintf(&b, "## %s\n\n%s| API key | Request | Versions | Required permission |\n|---|---|---|---|\n", title, note)
		for _, key := range t.keys {
			k := t.served[key]
			versions := fmt.Sprintf("%d to %d", k.min, k.max)
			if k.min == k.max {
				versions = fmt.Sprint(k.min)
			}
			fmt.Fprintf(&b, "| %d | %s | %s | %s |\n", key, kmsg.NameForKey(key), versions, inWords(t.byKey[key].permissions()))
		}
		b.WriteString("\n")
	}
	table("Requests on broker listeners", permissionsNote, brokerRules())
	table("Requests on controller listeners", "On a controller listener, Fetch reads only the metadata log and always requires ClusterAction on Cluster.\n\n", controllerRules())

	b.WriteString(unsupportedHead)
	served := make(map[int16]bool)
	for _, k := range rules() {
		served[k.key] = true
	}
	for key := range int16(kmsg.MaxKey + 1) {
		if !served[key] && kmsg.RequestForKey(key) != nil && !removed[key] {
			fmt.Fprintf(&b, "- %s (%d)\n", kmsg.NameForKey(key), key)
		}
	}
	b.WriteString("\n" + producerNotes + differencesHead)
	for line := range strings.Lines(differences) {
		if line[0] != '\t' { // indented lines are patterns for the comparison test
			b.WriteString(line)
		}
	}
	return strings.ReplaceAll(b.String(), "´", "`")
}

// inWords formats the permissions that a request can require.
func inWords(needs []permission.Permission) string {
	if len(needs) == 0 {
		return "none"
	}
	var words []string
	for _, n := range needs {
		words = append(words, n.Operation.String()+" on "+n.Resource.String())
	}
	return strings.Join(words, ", ")
}

// removed lists the keys that Kafka 4 has removed.
var removed = map[int16]bool{4: true, 5: true, 6: true, 7: true}

func TestDocsAreCurrent(t *testing.T) {
	const path = "../../../docs/reference/protocol.md"
	if *writeDocs {
		if err := os.WriteFile(path, []byte(docs()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != docs() {
		t.Error("docs/reference/protocol.md is out of date: run go generate ./broker/request/api")
	}
}
