package cluster

import (
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

var (
	lossRounds = flag.Int("loss-rounds", 0, "rounds of power loss in each case of TestPowerLoss; 0 skips the test")
	lossSeed   = flag.Uint64("loss-seed", 1, "seed of the choices of TestPowerLoss; the timing varies anyway")
)

const (
	// roundsPerCluster limits the data that each check reads. Further rounds start with new disks.
	roundsPerCluster = 20
	// controlRoundsMax is the number of rounds in which a control must lose data. The lying disk does in about one of five.
	controlRoundsMax = 100
	// electionTimeout is how long the partitions may be without a leader before the test looks for the cause.
	electionTimeout = 20 * time.Second
)

// TestPowerLoss cuts the power of real file systems under load. The nodes must start again without help, and everything
// that they have acknowledged must be there once and unchanged. Two controls show that the test can find a loss.
func TestPowerLoss(t *testing.T) {
	if *lossRounds <= 0 {
		t.Skip("run make power-loss")
	}
	// The usual rounds take turns, so that a short run covers as many kinds as it can.
	usual := []func(*site){(*site).loseDuringRecovery, (*site).loseAfterKill, (*site).loseDuringStop, (*site).loseUnderLoad, (*site).loseUnderLoad}
	for _, fileSystem := range []hosts.FileSystem{hosts.Ext4, hosts.XFS, hosts.Btrfs} {
		t.Run(string(fileSystem), func(t *testing.T) {
			hosts.RequireDisks(t, fileSystem)
			survive(t, "one-node", fileSystem, 1, usual...)
			survive(t, "three-nodes", fileSystem, node.Nodes, usual...)
			survive(t, "full-disk", fileSystem, 1, (*site).loseOnFullDisk)
			survive(t, "two-return", fileSystem, node.Nodes, (*site).loseAndReturnTwo)
			control(t, "control-durability-os", fileSystem, func(*hosts.Disk) {}, "moldau.durability=os")
			control(t, "control-lying-disk", fileSystem, (*hosts.Disk).LieAboutFlushes)
		})
	}
}

// survive runs a case in which no round may lose anything.
func survive(t *testing.T, name string, fileSystem hosts.FileSystem, nodes int, rounds ...func(*site)) {
	for first := 0; first < *lossRounds; first += roundsPerCluster {
		t.Run(fmt.Sprint(name, "-", first/roundsPerCluster+1), func(t *testing.T) {
			hosts.Run(t, func(network *hosts.Network) {
				s := newSite(t, network, fileSystem, nodes)
				s.loseDuringFirstStart()
				s.startLedger(s.random.IntN(2) == 0)
				for i := first; i < min(first+roundsPerCluster, *lossRounds); i++ {
					rounds[i%len(rounds)](s)
					s.must(s.ledger.Check())
					s.must(s.ledger.AwaitInSync())
					s.must(s.cluster.Fallen())
				}
				t.Logf("nothing was lost in %d power losses: %+v", s.losses, s.ledger.Totals())
			})
		})
	}
}

// control runs a case that must lose acknowledged data. Every other failure also fails the test.
func control(t *testing.T, name string, fileSystem hosts.FileSystem, weaken func(*hosts.Disk), properties ...string) {
	t.Run(name, func(t *testing.T) {
		hosts.Run(t, func(network *hosts.Network) {
			s := newSite(t, network, fileSystem, 1, properties...)
			s.start(1)
			s.startLedger(false)
			weaken(s.disks[1])
			// The check must pass until the power fails.
			s.load(ledger.All()...)
			s.must(s.ledger.Check())
			for range controlRoundsMax {
				// The other activities could fail the check without lost data, with a hanging transaction or an undone deletion.
				s.load(ledger.SmallRecords, ledger.ManyPartitions, ledger.Offsets)
				s.cutUnderLoad()
				s.start(1)
				err := s.ledger.Check()
				violations, _ := errors.AsType[ledger.Violations](err)
				if violations.DataLost() {
					t.Logf("power loss %d lost data, as it must:\n%v", s.losses, violations)
					return
				}
				s.must(err)
			}
			t.Fatalf("the control lost no data in %d power losses, so the other cases prove nothing", s.losses)
		})
	})
}

func (s *site) loseDuringFirstStart() {
	s.cutDuringStart("during the first start", s.startOperations)
	s.start(s.ids...)
}

func (s *site) loseUnderLoad() {
	s.load(s.someActivities()...)
	s.cutUnderLoad()
	s.start(s.ids...)
}

func (s *site) loseDuringRecovery() {
	s.load(s.someActivities()...)
	s.cutUnderLoad()
	for range 1 + s.random.IntN(2) {
		s.cutDuringStart("during recovery", s.startOperations)
	}
	s.start(s.ids...)
}

// loseAfterKill leaves unsynced data in the page cache. The recovery reads that data, and must not take it for durable.
func (s *site) loseAfterKill() {
	s.load(s.someActivities()...)
	s.cluster.KillAll()
	s.cutDuringStart("during or after the recovery from a kill", 2*s.startOperations)
	s.start(s.ids...)
}

func (s *site) loseDuringStop() {
	s.load(s.someActivities()...)
	armed := s.arm(hosts.WriteOrFlush, 600)
	s.signalAll(syscall.SIGTERM)
	s.cut("during or after a clean stop", armed)
	s.start(s.ids...)
}

// loseOnFullDisk requires that the node stays online and starts on the full disk, and that it continues when
// there is space again.
func (s *site) loseOnFullDisk() {
	s.load(append(s.someActivities(), ledger.SmallBatches, ledger.MediumBatches)...)
	before := s.cluster.Log(1)
	freeBytes := s.random.IntN(2 << 20)
	// Deleted segments keep freeing space.
	s.must(wait.Every(siteTimeout, 200*time.Millisecond, func() error {
		s.disks[1].Fill(freeBytes)
		freeBytes /= 2
		return wait.Expect(strings.Contains(logSince(before, s.cluster.Log(1)), "appends-refused"), "the node accepts appends on a full disk")
	}))
	if s.random.IntN(2) == 0 { // recovery overwrites what the killed node has left in the page cache
		s.cluster.KillAll()
		s.disks[1].Fill(0)
		s.start(1)
	}
	s.cutUnderLoad()
	s.start(1)
	s.disks[1].Free()
	failed := strings.Contains(logSince(before, s.cluster.Log(1)), "log-directory-offline")
	s.must(wait.Expect(!failed, "the full disk has taken the log directory offline"))
}

// logSince returns what was added to the tail of a log. It returns the whole tail if the earlier end has left it.
func logSince(before, now string) string {
	_, added, found := strings.Cut(now, before[max(0, len(before)-200):])
	if !found {
		return now
	}
	return added
}

// loseAndReturnTwo requires that any two nodes serve everything that was acknowledged, unless a partition has to wait
// for the third node.
func (s *site) loseAndReturnTwo() {
	s.load(s.someActivities()...)
	s.cutUnderLoad()
	late := pick(s.random, s.ids...)
	s.start(slices.DeleteFunc(slices.Clone(s.ids), func(id int32) bool { return id == late })...)
	waiting := s.awaitLeaders()
	// A doubtful replica cannot be elected while an absent member of the ISR may have more records.
	if slices.ContainsFunc(waiting, s.doubtful) {
		s.t.Logf("%v wait for node %d, because a replica is doubtful", waiting, late)
	} else {
		s.must(s.ledger.Check())
		s.t.Logf("nothing is missing without node %d", late)
	}
	s.start(late)
}

// awaitLeaders returns the partitions that have no running leader after electionTimeout.
func (s *site) awaitLeaders() (waiting []string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.cluster.Kafka()...))
	s.must(err)
	defer client.Close()
	_ = wait.Every(electionTimeout, 200*time.Millisecond, func() error { // waiting has the result
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(s.t.Context(), client)
		if err != nil {
			return err
		}
		waiting = nil
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				if !slices.Contains(s.cluster.Up(), p.Leader) {
					waiting = append(waiting, fmt.Sprint(*topic.Topic, "-", p.Partition))
				}
			}
		}
		return wait.Expect(waiting == nil, "no leader")
	})
	return waiting
}

// doubtful reports whether a running node has marked its replica of the partition as doubtful.
func (s *site) doubtful(partition string) bool {
	return slices.ContainsFunc(s.cluster.Up(), func(id int32) bool {
		standing := filepath.Join(s.cluster.Node(id).Data, partition, "moldau.standing")
		return s.hosts[id].Command("grep", "-q", "doubtful", standing).Run() == nil
	})
}
