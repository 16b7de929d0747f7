package zones

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordPadding follows the label of each record. It makes the record too large to stay in a response.
var recordPadding = " " + strings.Repeat("plaintext ", 200)

// labels returns the labels of n records.
func labels(prefix string, n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprint(prefix, "-", i))
	}
	return all
}

func labeledRecord(topic, label string) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte(label), Value: []byte(label + recordPadding)}
}

// labelOf returns the label of an intact record, and otherwise its whole value.
func labelOf(r *kgo.Record) string { return strings.TrimSuffix(string(r.Value), recordPadding) }

// send writes records, and waits for all replicas.
func (c *racks) send(client *kgo.Client, topic string, labels ...string) {
	c.t.Helper()
	var records []*kgo.Record
	for _, label := range labels {
		records = append(records, labeledRecord(topic, label))
	}
	c.must(client.ProduceSync(c.context(), records...).FirstErr())
}

// write writes 40 records in several appends, and returns their labels.
func (c *racks) write(topic, prefix string, options ...kgo.Opt) []string {
	c.t.Helper()
	client, all := c.client(options...), labels(prefix, 40)
	defer client.Close()
	c.send(client, topic, all[0]) // the first append of a leader uses the network
	for batch := range slices.Chunk(all[1:], 13) {
		c.send(client, topic, batch...)
	}
	return all
}

// poll returns the labels of a consumer's records, until it has received the record last.
func (c *racks) poll(consumer *kgo.Client, last string) (got []string) {
	c.t.Helper()
	ctx := c.context()
	for !slices.Contains(got, last) {
		fetches := consumer.PollFetches(ctx)
		if fetches.Err() != nil {
			c.t.Fatalf("%v, after the records %v", fetches.Err(), got)
		}
		for r := range fetches.RecordsAll() {
			got = append(got, labelOf(r))
		}
	}
	return got
}

func (c *racks) wantLabels(got, want []string) {
	c.t.Helper()
	if !slices.Equal(got, want) {
		c.t.Fatalf("got the records %.30q, want %q", got, want)
	}
}

// wantRecords checks that a new consumer receives exactly these records.
func (c *racks) wantRecords(topic string, want []string, options ...kgo.Opt) {
	c.t.Helper()
	consumer := c.client(append(options, kgo.ConsumeTopics(topic))...)
	defer consumer.Close()
	c.wantLabels(c.poll(consumer, want[len(want)-1]), want)
}
