package footprint

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestFiguresSearch measures the CPU time of the console's process while it scans a topic for its last
// record. The records are uncompressed JSON.
func TestFiguresSearch(t *testing.T) {
	measuring(t)
	const topicBytes, rateMin = 150_000_000, 200e6
	n := node.Start(t, node.Options{Flags: []string{"--set", "moldau.durability=os"}})
	console := node.StartService(t, "console", n.Kafka, "schema.registry.url=", "connect.url=")
	for _, items := range []int{0, 7} {
		size := len(order(500_000, items))
		topic, last := fmt.Sprint("orders-", size), topicBytes/size
		fill(t, n.Kafka, topic, last, items)
		for _, filter := range []string{
			fmt.Sprintf("Ref-%d-", last),
			fmt.Sprintf("value.id = %d", last),
			fmt.Sprintf(`value.ref = "ref-%d-"`, last),
		} {
			before := cpuTime(console.Process.Pid)
			bytes := search(t, console.URL, topic, filter, last)
			rate := float64(bytes) / (cpuTime(console.Process.Pid) - before).Seconds()
			if t.Logf("records of %d bytes, %s: %.0f MB per CPU second", size, filter, rate/1e6); rate < rateMin {
				t.Errorf("the target is %.0f MB per CPU second", rateMin/1e6)
			}
		}
	}
}

// order returns a JSON document whose first field is id and whose last field is ref.
func order(id, items int) []byte {
	b := fmt.Appendf(nil, `{"id":%d,"total":%d,"note":"paid, and sent the day after","items":[`, id, id%700)
	for i := range items {
		if i > 0 {
			b = append(b, ',')
		}
		b = fmt.Appendf(b, `{"sku":"green-tea-%d","quantity":%d,"price":%d.50}`, id%9000+i, 1+i, 10+id%90)
	}
	return fmt.Appendf(b, `],"ref":"ref-%d-"}`, id)
}

// fill creates a topic with six partitions and the orders from 1 to last.
func fill(t *testing.T, brokers, topic string, last, items int) {
	client := must(kgo.NewClient(kgo.SeedBrokers(brokers), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression())))
	defer client.Close()
	must(kadm.NewClient(client).CreateTopic(t.Context(), 6, 1, nil, topic))
	for id := 1; id <= last; id++ {
		client.Produce(t.Context(), kgo.KeySliceRecord(fmt.Append(nil, "c-", id%5000), order(id, items)), nil) // search counts the records
	}
	if err := client.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// search scans a whole topic for one record, and returns the number of bytes scanned.
func search(t *testing.T, console, topic, filter string, records int) int64 {
	resp := must(http.Get(console + "/api/clusters/this%20cluster/topics/" + topic + "/records?from=oldest&q=" + url.QueryEscape(filter)))
	defer resp.Body.Close()
	var last struct {
		Progress struct{ Found, Looked, Bytes int64 }
		Error    string
	}
	var err error
	for lines := json.NewDecoder(resp.Body); err == nil; {
		err = lines.Decode(&last)
	}
	if err != io.EOF || last.Error != "" || last.Progress.Found != 1 || last.Progress.Looked != int64(records) {
		t.Fatalf("%s: got %+v and %v, want one record of %d", filter, last, err, records)
	}
	return last.Progress.Bytes
}
