package broker_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

func TestRepairFromBackup(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1)
	w.write(0, 20)
	w.backUp(backupapi.Now{})
	w.write(20, 25)
	c := &repairCluster{cluster: w.cluster}
	w.bucket.fail(simstore.ErrUnavailable)
	c.corrupt(1, 100, 13)
	c.verify(1)
	c.awaitEvent(1, "offsets=13 unreachable=[-1]")
	w.bucket.inject(nil)
	c.awaitEvent(1, "corruption-repaired")
	w.wantRecords(0, 25)

	// Only the offset that is newer than the backup is dropped.
	c.corrupt(1, 100, 19, 20)
	c.verify(1)
	c.awaitEvent(1, "offsets=20 unreachable=[]")
	c.request(1, repairapi.Request{Op: repairapi.OpAcceptLoss, Lost: repairapi.Ranges{{First: 19, Last: 20}}})
	c.awaitEvent(1, "corrupt-records-dropped dir=data topic=t partition=0 offsets=20")
	w.wantRecords(21, 25)
}

func TestRepairIgnoresTheBackupOfAnEarlierTopic(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1)
	w.write(0, 5)
	w.backUp(backupapi.Now{})
	w.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"t"}, TimeoutMillis: 10_000})
	w.createTopic("t", 1)
	w.write(0, 5)
	c := &repairCluster{cluster: w.cluster}
	c.corrupt(1, 100, 2)
	c.verify(1)
	c.awaitEvent(1, "offsets=2 unreachable=[]")
}

// The node loses the records that the backup has, and writes others at their offsets.
func TestRepairIgnoresTheBackupOfAnotherEpoch(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1)
	w.write(0, 5)
	w.backUp(backupapi.Now{})
	w.bucket.fail(simstore.ErrUnavailable, simstore.Put)
	w.stop(1)
	err := w.disks[1].RemoveAll("data/t-0")
	if err != nil {
		t.Fatal(err)
	}
	w.restart()
	w.electUnclean("t", 0)
	w.appendValues("t", tieredValue(7), tieredValue(8), tieredValue(9))
	c := &repairCluster{cluster: w.cluster}
	c.corrupt(1, 100, 1)
	c.verify(1)
	c.awaitEvent(1, "offsets=1 unreachable=[]")
}

func TestRepairFromBackupWritesNoPlaintext(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1)
	w.write(0, 5)
	w.backUp(backupapi.Now{})
	w.giveKeys(1)
	w.restart()
	w.awaitKeys()
	w.rewriteLogs()
	c := &repairCluster{cluster: w.cluster}
	c.corrupt(1, 100, 2)
	c.verify(1)
	c.awaitEvent(1, "corruption-repaired")
	w.wantRecords(0, 5)
	if slices.ContainsFunc(c.stored(1), func(b storedBatch) bool { return !b.IsSealed() }) {
		t.Error("the log has plaintext")
	}
}
