package halfbroken

import (
	"fmt"
	"syscall"
	"time"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
)

// The longest permitted waits of the impatient producers.
const (
	// failoverLimit applies if missing heartbeats reveal the fault.
	failoverLimit = 3 * time.Second
	// detectionLimit applies if the cluster must first collect evidence.
	detectionLimit = 8 * time.Second
	// resumeLimit applies if small requests still succeed, so that only missing progress reveals the fault.
	resumeLimit = 12 * time.Second
	// slowMajorityLimit applies if a node dies, and the remaining majority includes a slow node. The election takes
	// about fifteen round trips, and the demoted replica must then catch up.
	slowMajorityLimit = 40 * time.Second
	// noLimit applies to a fault of all nodes, which the cluster cannot route around.
	noLimit time.Duration = 0
)

// pattern describes how a fault affects the clients.
type pattern int

const (
	// steady faults may cause one stall, at their start.
	steady pattern = iota
	// intermittent faults are constant, but may cause many stalls.
	intermittent
	// periodic faults come and go. They may cause many stalls, and many changes of the controller.
	periodic
	// unanswered faults are steady, and also keep the victim from sending its clients away.
	unanswered
)

type fault struct {
	name    string
	limit   time.Duration
	pattern pattern
	layout  layout
	// large gives the franz-go probes records of several packets, and adds a probe with transactions.
	large bool
	// settles is the time after which a periodic fault must cause no more stalls, or 0.
	settles time.Duration
	// prepare starts an earlier fault, to which the cluster can adapt before the measurement. It may be nil.
	prepare func(*site)
	// inject starts the fault. It may block for the fault's duration.
	inject func(*site)
	// finding returns the texts that `moldau doctor` must print during the fault. It may be nil.
	finding func(*site) []string
}

// anyPort selects all traffic.
const anyPort = 0

func faults() []fault {
	return []fault{
		{name: "cut-from-all", limit: failoverLimit, pattern: unanswered, inject: func(s *site) {
			s.drop(hosts.Traffic{To: s.victim.host})
			s.dropToPeers(anyPort)
		}},
		{name: "cut-from-peers", limit: failoverLimit, finding: cutOff, inject: func(s *site) {
			s.dropFromPeers(anyPort)
			s.dropToPeers(anyPort)
		}},
		{name: "deaf", limit: failoverLimit, finding: cutOff, inject: func(s *site) { s.dropFromPeers(anyPort) }},
		{name: "mute", limit: failoverLimit, finding: cutOff, inject: func(s *site) { s.dropToPeers(anyPort) }},
		{name: "peers-cannot-call-it", limit: detectionLimit, finding: unreachable(node.KafkaPort), inject: func(s *site) {
			s.dropFromPeers(node.KafkaPort)
			s.dropFromPeers(node.ControllerPort)
		}},
		{name: "controller-port-closed", limit: failoverLimit, finding: unreachable(node.ControllerPort), inject: func(s *site) {
			s.drop(hosts.Traffic{To: s.victim.host, Port: node.ControllerPort})
		}},
		{name: "peers-cannot-fetch", limit: detectionLimit, finding: unreachable(node.KafkaPort), inject: func(s *site) {
			s.dropFromPeers(node.KafkaPort)
		}},
		{name: "it-cannot-call-peers", limit: failoverLimit, inject: func(s *site) {
			s.dropToPeers(node.KafkaPort)
			s.dropToPeers(node.ControllerPort)
		}},
		{name: "one-link", limit: detectionLimit, finding: unreachable(node.KafkaPort), inject: func(s *site) {
			s.cutLink()
		}},
		{name: "loss-1%-all", limit: noLimit, pattern: intermittent, inject: func(s *site) { s.loseEverywhere(1) }},
		{name: "loss-5%-all", limit: noLimit, pattern: intermittent, inject: func(s *site) { s.loseEverywhere(5) }},
		{name: "loss-5%-one", limit: failoverLimit, pattern: intermittent, inject: lossyNode(5)},
		{name: "loss-30%-one", limit: resumeLimit, pattern: intermittent, inject: lossyNode(30)},
		{name: "mtu", limit: resumeLimit, large: true, finding: smallMTU, inject: (*site).dropLargePackets},
		{name: "rtt-300ms", limit: resumeLimit, finding: slowRoundTrip, inject: distant(300 * time.Millisecond)},
		{name: "rtt-1s", limit: resumeLimit, finding: slowRoundTrip, inject: distant(time.Second)},
		{name: "dead-and-rtt-300ms", limit: slowMajorityLimit, pattern: intermittent,
			prepare: distant(300 * time.Millisecond), inject: (*site).killBystander},
		{name: "dead-and-rtt-1s", limit: slowMajorityLimit, pattern: intermittent,
			prepare: distant(time.Second), inject: (*site).killBystander},
		{name: "dead-and-slow-disk", limit: slowMajorityLimit, pattern: intermittent, layout: onDisks,
			prepare: slowDisk(flushOfSlowestSync), inject: (*site).killBystander},
		{name: "zone-isolated", limit: detectionLimit, layout: securedZones,
			finding: cutOff, inject: (*site).isolateZone},
		{name: "link-10s-in-20s", limit: detectionLimit, pattern: periodic,
			settles: 2 * linkPeriod, inject: (*site).flapLink},
		{name: "disk-200ms", limit: detectionLimit, layout: onDisks, finding: slowSync, inject: slowDisk(200 * time.Millisecond)},
		{name: "disk-3s", limit: detectionLimit, layout: onDisks, finding: slowSync, inject: slowDisk(3 * time.Second)},
		{name: "disk-hangs", limit: detectionLimit, layout: onDisks, finding: slowSync, inject: slowDisk(time.Hour)},
		{name: "flap-400ms", limit: failoverLimit, pattern: periodic, inject: flap(400*time.Millisecond, 600*time.Millisecond)},
		{name: "flap-2s", limit: failoverLimit, pattern: periodic, inject: flap(2*time.Second, 2*time.Second)},
		{name: "crash-loop", limit: failoverLimit, pattern: periodic, finding: unstable, inject: (*site).crashLoop},
	}
}

// roles returns the victims for which the fault differs.
func (f fault) roles() []role {
	if f.limit == noLimit {
		return []role{otherNode}
	}
	return []role{activeController, otherNode}
}

func (s *site) drop(traffic hosts.Traffic) {
	s.repairs = append(s.repairs, s.network.Drop(traffic))
}

func (s *site) dropFromPeers(port int) {
	s.drop(hosts.Traffic{From: s.peer.host, To: s.victim.host, Port: port})
	s.drop(hosts.Traffic{From: s.bystander.host, To: s.victim.host, Port: port})
}

func (s *site) dropToPeers(port int) {
	s.drop(hosts.Traffic{From: s.victim.host, To: s.peer.host, Port: port})
	s.drop(hosts.Traffic{From: s.victim.host, To: s.bystander.host, Port: port})
}

// dropBetween drops some of the traffic between two nodes, in both directions.
func (s *site) dropBetween(a, b member, traffic hosts.Traffic) {
	traffic.From, traffic.To = a.host, b.host
	s.drop(traffic)
	traffic.From, traffic.To = b.host, a.host
	s.drop(traffic)
}

// cutLink separates the victim from the peer. The cluster may blame either end.
func (s *site) cutLink() {
	s.dropBetween(s.victim, s.peer, hosts.Traffic{})
	s.faulty = []member{s.victim, s.peer}
}

// linkPeriod is the time between two failures of flapLink, each of which lasts for half of it.
const linkPeriod = 20 * time.Second

func (s *site) flapLink() {
	began := time.Now()
	for range 4 {
		s.cutLink()
		time.Sleep(time.Until(began.Add(linkPeriod / 2))) // the failures are the fault
		s.repair()
		began = began.Add(linkPeriod)
		time.Sleep(time.Until(began)) // the link seems healthy before its next failure
	}
}

func lossyNode(percent int) func(*site) {
	return func(s *site) {
		s.dropBetween(s.victim, s.peer, hosts.Traffic{Percent: percent})
		s.dropBetween(s.victim, s.bystander, hosts.Traffic{Percent: percent})
	}
}

// dropLargePackets makes the victim's links a black hole for full packets. It then starts a metadata change that
// needs such packets, and which may fail.
func (s *site) dropLargePackets() {
	s.dropBetween(s.victim, s.peer, hosts.Traffic{LongerThan: 1450})
	s.dropBetween(s.victim, s.bystander, hosts.Traffic{LongerThan: 1450})
	s.spawn(s.command("topic", "create", "large", "--partitions", "40", "--brokers", s.cluster.Seeds()))
}

func distant(roundTrip time.Duration) func(*site) {
	return func(s *site) {
		for _, other := range []member{s.peer, s.bystander} {
			s.repairs = append(s.repairs, s.network.Delay(s.victim.host, other.host, roundTrip))
		}
	}
}

// killBystander leaves the victim and the peer as the majority.
func (s *site) killBystander() {
	s.cluster.Kill(s.bystander.id)
	s.faulty = append(s.faulty, s.bystander)
	s.repairs = append(s.repairs, func() { s.must(s.cluster.Restart(s.bystander.id)) })
}

// loseEverywhere drops a share of the packets between all nodes. The clients lose none.
func (s *site) loseEverywhere(percent int) {
	for i, m := range s.members {
		s.dropBetween(m, s.members[(i+1)%node.Nodes], hosts.Traffic{Percent: percent})
	}
}

// flushOfSlowestSync gives syncs of almost a second, because a sync on ext4 waits for two or three flushes.
const flushOfSlowestSync = 350 * time.Millisecond

func slowDisk(flush time.Duration) func(*site) {
	return func(s *site) {
		s.victim.disk.SetFlushLatency(flush)
		s.repairs = append(s.repairs, func() { s.victim.disk.SetFlushLatency(0) })
	}
}

// flap pauses the victim's process repeatedly.
func flap(paused, running time.Duration) func(*site) {
	return func(s *site) {
		process := s.cluster.Node(s.victim.id)
		for range *faultDuration / (paused + running) {
			s.must(process.Signal(syscall.SIGSTOP))
			time.Sleep(paused) // the pauses are the fault
			s.must(process.Signal(syscall.SIGCONT))
			time.Sleep(running) // the node rejoins before the next pause
		}
	}
}

// crashLoop kills and restarts the victim four times.
func (s *site) crashLoop() {
	for range 4 {
		s.cluster.Kill(s.victim.id)
		s.must(s.cluster.Restart(s.victim.id))
		time.Sleep(4 * time.Second) // the node rejoins before the next crash
	}
}

func unstable(s *site) []string {
	return []string{fmt.Sprintf("Broker %d is demoted", s.victim.id), "keeps failing"}
}

func unreachable(port int) func(*site) []string {
	return func(s *site) []string {
		return []string{fmt.Sprintf("cannot reach node %d at %s:%d", s.victim.id, s.victim.host.Address(), port)}
	}
}

func slowSync(s *site) []string { return []string{fmt.Sprintf("A sync in %s takes", s.victim.data)} }

func slowRoundTrip(s *site) []string {
	return []string{fmt.Sprintf("Broker %d is demoted because of its slow network", s.victim.id)}
}

func smallMTU(*site) []string {
	return []string{"The link seems to drop large packets", "Check the MTU"}
}
