package broker_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/encryption"
)

const oftenVerified = "moldau.backup.verify.interval.ms=100"

func TestClusterVerifiesItsMasterKey(t *testing.T) {
	t.Parallel()
	source, _ := newBackupCluster(t)
	server := source.giveKeys(1)[1]
	c := source.single(backedUp(oftenVerified)...)
	c.createTopic("t", 1, "retention.ms=-1")
	c.backUp(backupapi.Now{})
	server.set(false, 2)
	c.eventually("a failure", func() bool { return source.verificationFailed(1) })
	c.backUp(backupapi.Now{})
	if s := c.backupStatus(); !strings.Contains(s.VerifyError, "no such key") {
		t.Errorf("status %+v", s)
	}
	server.set(false, 1)
	c.eventually("a success", func() bool { return !source.verificationFailed(1) })
}

func TestClusterVerifiesItsOlderBackups(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp(oftenVerified)...)
	var points []backupapi.Point
	for _, topic := range []string{"lost", "intact", "corrupt"} {
		c.createTopic(topic, 1, "retention.ms=-1")
		c.appendValues(topic, "only-in-"+topic)
		points = append(points, c.backUp(backupapi.Now{}), c.backUp(backupapi.Now{}))
		c.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{topic}, TimeoutMillis: 10_000})
	}
	points = append(points, c.backUp(backupapi.Now{}))
	name, _ := findText(t, bucket, "only-in-lost")
	bucket.Lose(name)
	bucket.Corrupt(findText(t, bucket, "only-in-corrupt"))
	c.eventually("the marks", func() bool {
		var kinds []string
		for _, p := range points {
			kinds = append(kinds, c.kindOf(p))
		}
		return slices.Equal(kinds, []string{"damaged", "damaged", "whole", "whole", "damaged", "damaged", "whole"})
	})
	c.eventually("the end of the alert", func() bool { return !source.verificationFailed(1) })
	if !source.nodes[1].events.has("backup-verification-failed") {
		t.Error("no event reports the damage")
	}
}

func TestClusterVerifiesTieredObjectsOfOlderBackups(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1", oftenVerified)...)
	w.createTopic("t", 1, tieredTopic()...)
	before := w.backUp(backupapi.Now{})
	w.write(0, 2*segmentRecords+1)
	w.awaitOffset(-4, 2*segmentRecords)
	first, second := w.backUp(backupapi.Now{}), w.backUp(backupapi.Now{})
	w.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"t"}, TimeoutMillis: 10_000})
	after := w.backUp(backupapi.Now{})
	w.bucket.Bucket.Lose(w.bucket.objects("-0.data")[0])
	w.eventually("the marks", func() bool { return w.kindOf(first) == "damaged" && w.kindOf(second) == "damaged" })
	if w.kindOf(before) != "whole" || w.kindOf(after) != "whole" {
		t.Errorf("the restore points are %v", w.restorePoints())
	}
}

// Each generation rotates all keys, and is restored with only its newest master key.
func TestBackupsSurviveRotationsAndRestores(t *testing.T) {
	t.Parallel()
	cluster, bucket := newBackupCluster(t)
	server := cluster.giveKeys(1)[1]
	c := cluster.single(backedUp()...)
	c.createTopic("t", 1, "retention.ms=-1")
	var values []string
	for master := byte(1); master <= 3; master++ {
		values = append(values, string('a'+master))
		c.appendValues("t", values[len(values)-1])
		before := c.backUp(backupapi.Now{})
		server.set(false, master, master+1)
		for _, operation := range []string{encryption.RotateTopics, encryption.RotateRing} {
			c.changeKeys(operation, "")
			c.awaitKeys()
		}
		server.set(false, master+1)
		for _, p := range []backupapi.Point{before, c.backUp(backupapi.Now{})} {
			if v := c.verifyBackup(p); len(v.Problems) > 0 {
				t.Fatalf("generation %d: %+v", master, v)
			}
		}
		cluster.stop(1)
		next, own := newBackupCluster(t)
		next.restore, next.seed = restoredFrom(t, bucket, broker.Restore{AtMs: before.TimeMs}).restore, 500*uint64(master)
		cluster, bucket, server = next, own, next.giveKeys(1)[1]
		server.set(false, master+1)
		c = cluster.single(backedUp()...)
		c.requireValues("t", values...)
	}
}

func TestStatusShowsTheVerificationOfAUser(t *testing.T) {
	t.Parallel()
	source, _ := newBackupCluster(t)
	c := source.single(backedUp()...)
	c.createTopic("t", 1, "retention.ms=-1")
	point := c.backUp(backupapi.Now{})
	before := c.backupStatus() // a requested backup verifies the automatic first one, if that is complete
	c.eventually("a later time", func() bool { return sysclock.New().Wall() > before.VerifiedMs })
	c.verifyBackup(point)
	if after := c.backupStatus(); after.VerifiedMs <= before.VerifiedMs {
		t.Errorf("the status was %+v, and is %+v", before, after)
	}
}
