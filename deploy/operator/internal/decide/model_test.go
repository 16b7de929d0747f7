package decide

import (
	"math/rand/v2"
	"slices"

	"github.com/moldau/moldau/internal/client/admin/safestop"
)

// modelNodes is the number of node IDs in the model.
const modelNodes = 7

// modelMinISR is the min.insync.replicas of all partitions, which have three replicas.
const modelMinISR = 2

// machine is a node of the model.
type machine struct {
	Node
	revision        int
	voter, cordoned bool
}

// world is a model of Kubernetes and a cluster. It executes steps, and it may execute only the
// first part of a step, as an operator that is killed does.
type world struct {
	random     *rand.Rand
	machines   [modelNodes]machine
	partitions []safestop.Partition
	revision   int
}

func newWorld(seed uint64) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 0))}
	for id := range int32(modelNodes) {
		w.machines[id].ID = id
		if id < 3 {
			w.machines[id] = machine{voter: true, Node: Node{
				ID: id, Wanted: both, Record: Record{both, true}, Volume: VolumePresent, Pod: Ready, PodRoles: both, Registered: true,
			}}
			w.partitions = append(w.partitions, safestop.Partition{Partition: id, Replicas: []int32{0, 1, 2}, ISR: []int32{0, 1, 2}, MinISR: modelMinISR})
		}
	}
	return w
}

// serves reports whether a node is running with a role. A terminating node still responds.
func (m *machine) serves(role Roles) bool {
	return (m.Pod == Ready || m.Pod == Terminating) && m.PodRoles.Has(role)
}

// cluster returns the input of the safe-to-stop check. If strict is set, terminating nodes count as stopped.
func (w *world) cluster(strict bool) safestop.Cluster {
	c := safestop.Cluster{Partitions: w.partitions}
	for _, m := range w.machines {
		stopping := strict && m.Pod == Terminating
		if m.serves(Broker) && !stopping {
			c.Running = append(c.Running, m.ID)
		}
		if m.voter {
			c.Voters = append(c.Voters, safestop.Voter{ID: m.ID, CaughtUp: m.serves(Controller) && !m.Emptied && !stopping})
		}
	}
	return c
}

// quorum returns the caught-up voters, and reports whether they are a majority.
func (w *world) quorum() (caughtUp []int32, ok bool) {
	voters := w.cluster(false).Voters
	for _, v := range voters {
		if v.CaughtUp {
			caughtUp = append(caughtUp, v.ID)
		}
	}
	return caughtUp, len(caughtUp) > len(voters)/2
}

func (w *world) observe() State {
	c := w.cluster(false)
	s := State{Formed: true, DeleteVolumes: true, Voters: c.Voters, Obstacles: map[int32][]safestop.Obstacle{}}
	if caughtUp, ok := w.quorum(); ok && len(c.Running) > 0 {
		s.Observed, s.Leader = true, caughtUp[0]
	}
	for _, m := range w.machines {
		n := m.Node
		n.Outdated = n.Pod != Missing && (m.revision != w.revision || n.PodRoles != n.Held)
		n.InService, n.Observing = m.serves(Broker), n.Pod == Ready && (!m.voter || n.Emptied)
		n.Emptied = n.Emptied && n.Pod == Ready
		for _, p := range w.partitions {
			if slices.Contains(p.Replicas, n.ID) {
				n.Replicas++
				if !slices.Contains(p.ISR, n.ID) {
					n.Lagging++
				}
			}
		}
		s.Nodes = append(s.Nodes, n)
	}
	return s
}

// advance lets one node make progress: it stops, starts or catches up.
func (w *world) advance(m *machine) {
	switch m.Pod {
	case Terminating:
		m.Pod, m.PodRoles = Missing, 0
		w.leaveISRs(m.ID)
	case Pending, Crashed:
		m.Pod = Starting
	case Starting:
		m.Pod, m.Registered = Ready, m.Registered || m.PodRoles.Has(Broker)
	case Ready:
		for i, p := range w.partitions {
			if m.serves(Broker) && slices.Contains(p.Replicas, m.ID) && !slices.Contains(p.ISR, m.ID) {
				w.partitions[i].ISR = append(p.ISR, m.ID)
			}
		}
	}
}

func (w *world) leaveISRs(id int32) {
	for i, p := range w.partitions {
		w.partitions[i].ISR = slices.DeleteFunc(p.ISR, func(other int32) bool { return other == id })
	}
}

// disturb changes the specification or injects a fault.
func (w *world) disturb() {
	m := &w.machines[w.random.IntN(modelNodes)]
	switch w.random.IntN(5) {
	case 0:
		w.revision++
	case 1:
		w.respecify()
	case 2:
		if m.Pod != Missing {
			m.Pod = Terminating
		}
	case 3:
		if m.Pod == Ready {
			m.Pod = []Phase{Crashed, Ended}[w.random.IntN(2)]
			w.leaveISRs(m.ID)
		}
	case 4: // a cluster survives the loss of a volume only if it can do without the node
		if _, ok := w.quorum(); ok && len(safestop.Check(w.cluster(true), m.ID)) == 0 {
			m.Pod, m.PodRoles, m.Volume, m.Emptied = Missing, 0, VolumeMissing, m.voter
			w.leaveISRs(m.ID)
		}
	}
}

// respecify chooses new roles for all nodes, with at least three brokers and three controllers.
func (w *world) respecify() {
	for i := range w.machines {
		w.machines[i].Wanted = 0
	}
	for _, role := range []Roles{Broker, Controller} {
		for _, i := range w.random.Perm(modelNodes)[:3+w.random.IntN(3)] {
			w.machines[i].Wanted |= role
		}
	}
}

func (w *world) execute(s Step) {
	m, killed := &w.machines[s.Node], w.random.IntN(3) == 0
	switch s.Action {
	case CreateVolume:
		m.Volume, m.Record = VolumePresent, s.Record
	case DeleteVolume:
		m.Volume = VolumeMissing
	case SetRecord:
		m.Record = s.Record
	case CreatePod:
		m.Pod, m.PodRoles, m.revision = Pending, m.Held, w.revision
	case DeletePod:
		if m.Pod == Ready {
			m.Pod = Terminating
		} else {
			m.Pod, m.PodRoles = Missing, 0
		}
	case AddVoter:
		m.voter, m.Emptied = !killed, false
	case RemoveVoter:
		m.voter, m.Emptied = false, false
	case Unregister:
		m.Registered = false
	case Release:
		if m.cordoned = true; !killed {
			m.Record = s.Record
		}
	case Rebalance:
		for _, id := range s.Joining {
			w.machines[id].cordoned, w.machines[id].Settled = false, !killed
		}
	case Drain:
		for _, id := range slices.Concat(s.Joining, s.Leaving) {
			w.machines[id].cordoned = slices.Contains(s.Leaving, id)
		}
		w.moveOne(s.Leaving)
	}
}

// moveOne moves one replica from a draining broker to a wanted broker that is not cordoned.
func (w *world) moveOne(from []int32) {
	for i, p := range w.partitions {
		at := slices.IndexFunc(p.Replicas, func(id int32) bool { return slices.Contains(from, id) })
		for _, m := range w.machines {
			if at >= 0 && m.serves(Broker) && !m.cordoned && !slices.Contains(p.Replicas, m.ID) {
				w.partitions[i].ISR = append(slices.DeleteFunc(p.ISR, func(id int32) bool { return id == p.Replicas[at] }), m.ID)
				p.Replicas[at] = m.ID
				return
			}
		}
	}
}
