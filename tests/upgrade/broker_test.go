package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/stateapi"
)

const (
	orderV1 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`
	orderV2 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},` +
		`{"name":"item","type":"string","default":""}]}`
	stockSchema = `{"type":"record","name":"Stock","fields":[{"name":"id","type":"long"},` +
		`{"name":"item","type":"string"}]}`
)

// writeLogs stores a compacted topic, a group's offset, transactions, a user, an ACL and a quota.
func (s *system) writeLogs() {
	s.run("", "topic create prices -c cleanup.policy=compact -c max.message.bytes=500000")
	s.run("tea:3\nrice:2\ntea:4\n", "produce prices -k : -z zstd")
	s.run("", "consume prices -g billing -n 2")
	producer := s.client(kgo.TransactionalID("cashier"), kgo.DefaultProduceTopic("payments"))
	for _, value := range []string{"first", "aborted", "second"} {
		must(s.t, producer.BeginTransaction())
		must(s.t, producer.ProduceSync(s.ctx, kgo.StringRecord(value)).FirstErr())
		must(s.t, producer.EndTransaction(s.ctx, value != "aborted"))
	}
	s.run("secret-word\n", "user set alice")
	s.run("", "acl add --allow alice --operation read --topic orders")
	s.run("", "quota set --user alice --produce 1000000")
}

func (s *system) checkLogs() {
	s.expect("consume prices -e -f %k=%v,", "tea=3,rice=2,tea=4,")
	s.expect("consume prices -e -g billing -f %o:%k=%v,", "2:tea=4,")
	s.expect("group describe billing", "prices 0 3 3 0")
	s.expect("config describe topic prices", "max.message.bytes 500000")
	s.expect("consume payments -e --read-committed=false", "first aborted second")
	s.expect("consume payments -e --read-committed", "first second")
	s.expect("user list", "alice")
	s.expect("acl list", "User:alice")
	s.expect("quota list", "1000000")
}

func (s *system) writeSchemas() {
	s.run("", "schema compat orders-value FULL")
	s.run(orderV1, "schema register orders-value - --type avro")
	s.run(orderV2, "schema register orders-value - --type avro")
	s.run(`{"id":7,"item":"tea"}`, "produce orders --schema")
}

func (s *system) checkSchemas() {
	s.expect("schema compat orders-value", "FULL")
	s.expect("schema get orders-value:1", `"id"`)
	s.expect("consume orders -e --schema", `{"id":7,"item":"tea"}`)
}

// writeSettings stores an ACL for a user group, a tenant, a setting that the operator owns, a group configuration, and
// the topic properties of schema validation and of a replica target.
func (s *system) writeSettings() {
	s.run("", "acl add --allow Group:auditors --operation describe --topic orders")
	s.run("", "tenant create shop --prefix shop. --member alice --max-partitions 77")
	s.run("", "config alter broker -c moldau.operator.owns.log.retention.bytes=true")
	s.run("", "config alter group workers -c share.auto.offset.reset=earliest")
	s.run(stockSchema, "schema register stock-value - --type avro")
	s.run("", "topic create stock -c confluent.value.schema.validation=true -c moldau.schema.validate.payload=true")
	s.run("", "topic create jobs db.stock -c moldau.replication.factor.target=3")
}

func (s *system) expectSettings() {
	s.t.Helper()
	s.expect("acl list", "Group:auditors")
	s.expect("tenant describe shop", "77")
	s.expect("config describe broker", "moldau.operator.owns.log.retention.bytes")
	s.expect("config describe group workers", "share.auto.offset.reset earliest")
	s.expect("config describe topic stock", "moldau.schema.validate.payload true")
	s.expect("config describe topic jobs", "moldau.replication.factor.target 3")
	s.expectRejected("plain text\n", "stock", "does not start with a schema ID")
}

func (s *system) expectRejected(input, topic, want string) {
	s.t.Helper()
	_, err := s.try(input, "produce "+topic)
	if err == nil || !strings.Contains(err.Error(), want) {
		s.t.Errorf("produce to %s: got the error %v, want %q", topic, err, want)
	}
}

const schemaContext = "confluent.schema.validation.context.name"

func (s *system) writeSchemaContext() {
	s.run(stockSchema, "schema register returns-value - --type avro")
	s.run("", "topic create returns -c confluent.value.schema.validation=true -c "+schemaContext+"=default")
	s.run(`{"id":1,"item":"tea"}`, "produce returns --schema")
}

func (s *system) checkSchemaContext() {
	s.expect("config describe topic returns", schemaContext+" default")
	s.expectRejected("plain text\n", "returns", "does not start with a schema ID")
	s.run(`{"id":2,"item":"rice"}`, "produce returns --schema")
	s.expectExactly("consume returns -e --schema", `{"id":1,"item":"tea"} {"id":2,"item":"rice"}`)
}

func (s *system) writeGroups() { s.advanceGroups(0) }

// advanceGroups checks that a share group and a group of the consumer protocol continue after the previous round's job.
func (s *system) advanceGroups(round int) {
	s.run(job(round)+"\n", "produce jobs")
	s.expect("consume jobs -n 1 --share -g workers", job(round))
	s.expect("consume jobs -n 1 --group-protocol consumer -g readers", job(round))
}

// job returns a line that is long enough to identify the file of the sink.
func job(round int) string { return fmt.Sprint(strings.Repeat(".", fingerprintBytes), "job-", round) }

// TestReleasedEntriesApply starts only a node, without the backup's properties. Nothing then declares the entries again.
func TestReleasedEntriesApply(t *testing.T) {
	for _, stored := range samples {
		if stored.kind != &servicesKind || stored.release.level < v04.level {
			continue
		}
		t.Run(stored.name(), func(t *testing.T) {
			dir := stored.unpack(t)
			properties := slices.DeleteFunc(storage(dir), prefix("moldau.backup."))
			s := startNode(t, currentBinary(t), dir, nil, properties...)
			s.await("backup now", "stored a whole backup")

			s.run("", "topic delete _schemas")
			topic := kmsg.NewCreateTopicsRequestTopic()
			topic.Topic = "_schemas"
			topic.NumPartitions = 1
			topic.ReplicationFactor = 1
			stateapi.Declare(&topic)
			request := kmsg.NewPtrCreateTopicsRequest()
			request.Topics = append(request.Topics, topic)
			response, err := request.RequestWith(s.ctx, s.client())
			must(t, err)
			if response.Topics[0].ErrorCode != kerr.UnknownTopicOrPartition.Code {
				t.Errorf("a service could replace its deleted topic: error code %d", response.Topics[0].ErrorCode)
			}
		})
	}
}
