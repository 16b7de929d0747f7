package sql_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/sql"
)

func TestServersShareQueries(t *testing.T) {
	c := newCluster(t)
	a, b := c.start("ksql.streams.num.standby.replicas=1"), c.start("ksql.streams.num.standby.replicas=1")
	a.run(clicks)
	b.run(totals)
	var want []string
	for i := range 8 {
		c.write("clicks", fmt.Sprint("p", i), fmt.Sprintf(`{"n":%d}`, i))
		want = append(want, fmt.Sprintf(`["p%d",%d]`, i, i))
	}
	for _, s := range []server{a, b} {
		s.awaitResponse("EXPLAIN CTAS_TOTALS_1;", `"role":"standby"`)
		s.awaitResponse("EXPLAIN CTAS_TOTALS_1;", `"role":"active"`)
	}
	for _, s := range []server{a, b} { // each server has half of the rows
		s.awaitRows("SELECT * FROM totals;", strings.Join(want, " "))
		for i := range want {
			s.awaitRows(fmt.Sprintf("SELECT * FROM totals WHERE page = 'p%d';", i), want[i])
		}
	}
	_, metrics := b.get("/metrics")
	contains(t, metrics, `route="POST /moldau/pull",status="200"`)
	must(t, b.Stop())
	a.awaitRows("SET 'ksql.query.pull.enable.standby.reads'='true'; SELECT * FROM totals;", strings.Join(want, " "))
}

// Of concurrent statements that conflict, exactly one succeeds. All others succeed on every server.
func TestConcurrentChanges(t *testing.T) {
	c := newCluster(t)
	servers := []server{c.start(), c.start(), c.start()}
	var winners atomic.Int32
	var all sync.WaitGroup
	for i, s := range servers {
		all.Go(func() {
			for round := range 10 {
				if status, _ := s.post("/ksql", typeV1, object{"ksql": fmt.Sprintf("CREATE TYPE shared%d AS STRUCT<f%d INT>;", round, i)}); status == http.StatusOK {
					winners.Add(1)
				}
				s.run(fmt.Sprintf("CREATE TYPE own%d_%d AS INT;", i, round))
			}
		})
	}
	all.Wait()
	c.write("_moldau-sql-default__commands", "late", `{"version":1,"number":0,"statement":"DROP TYPE shared0;"}`) // from a server that was paused
	_, first := servers[0].post("/ksql", typeV1, object{"ksql": "SHOW TYPES;", "commandSequenceNumber": 39})
	for _, s := range servers {
		if _, text := s.post("/ksql", typeV1, object{"ksql": "SHOW TYPES;", "commandSequenceNumber": 39}); text != first || strings.Count(text, `"SHARED`)+strings.Count(text, `"OWN`) != 40 || winners.Load() != 10 {
			t.Errorf("%d statements won; the types are %s and %s", winners.Load(), text, first)
		}
	}

	c.write("_moldau-sql-default__commands", "new", `{"version":4,"number":40,"requiredVersion":"7.1.0"}`)
	servers[0].rejects("CREATE TYPE another AS INT;", "newer release: start moldau 7.1.0 or later")
	status, text := servers[0].get("/info")
	if contains(t, text, "DEGRADED"); status != http.StatusOK {
		t.Error(status)
	}
}

func TestImport(t *testing.T) {
	c := newCluster(t)
	adm := kadm.NewClient(c.Client)
	const topic = "_confluent-ksql-default__command_topic"
	_, err := adm.CreateTopics(t.Context(), 1, 1, nil, topic, "clicks", "SUMS")
	must(t, err)
	query := func(id, step string) object {
		return object{"queryPlan": object{"queryId": id, "physicalPlan": object{"@type": "streamSinkV1", "source": object{"@type": step}}}}
	}
	sums := query("CTAS_SUMS_9", "streamAggregateV1")
	sums["ddlCommand"] = object{"schema": "`PAGE` STRING KEY, `TOTAL` INTEGER", "topicName": "SUMS", "formats": object{"valueFormat": object{"format": "JSON"}}}
	// ksqlDB adds the properties of the topic to the statements that it stores.
	const declare = "CREATE STREAM clicks (page STRING KEY, n INT) WITH (CLEANUP_POLICY='delete', KAFKA_TOPIC='clicks', VALUE_FORMAT='JSON');"
	totals := strings.Replace(totals, " AS ", " WITH (CLEANUP_POLICY='compact', KAFKA_TOPIC='TOTALS', PARTITIONS=1, REPLICAS=1, RETENTION_MS=604800000) AS ", 1)
	for _, command := range []object{
		{"statement": declare}, {"statement": "DROP STREAM clicks DELETE TOPIC;"}, {"statement": declare},
		{"statement": "CREATE STREAM big AS SELECT * FROM clicks WHERE n > 100 EMIT CHANGES;", "plan": query("CSAS_BIG_3", "streamSourceV1")},
		{"statement": totals, "plan": query("CTAS_TOTALS_5", "streamAggregateV1"), "streamsProperties": object{"auto.offset.reset": "latest", "max.poll.records": 1}},
		{"statement": "CREATE OR REPLACE STREAM big AS SELECT * FROM clicks WHERE n > 0 EMIT CHANGES;", "plan": query("CSAS_BIG_3", "streamSourceV1")},
		{"statement": "CREATE TABLE sums AS SELECT page, SUM(n) AS total FROM clicks GROUP BY page;", "plan": sums}, {"statement": "TERMINATE CTAS_SUMS_9;"},
	} {
		value, _ := json.Marshal(command)
		c.write(topic, "key", string(value))
	}
	c.write("clicks", "a", `{"n":1}`)
	c.write("clicks", "a", `{"n":2}`)
	offsets := kadm.Offsets{}
	offsets.AddOffset("clicks", 0, 1, -1)
	must(t, adm.CommitAllOffsets(t.Context(), "_confluent-ksql-default_query_CSAS_BIG_3", offsets))

	script, err := sql.Import(t.Context(), func(_ context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
		return kgo.NewClient(append(opts, kgo.SeedBrokers(c.brokers...))...)
	}, "default_")
	must(t, err)
	summary, _, _ := strings.Cut(script, "\n\n")
	contains(t, summary, "CTAS_TOTALS_5: SUM of no values is 0")
	lacks(t, summary, "CSAS_BIG_3")
	lacks(t, summary, "CTAS_SUMS_9")
	c.write("clicks", "a", "not JSON")
	c.write("clicks", "b", "{}")
	s := c.start()
	s.run(script+"DESCRIBE sums;", `"writeQueries":[]`)
	s.awaitRows("SELECT * FROM big;", `["a",2]`)
	s.awaitRows("SELECT * FROM totals;", `["a",3] ["b",0]`)
	if ends, err := adm.ListEndOffsets(t.Context(), topic); err != nil || ends[topic][0].Offset != 8 {
		t.Errorf("ksqlDB's command topic changed: %v, %v", ends, err)
	}
}
