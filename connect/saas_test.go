package connect_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakesalesforce"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeservicenow"
)

// TestBusinessSystems copies Salesforce contacts and ServiceNow incidents through topics, using the
// configurations of Confluent's connectors.
func TestBusinessSystems(t *testing.T) {
	o := start(t, fakeCluster(t))
	create := func(name string, config map[string]string, properties string) {
		for _, property := range strings.Fields(properties + " key.converter=json value.converter=json confluent.topic.replication.factor=1") {
			key, value, _ := strings.Cut(property, "=")
			config[key] = value
		}
		o.must("PUT", "/connectors/"+name+"/config", config)
	}
	const creation = " topic.creation.default.partitions=1 topic.creation.default.replication.factor=1"

	from, to := fakesalesforce.Start(t), fakesalesforce.Start(t)
	id := from.Create(fakes.Row{"LastName": "Novák", "Birthdate": "1969-12-31"}, 0)
	from.Change("UPDATE", fakes.Row{"MailingCity": "Brno"}, id)
	create("changes", from.Config(), "connector.class=io.confluent.salesforce.SalesforceCdcSourceConnector salesforce.cdc.channel=ContactChangeEvent salesforce.initial.start=all "+
		"curl.logging=true kafka.topic=sf.${_ObjectType} salesforce.pubsub.url="+from.URL+creation)

	source, target := fakeservicenow.Start(t), fakeservicenow.Start(t)
	source.Save(fakes.Row{"sys_id": "1", "number": "INC1"}, 0)
	source.Advance(time.Hour)
	create("incidents", source.Config(), "connector.class=io.confluent.connect.servicenow.ServiceNowSourceConnector kafka.topic=incidents servicenow.since=2025-01-01"+creation)

	create("contacts", to.Config(), "connector.class=io.confluent.salesforce.SalesforceSObjectSinkConnector topics=sf.contactchangeevent salesforce.object=Contact "+
		"salesforce.use.custom.id.field=true salesforce.custom.id.field.name=Ext__c reporter.error.topic.name=errors")
	create("copies", target.Config(), "connector.class=io.confluent.connect.servicenow.ServiceNowSinkConnector topics=incidents")
	eventually(t, id+" Novák 1969-12-31 Brno\n1 INC1\n", func() (text string) {
		if status := o.must("GET", "/connectors?expand=status", nil); strings.Contains(status, "trace") {
			return status
		}
		for _, c := range to.Contacts() {
			text += fmt.Sprintln(c["Ext__c"], c["LastName"], c["Birthdate"], c["MailingCity"])
		}
		for _, row := range target.Rows() {
			text += fmt.Sprintln(row["sys_id"], row["number"])
		}
		return text
	})
}
