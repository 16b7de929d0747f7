package connect

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// distributed holds the worker settings for the kill tests. They make failover fast.
const distributed = `config.storage.replication.factor=3
offset.storage.replication.factor=3
status.storage.replication.factor=3
session.timeout.ms=3000
heartbeat.interval.ms=500
`

// heldBack is more lines than the file connector buffers. After it has read a KiB and sent the
// first lines, the connector waits until the file has more data.
const heldBack = 300

// Two Kafka Connect workers read two files with exactly-once support.
func TestExactlyOnceSourcesUnderKills(t *testing.T) {
	peer.Heavy(t)
	jars := kafkajvm.Connect(t)
	c := node.StartCluster(t, flags...)
	benches := []*fixture{newFixture(t, c.Seeds(), distributed), newFixture(t, c.Seeds(), distributed)}
	d := &drill{T: t, cluster: c}
	d.newWorker = func(i int) *exec.Cmd {
		worker := jars.Command("org.apache.kafka.connect.cli.ConnectDistributed", benches[i].properties)
		benches[i].start(worker)
		return worker
	}
	files := []string{"one", "two"}
	for i := range benches {
		d.workers = append(d.workers, d.newWorker(i))
	}
	d.write = func(from, to int) {
		if from > 0 {
			from += heldBack
		}
		to += heldBack
		for _, name := range files {
			f, err := os.OpenFile(filepath.Join(benches[0].dir, name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
			if err == nil {
				_, err = f.WriteString(numbers(from, to))
			}
			if err == nil {
				err = f.Close()
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	benches[0].healthy()
	var lanes []lane
	for _, name := range files {
		benches[0].create(name, "FileStreamSourceConnector", fmt.Sprintf(
			`"topic": %q, "exactly.once.support": "required", "batch.size": "10", "topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "3"`, name))
		lanes = append(lanes, lane{topic: name})
	}
	// A task that cannot complete zombie fencing because the leader is paused stays failed until it
	// is restarted.
	d.onStall = func() {
		client := http.Client{Timeout: stallTime}
		for _, b := range benches {
			for _, name := range files {
				resp, err := client.Post(b.url+"/connectors/"+name+"/restart?includeTasks=true&onlyFailed=true", "application/json", nil)
				if err == nil {
					_ = resp.Body.Close()
				}
			}
		}
	}
	d.faults = []func(){
		func() { d.killNode(c, 1) },
		func() { d.killWorker(0) },
		func() { d.killNode(c, 2) },
		func() { d.pauseWorker(1, benches[0]) },
		func() { d.killNode(c, 3) },
		func() { d.killWorker(1) },
		func() { d.pauseWorker(0, benches[1]) },
	}
	d.run(lanes...)
}
