package console

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestWriteWithSchema produces records through the console with each schema type, and checks that
// the console decodes them.
func TestWriteWithSchema(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	registry := node.Service(t, "registry", n.Kafka)
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url="+registry, "connect.url="))
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for kind, text := range map[string]string{
		"AVRO":     `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`,
		"PROTOBUF": `syntax = "proto3"; message Order { int32 id = 1; }`,
		"JSON":     `{"type":"object","properties":{"id":{"type":"integer"}},"additionalProperties":false}`,
	} {
		topic := strings.ToLower(kind)
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, topic); err != nil {
			t.Fatal(err)
		}
		body, _ := json.Marshal(map[string]string{"schemaType": kind, "schema": text})
		resp, err := http.Post(registry+"/subjects/"+topic+"-value/versions", "application/vnd.schemaregistry.v1+json", strings.NewReader(string(body)))
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%v %+v", err, resp)
		}
		_ = resp.Body.Close()

		b.visit("topics", topic)
		b.press("Produce message")
		b.until("its subject", `[...document.querySelectorAll('dialog input')].some((e) => e.checkVisibility() && e.value === '`+topic+`-value')`)
		b.fill("Value", `{"no":"such field"}`)
		b.press("Produce")
		b.see("the value does not match its schema")
		b.fill("Value", `{"id":4711}`)
		b.press("Produce")
		b.see("at offset 0")
		b.press("Close")
		b.press("Search")
		b.see("1 found")
		b.until("open it", `(document.querySelector('.record tbody tr').click(), true)`)
		b.see("schema ")
		b.press("Edit and resend")
		b.see("Edit and resend message")
		b.press("Produce")
		b.see("at offset 1")
		record := last(t, n.Kafka, topic)
		if len(record.Value) < 6 || record.Value[0] != 0 || strings.HasPrefix(string(record.Value), "{") {
			t.Errorf("%s: %q was written", kind, record.Value)
		}
		copyByFiles(t, b.base, n.Kafka, topic)
	}
	b.checkNoErrors()
}

// last returns the newest record of a topic's first partition. After an import, a transaction marker follows it.
func last(t *testing.T, brokers, topic string) *kgo.Record {
	t.Helper()
	fromEnd := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtEnd().Relative(-2)}}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.ConsumePartitions(fromEnd), kgo.KeepControlRecords())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var newest *kgo.Record
	for {
		fetches := client.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetches.Records() {
			if !r.Attrs.IsControl() {
				newest = r
			}
			if r.Offset+1 == fetches[0].Topics[0].Partitions[0].HighWatermark {
				return newest
			}
		}
	}
}
