// Package trial tests the broker's recovery on copies of the nodes' disks, while the nodes keep
// running. A real power loss costs seconds of a run, and rarely hits the moment that exposes a missing
// sync. A trial costs milliseconds, and chooses that moment.
//
// A trial copies a disk as a power loss would leave it, and recovers the copy. The logs must hold what
// the replicas count as durable (see package truth). The trial then shuts the copy down cleanly,
// compares its files with a scan, and opens it again, which must need no repair.
package trial

import (
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/internal/world"
)

// The mean times between two trials at the same kind of moment.
const (
	suspectEvery = 500 * time.Millisecond
	replicaEvery = 4 * time.Second  // for the other moments of package truth
	syncEvery    = 12 * time.Second // for the syncs of one kind of file
	removalEvery = 2 * time.Second
)

// removal is the moment after the removal of a segment. It can survive a crash that loses an earlier
// change of the directory.
const removal = "removal of a segment"

// delayMax is the longest delay of a trial after a sync. It lets the trial hit the following writes.
const delayMax = 2 * time.Millisecond

// Config configures Trials.
type Config struct {
	World  *world.World
	Ledger *truth.Ledger
	Rand   *rand.Rand
	Now    func() time.Time
	// LogDir returns the configuration with which a copy is opened.
	LogDir func(disk *memfs.FS, path string) logdir.Config
	// Sound reports whether a node's disk has stored what it was given.
	Sound func(*world.Node) bool
	// Report receives each violation.
	Report func(anomaly, text string)
}

// Trials runs the trials of a run. The methods of a nil Trials do nothing.
type Trials struct {
	cfg     Config
	moments chan moment

	mu  sync.Mutex
	due map[string]time.Time // by kind of moment
}

// moment is a request for a trial.
type moment struct {
	node  int32
	kind  string
	seed  uint64
	delay time.Duration
}

// New returns the Trials of a run whose nodes have not started.
func New(cfg Config) *Trials {
	t := &Trials{cfg: cfg, moments: make(chan moment, 4), due: map[string]time.Time{}}
	cfg.World.WatchDisks(t)
	return t
}

// Synced implements world.DiskWatcher.
func (t *Trials) Synced(n *world.Node, name string, writes [][]byte) {
	t.cfg.Ledger.Synced(n.ID, writes)
	if !strings.Contains(name, "__cluster_metadata") {
		t.offer(n.ID, "sync of "+strings.Trim(path.Base(name), "0123456789-"), syncEvery, delayMax)
	}
}

// Calling implements world.DiskWatcher.
func (t *Trials) Calling(n *world.Node, c memfs.Call) {
	if c.Op == memfs.OpRemove && path.Ext(c.Name) == seglog.LogSuffix {
		t.offer(n.ID, removal, removalEvery, 0)
	}
}

// Offer proposes a trial at one of the moments of package truth. It does not block.
func (t *Trials) Offer(node int32, kind string) {
	switch {
	case t == nil:
	case kind == truth.Suspect:
		t.offer(node, kind, suspectEvery, 0)
	default:
		t.offer(node, kind, replicaEvery, 0)
	}
}

// offer limits the trials by kind of moment, so that frequent kinds do not displace rare ones.
func (t *Trials) offer(node int32, kind string, every, delay time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now, draw := t.cfg.Now(), t.cfg.Rand
	due, known := t.due[kind]
	if now.Before(due) {
		return
	}
	t.due[kind] = now.Add(time.Duration(draw.Int64N(int64(2 * every))))
	if !known && delay > 0 && draw.IntN(4) > 0 {
		return // most first syncs are those of an empty node
	}
	select {
	case t.moments <- moment{node, kind, draw.Uint64(), time.Duration(draw.Int64N(int64(delay) + 1))}:
	default:
	}
}

// Run executes trials until stop is closed.
func (t *Trials) Run(stop <-chan struct{}) {
	for t != nil {
		select {
		case <-stop:
			return
		case m := <-t.moments:
			if m.delay == 0 || t.cfg.World.Sleep(m.delay, stop) {
				t.try(m)
			}
		}
	}
}

// try executes one trial. Half of the crashes lose all unsynced data, and the others a random part.
func (t *Trials) try(m moment) {
	n, crash := t.cfg.World.Node(m.node), rand.Source(NothingSurvives{})
	if m.kind == removal || m.kind != truth.Suspect && m.seed%2 == 0 {
		crash = rand.NewPCG(m.seed, 0)
	}
	claims := t.cfg.Ledger.Claims(n.ID)
	if len(claims) == 0 {
		return
	}
	copies := t.cfg.copiesOf(n, crash)
	if !t.cfg.Sound(n) {
		return
	}
	t.cfg.World.Trace("truth", fmt.Sprintf("trial recovery of %s: %s", n.Host, m.kind))
	logs, err := t.cfg.recoverAll(n, copies, (*dirCopy).stop)
	if err == nil {
		t.cfg.Ledger.CheckRecovered(claims, logs)
	}
	for i := 0; err == nil && i < len(copies); i++ {
		err = copies[i].checkStopped()
	}
	if err != nil {
		t.cfg.Report("recovery", fmt.Sprintf("a copy of %s after a power loss now: %v", n.Host, err))
	}
}

// Finish checks the log directories that have stopped cleanly at the end of a run. It also compares the
// index files of the nodes for which keptIndexes holds.
func (t *Trials) Finish(keptIndexes func(*world.Node) bool) {
	if t == nil {
		return
	}
	for _, n := range t.cfg.World.Nodes() {
		for _, c := range t.cfg.copiesOf(n, NothingSurvives{}) {
			if !t.cfg.Sound(n) || !stoppedCleanly(n, c.path) {
				continue
			}
			err := c.checkStopped()
			if err == nil && keptIndexes(n) {
				c.disk, c.indexedFrom = n.Disk.Peek().Clone(), 0
				err = c.checkStopped()
			}
			if err != nil {
				t.cfg.Report("clean-stop", fmt.Sprintf("%s: %v", n.Host, err))
			}
		}
	}
}
