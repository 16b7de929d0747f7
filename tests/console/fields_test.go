package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestFields uses the pages that show the fields of schemas, messages and connectors, and the global search.
func TestFields(t *testing.T) {
	t.Parallel()
	brokers := startSmallNode(t)
	services := []string{"schema.registry.url=" + node.Service(t, "registry", brokers), "connect.url=" + node.Service(t, "connect", brokers)}
	l := newLedger(t, brokers, node.Service(t, "console", brokers, append(quickConsole(), services...)...))
	b := open(t, l.console)
	b.do(chromedp.EmulateViewport(1280, 900)) // the width determines the automatic columns
	b.produceSamples(l)
	b.chooseColumns(l)
	b.produceWithoutRegistry()
	b.createConnector()
	b.findByName()
	b.checkNoErrors()
}

// seeTexts waits until the visible elements of a selector have the given texts, joined by "|".
func (b *tab) seeTexts(selector, want string) {
	b.t.Helper()
	b.until(selector+" to show "+want, fmt.Sprintf(`[...document.querySelectorAll(%q)].filter((e) => e.checkVisibility()).map((e) => e.textContent).join('|') === %q`, selector, want))
}

// produceWithoutRegistry lets the request for the subjects fail after the user has submitted a message.
func (b *tab) produceWithoutRegistry() {
	b.visit("topics", "shop-JSON")
	b.until("the replaced fetch", `((real) => window.fetch = (url, init) => url.endsWith('/registry/subjects') ? new Promise((_, fail) => window.failLookup = fail) : real(url, init))(fetch) && true`)
	b.press("Produce message")
	b.fill("Value", "{}")
	b.press("Produce")
	b.until("the lookup", `!!window.failLookup && !failLookup(new TypeError('refused'))`)
	b.see("Nothing was produced")
	b.see("the data will be sent without a schema")
	b.press("Produce")
	b.see("at offset 1")
}

// produceSamples shows a recursive schema of each type, and produces its sample.
func (b *tab) produceSamples(l *ledger) {
	doc, _ := json.Marshal(trap)
	for _, c := range []struct{ kind, schema, fields, token, sample string }{
		{"JSON", `{"type":"object","properties":{"id":{"type":"integer","minimum":1},"parent":{"$ref":"#"}}}`, "id|parent", `k">"minimum"`, `"id": 1`},
		{"PROTOBUF", `syntax = "proto3"; message Order { int32 id = 1; repeated Order parts = 2; }`, "id|parts", `w">repeated`, `"parts": []`},
		{"AVRO", `{"type":"record","name":"Order","fields":[{"name":"id","type":"long","doc":` + string(doc) + `},{"name":"note","type":["null","string"],"default":null},
			{"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
			{"name":"origin","type":{"type":"record","name":"Origin","fields":[{"name":"order","type":["null","Order"]}]}}]}`, "id|note|total|origin|order", `s">"record"`, `"total": 0.00`},
	} {
		topic := "shop-" + c.kind
		l.create(topic)
		body, _ := json.Marshal(map[string]string{"schemaType": c.kind, "schema": c.schema})
		status, response := call(b.t, b.base, "POST", "/registry/subjects/"+topic+"-value/versions", string(body))
		if status != http.StatusOK {
			b.t.Fatal(response)
		}
		b.visit("schemas", topic+"-value")
		b.seeTexts("[aria-label=Fields] .strong", c.fields)
		b.see("recursive")
		b.until("highlighting", fmt.Sprintf(`document.querySelector('pre').innerHTML.includes(%q)`, c.token))
		b.review("schema-" + c.kind)
		b.press("View topic")
		b.press("Produce message")
		b.until("the sample", fmt.Sprintf(`document.querySelector('dialog textarea[autofocus]').value.includes(%q)`, c.sample))
		b.press("Produce")
		b.see("at offset 0")
	}
	b.screenshot("produce")
	b.fill("Value", "{\n  \"id\": 1,,\n}")
	b.press("Produce")
	b.see("at line 2, column 11")
	b.fill("Value", `{"id":"seven"}`)
	b.fill("Value schema subject", "shop-AVRO-value") // loads the sample again, which must not replace the user's text
	b.press("Produce")
	b.see(`id: "seven" is not a valid long`)

	validation := []kadm.AlterConfig{{Name: "confluent.value.schema.validation", Value: new("true")}}
	altered, err := l.admin.AlterTopicConfigs(l.Context(), validation, "shop-AVRO")
	l.must(err)
	l.must(altered[0].Err)
	b.fill("Value schema subject", "")
	b.press("Produce")
	b.see("The most recent schema violation")
	b.screenshot("produce-rejected")
	b.press("Close")
	b.seeTexts(".record tbody .field-cell", "0|text|0.00")
}

// chooseColumns shows the fields of JSON values as columns.
func (b *tab) chooseColumns(l *ledger) {
	l.create("plain")
	l.write(l.plain, "plain", "not JSON", `{"id":1234567890123456789,"<i>":"<b>,}","to":{"city":"Brno"}}`, `{ "id": 2, "<i>": "", "to": {"city": "Linz"}, "late": true }`)
	b.visit("topics", "plain")
	b.seeTexts(".record th", "Timestamp|Partition|Offset|Key|id|<i>|Rest of the value")
	b.seeTexts(".record td:is(.field-cell, .rest)", `2|""|{"to":{"city": "Linz"},"late":true}|1234567890123456789|<b>,}|{"to":{"city":"Brno"}}|||not JSON`)
	b.press("Columns")
	b.until("add a nested field", `([...document.querySelectorAll('.columns label')].find((e) => e.textContent === 'to.city').click(), true)`)
	b.screenshot("columns")
	b.until("the columns in the URL", `location.search.includes('city')`)
	b.do(chromedp.Navigate(b.at("topics", "plain") + "?columns=" + url.QueryEscape(`[["to","city"]]`)))
	b.fill("Filter", `value.id>1&&!(value.to.city=="Brno")`)
	b.press("Search")
	b.seeTexts(".record .field-cell", "to.city|Linz")
	b.press("Columns")
	b.press("Whole value")
	b.seeTexts(".record tbody .token.n", "2|true")
}

// createConnector checks the forms of the built-in connectors, and creates a connector.
func (b *tab) createConnector() {
	b.visit("connectors")
	b.do(chromedp.Evaluate[chromedp.Void](`(async () => {
		const { mainProperties } = await import('/connector-names.js'), { request } = await import('/api.js'), path = '/api/clusters/-/connect/connector-plugins';
		const definitions = await Promise.all((await request('GET', path)).map((p) => request('GET', path + '/' + p.class + '/config')));
		const unknown = Object.values(mainProperties).flatMap((labels) => [...labels.keys()]).filter((name) => !definitions.flat().some((d) => d.name === name));
		if (unknown.length) throw new Error('no connector has ' + unknown);
	})()`, chromedp.EvalAwaitPromise))
	b.press("Create connector")
	b.see("Amazon S3 sink")
	b.screenshot("connector-picker")
	b.fill("Find a connector", "postgres CHANGES")
	b.seeTexts(".plugins b", "PostgreSQL source")
	b.press("PostgreSQL source")
	b.seeTexts(".connector-form .field > span", "Host required|Port|Database required|User required|Password|Tables|Topic prefix required|Snapshot|"+
		"Key format|Keys include their schema|Value format|Values include their schema")
	b.screenshot("connector-form-postgres")
	b.press("Change")
	b.fill("Find a connector", "")
	b.press("File source")
	b.see("Properties to complete: File, Topic")
	file := filepath.Join(b.t.TempDir(), "lines")
	err := os.WriteFile(file, nil, 0o600)
	if err != nil {
		b.t.Fatal(err)
	}
	b.fill("Name", "shop <i>lines</i>")
	b.fill("File", file)
	b.fill("Topic", "plain")
	b.fill("Value format", "avro")
	b.see("Properties to complete: Schema Registry URL for values")
	b.seeTexts(".converter:last-child span", "Value format|Schema Registry URL for values")
	b.screenshot("connector-form-file")
	b.fill("Value format", "string")
	b.press("Create")
	b.dialogClosed()
	b.until("the converter", `/value\.converter\s+string/.test(document.body.innerText)`)
}

// findByName finds the topics, subjects and connector of the other steps.
func (b *tab) findByName() {
	b.do(chromedp.Evaluate[chromedp.Void](`document.querySelector('.find').focus()`))
	b.fill("Search by name", "SHOP")
	b.seeTexts(".hits li", "shop-AVRO topic|shop-JSON topic|shop-PROTOBUF topic|shop <i>lines</i> connector|shop-AVRO-value subject|shop-JSON-value subject|shop-PROTOBUF-value subject")
	b.screenshot("search")
	b.press("shop-JSON-value")
	b.see("Fields of version 1")
}
