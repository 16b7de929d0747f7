package halfbroken

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// siteTimeout ends a wait that would hang.
	siteTimeout = 2 * time.Minute
	// preferredLeaderCheck is short, so that a fault lasts through several checks.
	preferredLeaderCheck = 5 * time.Second
)

// layout selects the nodes and the location of their log directories.
type layout int

const (
	// inMemory has three nodes, and keeps the machine's disk out of the measurements.
	inMemory layout = iota
	// onDisks gives each of three nodes a simulated disk with ext4.
	onDisks
	// securedZones has six brokers with TLS and SCRAM in three zones, and their data in memory.
	securedZones
)

// member is a node with its host.
type member struct {
	id   int32
	host *hosts.Host
	disk *hosts.Disk // nil if the data is in memory
	data string
}

// site is a cluster on test hosts under a light load.
type site struct {
	t       *testing.T
	network *hosts.Network
	members []member
	cluster *node.Cluster
	ledger  *ledger.Ledger
	probes  []*probe
	// security holds the options with which the clients connect.
	security []kgo.Opt
	// home is the home directory of the commands. It has a saved context only in a secured site.
	home string
	// padding is the key of the probes' records.
	padding []byte
	// repairs undo the faults that are in place.
	repairs []func()

	// victim is the node with the fault. The active controller is the victim or the bystander, but never the peer.
	victim, peer, bystander member
	// faulty lists the nodes that the cluster may blame.
	faulty []member
}

// role selects the victim.
type role string

const (
	activeController role = "controller"
	otherNode        role = "other"
)

// run calls body with a new site.
func run(t *testing.T, where layout, body func(*site)) {
	if where == onDisks {
		hosts.RequireDisks(t, hosts.Ext4)
	}
	hosts.Run(t, func(network *hosts.Network) {
		s := &site{t: t, network: network, home: t.TempDir()}
		s.startCluster(where)
		s.startLoad()
		body(s)
	})
}

func (s *site) startCluster(where layout) {
	var members []node.Member
	count := int32(node.Nodes)
	if where == securedZones {
		count *= brokersPerZone
	}
	for id := int32(1); id <= count; id++ {
		m := member{id: id, host: s.network.AddHost(), data: s.t.TempDir()}
		switch where {
		case onDisks:
			m.disk = m.host.AddDisk(hosts.Ext4)
			m.data = filepath.Join(m.disk.Dir, "data")
		case inMemory, securedZones:
			m.host.Run("mount", "--no-mtab", "-t", "tmpfs", "data", m.data)
		}
		s.members = append(s.members, m)
		members = append(members, node.Member{Host: m.host, Data: m.data})
	}
	if where == securedZones {
		s.secure(members)
	}
	s.cluster = node.StartOnHosts(s.t, members, node.SetFlags(
		fmt.Sprint("leader.imbalance.check.interval.seconds=", preferredLeaderCheck.Seconds()),
		"offsets.topic.num.partitions=4",
		"transaction.state.log.num.partitions=4",
	)...)
	s.t.Cleanup(s.keepLogsAfterFailure)
}

func (s *site) startLoad() {
	seeds := s.cluster.Kafka()[:node.Nodes] // their number is the ledger's replication factor
	s.ledger = ledger.Start(s.t, ledger.Options{Brokers: seeds, Slowdown: 20, Follow: true, Security: s.security})
	_, err := kadm.NewClient(s.newClient()).CreateTopic(s.t.Context(), probePartitions, node.Nodes, nil, probeTopic)
	s.must(err)
	s.ledger.Run(ledger.SmallRecords, ledger.SmallBatches, ledger.Transactions, ledger.Offsets)
	s.must(s.ledger.AwaitProgress())
}

func (s *site) keepLogsAfterFailure() {
	if !s.t.Failed() {
		return
	}
	root, err := node.Root()
	s.must(err)
	dir := filepath.Join(root, "out", "halfbroken", s.t.Name())
	s.must(os.MkdirAll(dir, 0o755))
	for _, m := range s.members {
		s.must(os.WriteFile(filepath.Join(dir, fmt.Sprintf("node-%d.log", m.id)), []byte(s.cluster.Log(m.id)), 0o644))
	}
	s.t.Logf("the logs of the nodes are in %s", dir)
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) clientOptions(options ...kgo.Opt) []kgo.Opt {
	common := []kgo.Opt{kgo.SeedBrokers(s.cluster.Kafka()...), kgo.RecordPartitioner(kgo.ManualPartitioner())}
	return slices.Concat(common, s.security, options)
}

func (s *site) newClient(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(s.clientOptions(options...)...)
	s.must(err)
	s.t.Cleanup(client.Close)
	return client
}

// spawn starts a program that runs until stop is called or the test ends.
func (s *site) spawn(cmd *exec.Cmd) (stop func()) {
	s.must(cmd.Start())
	stop = func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()         // it was killed
	}
	s.t.Cleanup(stop)
	return stop
}

// chooseVictim waits until each node leads its share of the probe's partitions, so that a fault must affect some.
func (s *site) chooseVictim(r role) {
	client := s.newClient()
	wait.For(s.t, siteTimeout, func() error {
		led := map[int32]bool{}
		for partition := range int32(probePartitions) {
			leader, err := node.Leader(s.t.Context(), client, probeTopic, partition)
			if err != nil {
				return err
			}
			led[leader] = true
		}
		return wait.Expect(len(led) == len(s.members) && !led[-1], "the leaders are %v", led)
	})
	s.must(s.ledger.AwaitInSync())
	active, err := node.ActiveController(s.t.Context(), client)
	s.must(err)
	s.bystander = s.members[active-1]
	s.victim = s.members[active%node.Nodes]
	s.peer = s.members[(active+1)%node.Nodes]
	if r == activeController {
		s.victim, s.bystander = s.bystander, s.victim
	}
	s.faulty = []member{s.victim}
	s.t.Logf("node %d gets the fault at %s, and node %d is the active controller", s.victim.id, time.Now().UTC().Format("15:04:05.000"), active)
}

// repair removes all faults.
func (s *site) repair() {
	for _, undo := range s.repairs {
		undo()
	}
	s.repairs = nil
}

// wasDemoted reports whether the retained part of a node's log has a demotion.
func (s *site) wasDemoted(m member) bool {
	return strings.Contains(s.cluster.Log(m.id), "broker-demoted")
}

// restartUnstable ends the demotions for repeated failures, which could otherwise last for minutes.
func (s *site) restartUnstable() {
	for _, m := range s.members {
		log := s.cluster.Log(m.id)
		if strings.LastIndex(log, "cause=unstable") > strings.LastIndex(log, "broker-demotion-ended") {
			s.must(s.cluster.Stop(m.id))
			s.must(s.cluster.Restart(m.id))
		}
	}
}

// command returns a command of the binary that runs in the site's home directory.
func (s *site) command(args ...string) *exec.Cmd {
	cmd := exec.Command(node.Binary(s.t), args...)
	cmd.Dir = s.home
	cmd.Env = []string{"HOME=" + s.home}
	return cmd
}

// expectFindings runs `moldau doctor` once, and expects texts in its output.
func (s *site) expectFindings(texts []string) {
	args := []string{"doctor"}
	if s.security == nil {
		args = append(args, "--brokers", s.cluster.Seeds())
	}
	out, err := s.command(args...).CombinedOutput()
	missing := slices.DeleteFunc(texts, func(text string) bool { return strings.Contains(string(out), text) })
	if len(missing) > 0 {
		s.t.Errorf("doctor does not report %q (%v):\n%s", missing, err, out)
	}
}

// finish waits until the repaired cluster is whole, stops the probes, and checks that nothing is lost.
func (s *site) finish() {
	s.must(s.cluster.Fallen())
	s.must(s.ledger.AwaitInSync())
	missing := map[string]sample{}
	for _, p := range s.probes {
		s.must(p.finish())
		maps.Copy(missing, p.acknowledged)
	}
	s.must(s.ledger.Check())

	ctx, cancel := context.WithTimeout(s.t.Context(), siteTimeout)
	defer cancel()
	consumer := s.newClient(kgo.ConsumeTopics(probeTopic))
	for len(missing) > 0 && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { delete(missing, string(r.Value)) })
	}
	if len(missing) > 0 {
		s.t.Fatalf("%d acknowledged records of the probes are lost", len(missing))
	}
}
