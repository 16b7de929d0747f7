package zones

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// startOpenNode starts a node without a store, a rack or security, and returns its address.
func (f *trial) startOpenNode() string {
	return node.Start(f.t, node.Options{Flags: node.SetFlags("offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0")}).Kafka
}

func (f *trial) openClient(address string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.MetadataMinAge(metadataPause), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	f.must(err)
	f.t.Cleanup(client.Close)
	return client
}

// mirrorSource mirrors a topic to a cluster that would reject its properties.
func (f *trial) mirrorSource() {
	f.create()
	target := f.startOpenNode()
	want := f.fill(f.name, "before")
	settings := []string{"source.bootstrap.servers=" + f.Seeds(), "topics=" + f.name, "sync.interval.ms=200"}
	for _, property := range f.security {
		settings = append(settings, "source."+property)
	}
	node.Service(f.t, "mirror", target, settings...)
	f.lead(f.name, 2)
	want = append(want, f.fill(f.name, "after")...)
	f.wantLabels(f.poll(f.openClient(target, kgo.ConsumeTopics(f.name)), want[len(want)-1]), want)
}

// mirrorTarget mirrors an ordinary topic to the cluster, where it takes the default path.
func (f *trial) mirrorTarget() {
	source := f.startOpenNode()
	producer := f.openClient(source, kgo.AllowAutoTopicCreation())
	want := []string{"first"}
	f.send(producer, f.name, want...)
	node.Service(f.t, "mirror", f.Seeds(), slices.Concat(f.security, []string{"name=" + f.name, "replication.factor=3", "source.bootstrap.servers=" + source, "topics=" + f.name, "sync.interval.ms=200"})...)
	f.wantRecords(f.name, want)
	f.lead(f.name, 1)
	consumer := f.client(kgo.ConsumeTopics(f.name))
	f.throughStore(f.name, func() {
		copied := labels("copied", 40)
		for _, batch := range [][]string{copied[:1], copied[1:20], copied[20:]} {
			f.send(producer, f.name, batch...)
			f.poll(consumer, batch[len(batch)-1])
		}
		want = append(want, copied...)
	})
	f.wantReplicated(f.name, want)
}
