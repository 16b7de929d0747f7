package mirrormaker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// Both implementations read one file and continue from each other's offsets. The target is Apache
// Kafka, which is also the source of a second flow.
func TestTakeOverFromMirrorMaker(t *testing.T) {
	jars := kafkajvm.Connect(t)
	address := framework.StartKafka(t, framework.Config{Properties: []string{
		"group.min.session.timeout.ms=1000",
	}}).Address()
	a, b := startSite(t), connect(t, address)
	a.create("t", 4)
	all := make([][]*kgo.Record, 4)
	write := func() {
		for p := range int32(4) {
			records := numbered("t", p, len(all[p]), len(all[p])+1000)
			a.write(records, kgo.ProducerBatchCompression([]kgo.CompressionCodec{kgo.NoCompression(), kgo.ZstdCompression(), kgo.Lz4Compression(), kgo.GzipCompression()}[p]))
			all[p] = append(all[p], records...)
		}
	}
	await := func() {
		t.Helper()
		for p := range int32(4) {
			b.awaitRecords("A.t", p, all[p])
		}
	}
	common := []string{"replication.factor=1", "checkpoints.topic.replication.factor=1", "heartbeats.topic.replication.factor=1", "offset-syncs.topic.replication.factor=1",
		"config.storage.replication.factor=1", "offset.storage.replication.factor=1", "status.storage.replication.factor=1", "status.storage.partitions=1",
		"plugin.discovery=service_load", "B.plugin.discovery=service_load", "B.scheduled.rebalance.max.delay.ms=0", "B.session.timeout.ms=10000"}
	file := settings(t, a.address, b.address, append(common, "emit.heartbeats.enabled=false")...)
	java := func() *process { return start(t, jars.Command("org.apache.kafka.connect.mirror.MirrorMaker", file)) }

	write()
	original := java()
	await()
	maker := startMaker(t, file)
	maker.await("MirrorMaker or another application uses the group")
	_ = original.stop() // the JVM reports the signal
	write()
	await()
	maker.await("continuing from MirrorMaker's offset")
	a.check(maker.stop())

	b.create("back", 1)
	b.transact(numbered("back", 0, 0, 10), kgo.TryAbort)
	b.transact(numbered("back", 0, 10, 300), kgo.TryCommit)
	maker = startMaker(t, settings(t, a.address, b.address, append(common, "B->A.enabled=true", "sync.group.offsets.enabled=true", "sync.group.offsets.interval.seconds=1")...))
	a.transact(numbered("t", 0, 0, 10), kgo.TryAbort)
	write()
	await()
	a.awaitRecords("B.back", 0, must(b.read("back", 0, 0)))
	offsets := []int64{1000, 1500, 2005, 2500, 3011}
	awaitExactCheckpoints(a, b, "t", offsets...)
	wait.For(t, waitTimeout, func() error {
		_, err := b.read("A.heartbeats", 0, 0)
		if synced, _ := b.admin.FetchOffsets(t.Context(), "at-2500"); err == nil && len(synced) == 0 {
			err = fmt.Errorf("the group has no offsets in the target")
		}
		return err
	})
	args, want := []string{b.address}, "upstream [A]\nhops 1\ncheckpoints [A.checkpoints.internal]\n"
	for _, offset := range offsets {
		group := fmt.Sprint("at-", offset)
		args, want = append(args, group), want+fmt.Sprintf("%s A.t-0 %d of %[1]s\n", group, must(b.checkpoint("A", group, "A.t", offset)))
	}
	if got := jars.Run(t, "", "testdata/Remote.java", args...); !strings.Contains(got, want) {
		t.Errorf("RemoteClusterUtils reports:\n%s\nwant:\n%s", got, want)
	}
	if strings.Contains(maker.output(), "level=ERROR") {
		t.Error("the process has logged an error")
	}
	a.check(maker.stop())

	write()
	java()
	await()
}
