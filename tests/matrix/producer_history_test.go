package matrix

import (
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// producerBrokers is the size of the cluster for producers.
	producerBrokers = 3
	// victim is the broker that crashes and whose disk fills. It is not the controller.
	victim = 3
	// historyTopics is the number of topics of a history.
	historyTopics = 2
)

// clusterFault is a fault that affects every producer. A history has at most one, and runs concurrently with
// histories that have the same.
type clusterFault string

const (
	noClusterFault clusterFault = "no fault of the cluster"
	expiry         clusterFault = "the expiry of idle producers"
	fullDisk       clusterFault = "a full disk"
	crash          clusterFault = "a crash"
)

// producerHistory is the sequence of sends, transactions and faults that a seed generates.
type producerHistory struct {
	seed          uint64
	partitions    []placement
	transactional bool
	clusterFault  clusterFault
	steps         []producerStep
	// failsRequests is set if a Produce request can fail on any broker.
	failsRequests bool
}

// placement is a partition of a history, with its first replicas.
type placement struct {
	topic    int
	index    int32
	replicas []int32
}

// producerGenerator generates a producerHistory. Each history has few kinds of faults. Otherwise a fault that a
// client does not survive on Kafka would excuse most of its failures.
type producerGenerator struct {
	*producerHistory
	rng *rand.Rand

	recreates, purges, moves, loses bool
	// serial allows one send at a time. KafkaJS loses records of concurrent sends after most faults on any broker.
	serial bool
}

func generateProducerHistory(seed uint64) *producerHistory {
	const faultPercent = 30
	g := &producerGenerator{producerHistory: &producerHistory{seed: seed}, rng: rand.New(rand.NewPCG(seed, 1))}
	faults := []clusterFault{noClusterFault, noClusterFault, expiry, fullDisk, crash}
	g.clusterFault = faults[seed%uint64(len(faults))]
	g.transactional = g.chance(35)
	for _, enabled := range []*bool{&g.recreates, &g.purges, &g.moves, &g.loses} {
		*enabled = g.chance(faultPercent)
	}
	if g.clusterFault == noClusterFault {
		*[]*bool{&g.recreates, &g.moves, &g.loses}[g.rng.IntN(3)] = true
	}
	g.serial = g.chance(25)
	disrupted := g.clusterFault == fullDisk || g.clusterFault == crash
	g.failsRequests = disrupted || g.transactional || g.moves || g.loses
	g.place()

	rounds := 4 + g.rng.IntN(2)
	faultRound := g.rng.IntN(rounds - 1)
	if g.chance(80) {
		faultRound = max(faultRound, 1)
	}
	for round := range rounds {
		if g.transactional && (round == 0 || g.chance(60)) {
			g.nextTransaction(round == 0)
		}
		if round > 0 {
			g.idleFaults()
		}
		b := g.burst(round == 0 && g.chance(70))
		if round == faultRound && g.clusterFault != noClusterFault {
			g.steps = append(g.steps, duringClusterFault{b})
			continue
		}
		g.addFaults(&b)
		g.steps = append(g.steps, b)
	}
	if g.transactional {
		g.end()
	}
	return g.producerHistory
}

func (g *producerGenerator) chance(percent int) bool { return g.rng.IntN(100) < percent }

// place creates the partitions. The victim leads the first. One request can have batches for several partitions
// only if they have the same leader.
func (g *producerGenerator) place() {
	together := g.chance(60)
	for topic := range historyTopics {
		replicas := 1 + g.rng.IntN(2)
		for index := range 1 + g.rng.Int32N(2) {
			leader := int32(victim)
			if len(g.partitions) > 0 && !together {
				leader = 1 + g.rng.Int32N(producerBrokers)
			}
			p := placement{topic: topic, index: index, replicas: []int32{leader, nextBroker(leader)}[:replicas]}
			g.partitions = append(g.partitions, p)
		}
	}
}

func nextBroker(id int32) int32 { return id%producerBrokers + 1 }

func (g *producerGenerator) nextTransaction(first bool) {
	if !first {
		g.end()
	}
	g.steps = append(g.steps, beginTransaction{})
}

func (g *producerGenerator) end() {
	g.steps = append(g.steps, finishTransaction{commit: g.chance(75), losesResponse: g.loses && g.chance(40)})
}

// idleFaults adds the faults that occur while no send is in flight.
func (g *producerGenerator) idleFaults() {
	if g.recreates && g.chance(50) {
		g.steps = append(g.steps, recreateTopic{topic: g.rng.IntN(historyTopics)})
	}
	if g.purges && g.chance(60) {
		g.steps = append(g.steps, purgePartition{partition: g.rng.IntN(len(g.partitions))})
	}
	if g.moves && g.chance(40) {
		g.steps = append(g.steps, g.move())
	}
}

// move leaves the first partition on the victim if the history has a fault of the cluster.
func (g *producerGenerator) move() movePartition {
	if g.clusterFault == noClusterFault {
		return movePartition{partition: g.rng.IntN(len(g.partitions))}
	}
	return movePartition{partition: 1 + g.rng.IntN(len(g.partitions)-1)}
}

// burst returns concurrent sends. If everywhere is set, the first send has a record for each partition.
func (g *producerGenerator) burst(everywhere bool) burst {
	b := burst{pipelined: g.chance(70)}
	for range 2 + g.rng.IntN(4) {
		var send []int
		for range 1 + g.rng.IntN(3) {
			send = append(send, g.rng.IntN(len(g.partitions)))
		}
		b.sends = append(b.sends, send)
	}
	if everywhere {
		b.sends = slices.Insert(b.sends, 0, g.rng.Perm(len(g.partitions)))
	}
	if g.serial {
		b.sends = [][]int{slices.Concat(b.sends[:2]...)}
	}
	return b
}

// addFaults adds the faults that occur while sends are in flight.
func (g *producerGenerator) addFaults(b *burst) {
	if g.moves && g.chance(30) {
		b.pipelined = true
		b.meanwhile = []movePartition{g.move()}
	}
	if g.loses && g.chance(50) {
		b.loss = loss{key: kmsg.Produce, nth: 1 + g.rng.IntN(2)}
		if g.transactional && g.chance(20) {
			b.loss = loss{key: kmsg.AddPartitionsToTxn, nth: 1}
		}
	}
}
