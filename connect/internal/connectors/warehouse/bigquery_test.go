package warehouse_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
	"github.com/moldau/moldau/internal/testkit/peer"
)

func TestBigQuery(t *testing.T) {
	s, _ := bigQuery(t)
	suite(t, s)
	check(t, s.bench(t, "kafkaDataFieldName=kafka").TryPut(allTypes("a.b", 1)))
	s.expect(t, "a_b", allColumns+" bytes inner tags", allTypesRow+`|AP8=|{"a":"1"}|["x","y"]`)
}

func TestBigQueryHostileREST(t *testing.T) {
	hostile(t, func(t *testing.T, fault sdktest.HTTPFault) (service, *sdktest.HostileServer, string) {
		s, fake := bigQuery(t)
		fake.SetLag(0)
		server := sdktest.Hostile(t, fake, fault)
		return s, server, "bigQueryRetry=0 bigQueryEndpoint=" + server.URL
	}, "requestTimeoutMs")
}

// Every step of a write fails with every kind of status, before or after it has taken effect.
func TestBigQueryHostileStorage(t *testing.T) {
	for _, step := range []string{"CreateWriteStream t", "FinalizeWriteStream t/", "AppendRows t/", "AppendRows _moldau"} {
		for _, code := range []int{3, 5, 7, 8, 11, 14, 16} {
			for _, applied := range []bool{false, true} {
				if applied && step == "FinalizeWriteStream t/" || code != 14 && !peer.HeavyEnabled() {
					continue
				}
				t.Run(fmt.Sprint(step, " ", code, " ", applied), func(t *testing.T) {
					t.Parallel()
					s, fake := bigQuery(t)
					fake.SetLag(0)
					trial := s.trial("t", "bigQueryRetry=1")
					trial.Inject = func() {
						fake.SetFault(func(method, resource string) (int, bool) {
							if _, table, _ := strings.Cut(resource, "/tables/"); strings.HasPrefix(method+" "+table, step) {
								return code, applied
							}
							return 0, true
						})
					}
					trial.Heal = func() { fake.SetFault(nil) }
					trial.Run(t)
					s.expect(t, "t", "id", numbers(9)...)
				})
			}
		}
	}
}

// One task survives a lost response, expired tokens and streams, a new column, and 12 MB of rows.
func TestBigQueryLongRunningTask(t *testing.T) {
	peer.Heavy(t)
	s, fake := bigQuery(t)
	task, records, lose := s.open(t, ""), numbered("t", 8), false
	for _, r := range records[4:] {
		r.Value.Value.(object)["text"] = strings.Repeat("x", 3<<20)
	}
	fake.SetFault(func(_, resource string) (int, bool) {
		if strings.Contains(resource, "/t/streams/") {
			lose = !lose
			return map[bool]int{true: 14}[lose], true
		}
		return 0, true
	})
	for i, disturb := range []func(){func() {}, fake.ExpireTokens, func() { fake.SetFault(nil) }, fake.ExpireStreams} {
		disturb()
		check(t, deliver(t.Context(), task, records[i:i+1]))
	}
	check(t, deliver(t.Context(), task, records[4:]))
	s.expect(t, "t", "id", numbers(8)...)
}

// Each new task gets the records from the committed offset, which is that of its first record.
func TestBigQueryExpiredStream(t *testing.T) {
	s, fake := bigQuery(t)
	fake.SetLag(0)
	idle, records := s.open(t, ""), numbered("t", 4)
	check(t, deliver(t.Context(), idle, records[:1]))
	fake.ExpireStreams()
	check(t, deliver(t.Context(), idle, records[1:2]))
	fake.ExpireStreams()
	check(t, deliver(t.Context(), s.open(t, ""), records[2:3]))
	fake.ExpireStreams()
	for range 2 { // a restart does not end the stop
		wantError(t, deliver(t.Context(), s.open(t, ""), records[2:]), "offsets 2 to 2 of t-0")
	}
	s.expect(t, "t", "id", numbers(3)...)
	check(t, deliver(t.Context(), s.open(t, "repeatUnverifiedRows=true"), records[2:]))
	s.expect(t, "t", "id", "0", "1", "2", "2", "3")
}

func TestBigQueryExistingTable(t *testing.T) {
	s, fake := bigQuery(t)
	fake.Create(t, `{"tableReference":{"tableId":"t"},"schema":{"fields":[{"name":"ID","type":"INTEGER","mode":"REQUIRED","policyTags":{"names":["secret"]}},
		{"name":"place","type":"GEOGRAPHY"},{"name":"price","type":"FLOAT"},{"name":"origin","type":"STRING","defaultValueExpression":"'kafka'"}]}}`)
	records := schemaless("t", object{"id": int64(0), "place": "nowhere"}, object{"id": int64(1), "price": decimal("19.99")}, object{"id": int64(2), "origin": nil},
		object{"id": int64(3), "price": decimal("1.00000000000000000001")}, object{"place": "POINT(1 2)"}, object{"id": int64(5), "new": true}, object{"id": int64(6), "a-b": true}, nil)
	const fixed = "allowNewBigQueryFields=false allowBigQueryRequiredFieldRelaxation=false"
	for range 2 { // a crash may have lost the dead letters
		b := s.bench(t, fixed)
		check(t, b.TryPut(records))
		for _, text := range []string{"record 0: BigQuery rejected", "would round", "Relaxation=true", "allowNewBigQueryFields=true", "sanitizeFieldNames=true"} {
			wantError(t, fmt.Errorf("%v", b.Rejected), text)
		}
		if len(b.Rejected) != 5 || len(b.Skipped()) != 1 {
			t.Errorf("rejected %v, skipped %v", b.Rejected, b.Skipped())
		}
	}
	s.expect(t, "t", "ID price origin", "1|19.99|kafka", "2|NULL|NULL")
	check(t, s.bench(t, "sanitizeFieldNames=true").TryPut(records[4:])) // the fake rejects an update that loses the policy tag
	s.expect(t, "t", "ID new a_b", "1|NULL|NULL", "2|NULL|NULL", "NULL|NULL|NULL", "5|true|NULL", "6|NULL|true")
	keyed := schemaless("t", object{})
	keyed[0].Key.Value = object{"id": int64(1)}
	wantError(t, s.bench(t, s.upserts).TryPut(keyed), "ADD PRIMARY KEY (ID) NOT ENFORCED")
	wantError(t, s.bench(t, "autoCreateTables=false").TryPut(numbered("u", 1)), "autoCreateTables=true")
}

func TestBigQueryDeleteWithRequiredColumns(t *testing.T) {
	s, fake := bigQuery(t)
	fields := `{"name":"id","type":"INTEGER","mode":"REQUIRED"},{"name":"r","type":"RECORD","mode":"REQUIRED","fields":[{"name":"a","type":"STRING","mode":"REQUIRED"}]}`
	for _, kind := range strings.Fields("STRING BYTES INTEGER FLOAT BOOLEAN TIMESTAMP DATE TIME DATETIME GEOGRAPHY NUMERIC JSON") {
		fields += fmt.Sprintf(`,{"name":"a_%s","type":%[1]q,"mode":"REQUIRED"}`, kind)
	}
	fake.Create(t, `{"tableReference":{"tableId":"t"},"tableConstraints":{"primaryKey":{"columns":["id"]}},"schema":{"fields":[`+fields+`]}}`)
	check(t, deliver(t.Context(), s.open(t, s.upserts), events("t", 1, "")))
	s.expect(t, "t", "id")
}

// Rows that omit a column with a default share a connection and a request. An explicit null stays null.
func TestBigQueryDefaultColumn(t *testing.T) {
	s, fake := bigQuery(t)
	fake.SetLag(0)
	fake.Create(t, `{"tableReference":{"tableId":"t"},"schema":{"fields":[{"name":"id","type":"INTEGER"},{"name":"note","type":"STRING","defaultValueExpression":"'x'"}]}}`)
	records := numbered("t", 200)
	for i := 0; i < len(records); i += 2 {
		records[i].Value.Value.(object)["note"] = "y"
	}
	records[100].Value.Value.(object)["note"] = nil
	check(t, deliver(t.Context(), s.open(t, ""), records))
	s.expect(t, "t", "note", slices.Concat(slices.Repeat([]string{"x"}, 100), slices.Repeat([]string{"y"}, 99), []string{"NULL"})...)
	if calls, entries := fake.Calls("AppendRows"), len(fake.Rows("_moldau_journal")); calls != 2 || entries != 4 {
		t.Errorf("%d connections and %d journal entries", calls, entries)
	}
}

// Throttling costs no new streams. A request whose response was lost is repeated without later rows.
func TestBigQueryThrottling(t *testing.T) {
	for _, applied := range []bool{false, true} {
		s, fake := bigQuery(t)
		fake.SetLag(0)
		fake.SetFault(func(method, resource string) (int, bool) {
			return map[bool]int{true: 8}[method == "AppendRows" && strings.Contains(resource, "/t/")], applied
		})
		task, records := s.open(t, ""), numbered("t", 4)
		wantError(t, deliver(t.Context(), task, records[:2]), "injected fault")
		fake.SetFault(nil)
		check(t, deliver(t.Context(), task, records[2:]))
		if s.expect(t, "t", "id", numbers(4)...); fake.Calls("CreateWriteStream") != 1 {
			t.Errorf("created %d streams", fake.Calls("CreateWriteStream"))
		}
	}
}

// With the default retries, a task outlasts the time until its new tables are writable. The journal
// does not inherit the dataset's table expiration.
func TestBigQueryLatency(t *testing.T) {
	s, fake := bigQuery(t)
	var clock fakes.Clock
	fake.SetClock(&clock)
	fake.ExpireNewTables()
	delete(s.config, "bigQueryRetryWait")
	check(t, deliver(t.Context(), s.openWith(t, "", time.Now, clock.Sleep), numbered("t", 3)))
	s.expect(t, "t", "id", numbers(3)...)
	if journal := string(fake.Definition("_moldau_journal")); clock.Slept() < time.Minute || strings.Contains(journal, "expirationTime") {
		t.Errorf("after %s, the journal is %s", clock.Slept(), journal)
	}
}

func TestBigQueryNewTables(t *testing.T) {
	s, fake := bigQuery(t)
	inner := structOf("a", sdk.Required(sdk.Int32), int32(1))
	wider := structOf("a", sdk.Required(sdk.Int32), int32(2), "b", &sdk.Schema{Type: sdk.Map, Elem: sdk.Optional(sdk.Boolean)}, object{"k": true})
	records := sdktest.Records("topic", sdk.Data{}, structOf("r", inner.Schema, inner.Value), structOf("r", wider.Schema, wider.Value))
	for i := range records {
		records[i].Key.Value = fmt.Sprint("k", i)
	}
	check(t, s.bench(t, s.upserts+" kafkaKeyFieldName=key topic2TableMap=topic:t").TryPut(records))
	s.expect(t, "t", "key r", `k1|{"a":"1"}`, `k2|{"a":"2","b":[{"key":"k","value":"true"}]}`)
	wantError(t, fmt.Errorf("%s", fake.Definition("t")), `"clustering":{"fields":["key"]}`)
	check(t, s.bench(t, "timestampPartitionFieldName=at timePartitioningType=hour").TryPut(allTypes("u", 1)))
	wantError(t, fmt.Errorf("%s", fake.Definition("u")), `"timePartitioning":{"field":"at","type":"HOUR"}`)
}

func TestBigQueryValidation(t *testing.T) {
	s, fake := bigQuery(t)
	file := filepath.Join(t.TempDir(), "key.json")
	check(t, os.WriteFile(file, []byte("\ufeff"+s.config["keyfile"]+"\r\n"), 0o600))
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", "")
	t.Setenv("CLOUDSDK_CONFIG", t.TempDir())
	t.Setenv("GCE_METADATA_HOST", strings.TrimPrefix(fake.URL, "http://"))
	for _, ofWorker := range []string{"keySource=FILE keyfile=" + file, "keySource=APPLICATION_DEFAULT"} {
		s.config[hostIdentity] = "false"
		s.wantProblem(t, ofWorker, "keyfile", "connector.host.identity.enable=true")
		s.config[hostIdentity] = "true"
		s.wantProblem(t, ofWorker+" defaultDataset=other", "defaultDataset", "has no dataset other")
	}
	s.wantProblem(t, "keySource=FILE", "keyfile", "set keySource=JSON")
	s.wantProblem(t, "keySource=FILE keyfile="+file+"x", "keyfile", "no such file")
	s.wantProblem(t, "defaultDataset=other", "defaultDataset", "has no dataset other")
	s.wantProblem(t, "deleteEnabled=true", "deleteEnabled", "upsertEnabled=true")
	s.wantProblem(t, "topic2TableMap=a", "topic2TableMap", "topic:table")
	s.config["keyfile"] = strings.Replace(s.config["keyfile"], "sink@", "other@", 1)
	s.wantProblem(t, "", "keyfile", "invalid_grant")
}

func TestBigQueryTokenService(t *testing.T) {
	s, _ := bigQuery(t)
	s.config[hostIdentity] = "true"
	tokens := fakeidentity.Start(t)
	fakeidentity.Setenv(t, tokens.Env()...)
	s.wantProblem(t, `keyfile={"type":"external_account"}`, "keyfile", "in the worker's environment")
	for status, retriable := range map[int]bool{503: true, 403: false} {
		tokens.Fail(status)
		err := deliver(t.Context(), s.open(t, "keySource=APPLICATION_DEFAULT"), numbered("t", 1))
		if err == nil || sdk.IsRetriable(err) != retriable {
			t.Errorf("status %d: %v", status, err)
		}
	}
}
