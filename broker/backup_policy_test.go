package broker_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// without returns properties without those that have a name.
func without(properties []config.Property, name string) []config.Property {
	return slices.DeleteFunc(properties, func(p config.Property) bool { return p.Name == name })
}

func (c *client) restorePoints() (points []backupapi.Point) {
	c.t.Helper()
	c.eventually("the restore points", func() bool { return c.backupRequest(backupapi.OpList, nil, &points) == nil })
	return points
}

// An added broker becomes the coordinator, and its properties would end the backups.
func TestBrokerFollowsTheBackupPolicyOfTheCluster(t *testing.T) {
	t.Parallel()
	for name, added := range map[string][]config.Property{
		"unset":           without(backedUp(), "moldau.backup.enable"),
		"disabled":        append(without(backedUp(), "moldau.backup.enable"), config.Property{Name: "moldau.backup.enable", Value: "false"}),
		"short retention": backedUp("moldau.backup.retention.ms=1000"),
	} {
		t.Run(name, func(t *testing.T) {
			w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
			w.createTopic("t", 1, tieredTopic()...)
			w.write(0, segmentRecords+1)
			w.awaitOffset(-4, segmentRecords)
			first := w.backUp(backupapi.Now{})
			w.begin(0, append(added, joinFirst)...).awaitReady()
			w.eventually("the new coordinator", func() bool { return w.backupStatus().Coordinator == 0 })
			// The broker with the lowest ID deletes the objects of a deleted topic.
			w.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"t"}, TimeoutMillis: 10_000})
			w.eventually("the shorter retention", func() bool { return w.backUp(backupapi.Now{}).TimeMs > first.TimeMs+1500 })

			v := w.verifyBackup(first)
			if len(v.Problems) > 0 || !slices.Contains(w.restorePoints(), first) {
				t.Errorf("the first restore point: %+v", v)
			}
			s := w.backupStatus()
			if s.RetentionMs != 86_400_000 || !slices.Contains(s.EnabledBy, 1) || !w.nodes[0].events.has("backup-policy-differs") {
				t.Errorf("status %+v", s)
			}
		})
	}
}

func TestBackupsContinueUntilTheyAreDisabled(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1", "moldau.backup.retention.ms=1000")...)
	w.createTopic("t", 1, tieredTopic()...)
	w.write(0, segmentRecords+1)
	w.awaitOffset(-4, segmentRecords)
	w.backUp(backupapi.Now{})

	w.properties = without(w.properties, "moldau.backup.enable")
	w.restart()
	if !w.backupStatus().Enabled {
		t.Fatal("a forgotten property has ended the backups")
	}
	w.backUp(backupapi.Now{})

	w.properties = append(w.properties, config.Property{Name: "moldau.backup.enable", Value: "false"})
	w.restart()
	w.eventually("the end of the backups", func() bool { return !w.backupStatus().Enabled })
	w.deleteRecords("t", 0, segmentRecords+1)
	w.eventually("the deletion", func() bool { return len(w.bucket.objects(".data")) == 0 })
	points := w.restorePoints()
	if len(points) == 0 || slices.ContainsFunc(points, backupapi.Point.Whole) {
		t.Errorf("restore points without their tiered objects: %+v", points)
	}
}
