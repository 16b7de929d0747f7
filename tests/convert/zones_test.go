package convert

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// TestStorePathOnKafka exports three racks whose topics replicate through the object store. Kafka must serve
// the same state without that store, from the replicas that have received their records through it.
func TestStorePathOnKafka(t *testing.T) {
	kafka := kafkajvm.Server(t)
	c := newCluster(t, false, combined, combined, combined)
	_, store := c.storagePaths()
	c.flags = node.SetFlags("moldau.store.url=file://" + store)
	var listeners []string
	for _, m := range c.members {
		m.http = ports.Address(t)
		listeners = append(listeners, m.http)
		file := filepath.Join(c.dir, m.config())
		check(t, os.WriteFile(file, fmt.Appendln(must(os.ReadFile(file)), "broker.rack="+node.Rack(int32(m.id))), 0o600))
	}
	c.startMoldau()
	c.create()
	c.stopCompaction()
	client := c.newClient(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	path := []kadm.AlterConfig{{Name: "moldau.replication.path", Value: new("store")}}
	for _, r := range must(kadm.NewClient(client).AlterTopicConfigs(c.context(), path, "events", "ledger", "table")) {
		check(t, r.Err)
	}
	c.write(0)
	c.await("replication through the store", func() error { // the batches of write are too small for it
		value := bytes.Repeat([]byte("large "), 2000)
		for partition := range int32(2) {
			check(t, client.ProduceSync(c.context(), &kgo.Record{Topic: "events", Partition: partition, Value: value}).FirstErr())
		}
		network, store := node.Scrape(t, listeners...).CrossRackBytes("events")
		return wait.Expect(store > network, "%v bytes have used the store, and %v the network", store, network)
	})
	c.reverseReplicas("events")
	state := slices.DeleteFunc(c.state(), func(line string) bool { return strings.Contains(line, " moldau.replication.path=") })
	c.stop(syscall.SIGTERM)

	c.onAll(true, "has saved its metadata", "export-to-kafka", "--save-metadata", "voters")
	c.onAll(false, "loses the property moldau.replication.path", "export-to-kafka", "--metadata", "voters")
	check(t, os.RemoveAll(store))
	c.startKafka(kafka)
	c.expect("Kafka after the export", state)
	c.write(1)
}

// reverseReplicas makes a follower the preferred and the current leader of each partition of a topic.
func (c *cluster) reverseReplicas(topic string) {
	client := c.newClient()
	defer client.Close()
	for _, p := range must(kadm.NewClient(client).ListTopics(c.context(), topic))[topic].Partitions.Sorted() {
		replicas := fmt.Sprintf("%d,%d,%d", p.Replicas[2], p.Replicas[1], p.Replicas[0])
		out, err := exec.Command(node.Binary(c.t), "topic", "reassign", fmt.Sprint(topic, ":", p.Partition), "--replicas", replicas, "-b", c.brokers()[0]).CombinedOutput()
		if err != nil {
			c.t.Fatalf("%v:\n%s", err, out)
		}
	}
}
