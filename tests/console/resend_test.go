package console

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// openResend opens the dialog for the only record of a topic.
func (b *tab) openResend(topic string) {
	b.t.Helper()
	b.visit("topics", topic)
	b.see("1 found")
	b.until("open it", `(document.querySelector('.record tbody tr').click(), true)`)
	b.press("Edit and resend")
	b.see("Destination topic")
}

func TestResendDialog(t *testing.T) {
	peer.Heavy(t)
	c := startCopier(t)
	b := open(t, c.console)
	c.createWith(4, "avro")
	c.create("plain", "deleted", "orders", "failed")
	avro := c.schemas("avro")[0]

	r := &kgo.Record{Topic: "avro", Partition: 3, Key: []byte{0, 0, 0, 42}, Headers: []kgo.RecordHeader{
		{Key: "trace", Value: []byte{0xff, 0, 1}}, {Key: "a=b"}, {Key: "a=b", Value: []byte{}},
		{Key: "note", Value: []byte("one\rtwo")},
	}}
	r.Value, _ = avro.frame("before", "")
	c.put(r)
	b.openResend("avro")
	b.screenshot("resend")
	b.press("Produce")
	b.see("Produced to avro, partition 3 at offset 1")
	c.expect("unedited", c.at("avro", 3, 1), r)
	b.fill("Key", "43")
	b.fill("Partition", "3")
	b.fill("Value", `{"s": "after"}`)
	b.fill("Header name", "span")
	b.press("Produce")
	b.see("at offset 2")
	r.Key[3], r.Headers[0].Key = 43, "span"
	r.Value, _ = avro.frame("after", "")
	c.expect("edited", c.at("avro", 3, 2), r)

	r = &kgo.Record{Topic: "plain", Key: []byte{}, Value: []byte(strings.Repeat("line\r\n", 10_000))}
	c.put(r)
	b.openResend("plain")
	b.until("append", `(document.querySelector('dialog [autofocus]').value += 'end', true)`)
	b.press("Produce")
	b.see("at offset 1")
	r.Value = append(r.Value, "end"...)
	c.expect("a large value", c.at("plain", 0, 1), r)

	document := c.register("deleted-value", "JSON", `{"type":"object"}`)
	c.put(&kgo.Record{Topic: "deleted", Key: []byte("k")})
	b.openResend("deleted")
	b.fill("Value", "{}")
	b.press("Produce")
	b.see("at offset 1")
	r = &kgo.Record{Key: []byte("k"), Value: append(document.number, "{}"...)}
	c.expect("a tombstone", c.at("deleted", 0, 1), r)

	own := kgo.RecordHeader{Key: "trace", Value: []byte("7")}
	c.put(&kgo.Record{Topic: "failed", Value: []byte("v"), Headers: []kgo.RecordHeader{
		own, {Key: "__connect.errors.topic", Value: []byte("orders")},
		{Key: "__connect.errors.offset", Value: []byte("0")},
	}})
	b.openResend("failed")
	b.screenshot("resend-dead-letter")
	b.press("Produce")
	b.see("Produced to orders, partition 0 at offset 0")
	c.expect("a dead letter", c.at("orders", 0, 0), &kgo.Record{Value: []byte("v"), Headers: []kgo.RecordHeader{own}})

	b.visit("topics", "orders")
	b.press("Import messages")
	b.until("choose a file", `(() => {
		const files = new DataTransfer(), input = document.querySelector('dialog input[type=file]');
		files.items.add(new File(['{"value":{"n":1},"headers":{"trace":"7"}}\n{"key":"a","value":null}'], 'f.jsonl'));
		input.files = files.files;
		return input.dispatchEvent(new Event('change', {bubbles: true}));
	})()`)
	b.see("The file has 1 tombstone")
	b.see("trace=7")
	b.screenshot("import-preview")
	b.checkNoErrors()
}

func TestResendAppliesOnce(t *testing.T) {
	peer.Heavy(t)
	c := startCopier(t)
	b := open(t, c.console)
	b.tryWrites([]writeCase{{
		name: "resend", routes: []string{"POST /topics/{topic}/resend"}, submit: "Produce",
		open: func(b *tab, name string) {
			c.create(name)
			c.put(&kgo.Record{Topic: name, Value: []byte("once")})
			b.openResend(name)
			b.see("Topic " + name + " in this cluster")
		},
		applied: func(name string) bool {
			ends, _ := c.admin.ListEndOffsets(t.Context(), name)
			return ends[name][0].Offset == 2
		},
		interfere: func(name string) { c.recreate(1, name) },
		conflict:  "deleted or compacted",
	}})
}
