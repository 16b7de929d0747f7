package console

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestLogicalTypes writes logical types with the command line and the console, and reads, filters,
// exports and imports them.
func TestLogicalTypes(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	registry := node.Service(t, "registry", n.Kafka)
	console := node.Service(t, "console", n.Kafka, "schema.registry.url="+registry, "connect.url=")
	moldau := func(stdin string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), node.Binary(t), append(args, "-b", n.Kafka)...)
		cmd.Stdin, cmd.Env = strings.NewReader(stdin), append(os.Environ(), "MOLDAU_REGISTRY="+registry)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v: %s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	for topic, c := range map[string]struct{ file, schema, displayed, invalid string }{
		"avro": {
			"order.avsc", `{"type":"record","name":"Order","fields":[
				{"name":"price","type":["null",{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}]},
				{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}}]}`,
			`{"price":{"bytes":12.34},"at":"2026-12-24T18:30:00.000000Z"}`, `{"price":12.345,"at":0}`,
		},
		"protobuf": {
			"order.proto", `syntax = "proto3"; import "confluent/type/decimal.proto"; import "google/protobuf/timestamp.proto";
				message Order { confluent.type.Decimal price = 1; google.protobuf.Timestamp at = 2; }`,
			`{"price":12.34,"at":"2026-12-24T18:30:00Z"}`, `{"price":"12,34"}`,
		},
	} {
		const input = `{"price":"12.34","at":"2026-12-24T19:30:00+01:00"}`
		file := filepath.Join(t.TempDir(), c.file)
		if err := os.WriteFile(file, []byte(c.schema), 0o644); err != nil {
			t.Fatal(err)
		}
		moldau("", "topic", "create", topic, "--partitions", "1")
		moldau(input, "produce", topic, "--schema="+file)
		produce := func(value string) (int, string) {
			body, _ := json.Marshal(map[string]string{"value": value, "valueSubject": topic + "-value"})
			return call(t, console, "POST", "/topics/"+topic+"/records", string(body))
		}
		if status, response := produce(input); status != http.StatusOK {
			t.Fatalf("%s: %d %s", topic, status, response)
		}
		if status, response := produce(c.invalid); status != http.StatusBadRequest || !strings.Contains(response, "price: ") {
			t.Errorf("%s: %d %s", c.invalid, status, response)
		}
		if got := moldau("", "consume", topic, "--schema", "-n", "2"); got != c.displayed+"\n"+c.displayed {
			t.Errorf("got %s, want %s twice", got, c.displayed)
		}
		for filter, want := range map[string]int{`12.34`: 2, `value.price = 12.34`: 2, `value.price > 12.34`: 0, `value.at > "2026-12-24"`: 2} {
			_, lines := call(t, console, "GET", "/topics/"+topic+"/export?from=oldest&q="+url.QueryEscape(filter), "")
			if got := strings.Count(lines, "12.34"); got != want {
				t.Errorf("%s: %s finds %d records, want %d: %s", topic, filter, got, want, lines)
			}
		}
		copyByFiles(t, console, n.Kafka, topic)
	}
}
