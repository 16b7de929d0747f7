package broker_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
)

// offlineTroubles returns the troubles about offline directories. A busy host can cause others, such
// as a late heartbeat.
func offlineTroubles(troubles []string) []string {
	return slices.DeleteFunc(troubles, func(s string) bool { return !strings.Contains(s, " is offline ") })
}

// An offline directory is reported with its time and cause. The node keeps serving the other
// directories, and the liveness check passes even if all are offline.
func TestHealthReportsOfflineDirectories(t *testing.T) {
	mem := memfs.New()
	fsys := faultfs.New(mem, sysclock.New())
	n, err := launch(t, fsys, 1, &eventLog{}, twoDirs)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.broker.Healthy(); err != nil || n.broker.Live() != nil || len(offlineTroubles(n.broker.Troubles())) != 0 {
		t.Fatalf("a healthy node: %v, %v, %q", err, n.broker.Live(), n.broker.Troubles())
	}
	c := n.client()
	spread(t, c, mem, "t")
	began := time.Now().Truncate(time.Second)
	heal := failB(fsys, errDisk, faultfs.OpSync)
	c.multi("t", 0, 4, 60_000, records(t, batch.CodecNone, "lost"))
	troubles := offlineTroubles(n.broker.Troubles())
	if len(troubles) != 1 || !strings.HasPrefix(troubles[0], "log directory b is offline (") || !strings.Contains(troubles[0], errDisk.Error()) {
		t.Fatalf("troubles %q", troubles)
	}
	_, at, _ := strings.Cut(troubles[0], " since ")
	if since, err := time.Parse(time.RFC3339, at); err != nil || since.Before(began) || since.After(time.Now()) {
		t.Errorf("lost at %q, want a time from %s on", at, began)
	}
	if err := n.broker.Healthy(); err != nil || n.broker.Live() != nil {
		t.Errorf("with one directory of two: %v, %v", err, n.broker.Live())
	}
	_ = n.quit() // not a clean shutdown: a directory is offline
	heal()
	if err := n.broker.Healthy(); err == nil || err.Error() != "stopping" || n.broker.Live() != nil {
		t.Errorf("after the stop: %v, %v", err, n.broker.Live())
	}
}

// A directory that had failed at startup is reported as offline.
func TestHealthCountsDirectoriesDeadAtTheStart(t *testing.T) {
	fsys := faultfs.New(memfs.New(), sysclock.New())
	defer failB(fsys, errDisk)()
	n, err := launch(t, fsys, 1, &eventLog{}, twoDirs, config.Property{Name: "metadata.log.dir", Value: "m"})
	if err != nil {
		t.Fatal(err)
	}
	c := n.client()
	c.createTopic("t", 1)
	defer failIn(fsys, "a", errDisk, faultfs.OpSync)()
	c.multi("t", 0, 1, 60_000, records(t, batch.CodecNone, "lost"))
	if err := n.broker.Healthy(); err == nil || err.Error() != "all 2 log directories are offline" {
		t.Errorf("with no directory left: %v", err)
	}
	_ = n.quit() // not a clean shutdown: a directory is offline
}
