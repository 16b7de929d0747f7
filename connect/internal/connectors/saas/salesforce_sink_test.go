package saas_test

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/saas/salesforce"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakesalesforce"
)

func upsertConfig(f *fakesalesforce.Server, properties ...string) map[string]string {
	return with(with(f.Config(), "salesforce.object=Contact", "salesforce.use.custom.id.field=true", "salesforce.custom.id.field.name=Ext__c"), properties...)
}

// column returns one field of all rows, separated by spaces.
func column(rows []fakes.Row, name string) string {
	var values []string
	for _, row := range rows {
		values = append(values, row[name])
	}
	return strings.Join(values, " ")
}

func TestSalesforceSinkKills(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	var texts []string
	want := map[string]string{}
	for i := range 600 {
		key := fmt.Sprint("k", i*i%97)
		if want[key] = fmt.Sprint(i); i%7 == 0 {
			delete(want, key)
			texts = append(texts, fmt.Sprintf(`%q -> null`, key))
		} else {
			texts = append(texts, fmt.Sprintf(`%q -> {"LastName": "%d"}`, key, i))
		}
	}
	b := sdktest.New(t, salesforce.Sink(), upsertConfig(f, "behavior.on.null.values=delete"))
	b.Strict = true
	b.KillSink(jsonRecords(t, texts...), 100, 1)
	got := map[string]string{}
	for _, c := range f.Contacts() {
		got[c["Ext__c"]] += c["LastName"]
	}
	expect(t, fmt.Sprint(got), fmt.Sprint(want))
}

func TestSalesforceSinkTrials(t *testing.T) {
	t.Parallel()
	trials(t, func(t *testing.T, serve func(http.Handler) (string, string)) sdktest.Trial {
		f := fakesalesforce.Start(t)
		url, timeout := serve(f)
		return sdktest.Trial{
			Connector: salesforce.Sink(), Config: upsertConfig(f, "salesforce.instance="+url, "request.timeout.ms="+timeout, "max.retries=0"), Unwritable: []int64{4},
			Records: jsonRecords(t, `0 -> {"LastName": "a"}`, `1 -> {"LastName": "a"}`, `2 -> {"LastName": "a"}`, `3 -> {"LastName": "a"}`, `4 -> {}`, `5 -> {"LastName": "a"}`),
			Stored: func(r sdk.Record) bool {
				return slices.Contains(strings.Fields(column(f.Contacts(), "Ext__c")), fmt.Sprint(r.Offset))
			},
		}
	})
}

func TestSalesforceSinkRejects(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	b := sdktest.New(t, salesforce.Sink(), upsertConfig(f, "salesforce.ignore.fields=extra"))
	f.FailSaves("UNABLE_TO_LOCK_ROW", "STORAGE_LIMIT_EXCEEDED")
	bad := []string{
		`{"LastName": "no key"}`, `"b" -> "text"`, `"c" -> {"LastName": "x", "Unknown": 1}`, `"d" -> {"LastName": "x", "Count__c": 1.5}`, `"e" -> {"LastName": "x", "Birthdate": "31.1.2024"}`,
		`"f" -> {"LastName": "x", "Seen__c": 1700000000000000}`, `"g" -> {"LastName": {"a": 1}}`, `"h" -> {"LastName": "x", "Score__c": "NaN"}`, `"i" -> {"LastName": "` + strings.Repeat("x", 256) + `"}`,
		`"j" -> {"LastName": "x", "Seen__c": 1700000000}`, `"k" -> {"LastName": "x", "Birthdate": 46391}`,
	}
	put(t, b, jsonRecords(t, slices.Concat([]string{`"a" -> {"LastName": "old"}`, `"A" -> {"lastname": "new", "extra": 1, "DoNotCall": null, "CreatedDate": 1}`}, bad, []string{`"z" -> {"LastName": "z"}`, `"z" -> null`})...))
	expect(t, column(f.Contacts(), "LastName"), "new z")
	expect(t, len(b.Rejected), len(bad))
	expect(t, len(b.Skipped()), 1)
	expectText(t, fmt.Sprint(b.Rejected), "salesforce.ignore.fields")
}

func TestSalesforceSinkDebeziumValues(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	b := sdktest.New(t, salesforce.Sink(), upsertConfig(f))
	b.Strict = true
	records := jsonRecords(t, `"a" -> {"LastName": "x", "Description": "long"}`, `"a" -> {"LastName": "y", "Description": "__debezium_unavailable_value"}`, `"a" -> {}`)
	records[2].Value = debeziumTime("Seen__c", "Date", int32(20090))
	put(t, b, records)
	c := f.Contacts()[0]
	expect(t, c["LastName"]+" "+c["Description"]+" "+c["Seen__c"], "y long 2025-01-02T00:00:00.000Z")
}

// TestSalesforceSinkStopsAtInvalidRecord checks that restarts at an invalid record insert nothing.
func TestSalesforceSinkStopsAtInvalidRecord(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	b := sdktest.New(t, salesforce.Sink(), with(f.Config(), "salesforce.object=Contact"))
	b.Strict = true
	err := b.TryPut(jsonRecords(t, `{"LastName": "a"}`, `{"FirstName": "b"}`, `{"LastName": "c"}`))
	expectText(t, fmt.Sprint(err), "REQUIRED_FIELD_MISSING")
	expect(t, sdk.Written(err), 1)
	expect(t, column(f.Contacts(), "LastName"), "a")
	id := f.Contacts()[0]["Id"]
	put(t, b, jsonRecords(t, `{"_EventType": "updated", "Id": "`+id+`", "LastName": "b"}`))
	expect(t, column(f.Contacts(), "LastName"), "b")
	put(t, b, jsonRecords(t, `{"_EventType": "deleted", "Id": "`+id+`"}`, `{"_EventType": "deleted", "Id": "`+id+`"}`))
	expect(t, len(f.Contacts()), 0)
}

func TestSalesforceSinkAssignmentRules(t *testing.T) {
	t.Parallel()
	for rules, want := range map[string]string{"none": " ", "insert": "assigned ", "all": "assigned assigned"} {
		f := fakesalesforce.Start(t)
		f.AddField("Owner__c")
		option := "salesforce.assignment.rules=" + rules
		put(t, sdktest.New(t, salesforce.Sink(), with(f.Config(), "salesforce.object=Contact", option)), jsonRecords(t, `{"LastName": "a"}`))
		put(t, sdktest.New(t, salesforce.Sink(), upsertConfig(f, option)), jsonRecords(t, `"b" -> {"LastName": "b"}`))
		expect(t, column(f.Contacts(), "Owner__c"), want)
	}
}

func TestSalesforceSinkCreateOnlyField(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	f.AddCreateOnlyField("Parent__c")
	b := sdktest.New(t, salesforce.Sink(), upsertConfig(f))
	b.Strict = true
	put(t, b, jsonRecords(t, `"a" -> {"LastName": "old", "Parent__c": "p"}`, `"a" -> {"LastName": "new", "Parent__c": "p"}`, `"b" -> {"LastName": "b", "Parent__c": "q"}`))
	expect(t, column(f.Contacts(), "LastName")+" "+column(f.Contacts(), "Parent__c"), "new b p q")
}

// Tolerated invalid records cost few of the organization's daily requests.
func TestSalesforceSinkRequestBudget(t *testing.T) {
	t.Parallel()
	var texts []string
	for i := range 1000 {
		texts = append(texts, fmt.Sprintf(`"%d" -> %s`, i, cmp.Or(map[int]string{3: `{"FirstName": "a"}`, 7: `"text"`}[i%10], `{"LastName": "a"}`)))
	}
	for properties, want := range map[string]int{
		"behavior.on.api.errors=ignore": 5, "behavior.on.api.errors=fail": 7,
		"salesforce.use.custom.id.field=false salesforce.custom.id.field.name=": 12,
	} {
		f := fakesalesforce.Start(t)
		b := sdktest.New(t, salesforce.Sink(), upsertConfig(f, strings.Fields(properties)...))
		before := f.Requests() + 1 // the task describes the object
		put(t, b, jsonRecords(t, texts...))
		expect(t, fmt.Sprint(len(f.Contacts()), len(b.Rejected)+len(b.Skipped()), f.Requests()-before), fmt.Sprint(800, 200, want))
	}
}

// TestSalesforceSinkMixedChanges checks that changes of the operation cost few requests, and keep their order.
func TestSalesforceSinkMixedChanges(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		special  string // the value of one record
		stored   string
		requests int
	}{
		"valid":     {`{"LastName": "x"}`, "x", 9},
		"invalid":   {`{"FirstName": "x"}`, "", 21},
		"reference": {`{"LastName": "@{r0.id}"}`, "@{r0.id}", 10},
	} {
		t.Run(name, func(t *testing.T) {
			f := fakesalesforce.Start(t)
			b := sdktest.New(t, salesforce.Sink(), upsertConfig(f, "behavior.on.null.values=delete"))
			var texts, want []string
			for i := range 200 {
				key, value := fmt.Sprint("k", i), `{"LastName": "x"}`
				switch {
				case i%5 == 4:
					f.Create(fakes.Row{"Ext__c": key, "LastName": "old"}, 0)
					value = "null"
				case i == 51:
					value = c.special
				}
				texts = append(texts, fmt.Sprintf("%q -> %s", key, value))
				if i != 51 || c.stored != "" {
					want = append(want, key)
				}
			}
			before, changes := f.Requests()+1, len(f.Changed()) // the task describes the object
			put(t, b, jsonRecords(t, texts...))
			expect(t, f.Requests()-before, c.requests)
			expect(t, column(f.Changed()[changes:], "Ext__c"), strings.Join(want, " "))
			stored := slices.DeleteFunc(f.Contacts(), func(row fakes.Row) bool { return row["Ext__c"] != "k51" })
			expect(t, column(stored, "LastName"), c.stored)
			expect(t, len(f.Contacts())+len(b.Rejected), 160)
		})
	}
}

// TestSalesforceSinkLimits writes and deletes more records than one request and one URL can hold.
func TestSalesforceSinkLimits(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	b := sdktest.New(t, salesforce.Sink(), upsertConfig(f, "behavior.on.null.values=delete"))
	b.Strict = true
	var upserts, deletes []string
	for i := range 450 {
		key := fmt.Sprintf("%q", fmt.Sprint(`O'Neil\ & `, strings.Repeat("ž", i/250*100), i))
		upserts, deletes = append(upserts, key+` -> {"LastName": "x"}`), append(deletes, key+" -> null")
	}
	put(t, b, jsonRecords(t, upserts...))
	expect(t, len(f.Contacts()), 450)
	put(t, b, jsonRecords(t, deletes[1:]...))
	expect(t, column(f.Contacts(), "Ext__c"), `O'Neil\ & 0`)
}
