package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/stateapi"
	"github.com/moldau/moldau/internal/testkit/node"
)

// level3Queries need the rules of level 3. Each hour, visitors emits one count behind a repartition, and unknown
// compares with NULL as the standard does.
const level3Queries = `SET 'auto.offset.reset' = 'earliest';
CREATE STREAM visits (id STRING KEY, page STRING, ms BIGINT, n INT)
  WITH (KAFKA_TOPIC = 'visits', VALUE_FORMAT = 'JSON', PARTITIONS = 1, TIMESTAMP = 'ms');
SET 'moldau.sql.repartition.sources' = 'true';
CREATE TABLE visitors WITH (KAFKA_TOPIC = 'visitors', VALUE_FORMAT = 'DELIMITED') AS
  SELECT page, COUNT(*) AS visits, MIN(n) AS first_n FROM visits WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 0 SECONDS) GROUP BY page EMIT FINAL;
SET 'moldau.sql.rules' = 'standard';
CREATE STREAM unknown WITH (KAFKA_TOPIC = 'unknown', VALUE_FORMAT = 'DELIMITED') AS
  SELECT id, (n > NULLIF(n, n)) IS NULL AS is_unknown FROM visits;`

const (
	stockSchema = `{"type":"record","name":"Stock","fields":[{"name":"id","type":"long"},{"name":"item","type":"string"}]}`
	// Connectors store the paths of these files, so they are relative to the sample.
	stockFile     = "stock.txt"
	stockDatabase = "stock.db"
	// fingerprintBytes is the beginning by which the file sink recognizes its file.
	fingerprintBytes = 256
)

// writeVersion04 stores what version 0.4.0 has added, and some records of level 2 that the earlier samples lack:
//
//   - Metadata: the level, an ACL for a user group, the topic properties of schema validation and of a replica target,
//     the names of state topics, the backup policy, a setting that the operator owns, a tenant and a group configuration.
//   - Coordinators: a share group and a group of the consumer protocol.
//   - SQL: commands with watermarks, repartitioned sources and the standard rules, and an open window.
//   - Connect: the receipts of two sinks, and the horizon of a source.
func (s *system) writeVersion04() {
	s.run("", "acl add --allow Group:auditors --operation describe --topic orders")
	s.run("", "tenant create shop --prefix shop. --member alice --max-partitions 77")
	s.run("", "config alter broker -c moldau.operator.owns.log.retention.bytes=true")
	s.run("", "config alter group workers -c share.auto.offset.reset=earliest")
	s.run(stockSchema, "schema register stock-value - --type avro")
	s.run("", "topic create stock -c confluent.value.schema.validation=true -c moldau.schema.validate.payload=true")
	s.run("", "topic create jobs db.stock -c moldau.replication.factor.target=3")
	s.query(level3Queries)

	database := `"connection.url":"jdbc:sqlite:` + stockDatabase + `"`
	s.createConnector("to-file", `"connector.class":"file-sink","topics":"jobs","file":"`+stockFile+`",
		"value.converter":"org.apache.kafka.connect.storage.StringConverter"`)
	s.createConnector("to-db", `"connector.class":"sql-sink","topics":"stock","auto.create":"true","insert.mode":"upsert",
		"pk.mode":"record_value","pk.fields":"id",`+database)
	s.createConnector("from-db", `"connector.class":"sql-source","table.whitelist":"stock","topic.prefix":"db.","mode":"incrementing",
		"incrementing.column.name":"id","poll.interval.ms":"100","table.poll.interval.ms":"1000",
		"value.converter":"org.apache.kafka.connect.json.JsonConverter","value.converter.schemas.enable":"false",`+database)
	s.continueVersion04(0)
	s.expect("backup now", "stored a whole backup")
}

func (s *system) createConnector(name, properties string) {
	must(s.t, os.WriteFile(name+".json", fmt.Appendf(nil, `{"name":%q,"config":{%s}}`, name, properties), 0o644))
	s.run("", "connector create "+name+".json")
}

// continueRound adds one record to each log, aggregate and connector of a sample of version 0.4.0, and checks the
// results. Rounds count from 1.
func (s *system) continueRound(round int) {
	s.continueVersion04(round)
	s.continueThirdRelease(round)
	s.expect("cluster status", "level 3")
}

func (s *system) continueVersion04(round int) {
	s.expectSettings()
	s.expectRejected("plain text\n", "stock", "does not start with a schema ID")

	// Each group must continue after the job of the previous round.
	s.run(job(round)+"\n", "produce jobs")
	s.expect("consume jobs -n 1 --share -g workers", job(round))
	s.expect("consume jobs -n 1 --group-protocol consumer -g readers", job(round))

	s.continueLevel3Queries(round)
	s.continueConnectors(round)
}

// job returns a line that is long enough to identify the file of the sink.
func job(round int) string { return fmt.Sprint(strings.Repeat(".", fingerprintBytes), "job-", round) }

// expectSettings checks the metadata of writeVersion04.
func (s *system) expectSettings() {
	s.t.Helper()
	s.expect("acl list", "Group:auditors")
	s.expect("tenant describe shop", "77")
	s.expect("config describe broker", "moldau.operator.owns.log.retention.bytes")
	s.expect("config describe group workers", "share.auto.offset.reset earliest")
	s.expect("config describe topic stock", "moldau.schema.validate.payload true")
	s.expect("config describe topic jobs", "moldau.replication.factor.target 3")
}

func (s *system) expectRejected(input, topic, want string) {
	s.t.Helper()
	_, err := s.try(input, "produce "+topic)
	if err == nil || !strings.Contains(err.Error(), want) {
		s.t.Errorf("produce to %s: got the error %v, want %q", topic, err, want)
	}
}

// continueLevel3Queries adds the second visit to the window that the previous round has opened, and opens the next one.
func (s *system) continueLevel3Queries(round int) {
	// The times are in the future, so that the retention of the queries' topics spares an old sample.
	start := time.Date(2200, 1, 1, round, 0, 0, 0, time.UTC)
	const insert = "INSERT INTO visits VALUES ('%s', '/', %d, %d);"
	if round > 0 {
		s.query(fmt.Sprintf(insert, fmt.Sprint("late", round), start.Add(-time.Minute).UnixMilli(), round))
	}
	id := fmt.Sprint("early", round)
	s.query(fmt.Sprintf(insert, id, start.Add(time.Minute).UnixMilli(), round))

	flags := s.readUntil("unknown", prefix(id+"="))
	if flags[len(flags)-1] != id+"=true" {
		s.t.Errorf("the query has lost the standard rules: %q", flags)
	}
	if round > 0 {
		counts := s.readUntil("visitors", func(record string) bool { return strings.HasSuffix(record, fmt.Sprint(",", round-1)) })
		if len(counts) != round || !strings.HasSuffix(counts[round-1], fmt.Sprint("=2,", round-1)) {
			s.t.Errorf("the windows have the results %q, want %d with two visits", counts, round)
		}
	}
}

// continueConnectors sends a record through the sinks and the source, and waits until their offsets are stored.
func (s *system) continueConnectors(round int) {
	var rows []string
	var jobs strings.Builder
	for i := range round + 1 {
		rows = append(rows, fmt.Sprintf(`={"id":%d,"item":"tea"}`, i+1))
		fmt.Fprintln(&jobs, job(i))
	}
	s.run(rows[round][1:], "produce stock --schema")
	got := s.readUntil("db.stock", prefix(rows[round]))
	if !slices.Equal(got, rows) {
		s.t.Errorf("the source wrote %q, want %q", got, rows)
	}
	s.await("group describe connect-to-db", fmt.Sprintf("stock 0 %d %[1]d 0", round+1))
	s.await("group describe connect-to-file", fmt.Sprintf("jobs 0 %d %[1]d 0", round+1))
	s.await("connector offsets from-db --format json", fmt.Sprint(`"incrementing": `, round+1))
	file, err := os.ReadFile(stockFile)
	must(s.t, err)
	if string(file) != jobs.String() {
		s.t.Errorf("the sink wrote %q, want %q", file, jobs.String())
	}
}

// TestReleasedEntriesApply starts only a node, without the backup's properties. Nothing then declares the entries again.
func TestReleasedEntriesApply(t *testing.T) {
	for _, sample := range []string{fourth, fourthKilled} {
		t.Run(sample, func(t *testing.T) {
			dir := unpack(t, sample)
			properties := slices.DeleteFunc(storage(dir), prefix("moldau.backup."))
			s := startNode(t, node.Binary(t), dir, nil, properties...)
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

// TestReleasedReceiptsRevealRestores changes the connectors' files as a restore could. Only the receipt and the horizon
// that the release has stored can show that.
func TestReleasedReceiptsRevealRestores(t *testing.T) {
	skipShort(t)
	dir := unpack(t, fourth)
	must(t, os.Truncate(filepath.Join(dir, stockFile), fingerprintBytes))
	database := filepath.Join(dir, stockDatabase)
	pages, err := os.ReadFile(database)
	must(t, err)
	must(t, os.WriteFile(database, bytes.ReplaceAll(pages, []byte("tea"), []byte("rye")), 0o644))

	s := start(t, node.Binary(t), dir, storage(dir)...)
	s.await("connector status to-file", "may lack records of jobs-0 before offset 1")
	s.await("connector status from-db", "the rows that were read last are missing or have changed")
}

// TestServicesRollBack alternates between this version and the release. Each must continue from what the other has
// stored. Extend it with each feature that stores something below the newest level.
func TestServicesRollBack(t *testing.T) {
	released := latestRelease(t)
	current := node.Binary(t)
	dir := unpack(t, fourth)
	lines := []string{"=one", "=two"}
	for i, binary := range []string{current, released, current} {
		s := startThird(t, binary, dir)
		s.continueRound(i + 1)
		name := fmt.Sprint("round", i)
		s.run("", "connector resume lines")
		s.appendLine(name)
		lines = append(lines, "="+name)
		got := s.readUntil("lines", prefix("="+name))
		if !slices.Equal(got, lines) {
			t.Errorf("the source wrote %q, want %q", got, lines)
		}
		if i == 0 { // the release must also run a query and use a schema that this version has created
			s.query("SET 'auto.offset.reset' = 'earliest'; CREATE TABLE counts AS SELECT item, COUNT(*) AS n FROM sales GROUP BY item;" +
				"CREATE TABLE copied WITH (KAFKA_TOPIC = 'copied', VALUE_FORMAT = 'DELIMITED') AS SELECT * FROM counts;")
		}
		s.readUntil("copied", prefix(fmt.Sprint("tea=", i+2)))
		s.stop()
	}
	restore(t, released, dir).expect("consume archive -e", "classified-0 classified-1 classified-2 classified-3")
}
