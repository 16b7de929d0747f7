package saas_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/saas/salesforce"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakesalesforce"
)

func bulkConfig(f *fakesalesforce.Server, properties ...string) map[string]string {
	return with(with(f.Config(), "salesforce.object=Contact", "kafka.topic=contacts"), properties...)
}

func cdcConfig(f *fakesalesforce.Server, properties ...string) map[string]string {
	return with(with(f.Config(), "salesforce.pubsub.url="+f.URL, "salesforce.cdc.name=ContactChangeEvent", "kafka.topic=sf.${_ObjectType}"), properties...)
}

func orderConfig(f *fakesalesforce.Server) map[string]string {
	return with(f.Config(), "salesforce.pubsub.url="+f.URL, "salesforce.platform.event.name=Order__e", "kafka.topic=orders", "salesforce.initial.start=all")
}

func createContacts(f *fakesalesforce.Server, n int) (ids []string) {
	for i := range n {
		ids = append(ids, f.Create(fakes.Row{"LastName": fmt.Sprint("n", i)}, 0))
	}
	return ids
}

// awaitPosition polls until a keepalive has given the source a replay ID.
func awaitPosition(f *fakesalesforce.Server, s *sdktest.Source) {
	key := sdk.PartitionKey(map[string]any{"topic": "/data/ContactChangeEvent"})
	for s.Wait(); s.Offsets[key]["replayId"] == ""; s.Wait() {
		f.Advance(270 * time.Second)
	}
}

// TestSalesforceValues checks that a row has the same values from CSV, from Avro and from JSON, and
// that the sink writes those values back.
func TestSalesforceValues(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	row := fakes.Row{
		"FirstName": `Žofie "Z", 😀`, "LastName": "null", "MailingCity": "Plzeň", "Description": "a\r\nb\n\n\"\\\x00", "Birthdate": "1969-12-31", "DoNotCall": "true",
		"Score__c": "-1234.5", "Count__c": "7", "Opens__c": "08:30:00.25Z", "Seen__c": "2024-02-29T23:59:59Z",
	}
	stored := with(row, "Opens__c=08:30:00.250Z", "Seen__c=2024-02-29T23:59:59.000Z")
	row["Opens__c"] = "08:30:00.25"
	f.Change("GAP_UPDATE", nil, f.Create(stored, 0))
	f.Advance(time.Hour)
	bulk := sdktest.New(t, salesforce.BulkSource(), bulkConfig(f)).Open()
	defer bulk.Close()
	events := sdktest.New(t, salesforce.CDCSource(), cdcConfig(f, "salesforce.initial.start=all")).Open()
	defer events.Close()
	records := append(bulk.Read(1), events.Read(2)...)
	target := fakesalesforce.Start(t)
	put(t, sdktest.New(t, salesforce.Sink(), with(target.Config(), "salesforce.object=Contact", "override.event.type=true")), records)
	expect(t, len(target.Contacts()), 3)
	for i, copied := range target.Contacts() {
		for name, want := range row {
			expect(t, get(records[i], name), want)
			expect(t, copied[name], stored[name])
		}
	}
	expect(t, records[1].Topic, "sf.contactchangeevent")
}

func TestSalesforceBulkKills(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	createContacts(f, 700)
	f.Advance(time.Hour)
	b := sdktest.New(t, salesforce.BulkSource(), bulkConfig(f, "batch.max.rows=40"))
	b.Keep, b.Change = 8, func() { f.AddField("New__c") }
	all := b.KillSource(100, 1, func(all []sdk.Record) bool { return len(all) >= 700 })
	expect(t, distinct(all, "Id"), 700)
	expect(t, len(all), 700)
	if f.Jobs() > 10 {
		t.Errorf("%d jobs: a restart must resume the stored job", f.Jobs())
	}
}

func TestSalesforceBulkPolling(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	ids := createContacts(f, 3)
	f.Change("DELETE", nil, ids[2])
	f.Advance(time.Hour)
	f.Create(fakes.Row{"LastName": "late"}, time.Minute) // commits after the first query
	f.Advance(time.Second)
	s := sdktest.New(t, salesforce.BulkSource(), bulkConfig(f)).Open()
	defer s.Close()
	expect(t, show(s.Read(2), "LastName", "_EventType"), "n1,created n0,created")
	f.AddField("New__c")
	f.Change("UPDATE", fakes.Row{"New__c": "x"}, ids[0])
	f.Change("DELETE", nil, ids[1])
	f.Advance(3 * time.Hour) // the token expires
	expect(t, show(s.Read(3), "LastName", "_EventType", "New__c"), "n0,updated,x n1,deleted, late,created,")
	expect(t, f.Jobs(), 1)
	f.Limit(true)
	if _, err := failure(t, s); !sdk.IsRetriable(err) {
		t.Errorf("the daily limit must be retriable: %v", err)
	}
}

// Idle polls use no query jobs, and many changes use one.
func TestSalesforceBulkJobBudget(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	f.SetLatency(200 * time.Millisecond)
	createContacts(f, 1)
	f.Advance(time.Hour)
	s := sdktest.New(t, salesforce.BulkSource(), bulkConfig(f)).Open()
	defer s.Close()
	s.Read(1)
	before := f.Requests()
	for range 5 {
		f.Advance(30 * time.Second)
		s.Wait()
	}
	expect(t, fmt.Sprint(f.Jobs(), f.Requests()-before), "1 10")
	createContacts(f, 2001)
	f.Advance(time.Hour)
	expect(t, fmt.Sprint(distinct(s.Read(2001), "Id"), f.Jobs()), "2001 2")
}

func TestSalesforceObjectWithoutBulkAPI(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	f.DisableBulk()
	createContacts(f, 120)
	f.Advance(time.Hour)
	b := sdktest.New(t, salesforce.BulkSource(), bulkConfig(f))
	s := b.Open()
	s.Read(50)
	s.Close()
	s = b.Open() // repeats the scan
	defer s.Close()
	expect(t, distinct(s.Read(120), "Id"), 120)
}

func TestSalesforceBulkJobIsGone(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	createContacts(f, 5)
	f.Advance(time.Hour)
	b := sdktest.New(t, salesforce.BulkSource(), bulkConfig(f, "batch.max.rows=2"))
	for _, lose := range []func(){func() {}, func() { f.Advance(8 * 24 * time.Hour) }, func() { b.Config["salesforce.version"] = "60.0" }} {
		lose()
		s := b.Open()
		expect(t, show(s.Read(2), "LastName"), "n4 n3")
		s.Close()
	}
}

func TestSalesforceChangeEvents(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	ids := createContacts(f, 2)
	f.Advance(time.Hour)
	s := sdktest.New(t, salesforce.CDCSource(), cdcConfig(f, "historical.snapshot=true", "emit.tombstone.on.delete=true")).Open()
	defer s.Close()
	awaitPosition(f, s)
	expect(t, show(s.Read(2), "LastName"), "n1 n0")

	f.Change("UPDATE", fakes.Row{"MailingCity": "Brno", "FirstName": "", "Count__c": "1"}, ids...)
	merged := s.Read(2)
	expect(t, show(merged, "Id", "MailingCity", "LastName"), ids[0]+",Brno,n0 "+ids[1]+",Brno,n1")
	expectText(t, get(merged[0], "ChangeEventHeader"), `"changedFields":["Count__c","FirstName","MailingCity"],"nulledFields":["FirstName"]`)

	f.Advance(3 * time.Hour) // the token expires during the subscription
	f.AddField("New__c")
	long := strings.Repeat("text ", 300)
	f.Change("UPDATE", fakes.Row{"Description": long, "New__c": "x"}, ids[0])
	expect(t, show(s.Read(1), "Description", "New__c"), long+",x")

	f.Change("GAP_UPDATE", fakes.Row{"LastName": "gap"}, ids[0])
	expect(t, show(s.Read(1), "LastName", "MailingCity"), "gap,Brno")

	f.Change("GAP_OVERFLOW", fakes.Row{"LastName": "overflow"}, ids...)
	expect(t, show(s.Read(2), "LastName"), "overflow overflow")

	f.Change("GAP_UPDATE", nil, ids[1])
	f.Change("DELETE", nil, ids[1])
	last := s.Read(2)
	expect(t, show(last[len(last)-2:], "_EventType"), "deleted ")
	expect(t, fmt.Sprint(sdk.Plain(last[len(last)-1].Key.Value), last[len(last)-1].Value.Value), "map[Id:"+ids[1]+"] <nil>")
	expect(t, len(last)-2+len(s.Skipped()), 1) // the gap event is delivered or reported
}

// TestSalesforceUnchangedFields reads two updates after both have happened.
func TestSalesforceUnchangedFields(t *testing.T) {
	t.Parallel()
	for class, want := range map[string]string{
		"salesforce-cdc-source": "a,n0 b,n0 0", "io.confluent.salesforce.SalesforceCdcSourceConnector": "a, b, 1",
	} {
		f := fakesalesforce.Start(t)
		ids := createContacts(f, 1)
		f.Advance(time.Hour)
		connector, config := salesforce.CDCSource(), cdcConfig(f)
		connector.Adapt(class, config)
		s := sdktest.New(t, connector, config).Open()
		awaitPosition(f, s)
		f.Change("UPDATE", fakes.Row{"FirstName": "a"}, ids...)
		f.Change("UPDATE", fakes.Row{"FirstName": "b"}, ids...)
		updates := s.Read(2)
		expect(t, fmt.Sprint(show(updates, "FirstName", "LastName"), " ", len(updates[0].Headers)), want)
		s.Close()
	}
}

// TestSalesforceReplicates kills the change event source during its snapshot and its subscription,
// and then applies its records to another organization.
func TestSalesforceReplicates(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	ids := createContacts(f, 150)
	f.Advance(time.Hour)
	b := sdktest.New(t, salesforce.CDCSource(), cdcConfig(f, "historical.snapshot=true", "emit.tombstone.on.delete=true", "batch.max.rows=40"))
	s := b.Open()
	awaitPosition(f, s)
	s.Close()
	b.Keep, b.Change = 8, func() {
		for i := 0; i < len(ids); i += 3 {
			f.Change("UPDATE", fakes.Row{"FirstName": "a", "MailingCity": ids[i]}, ids[i:i+3]...)
			f.Change("UPDATE", fakes.Row{"FirstName": ""}, ids[i+1])
			f.Change("DELETE", nil, ids[i+2])
		}
		f.Create(fakes.Row{"LastName": "last"}, 0)
	}
	all := b.KillSource(100, 2, func(all []sdk.Record) bool { return len(all) > 0 && get(all[len(all)-1], "LastName") == "last" })
	target := fakesalesforce.Start(t)
	sink := sdktest.New(t, salesforce.Sink(), upsertConfig(target))
	sink.Strict = true
	put(t, sink, all)
	contacts := func(f *fakesalesforce.Server, id string) string {
		byID := map[string]string{}
		for _, c := range f.Contacts() {
			byID[c[id]] += c["FirstName"] + "," + c["LastName"] + "," + c["MailingCity"]
		}
		return fmt.Sprint(byID)
	}
	expect(t, contacts(target, "Ext__c"), contacts(f, "Id"))
}

func TestSalesforceRestartBeforeFirstEvent(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	f.Create(fakes.Row{"LastName": "before"}, 0)
	f.Advance(time.Hour)
	b := sdktest.New(t, salesforce.CDCSource(), cdcConfig(f))
	s := b.Open()
	s.Wait()
	s.Close()
	f.Create(fakes.Row{"LastName": "while down"}, 0)
	s = b.Open()
	defer s.Close()
	expect(t, show(s.Read(1), "LastName"), "while down")
}

func TestSalesforceExpiredPosition(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	b := sdktest.New(t, salesforce.CDCSource(), cdcConfig(f))
	s := b.Open()
	awaitPosition(f, s)
	s.Close()
	f.Change("DELETE", nil, createContacts(f, 2)[0])
	f.Advance(73 * time.Hour)
	s = b.Open()
	_, err := failure(t, s)
	s.Close()
	expectText(t, err.Error(), "invalid.replay.id.behaviour")
	expect(t, sdk.IsRetriable(err), false)

	b.Config["invalid.replay.id.behaviour"] = "snapshot"
	s = b.Open()
	defer s.Close()
	for b.Offsets[sdk.PartitionKey(map[string]any{"topic": "/data/ContactChangeEvent"})]["pending"] == nil {
		s.Wait()
	}
	awaitPosition(f, s)
	expect(t, show(s.Read(2), "LastName", "_EventType"), "n0,deleted n1,created")
}

func TestSalesforceSubscriptionKeepsFailing(t *testing.T) {
	t.Parallel()
	b := sdktest.New(t, salesforce.CDCSource(), cdcConfig(fakesalesforce.Start(t)))
	b.Config["salesforce.pubsub.url"] = fakes.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	s := b.Open()
	defer s.Close()
	_, err := failure(t, s)
	expectText(t, err.Error(), "has failed 7 times")
}

func TestSalesforcePlatformEvents(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	var texts []string
	for i := range 600 {
		texts = append(texts, fmt.Sprintf(`{"Number__c": "%d", "Amount__c": 1.5}`, i))
	}
	config := with(f.Config(), "salesforce.platform.event.name=Order__e")
	f.FailSaves("LIMIT_EXCEEDED")
	put(t, sdktest.New(t, salesforce.EventSink(), config), jsonRecords(t, texts...))
	f.Publish(fakes.Row{"Number__c": "last"})
	b := sdktest.New(t, salesforce.EventSource(), orderConfig(f))
	b.Keep = 4
	all := b.KillSource(100, 3, func(all []sdk.Record) bool { return len(all) > 0 && get(all[len(all)-1], "Number__c") == "last" })
	expect(t, distinct(all, "Number__c"), 601)
	expect(t, len(all), 601)
	expect(t, show(all[:1], "Amount__c", "ReplayId", "EventUuid", "CreatedDate", "_ObjectType"), "1.5,3,uuid-0,2025-03-01T12:00:00Z,Order__e")

	other := fakesalesforce.Start(t)
	sdktest.New(t, salesforce.EventSink(), with(config, "salesforce.instance="+other.URL)).KillSink(jsonRecords(t, texts...), 100, 4)
	other.Publish(fakes.Row{"Number__c": "last"})
	all = sdktest.New(t, salesforce.EventSource(), orderConfig(other)).KillSource(0, 0, func(all []sdk.Record) bool { return len(all) > 0 && get(all[len(all)-1], "Number__c") == "last" })
	expect(t, distinct(all, "Number__c"), 601)
}

func TestSalesforceValidation(t *testing.T) {
	t.Parallel()
	f, key := fakesalesforce.Start(t), filepath.Join(t.TempDir(), "key.pem")
	if err := os.WriteFile(key, []byte("\ufeff"+strings.ReplaceAll(fakes.KeyPEM(), "\n", "\r\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	bulk, cdc, sink := salesforce.BulkSource(), salesforce.CDCSource(), salesforce.Sink()
	for _, c := range []struct {
		connector *sdk.Connector
		config    map[string]string
		want      string
	}{
		{bulk, bulkConfig(f, "salesforce.username=user", "salesforce.password=password", "salesforce.password.token=TOKEN", "salesforce.version=latest"), ""},
		{bulk, bulkConfig(f, "salesforce.username=user", "salesforce.jwt.keystore.path="+key, "salesforce.consumer.secret="), ""},
		{bulk, bulkConfig(f, "salesforce.username=user", "salesforce.password=password"), "check the password and salesforce.password.token"},
		{bulk, bulkConfig(f, "salesforce.username=user", "salesforce.jwt.private.key="+fakes.KeyPEM(), "salesforce.consumer.secret="), ""},
		{bulk, bulkConfig(f, "salesforce.grant.type=JWT_BEARER"), "salesforce.username is required"},
		{bulk, bulkConfig(f, "salesforce.consumer.secret=wrong"), "My Domain"},
		{bulk, bulkConfig(f, "salesforce.object=Contacts"), "check its API name"},
		{bulk, bulkConfig(f, "salesforce.object=Contact WHERE"), "must be an API name"},
		{bulk, bulkConfig(f, "salesforce.since=1.3.2025"), "2024-01-31"},
		{cdc, cdcConfig(f, "salesforce.cdc.name=/data/LeadChangeEvent"), "cannot find /data/LeadChangeEvent"},
		{cdc, cdcConfig(f, "salesforce.cdc.name=ChangeEvents", "historical.snapshot=true"), "requires sobject.names"},
		{sink, upsertConfig(f, "salesforce.custom.id.field.name=LastName"), "mark the field as External ID"},
		{sink, with(f.Config(), "salesforce.object=Contact", "salesforce.sink.object.operation=upsert"), "salesforce.use.custom.id.field=true"},
	} {
		if got := problems(t, c.connector, c.config); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
