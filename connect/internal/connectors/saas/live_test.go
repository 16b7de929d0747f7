package saas_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/livetest"
	"github.com/moldau/moldau/connect/internal/connectors/saas/salesforce"
	"github.com/moldau/moldau/connect/internal/connectors/saas/servicenow"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakesalesforce"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeservicenow"
)

// service is a real service or a fake.
type service struct {
	config map[string]string
	now    func() time.Time
	// pause lets time pass between two polls.
	pause func()
}

func realService(t *testing.T, variable string) service {
	// The pause protects the service's request quota.
	return service{livetest.Config(t, variable), time.Now, func() { time.Sleep(3 * time.Second) }} // the real service shows changes only after a delay
}

// await polls a new source task until the named fields of a record have the given values.
func (s service) await(t *testing.T, c *sdk.Connector, properties []string, want string, names ...string) {
	t.Helper()
	source := sdktest.New(t, c, with(with(s.config, "kafka.topic=t"), properties...)).Open()
	defer source.Close()
	for began := time.Now(); time.Since(began) < 10*time.Minute; {
		records, err := source.Task.Poll(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(records, func(r sdk.Record) bool { return show([]sdk.Record{r}, names...) == want }) {
			return
		}
		s.pause()
	}
	t.Fatalf("%s did not deliver %s", c.Name, want)
}

// salesforce writes with both sinks and reads with the three sources.
func (s service) salesforce(t *testing.T) {
	name, since := fmt.Sprint("moldau_test_", time.Now().UnixMilli()), s.now().Add(-time.Minute).UTC().Format(time.RFC3339)
	sink := sdktest.New(t, salesforce.Sink(), with(s.config, "salesforce.object=Contact", "salesforce.use.custom.id.field=true", "salesforce.custom.id.field.name=Ext__c", "behavior.on.null.values=delete"))
	sink.Strict = true
	defer put(t, sink, jsonRecords(t, fmt.Sprintf("%q -> null", name)))
	put(t, sink, jsonRecords(t, fmt.Sprintf(`%q -> {"LastName": %[1]q}`, name), fmt.Sprintf(`%q -> {"MailingCity": %[1]q, "Birthdate": "1969-12-31"}`, name)))
	s.await(t, salesforce.BulkSource(), []string{"salesforce.object=Contact", "salesforce.since=" + since}, name+","+name+",1969-12-31", "LastName", "MailingCity", "Birthdate")
	s.await(t, salesforce.CDCSource(), []string{"salesforce.cdc.name=ContactChangeEvent", "salesforce.initial.start=all"}, "updated,"+name+",1969-12-31", "_EventType", "MailingCity", "Birthdate")
	put(t, sdktest.New(t, salesforce.EventSink(), with(s.config, "salesforce.platform.event.name=Order__e")), jsonRecords(t, fmt.Sprintf(`{"Number__c": %q}`, name)))
	s.await(t, salesforce.EventSource(), []string{"salesforce.platform.event.name=Order__e", "salesforce.initial.start=all"}, name, "Number__c")
}

// serviceNow inserts, updates, reads and deletes an incident.
func (s service) serviceNow(t *testing.T) {
	id := fmt.Sprintf("%032x", time.Now().UnixNano())
	key, since := fmt.Sprintf(`{"sysId": %q} -> `, id), s.now().Add(-time.Minute).UTC().Format(time.RFC3339)
	s.config = with(s.config, "servicenow.table=incident")
	sink := sdktest.New(t, servicenow.Sink(), s.config)
	sink.Strict = true
	defer put(t, sink, jsonRecords(t, key+"null", key+"null"))
	put(t, sink, jsonRecords(t, key+`{"short_description": "moldau_test"}`, key+`{"description": "ž"}`))
	s.await(t, servicenow.Source(), []string{"servicenow.since=" + since}, id+",moldau_test,ž", "sys_id", "short_description", "description")
}

func TestRealServiceSalesforce(t *testing.T) { realService(t, "MOLDAU_TEST_SALESFORCE").salesforce(t) }

func TestRealServiceServiceNow(t *testing.T) { realService(t, "MOLDAU_TEST_SERVICENOW").serviceNow(t) }

// TestLiveTestsWithFakes keeps the tests for the real services working.
func TestLiveTestsWithFakes(t *testing.T) {
	t.Parallel()
	sf, sn := fakesalesforce.Start(t), fakeservicenow.Start(t)
	service{with(sf.Config(), "salesforce.pubsub.url="+sf.URL), sf.Now, func() { sf.Advance(3 * time.Second) }}.salesforce(t)
	service{sn.Config(), func() time.Time { return time.Unix(0, 0) }, func() { sn.Advance(10 * time.Second) }}.serviceNow(t)
	expect(t, len(sf.Contacts())+len(sn.Rows()), 0)
}

// TestFakesWithOtherClients checks the fakes with simple-salesforce, with gRPC stubs that were
// generated from Salesforce's protocol definition, and with ServiceNow's pysnc.
func TestFakesWithOtherClients(t *testing.T) {
	t.Parallel()
	c := livetest.Python(t, "saas-clients", "testdata/clients.py")
	sf, sn := fakesalesforce.Start(t), fakeservicenow.Start(t)
	createContacts(sf, 120)
	sf.Publish(fakes.Row{"Number__c": "1"})
	c.Args = append(c.Args, sf.URL, sn.URL)
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	expect(t, column(sf.Contacts()[120:], "MailingCity"), "Brno")
	expect(t, column(sn.Rows(), "number"), "changed 2 3 4")
}
