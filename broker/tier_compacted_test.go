package broker_test

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/batch"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/replica"
)

// Only the second leader has compacted its log, so the first leader's objects end within one of its batches.
func TestTierContinuesWithinACompactedBatch(t *testing.T) {
	w := newTierCluster(t, config.Property{Name: "log.cleaner.backoff.ms", Value: "0"}, config.Property{Name: "controller.quorum.voters", Value: threeVoters})
	w.begin(1, slices.Concat(w.properties, []config.Property{{Name: "log.cleaner.enable", Value: "false"}})...)
	w.begin(2, w.properties...)
	w.begin(3, w.properties...).awaitReady()
	w.nodes[1].awaitReady()
	w.nodes[2].awaitReady()
	w.createLedBy("t", []int32{1, 2}, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "internal.segment.bytes=1750", "min.insync.replicas=1")
	w.client = w.nodes[1].client()
	for offset := range int64(65) {
		record := batch.NewRecord{Timestamp: w.base + offset, Key: []byte("b"), Value: []byte(tieredValue(offset))}
		if offset == 0 {
			record.Key = []byte("a")
		}
		if r := w.produce("t", 0, -1, encoded(t, batch.BuilderOptions{}, record)); r.ErrorCode != 0 {
			t.Fatal(r)
		}
	}
	w.nodes[2].awaitEvent(w.client, "log-cleaned topic=t partition=0 end=60")
	w.alterTopic("cleanup.policy=delete", "remote.storage.enable=true", "remote.copy.lag.ms=3600000", "remote.copy.lag.bytes=5000")
	w.awaitOffset(replica.TimestampLatestTiered, 29)

	w.stop(1)
	w.client = w.nodes[2].client()
	w.alterTopic("remote.copy.lag.ms=0", "remote.copy.lag.bytes=0", "local.retention.bytes=0")
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
	if h, _, _, err := batch.Next(w.fetchExact("t", 30)); err != nil || h.BaseOffset != 30 || h.Count != 0 {
		t.Errorf("got %s and %v at offset 30, want an empty batch that starts there", h.String(), err)
	}
	w.wantRecords(59, 65)
	w.wantConsumerShapes("t")
}
