package soak

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/s3peer"
)

var (
	duration      = flag.Duration("duration", 0, "run the soak test for at least this long")
	seed          = flag.Uint64("seed", 1, "the seed of the schedule")
	plant         = flag.Bool("plant", false, "lose one record, which must fail the test")
	withUpgrade   = flag.Bool("upgrade", false, "start on one host with the latest release, and upgrade it")
	releaseBinary = flag.String("release-binary", "", "path of the binary of "+node.LatestRelease+"; by default, the test builds it")
)

func TestSoak(t *testing.T) {
	if *duration == 0 {
		t.Skip("run make soak")
	}
	t.Cleanup(func() {
		if t.Skipped() {
			t.Error("the soak test was requested, but cannot run")
		}
	})
	if *withUpgrade {
		soak(t, nil)
		return
	}
	if os.Geteuid() != 0 {
		t.Fatal("the databases need root beside the test hosts; make soak UPGRADE=1 does not")
	}
	hosts.Run(t, func(network *hosts.Network) {
		must(t, os.Chmod(os.TempDir(), 0o711)) // the test's own directory, in which the databases run as other users
		soak(t, network)
	})
}

// soak runs the schedule. network is nil for a run with an upgrade.
func soak(t *testing.T, network *hosts.Network) {
	s := plan(*seed, *duration, *withUpgrade)
	c := newCompany(t, s)
	c.network = network
	c.startDatabases()
	c.store = s3peer.MinIO(t)
	c.startClusters()
	c.startPipeline()
	stopApplication := c.startApplication()
	c.awaitRecovery()

	c.began = time.Now()
	c.say("starting the schedule:\n%s", s)
	var m *monitor
	for i, step := range s.steps {
		c.idleUntil(c.began.Add(step.at))
		if i == s.steady {
			m = c.startMonitor()
		}
		c.say("step %d of %d: %s", i+1, len(s.steps), step)
		c.perform(step)
		c.awaitRecovery()
	}
	c.idleUntil(c.began.Add(*duration))
	m.stop()
	c.awaitTiering(c.primary)
	c.awaitTiering(c.standby)
	stopApplication()
	c.awaitRecovery()

	c.checkData()
	c.checkFeatures()
	c.checkHealth()
	m.checkFlat()
	must(t, c.crashed())
}

// newCompany creates the directory of a run. A failed run keeps the directory, and prints its schedule.
func newCompany(t *testing.T, s schedule) *company {
	root, err := node.Root()
	must(t, err)
	parent := filepath.Join(root, "out", "soak")
	must(t, os.MkdirAll(parent, 0o755))
	dir, err := os.MkdirTemp(parent, fmt.Sprintf("seed-%d-", *seed))
	must(t, err)
	c := &company{T: t, dir: dir, victim: s.victim, began: time.Now(), members: map[string]*member{}, hosts: map[string]*hosts.Host{}}
	c.instances = rand.New(rand.NewPCG(*seed, 1))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the schedule of SEED=%d DURATION=%s:\n%sthe logs, configurations and data are in %s", *seed, *duration, s, dir)
			return
		}
		must(t, os.RemoveAll(dir))
	})
	c.say("building the binaries; the files of this run are in %s", dir)
	c.install(current, node.Binary(t))
	c.version = current
	if !*withUpgrade {
		return c
	}
	release := *releaseBinary
	if release == "" {
		release = node.Released(t, node.LatestRelease)
	}
	c.install(released, release)
	c.version = released
	return c
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
