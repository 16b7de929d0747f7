package cluster

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/internal/testkit/node"
)

const (
	// siteTimeout ends a wait that would hang.
	siteTimeout = 3 * time.Minute
	// armedTimeout is how long a disk may take to reach the chosen operation. The power then fails anyway.
	armedTimeout = 2 * time.Second
	// firstStartOperations is approximately the number of writes and flushes of a node's first start.
	firstStartOperations = 150
)

// site is a cluster whose hosts share one power supply.
type site struct {
	t       *testing.T
	random  *rand.Rand
	ids     []int32
	hosts   map[int32]*hosts.Host
	disks   map[int32]*hosts.Disk
	cluster *node.Cluster
	ledger  *ledger.Ledger // nil until the first start has completed
	losses  int
	// startOperations is the number of writes and flushes of the latest complete start.
	startOperations int
}

// newSite creates the hosts and the disks, and starts no node.
func newSite(t *testing.T, network *hosts.Network, fileSystem hosts.FileSystem, nodes int, properties ...string) *site {
	t.Logf("seed %d", *lossSeed)
	random := rand.New(rand.NewPCG(*lossSeed, uint64(crc32.ChecksumIEEE([]byte(t.Name())))))
	s := &site{t: t, random: random, hosts: map[int32]*hosts.Host{}, disks: map[int32]*hosts.Disk{}, startOperations: firstStartOperations}
	var members []node.Member
	for id := int32(1); int(id) <= nodes; id++ {
		host := network.AddHost()
		s.ids = append(s.ids, id)
		s.hosts[id] = host
		s.disks[id] = host.AddDisk(fileSystem)
		data := filepath.Join(s.disks[id].Dir, "data")
		members = append(members, node.Member{Host: host, Data: data})
		t.Cleanup(func() { s.keepAfterFailure(id, data) })
	}
	// Compaction and retention must run between two losses.
	housekeeping := []string{"log.cleaner.backoff.ms=200", "log.retention.check.interval.ms=500", "log.cleaner.dedupe.buffer.size=8388608",
		"offsets.topic.num.partitions=4", "transaction.state.log.num.partitions=4"}
	s.cluster = node.NewOnHosts(t, members, node.SetFlags(append(housekeeping, properties...)...)...)
	return s
}

// keepAfterFailure copies a node's log and its log directory to out/cluster, because the disk ends with the test.
func (s *site) keepAfterFailure(id int32, data string) {
	if !s.t.Failed() || s.cluster == nil {
		return
	}
	dir := filepath.Join(outDir(s.t), s.t.Name(), fmt.Sprint("node-", id))
	s.must(errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)))
	s.must(os.WriteFile(filepath.Join(dir, "node.log"), []byte(s.cluster.Log(id)), 0o644))
	s.hosts[id].Run("cp", "-a", "--sparse=always", data, dir)
	s.t.Logf("the log and the data of node %d are in %s", id, dir)
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("after %d power losses: %v", s.losses, err)
	}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (s *site) start(ids ...int32) {
	s.t.Helper()
	disk := s.disks[ids[0]]
	before := disk.Operations()
	s.must(s.cluster.Restart(ids...))
	s.startOperations = max(1, disk.Operations()-before)
}

func (s *site) startLedger(follow bool) {
	s.ledger = ledger.Start(s.t, ledger.Options{Brokers: s.cluster.Kafka(), Slowdown: len(s.ids), Follow: follow})
}

// someActivities returns a random set. A light load writes to the disk in other ways than a heavy one.
func (s *site) someActivities() []ledger.Activity {
	all := ledger.All()
	s.random.Shuffle(len(all), reflect.Swapper(all))
	return all[:pick(s.random, 2, len(all)/2, len(all))]
}

// load starts activities, and returns when they have run for a random time.
func (s *site) load(activities ...ledger.Activity) {
	s.t.Helper()
	latency := pick(s.random, 0, 0, 500*time.Microsecond, 3*time.Millisecond)
	for _, disk := range s.disks {
		disk.SetFlushLatency(latency)
	}
	duration := time.Duration(pick(s.random, 0, 1000, 1500, 2000, 4500)+s.random.IntN(1000)) * time.Millisecond
	s.t.Logf("%v for %s, with flushes of %s", slices.Compact(slices.Sorted(slices.Values(activities))), duration, latency)
	s.ledger.Run(activities...)
	s.must(s.ledger.AwaitProgress())
	// This is not a wait for a condition. The loss must meet the node's periodic work in all of its phases.
	time.Sleep(duration)
	s.must(s.cluster.Fallen())
}

// arm chooses a disk and one of its next operations, at which its power fails.
func (s *site) arm(operation hosts.Operation, countMax int) *hosts.Disk {
	disk := s.disks[pick(s.random, s.ids...)]
	disk.CutPowerAt(operation, 1+s.random.IntN(countMax))
	return disk
}

func (s *site) cutUnderLoad() {
	operation := pick(s.random, hosts.WriteOrFlush, hosts.Flush, hosts.LargeFlush)
	countMax := map[hosts.Operation]int{hosts.WriteOrFlush: 200, hosts.Flush: 50, hosts.LargeFlush: 5}[operation]
	s.cut("under load", s.arm(operation, countMax))
}

func (s *site) cutDuringStart(when string, operationsMax int) {
	armed := s.arm(hosts.WriteOrFlush, operationsMax)
	s.must(s.cluster.Launch(s.ids...))
	s.cut(when, armed)
}

// cut waits for the armed disk, cuts the power of all hosts, and mounts their disks again. All nodes are down afterwards.
func (s *site) cut(when string, armed *hosts.Disk) {
	if !armed.AwaitPowerCut(armedTimeout) {
		when += ", before the chosen operation"
	}
	for _, disk := range s.disks {
		disk.CutPower()
	}
	s.signalAll(syscall.SIGKILL)
	if s.ledger != nil {
		s.ledger.Run()
	}
	for _, id := range s.ids {
		// The torn pages and sectors are the hardest cases, and so the most frequent.
		survival := pick(s.random, hosts.NoWrites, hosts.AllWrites, hosts.FirstSectors, hosts.RandomWrites,
			hosts.RandomPages, hosts.RandomPages, hosts.RandomSectors, hosts.RandomSectors)
		// The number of choices within a cache depends on the timing, and must not change the later choices.
		lostBytes := s.disks[id].RestorePower(survival, rand.New(rand.NewPCG(s.random.Uint64(), 0)))
		when += fmt.Sprintf("; disk %d kept %s and lost %d bytes", id, survival, lostBytes)
	}
	s.cluster.KillAll()
	s.losses++
	s.t.Logf("power loss %d %s", s.losses, when)
}

func (s *site) signalAll(signal syscall.Signal) {
	for _, id := range s.cluster.Up() {
		_ = s.cluster.Node(id).Signal(signal) // it may have stopped
	}
}
