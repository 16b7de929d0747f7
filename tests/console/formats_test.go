package console

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/streams"
)

const shopDescriptors = `file { name: "shop.proto" package: "shop" syntax: "proto3"
	message_type { name: "Order" field { name: "id" number: 1 type: TYPE_INT32 } field { name: "card_number" number: 2 type: TYPE_STRING } }
	message_type { name: "Note" field { name: "title" number: 1 type: TYPE_STRING } field { name: "text" number: 2 type: TYPE_STRING json_name: "body" } } }`

// eightBytes is a shop.Order with the length of an int64.
const eightBytes = "\x08\x07\x12\x04<hr>"

// startWithDescriptors starts a console that knows the type of two of three topics with the same order.
func startWithDescriptors(t *testing.T) (l *ledger, file string) {
	brokers, file := startSmallNode(t), filepath.Join(t.TempDir(), "shop.binpb")
	l = newLedger(t, brokers, "")
	var set descriptorpb.FileDescriptorSet
	l.must(prototext.Unmarshal([]byte(shopDescriptors), &set))
	data, err := proto.Marshal(&set)
	l.must(err)
	l.must(os.WriteFile(file, data, 0o600))
	l.console = node.Service(t, "console", brokers, append(quickConsole(), "moldau.console.protobuf.descriptors="+file,
		"moldau.console.formats=orders*:value=shop.Order,visits:window=session,notes:value=shop.Note", "moldau.console.masks=orders-masked:value.card_number,notes:value.text")...)
	for _, topic := range []string{"orders", "orders-masked", "unknown"} {
		l.create(topic)
		l.write(l.plain, topic, eightBytes)
	}
	return l, file
}

func TestProtobufDescriptors(t *testing.T) {
	t.Parallel()
	l, file := startWithDescriptors(t)
	raw := base64.StdEncoding.EncodeToString([]byte(eightBytes))
	l.create("notes")
	l.write(l.plain, "notes", "\x0a\x01a\x12\x06secret")
	for path, want := range map[string]string{
		"notes/export":                                         `{\"title\":\"a\",\"body\":\"•••\"}`,
		"orders/records?q=value.id%3D7":                        `"found":1`,
		"orders/records?q=value.card_number+contains+hr":       `"found":1`,
		"orders/export":                                        `"value":"{\"id\":7,\"cardNumber\":\"<hr>\"}","valueBase64":"` + raw,
		"orders/export?form=csv":                               `""cardNumber"":""<hr>""`,
		"orders/records?valueFormat=protobuf:shop.Note":        "the field title has another type",
		"orders/records?valueFormat=protobuf:Order":            "use its full name",
		"orders-masked/export":                                 `{\"id\":7,\"cardNumber\":\"•••\"}`,
		"orders-masked/record?partition=0&offset=0":            `{\"id\":7,\"cardNumber\":\"•••\"}`,
		"orders-masked/records?valueFormat=protobuf:shop.Note": "has masked fields",
	} {
		if got := l.get("/topics/" + path); !strings.Contains(got, want) || strings.Contains(path, "masked") && strings.Contains(got, raw) {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
	consume := "consume orders -e --descriptors " + file
	l.command(consume+" --message shop.Order", `{"id":7,"cardNumber":"<hr>"}`)
	l.command(consume+" --message shop.Note", "record orders-0 at 0: the data is not a shop.Note")
	l.command(consume+" --message Order", "it defines shop.Note, shop.Order")
	l.must(os.WriteFile(file, []byte(`syntax = "proto3";`), 0o600))
	l.command(consume+" --message shop.Order", "create it with protoc")
}

func TestFormatsPage(t *testing.T) {
	peer.Heavy(t)
	l, _ := startWithDescriptors(t)
	b := open(t, l.console)
	b.visit("topics", "unknown")
	b.see("binary CAcS")
	b.until("the message types", `!!document.querySelector('optgroup')`)
	b.fill("Value as", "protobuf:shop.Order")
	b.until("the decoded fields", `/7[^]*<hr>/.test(document.querySelector('.record tbody').textContent)`)
	b.openRecord()
	b.press("Edit and resend")
	b.see("Edit and resend message")
	b.press("Produce")
	b.see("at offset 1")
	l.command("consume unknown -e -f %v", eightBytes+eightBytes)

	start := time.Date(2025, 7, 1, 10, 30, 0, 0, time.UTC)
	key, err := streams.SessionKeys(streams.String{}).Encode(streams.Windowed[string]{Key: "<b>jana</b>", Start: start, End: start.Add(time.Minute)})
	l.must(err)
	for _, topic := range []string{"visits", "sessions"} {
		l.create(topic)
		l.must(l.plain.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: key, Value: []byte("2")}).FirstErr())
	}
	l.awaitAPI("/topics/visits/export", `\"windowEnd\":\"2025-07-01T10:31:00Z\"`)
	b.do(chromedp.Navigate(b.at("topics", "sessions") + "?tz=UTC"))
	b.press("Show as session windows")
	b.see("<b>jana</b>")
	b.see("from 2025-07-01 10:30:00.000 UTC to 2025-07-01 10:31:00.000 UTC")
	b.screenshot("windows")

	b.do(chromedp.EmulateViewport(390, 844))
	b.until("the first message near the middle of a phone", `document.querySelector('.record tbody tr').getBoundingClientRect().top < 480 && document.documentElement.scrollWidth <= 390`)
	b.press("Options")
	b.see("Key window")
	b.press("Topic actions")
	b.see("Add partitions")
	b.screenshot("unfolded")
	b.checkNoErrors()
}
