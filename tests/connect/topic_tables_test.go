package connect

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const idField, noteField = `{"name":"id","type":"int"}`, `{"name":"note","type":["null","string"],"default":null}`

// TestTopicTables covers the formats and the failures of docs/reference/topic-tables.md.
func TestTopicTables(t *testing.T) {
	t.Parallel()
	site := newTableSite(t, node.Options{Flags: node.SetFlags("log.cleaner.backoff.ms=100")})
	for name, test := range map[string]func(*tableSite){
		"schemas": (*tableSite).followSchemas, "binary": (*tableSite).keepBytes, "upserts": (*tableSite).upsert,
		"retention": (*tableSite).loseToRetention, "recreation": (*tableSite).recreate,
		"offsets": (*tableSite).ignoreOffsets, "connectors": (*tableSite).protectConnector,
		"formats": (*tableSite).readOtherFormats, "tombstones": (*tableSite).missTombstone,
		"compaction": (*tableSite).loseToCompaction, "names": (*tableSite).renameColumns,
		"recursion": (*tableSite).keepRecursiveValues,
		"keys":      (*tableSite).compareKeysByBytes, "partitioning": (*tableSite).rejectPartitioning,
		"conflicts": (*tableSite).reloadConflicts, "beginning": (*tableSite).loseBeforeFirstCommit,
		"types": func(s *tableSite) {
			s.changeTypes()
			s.reloadTypes()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(site.in(t))
		})
	}
}

func (s *tableSite) followSchemas() {
	s.run("moldau topic create shop.orders")
	s.register("shop.orders-value", idField)
	s.produce("shop.orders", "k=no schema", "k=\x00\x00\x00\x7f\x01an unknown schema")
	s.run(`echo '{"id":1}' | moldau produce shop.orders --schema
		moldau topic alter shop.orders -c moldau.table.enable=true -c moldau.table.commit.ms=100`)
	s.awaitRows("shop.orders", 1, `errors.shop_orders +shop.orders +- +2 `, "shop_orders lacks invalid records")
	s.register("shop.orders-value", idField+","+noteField)
	s.run(`echo '{"id":2,"note":"n"}' | moldau produce shop.orders --schema`)
	s.produce("shop.orders", "tombstone")
	s.awaitRows("shop.orders", 3)
	s.expectColumns("shop_orders", "id _key _kafka note")

	s.deleteBefore("shop.orders", 1)
	s.run("moldau table drop topics.shop_orders")
	s.awaitRows("shop.orders", 3, `errors.shop_orders +shop.orders +- +1 `)
}

func (s *tableSite) readOtherFormats() {
	for topic, schema := range map[string]string{
		"proto": `syntax = "proto3"; message R { int64 id = 1; string note = 2; }`,
		"json":  `{"type":"object","properties":{"id":{"type":"integer"},"note":{"type":"string"}}}`,
	} {
		s.create(topic, "")
		s.run(fmt.Sprintf(`echo '%s' >s.%s; moldau schema register %[2]s-value s.%[2]s
			echo '{"id":1,"note":"n"}' | moldau produce %[2]s --schema`, schema, topic))
		s.awaitRows(topic, 1)
		s.expectColumns(topic, "id note _key _kafka")
	}
}

// missTombstone pauses an upsert table until compaction has removed a tombstone.
func (s *tableSite) missTombstone() {
	s.create("stock", "-c cleanup.policy=compact -c delete.retention.ms=1 -c segment.ms=100 "+
		"-c min.cleanable.dirty.ratio=0")
	s.produce("stock", "deleted=1")
	s.awaitRows("stock", 1)
	s.pause("stock")
	s.produce("stock", "deleted")
	wait.For(s.t, waitTimeout, func() error {
		s.produce("stock", "other=1")
		keys := s.run("moldau consume stock -e --format json")
		return wait.Expect(strings.Contains(keys, "other") && !strings.Contains(keys, "deleted"), "%s", keys)
	})
	s.run("moldau connector resume moldau-table-stock")
	s.await("moldau table list", "topics.stock may retain deleted rows: .*moldau table drop topics.stock")
	s.run("moldau topic alter stock -c delete.retention.ms=86400000; moldau table drop stock")
	s.awaitRows("stock", 1)
}

func (s *tableSite) keepBytes() {
	longest := strings.Repeat("n", 249)
	s.create(longest, "")
	s.produce(longest, "a=1")
	s.awaitRows(longest, 1)
	s.create("plain", "")
	s.transact("plain", kgo.TryAbort, "x=x")
	s.produce("plain", `a={"id":1}`, "b=\x00\x00\x00\x00\x00\x00\x00\x07", "c")
	s.awaitRows("plain", 3)
	s.expectColumns("plain", "key value _kafka")

	s.run("moldau topic alter plain -c 'moldau.table.partition.by=bucket(key, 4)'")
	s.await("moldau table list", "partition.by does not apply to the existing table topics.plain")
	s.run("moldau topic alter plain -c moldau.table.mode=upsert")
	s.await("moldau table list", "differs from the mode of the table topics.plain")
}

func envelope(id int) string {
	return fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":{"id":%d}}`, id)
}

func (s *tableSite) upsert() {
	s.create("users", "-c cleanup.policy=compact,delete")
	s.produce("users", "gone", "a="+envelope(1), "b="+envelope(1), "c="+envelope(3))
	s.awaitRows("users", 3)
	s.produce("users", "a="+envelope(4), "b")
	s.awaitRows("users", 2)
	s.expectColumns("users", "id _key _kafka")

	s.produce("users", "a=no schema", "d="+envelope(5))
	s.await("moldau table list", `topics.users: record 6 of users-0: .*An upsert table cannot skip a record`)
	s.deleteBefore("users", 7)
	s.await("moldau table list", `topics.users +users +\S+ +2 `, "of users-0 were deleted .* outdated rows")
	s.run("moldau table drop users")
	s.awaitRows("users", 1, "topics.users: 7 offsets are missing")
}

func (s *tableSite) loseToRetention() {
	s.run("moldau topic create brief -c retention.bytes=1000000000")
	s.produce("brief", "0=v", "1=v")
	s.deleteBefore("brief", 1) // before the table, so not a loss
	s.run("moldau topic alter brief -c moldau.table.enable=true -c moldau.table.commit.ms=100")
	s.awaitRows("brief", 1)
	s.pause("brief")
	s.produce("brief", "2=v", "3=v", "4=v", "5=v")
	s.await("moldau doctor", "table-near-retention: .*moldau-table-brief")
	s.deleteBefore("brief", 4)
	s.run("moldau connector resume moldau-table-brief")
	s.awaitRows("brief", 3, "topics.brief: 2 offsets are missing")
	if _, properties := s.metadata("topics", "brief"); properties["moldau.missing-offsets.0"] != "2-3" {
		s.t.Errorf("the table has the properties %v", properties)
	}
	s.await("moldau doctor", "task-problem: .*moldau-table-brief", "topics.brief lacks records that were deleted")
}

// loseBeforeFirstCommit deletes a record while the table of an empty topic is paused.
func (s *tableSite) loseBeforeFirstCommit() {
	s.create("early", "")
	s.await("moldau group describe connect-moldau-table-early", `early +0 +0 `)
	s.pause("early")
	s.produce("early", "0=v", "1=v")
	s.deleteBefore("early", 1)
	s.run("moldau connector resume moldau-table-early")
	s.awaitRows("early", 1, "topics.early: 1 offsets are missing")
}

func (s *tableSite) recreate() {
	s.create("again", "")
	s.produce("again", "a=1", "b=2")
	s.awaitRows("again", 2)
	s.run("moldau topic delete again")
	s.await("moldau table list", `topics.again +again +- +2 `)
	s.create("again", "")
	s.run("printf '1\\n2\\n3\\n' | moldau produce again")
	s.await("moldau table list", `topics.again +again +\S+ +2 `, "topic again was recreated")
	s.run("moldau table drop again")
	s.awaitRows("again", 3)
}

// ignoreOffsets moves the consumer group past records that the table lacks.
func (s *tableSite) ignoreOffsets() {
	s.create("moved", "")
	s.produce("moved", "a=1")
	s.awaitRows("moved", 1)
	s.run("moldau topic alter moved -c moldau.table.enable=false")
	s.await("moldau table list", `topics.moved +moved +- +1 `)
	s.produce("moved", "b=2", "c=3")
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "moved", At: 3, LeaderEpoch: -1})
	wait.For(s.t, waitTimeout, func() error {
		return kadm.NewClient(s.client).CommitAllOffsets(s.t.Context(), "connect-moldau-table-moved", offsets)
	})
	s.run("moldau topic alter moved -c moldau.table.enable=true")
	s.awaitRows("moved", 3)
}

func (s *tableSite) protectConnector() {
	s.run("moldau topic alter connect-configs -c moldau.table.enable=true")
	s.await("moldau table list", "topics.connect-configs: the topic holds the state of Connect")
	s.run(`cat >t.yaml <<END
apiVersion: kafka.moldau.io/v1
kind: KafkaTopic
metadata: {name: declared}
spec: {config: {moldau.table.enable: "true"}}
END
		moldau apply -f t.yaml`)
	s.await("moldau table list", `topics.declared +declared +RUNNING +0 `)
	if out := s.run("moldau get connectors"); strings.Contains(out, "moldau-table-") {
		s.t.Errorf("the resources include a managed connector:\n%s", out)
	}
	const create = "printf 'name=%s\\nconnector.class=%s\\ntopics=declared' >c.properties\n" +
		"moldau connector create c.properties"
	for script, want := range map[string]string{
		"moldau connector delete moldau-table-declared":          "write the tables of topics",
		"moldau connector offsets moldau-table-declared --reset": "write the tables of topics",
		fmt.Sprintf(create, "moldau-table-x", "iceberg-sink"):    "write the tables of topics",
		fmt.Sprintf(create, "mine", "topic-table"):               "Failed to find any class",
	} {
		if out, err := s.try(script); err == nil || !strings.Contains(out, want) {
			s.t.Errorf("%s: got %v and %s", script, err, out)
		}
	}
}

// TestTableAheadOfItsTopic restores an older copy of a node's data, in which the topic then grows again.
func TestTableAheadOfItsTopic(t *testing.T) {
	t.Parallel()
	data, older := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "older")
	warehouse := "moldau.tables.warehouse=" + filepath.Join(t.TempDir(), "tables")
	var n *node.Node
	start := func(data string) *tableSite {
		n = node.Start(t, node.Options{Data: data, Flags: flags})
		return newTableSiteAt(t, n.Kafka, warehouse)
	}
	stop := func(s *tableSite) {
		s.must(s.worker.Process.Kill())
		s.must(n.Stop())
	}
	s := start(data)
	for _, topic := range []string{"ahead", "intact", "marked"} {
		s.create(topic, map[string]string{"marked": "-c cleanup.policy=compact"}[topic])
		s.produce(topic, "a=1")
		s.awaitRows(topic, 1)
	}
	stop(s)
	s.must(exec.Command("cp", "-a", data, older).Run())
	s = start(data)
	for rows := 2; rows <= 3; rows++ {
		s.produce("ahead", "lost=2")
		s.awaitRows("ahead", rows)
	}
	s.produce("marked", "lost=2")
	s.awaitRows("marked", 2)
	stop(s)

	s = start(older)
	s.await("moldau table list", "topics.ahead: .*moldau table recover")
	s.transact("marked", kgo.TryAbort, "b=2") // takes the offset of the table's last row
	s.run("moldau table recover")
	s.await("moldau table list", "topics.marked: .*the table is ahead of its topic")
	s.await("moldau table list", "the table is ahead of its topic")
	s.pause("ahead")
	s.produce("ahead", "b=2", "c=3", "d=4")
	s.run("moldau connector resume moldau-table-ahead")
	s.produce("intact", "b=2")
	s.awaitRows("intact", 2, `topics.ahead +ahead +FAILED +3 `, "the table is ahead of its topic")
	s.run("moldau table drop ahead")
	s.awaitRows("ahead", 4)
}

func TestTableOfEncryptedTopic(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "master.key")
	output(t, node.Binary(t), "keys", "generate", key)
	s := newTableSite(t, node.Options{Flags: node.SetFlags("moldau.encryption.key=file://" + key)})
	s.create("cards", "")
	s.produce("cards", "a=4111")
	s.await("moldau table list", `topics.cards +cards +\S+ +0 `, "encrypted at rest.*moldau.table.plaintext=true")
	s.run("moldau topic alter cards -c moldau.table.plaintext=true")
	s.awaitRows("cards", 1)
}

func TestDoctorFindsTableWithoutWarehouse(t *testing.T) {
	t.Parallel()
	s := newTableSite(t, node.Options{}, "moldau.tables.warehouse=")
	s.create("orders", "")
	s.await("moldau doctor", "table-unwritten: No worker writes the table of topic orders")
}
