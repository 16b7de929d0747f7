package console

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/tests/confluent"
)

// copier copies records through a console that has a registry.
type copier struct {
	*ledger
	registry string
	manual   *kgo.Client
	imported int64 // the number of records in the topic copies
}

func startCopier(t *testing.T, properties ...string) *copier {
	n := node.Start(t, node.Options{})
	c := &copier{registry: node.Service(t, "registry", n.Kafka)}
	properties = append(properties, "schema.registry.url="+c.registry, "connect.url=", "moldau.console.sql.url=")
	c.ledger = newLedger(t, n.Kafka, node.Service(t, "console", n.Kafka, properties...))
	c.manual = c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	return c
}

func (c *copier) createWith(partitions int32, topic string) {
	_, err := c.admin.CreateTopic(c.Context(), partitions, 1, nil, topic)
	c.must(err)
}

func (c *copier) put(records ...*kgo.Record) {
	c.must(c.manual.ProduceSync(c.Context(), records...).FirstErr())
}

// at returns the record at an offset.
func (c *copier) at(topic string, partition int32, offset int64) *kgo.Record {
	from := map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().At(offset)}}
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers), kgo.ConsumePartitions(from))
	c.must(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.Context(), waitTimeout)
	defer cancel()
	fetches := client.PollRecords(ctx, 1)
	c.must(fetches.Err())
	return fetches.Records()[0]
}

// post sends a request that must succeed.
func (c *copier) post(path, body string) string {
	c.Helper()
	status, response := call(c.T, c.console, "POST", path, body)
	if status != http.StatusOK {
		c.Fatalf("%s with %.2000q: %d %s", path, body, status, response)
	}
	return response
}

// resendRequest returns the body that resends a record with edits, which are JSON members with a leading comma.
func (c *copier) resendRequest(r *kgo.Record, edits string) string {
	var draft struct{ Fingerprint string }
	response := c.get(fmt.Sprintf("/topics/%s/resend?partition=%d&offset=%d", r.Topic, r.Partition, r.Offset))
	c.must(json.Unmarshal([]byte(response), &draft))
	const format = `{"partition":%d,"offset":%d,"fingerprint":%q%s}`
	return fmt.Sprintf(format, r.Partition, r.Offset, draft.Fingerprint, edits)
}

// resend returns the record that a resend has written.
func (c *copier) resend(r *kgo.Record, edits string) *kgo.Record {
	c.Helper()
	var written kgo.Record
	c.must(json.Unmarshal([]byte(c.post("/topics/"+r.Topic+"/resend", c.resendRequest(r, edits))), &written))
	return c.at(written.Topic, written.Partition, written.Offset)
}

// checkCopies checks a resend of consecutive records, and their export and import into the topic copies.
func (c *copier) checkCopies(records ...*kgo.Record) {
	first := records[0]
	for _, form := range []string{"jsonl", "csv"} {
		const format = "/topics/%s/export?from=offset&partition=%d&at=%d&limit=%d&form=%s"
		file := c.get(fmt.Sprintf(format, first.Topic, first.Partition, first.Offset, len(records), form))
		c.post("/topics/copies/import", file)
		for _, r := range records {
			got := c.at("copies", 0, c.imported) // it skips the marker of an import's transaction
			c.expect(form, got, r)
			c.imported = got.Offset + 1
		}
	}
	for _, r := range records {
		got := c.resend(r, "")
		c.expect("resend", got, r)
		if got.Partition != r.Partition {
			c.Errorf("a record moved from partition %d to %d", r.Partition, got.Partition)
		}
	}
}

// contents describes all bytes of a record, and distinguishes null from empty.
func contents(r *kgo.Record) string {
	text := fmt.Sprintf("key %q %t, value %q %t", r.Key, r.Key == nil, r.Value, r.Value == nil)
	for _, h := range r.Headers {
		text += fmt.Sprintf(", %q=%q %t", h.Key, h.Value, h.Value == nil)
	}
	return text
}

func (c *copier) expect(what string, got, want *kgo.Record) {
	c.Helper()
	if contents(got) != contents(want) {
		c.Errorf("%s:\n got %.500s\nwant %.500s", what, contents(got), contents(want))
	}
}

// registered is a schema with the payload for a text.
type registered struct {
	number, guid []byte // the two forms of its ID
	indexes      string // of the Protobuf message type
	payload      func(text string) []byte
}

// frame returns a key or value with its schema ID before the payload, or in a header.
func (s registered) frame(text, header string) ([]byte, []kgo.RecordHeader) {
	if header == "" {
		return slices.Concat(s.number, []byte(s.indexes), s.payload(text)), nil
	}
	return s.payload(text), []kgo.RecordHeader{{Key: header, Value: slices.Concat(s.guid, []byte(s.indexes))}}
}

func (c *copier) register(subject, kind, text string) registered {
	body, _ := json.Marshal(map[string]string{"schemaType": kind, "schema": text})
	var stored struct {
		ID   int32
		GUID uuid.UUID
	}
	url := c.registry + "/subjects/" + subject + "/versions"
	resp, err := http.Post(url, "application/json", strings.NewReader(string(body)))
	c.must(err)
	defer resp.Body.Close()
	c.must(json.NewDecoder(resp.Body).Decode(&stored))
	if stored.ID == 0 || stored.GUID == uuid.Nil {
		c.Fatalf("cannot register %s: %s", text, resp.Status)
	}
	guid := serde.ID{GUID: schema.GUID(stored.GUID)}
	return registered{number: serde.ID{Number: stored.ID}.Append(nil), guid: guid.Append(nil)}
}

// schemas registers a schema of each type for {"s": text}. The Avro version is neither the latest nor active, and
// the Protobuf message is not the first of its file.
func (c *copier) schemas(topic string) []registered {
	const record = `{"type":"record","name":"R","fields":[%s]}`
	avro := c.register(topic+"-value", "AVRO", fmt.Sprintf(record, `{"name":"s","type":"string"}`))
	avro.payload = func(text string) []byte { return append(binary.AppendVarint(nil, int64(len(text))), text...) }
	c.register(topic+"-value", "AVRO", fmt.Sprintf(record, `{"name":"n","type":"int","default":0}`))
	first := c.registry + "/subjects/" + topic + "-value/versions/1"
	req, err := http.NewRequestWithContext(c.Context(), "DELETE", first, nil)
	c.must(err)
	resp, err := http.DefaultClient.Do(req)
	c.must(err)
	c.must(resp.Body.Close())

	document := c.register("document", "JSON", `{"type":"object"}`)
	document.payload = func(text string) []byte {
		data, _ := json.Marshal(map[string]string{"s": text})
		return data
	}
	message := c.register("message", "PROTOBUF", `syntax = "proto3"; message A { int32 n = 1; string s = 2; }
		message B { message C { string s = 1; } }`)
	message.indexes = "\x04\x02\x00"
	message.payload = func(text string) []byte {
		if text == "" {
			return []byte{}
		}
		return append(binary.AppendUvarint([]byte{0x0a}, uint64(len(text))), text...)
	}
	return []registered{avro, document, message}
}

// awkwardText generates text that formats tend to change.
func awkwardText() *rapid.Generator[string] {
	piece := rapid.SampledFrom([]string{
		"a", "é", "=", "'", `"`, ",", ";", " ", "\t", "\n", "\r", "\r\n", "\x00", "\xe9", "\ufeff", "\u2028", "#", "-1",
		`{"name":"caf` + "\xe9" + `"}`, `{ "n": 1.0 }`, "\x00\x00\x00\x00\x01", strings.Repeat("long", 5000),
	})
	return rapid.Map(rapid.SliceOfN(piece, 0, 3), func(pieces []string) string { return strings.Join(pieces, "") })
}

func generatedRecord(t *rapid.T, schemas []registered) *kgo.Record {
	r := &kgo.Record{Topic: "sources", Partition: 3}
	plain := func() []byte {
		if rapid.IntRange(0, 4).Draw(t, "null") == 0 {
			return nil
		}
		return []byte(awkwardText().Draw(t, "data"))
	}
	part := func(header string) []byte {
		if rapid.Bool().Draw(t, "plain") {
			return plain()
		}
		data, headers := schemas[rapid.IntRange(0, len(schemas)-1).Draw(t, "schema")].frame(
			awkwardText().Draw(t, "text"), rapid.SampledFrom([]string{"", header}).Draw(t, "header"))
		r.Headers = append(r.Headers, headers...)
		return data
	}
	r.Key = part(serde.KeyHeader)
	r.Value = part(serde.ValueHeader)
	for _, name := range rapid.SliceOfN(rapid.OneOf(rapid.Just("twice"), awkwardText()), 0, 4).Draw(t, "headers") {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: plain()})
	}
	return r
}

func TestCopiesKeepEveryByte(t *testing.T) {
	t.Parallel()
	c := startCopier(t)
	c.createWith(4, "sources")
	c.create("copies")
	schemas := c.schemas("sources")
	generator := rapid.Custom(func(t *rapid.T) *kgo.Record { return generatedRecord(t, schemas) })
	var records []*kgo.Record
	for seed := range 100 {
		records = append(records, generator.Example(seed))
	}
	c.put(records...)
	c.checkCopies(records...)
}

func TestEditsKeepTheSchema(t *testing.T) {
	t.Parallel()
	c := startCopier(t)
	c.createWith(4, "sources")
	schemas := c.schemas("sources")
	for i, s := range schemas {
		for _, header := range []string{"", serde.ValueHeader} {
			r := &kgo.Record{Topic: "sources", Partition: 3}
			r.Key, _ = s.frame("key", "")
			r.Value, r.Headers = s.frame("before", header)
			c.put(r)
			for _, text := range []string{"after", ""} {
				want := *r
				want.Value, _ = s.frame(text, header)
				got := c.resend(r, fmt.Sprintf(`,"value":{"as":"schema","text":"{\"s\":\"%s\"}"}`, text))
				c.expect(fmt.Sprintf("schema %d, header %q", i, header), got, &want)
			}
		}
	}
	unknown := &kgo.Record{Topic: "sources"}
	unknown.Value, _ = schemas[2].frame("a", "")
	unknown.Value = append(unknown.Value, 0x48, 1)
	c.put(unknown)
	c.awaitAPI("/topics/sources/resend?partition=0&offset=0", `"as":"base64","problem":"the message has fields`)

	inHeader := &kgo.Record{Topic: "sources"}
	inHeader.Value, inHeader.Headers = schemas[0].frame("a", serde.ValueHeader)
	c.put(inHeader)
	want := &kgo.Record{Value: append(schemas[1].number, "{}"...)}
	c.expect("another subject", c.resend(inHeader, `,"value":{"text":"{}","subject":"document"}`), want)
}

func TestResendChoosesThePartition(t *testing.T) {
	t.Parallel()
	c := startCopier(t, "moldau.console.masks=secret:value.pin")
	for _, topic := range []string{"sources", "other", "secret"} {
		c.createWith(6, topic)
	}
	r := &kgo.Record{Topic: "sources", Partition: 3, Key: []byte("a")}
	c.put(r)
	for edits, want := range map[string]int32{
		`,"value":{"as":"text","text":"v"}`: 3, `,"key":{"as":"text","text":"a"}`: 3,
		`,"key":{"as":"text","text":"b"}`: 2, `,"to":"other"`: 4, `,"to":"other","toPartition":1`: 1,
	} {
		got := c.resend(r, edits).Partition
		if got != want {
			t.Errorf("%s: got partition %d, want %d", edits, got, want)
		}
	}
	rejects := func(topic, request, want string) {
		status, response := call(t, c.console, "POST", "/topics/"+topic+"/resend", request)
		if status == http.StatusOK || !strings.Contains(response, want) {
			t.Errorf("%s: got %d %s, want %s", request, status, response, want)
		}
	}
	rejects("sources", c.resendRequest(r, `,"toPartition":6`), "has no partition 6")
	rejects("sources", c.resendRequest(r, `,"key":{"as":"int32","text":"x"}`), "not a valid int32")
	c.put(&kgo.Record{Topic: "secret", Value: []byte(`{"pin":1}`)})
	rejects("secret", `{}`, "masked fields")
	rejects("secret", `{"to":"other"}`, "masked fields")

	request := c.resendRequest(r, "")
	c.recreate(6, "sources")
	rejects("sources", request, "deleted or compacted")
	c.must(c.client(kgo.RecordPartitioner(kgo.ManualPartitioner())).
		ProduceSync(t.Context(), &kgo.Record{Topic: "sources", Partition: 3}).FirstErr())
	rejects("sources", request, "another message now has this offset")
}

func (c *copier) recreate(partitions int32, topic string) {
	_, err := c.admin.DeleteTopic(c.Context(), topic)
	c.must(err)
	c.createWith(partitions, topic)
}

func TestWritesFollowTheTopic(t *testing.T) {
	t.Parallel()
	c := startCopier(t)
	c.create("orders")
	c.post("/topics/orders/records", `{"key":"a","value":"1"}`)
	c.post("/topics/orders/partitions", `{"count":6}`)
	c.post("/topics/orders/records", `{"key":"a","value":"grown"}`)
	c.expect("after growth", c.at("orders", 4, 0), &kgo.Record{Key: []byte("a"), Value: []byte("grown")})
	c.recreate(6, "orders")
	c.post("/topics/orders/import", "key,value\nd,imported")
	c.expect("an import", c.at("orders", 5, 0), &kgo.Record{Key: []byte("d"), Value: []byte("imported")})
	c.recreate(1, "orders")
	c.post("/topics/orders/records", `{"key":"d","value":"small"}`)
	c.expect("fewer partitions", c.at("orders", 0, 0), &kgo.Record{Key: []byte("d"), Value: []byte("small")})
}

// TestCopiesOfConfluentRecords compares an edit with the bytes that Confluent's serializers write for its result.
func TestCopiesOfConfluentRecords(t *testing.T) {
	peer.Heavy(t)
	python, dir := confluent.Registry(t), t.TempDir()
	c := startCopier(t)
	c.create("sources", "copies")
	for _, args := range [][]string{
		{"-m", "grpc_tools.protoc", "-Itestdata", "--python_out=" + dir, "people.proto"},
		{"testdata/serializers.py", c.brokers, c.registry, dir},
	} {
		out, err := exec.Command(python, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	const pairs = 6 // three schema types, with the ID before the payload and in a header
	for i := range int64(pairs) {
		ann, bob := c.at("sources", 0, 2*i), c.at("sources", 0, 2*i+1)
		c.checkCopies(ann)
		const edit = `{"as":"schema","text":"{\"name\":\"bob\"}"}`
		got := c.resend(ann, `,"key":`+edit+`,"value":`+edit)
		c.expect("an edit", got, bob)
	}
}
