package console

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// The page shows a real mirror with one healthy topic, and one topic that the target rejects.
func TestMirrors(t *testing.T) {
	t.Parallel()
	source, target := node.Start(t, node.Options{}), node.Start(t, node.Options{})
	b := open(t, node.Service(t, "console", target.Kafka, "schema.registry.url=", "connect.url="))
	b.visit("mirrors")
	b.see("No mirror writes to this cluster.")

	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	create := func(n *node.Node, configs map[string]*string, topics ...string) *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.ProducerBatchCompression(kgo.NoCompression()))
		check(err)
		t.Cleanup(client.Close)
		_, err = kadm.NewClient(client).CreateTopics(t.Context(), 1, 1, configs, topics...)
		check(err)
		return client
	}
	create(target, map[string]*string{"max.message.bytes": new("1000")}, "prague.scans")
	var records []*kgo.Record
	for range 1234 {
		records = append(records, &kgo.Record{Topic: "orders", Value: []byte("order")}, &kgo.Record{Topic: "scans", Value: make([]byte, 2000)})
	}
	check(create(source, nil, "orders", "scans").ProduceSync(t.Context(), records...).FirstErr())
	file := filepath.Join(t.TempDir(), "mm2.properties")
	check(os.WriteFile(file, fmt.Appendf(nil, `clusters=prague,central
prague.bootstrap.servers=%s
central.bootstrap.servers=%s
prague->central.enabled=true
moldau.status.interval.ms=200
sync.topic.configs.enabled=false
`, source.Kafka, target.Kafka), 0o600))
	maker := exec.Command(node.Binary(t), "mirror", "maker", file, "--listen", "127.0.0.1:0")
	check(maker.Start())
	t.Cleanup(func() { _, _ = maker.Process.Kill(), maker.Wait() })

	b.see("prague->central")
	b.until("the lag of both topics", `['prague.scans.*MESSAGE_TOO_LARGE.*Stopped1,234[0-9.]+ m?s', 'prague.ordersFollowing00 s'].every((want) =>
		[...document.querySelectorAll('tbody tr')].some((row) => new RegExp(want).test(row.textContent)))`)
	b.screenshot("mirrors")
	b.checkNoErrors()
}
