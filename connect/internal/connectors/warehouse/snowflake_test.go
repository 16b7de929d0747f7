package warehouse_test

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/peer"
)

const snowflakeSchema = `CREATE TABLE IF NOT EXISTS "DB"."PUBLIC".`

func TestSnowflake(t *testing.T) {
	s, _ := snowflakeService(t)
	suite(t, s)
	check(t, s.bench(t, "").TryPut(allTypes("a.b", 1)))
	s.expect(t, "a.b", allColumns+" bytes inner tags", allTypesRow+`|AP8=|{"a":1}|["x","y"]`)
}

// onlyFor limits a fault to the requests whose path has a suffix.
func onlyFor(suffix string, fault sdktest.HTTPFault) sdktest.HTTPFault {
	return sdktest.HTTPFault{Name: fault.Name, Serve: func(w http.ResponseWriter, r *http.Request, healthy http.Handler) {
		if strings.HasSuffix(r.URL.Path, suffix) {
			fault.Serve(w, r, healthy)
		} else {
			healthy.ServeHTTP(w, r)
		}
	}}
}

func TestSnowflakeHostile(t *testing.T) {
	for _, suffix := range []string{"", "rows", "status"} {
		t.Run(cmp.Or(suffix, "all"), func(t *testing.T) {
			hostile(t, func(t *testing.T, fault sdktest.HTTPFault) (service, *sdktest.HostileServer, string) {
				s, fake := snowflakeService(t)
				only := suffix
				if fault.Name == "empty object" && suffix == "status" { // see TestSnowflakeNeverCommits
					only = "_0"
				}
				server := sdktest.Hostile(t, fake, onlyFor(only, fault))
				return s, server, "snowflake.max.retries=0 snowflake.url.name=" + server.URL
			}, "snowflake.request.timeout.ms")
		})
	}
}

// Rows that Snowflake accepts but never commits are not confirmed.
func TestSnowflakeNeverCommits(t *testing.T) {
	s, fake := snowflakeService(t)
	server := sdktest.Hostile(t, fake, onlyFor("status", sdktest.Respond("", 200, "{}")))
	server.Inject()
	wantError(t, s.bench(t, "snowflake.commit.timeout.ms=1 snowflake.url.name="+server.URL).TryPut(numbered("t", 1)), "did not commit")
}

// With Snowflake's latency and rate limit, a task sends without waiting, and confirms only the
// committed rows.
func TestSnowflakeLatency(t *testing.T) {
	s, fake := snowflakeService(t)
	var clock fakes.Clock
	fake.SetClock(clock.Now)
	task, records := s.openWith(t, "", clock.Now, clock.Sleep).(draining).SinkTask, numbered("t", 300)
	for i := range records {
		records[i].LogAppendTime, records[i].Value.Value.(object)["text"] = true, strings.Repeat("x", 30_000) // a request is compressed
	}
	var safe map[sdk.TopicPartition]int64
	for batch := range slices.Chunk(records, 10) {
		check(t, task.Put(t.Context(), batch))
		var err error
		safe, err = task.Flush(t.Context())
		if check(t, err); safe == nil || safe[records[0].From] != int64(len(fake.Rows("t"))) {
			t.Fatalf("confirmed %v of %d rows", safe, len(fake.Rows("t")))
		}
		clock.Advance(time.Second)
	}
	if safe[records[0].From] < 200 || clock.Slept() != 30*time.Second {
		t.Errorf("confirmed %v after %s", safe, clock.Slept())
	}
	check(t, task.(sdk.Drainer).Drain(t.Context()))
	s.expect(t, "t", "id", numbers(300)...)
	if metadata := fake.Rows("t")[0]["RECORD_METADATA"]; !strings.Contains(metadata, `"LogAppendTime":1700000000000`) {
		t.Error(metadata)
	}
}

// Tables whose names differ only in case have different pipes.
func TestSnowflakeQuotesPipes(t *testing.T) {
	s, _ := snowflakeService(t)
	check(t, s.bench(t, "").TryPut(numbered("ORDERS", 1)))
	check(t, s.bench(t, "").TryPut(numbered("orders", 2)))
	s.expect(t, "ORDERS", "id", "0")
	s.expect(t, "orders", "id", "0", "1")
}

// One task survives expired tokens, an invalidated channel and the rate limit, with 25 MB of rows.
func TestSnowflakeLongRunningTask(t *testing.T) {
	peer.Heavy(t)
	s, fake := snowflakeService(t)
	task, records := s.open(t, ""), numbered("t", 14)
	for _, r := range records[2:] {
		r.Value.Value.(object)["text"] = strings.Repeat("x", 2<<20)
	}
	check(t, task.Put(t.Context(), records[:1]))
	fake.Invalidate()
	check(t, deliver(t.Context(), task, records[1:2]))
	fake.ExpireTokens()
	check(t, deliver(t.Context(), task, records[2:]))
	s.expect(t, "t", "id", numbers(14)...)
}

// A row that Snowflake skips fails the task, and then reaches the dead letter queue. If the sink
// cannot look up the stored rows, it also rejects the other records that are in doubt.
func TestSnowflakeSkipsRow(t *testing.T) {
	for _, test := range []struct {
		properties string
		suspended  bool
		rejected   int
	}{{"", false, 1}, {"", true, 3}, {"snowflake.metadata.all=false", false, 3}, {"snowflake.metadata.createtime=false", false, 3}} {
		s, fake := snowflakeService(t)
		fake.Skip(func(row fakes.Row) bool { return row["id"] == "4" })
		if test.suspended {
			fake.SuspendWarehouse()
		}
		b, records := s.bench(t, test.properties), numbered("t", 9)
		check(t, b.TryPut(records[:3]))
		wantError(t, b.TryPut(records[3:6]), "skipped 1 rows")
		b.Strict = true
		wantError(t, b.TryPut(records[3:]), "violates a rule")
		b.Strict = false
		if check(t, b.TryPut(records[3:])); len(b.Rejected) != test.rejected {
			t.Errorf("%+v: rejected %v", test, b.Rejected)
		}
		wantError(t, fmt.Errorf("%v", b.Rejected), "record 4: ")
		s.expect(t, "t", "id", "0", "1", "2", "3", "5", "6", "7", "8")
	}
}

// The sink continues in the table and the channel of Snowflake's connector.
func TestSnowflakeTakeover(t *testing.T) {
	s, fake := snowflakeService(t)
	const table = "MY_TOPIC_1894580786" // "my-topic".hashCode() in Java
	fake.Exec(t, snowflakeSchema+`"`+table+`" ("RECORD_METADATA" VARIANT, "RECORD_CONTENT" VARIANT)`)
	fake.SetOffsetToken(table, "TEST_my-topic_0", "0")
	s.connector.Adapt("com.snowflake.kafka.connector.SnowflakeSinkConnector", s.config)
	records := schemaless("my-topic", "written", object{"a": int64(1)}, nil)
	records[1].Key.Value, records[1].Headers = "k", []sdk.Header{{Name: "h", Data: sdk.Data{Value: int32(7)}}}
	check(t, s.bench(t, "snowflake.streaming.metadata.connectorPushTime=false").TryPut(records))
	s.expect(t, table, "RECORD_CONTENT RECORD_METADATA",
		`{"a":1}|{"CreateTime":1700000000001,"headers":{"h":"7"},"key":"k","offset":1,"partition":0,"topic":"my-topic"}`,
		`NULL|{"CreateTime":1700000000002,"offset":2,"partition":0,"topic":"my-topic"}`)
}

func TestSnowflakeExistingTable(t *testing.T) {
	s, fake := snowflakeService(t)
	fake.Exec(t, snowflakeSchema+`"T" ("ID" NUMBER(3,1) NOT NULL, "CODE" VARCHAR(2), "RAW" BINARY, "LIST" ARRAY)`)
	b := s.bench(t, "snowflake.topic2table.map=t.*:t snowflake.metadata.all=false")
	check(t, b.TryPut(schemaless("topic", object{"id": 1.5, "code": "žž"}, object{"id": 1.55}, object{"id": int64(100)}, object{"code": "abc"},
		object{"raw": []byte{1}}, object{"list": object{}}, object{"list": []any{}})))
	for _, text := range []string{"1: table T: column ID (NUMBER(3,1)): the column would round", "out of range", "limit is 2", "snowflake.binary.format", "another JSON type"} {
		wantError(t, fmt.Errorf("%v", b.Rejected), text)
	}
	s.expect(t, "T", "ID CODE LIST", "1.5|žž|NULL", "NULL|NULL|[]")
	fake.CreatePipe("piped", "T")
	check(t, s.bench(t, "").TryPut(schemaless("piped", object{"id": int64(2)})))
	s.expect(t, "T", "ID", "1.5", "NULL", "2")
}

func TestSnowflakeValidation(t *testing.T) {
	s, _ := snowflakeService(t)
	s.wantProblem(t, "snowflake.user.name=other", "snowflake.private.key", "fingerprint SHA256:")
	s.wantProblem(t, "snowflake.private.key=!", "snowflake.private.key", "PEM or base64")
	s.wantProblem(t, "snowflake.schema.name=other", "snowflake.schema.name", "grant USAGE")
	s.wantProblem(t, "snowflake.role.name=other", "snowflake.role.name", "OTHER")
	s.wantProblem(t, "snowflake.topic2table.map=a", "snowflake.topic2table.map", "topic:table")
}

func TestSnowflakeOAuth(t *testing.T) {
	const oauth = "snowflake.authenticator=oauth snowflake.private.key= snowflake.oauth.client.id=client+ snowflake.oauth.client.secret=secret/ snowflake.oauth.refresh.token="
	s, fake := snowflakeService(t)
	s.wantProblem(t, oauth+"old", "snowflake.oauth.client.secret", "has not expired")
	task, records := s.open(t, oauth+"refresh"), numbered("t", 2)
	check(t, deliver(t.Context(), task, records[:1]))
	fake.ExpireTokens()
	check(t, deliver(t.Context(), task, records[1:]))
	s.expect(t, "t", "id", numbers(2)...)
}
