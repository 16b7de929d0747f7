package decide

import (
	"slices"

	"github.com/moldau/moldau/internal/client/admin/safestop"
)

// Roles is a set of the roles in process.roles.
type Roles uint8

// The roles of a node.
const (
	Broker Roles = 1 << iota
	Controller
)

// Has reports whether r contains all of the other roles.
func (r Roles) Has(other Roles) bool { return r&other == other }

// String returns the roles as the value of process.roles.
func (r Roles) String() string {
	return [...]string{"", "broker", "controller", "broker,controller"}[r]
}

// ParseRoles parses the output of String. Other text yields both roles, which keeps the node
// running until the cluster shows that a role is not needed.
func ParseRoles(text string) Roles {
	for r := range Broker | Controller {
		if r.String() == text {
			return r
		}
	}
	return Broker | Controller
}

// Volume is the state of a node's volume claim.
type Volume uint8

// The states of a volume claim.
const (
	VolumeMissing Volume = iota
	VolumePresent
	VolumeDeleting
)

// Phase is the state of a node's pod.
type Phase uint8

// The states of a pod.
const (
	Missing     Phase = iota
	Pending           // its container has never started
	Crashed           // its container has exited, and the kubelet will restart it
	Starting          // its container is running but not ready
	CatchingUp        // its container is not ready, but its broker is in service
	Ready             // its container passes the readiness probe
	Terminating       // it is being deleted
	Ended             // it was evicted, and the kubelet will not restart it
)

// String returns the name of the phase in a resource's status.
func (p Phase) String() string {
	return [...]string{"Missing", "Pending", "Crashed", "Starting", "CatchingUp", "Ready", "Terminating", "Ended"}[p]
}

// Serving reports whether the node has completed its start.
func (p Phase) Serving() bool { return p == Ready || p == CatchingUp }

// Running reports whether the node's container runs, and is not being stopped.
func (p Phase) Running() bool { return p.Serving() || p == Starting }

// Demotion is the state of a broker that the controller keeps out of the ISRs because it is slow.
type Demotion uint8

// The states of a demotion.
const (
	NotDemoted       Demotion = iota
	DemotedKeepingUp          // it joins the ISRs when another broker shuts down
	DemotedBehind
)

// Record is the operator's durable knowledge of a node.
type Record struct {
	Held Roles
	// Settled means that the broker has received its share of the replicas and is not cordoned.
	Settled bool
}

// Node is the observed state of a node that is wanted, or that has a pod or a volume claim.
type Node struct {
	ID     int32
	Wanted Roles
	Record
	Volume   Volume
	Pod      Phase
	PodRoles Roles
	Outdated bool // the pod differs from the pod that the operator would create
	// Unexposed means that a listener of the broker has no address or no certificate yet.
	Unexposed bool

	// The other fields are valid only if State.Observed is set.
	Registered, InService bool // as a broker
	Replicas              int  // including the targets of reassignments
	Lagging               int  // replicas outside the ISR, except for the targets of reassignments
	Observing             bool // it follows the metadata log without a vote, and is caught up
	Emptied               bool // it is a voter, but its process has a new, empty directory
	Demotion              Demotion
}

// State is the observed state of a cluster.
type State struct {
	Nodes []Node // sorted by ID
	// Formed means that the cluster has bootstrapped at some time.
	Formed bool
	// Observed means that a broker has described the cluster, and that a controller is active.
	Observed bool
	Leader   int32            // the active controller
	Voters   []safestop.Voter // including voters that the operator does not manage
	// Obstacles holds the results of the CheckStop steps for this observation.
	Obstacles map[int32][]safestop.Obstacle

	// AllowDowntime permits a restart whose obstacles are all permanent.
	AllowDowntime bool
	// DeleteVolumes permits deleting the volume claims of nodes that have left the cluster.
	DeleteVolumes bool
}

// voter reports whether a node is a voter, and whether it is caught up.
func (s *State) voter(id int32) (is, caughtUp bool) {
	i := slices.IndexFunc(s.Voters, func(v safestop.Voter) bool { return v.ID == id })
	return i >= 0, i >= 0 && s.Voters[i].CaughtUp
}

// duties returns the roles for which the cluster depends on a node.
func (s *State) duties(n Node) (r Roles) {
	if is, _ := s.voter(n.ID); is {
		r |= Controller
	}
	if n.Replicas > 0 {
		r |= Broker
	}
	return r
}

// Problem returns the reason why a node is not fully in service, or "".
func (s *State) Problem(n Node) string {
	isVoter, caughtUp := s.voter(n.ID)
	switch {
	case !n.Pod.Serving(), n.Pod == CatchingUp && n.Lagging == 0:
		return "has a pod in the state " + n.Pod.String()
	case !s.Observed:
		return ""
	case n.Held.Has(Broker) && n.PodRoles.Has(Broker) && !n.InService:
		return "is fenced"
	case n.Lagging > 0 && n.Demotion == DemotedKeepingUp:
		return "is demoted because it is slow"
	case n.Lagging > 0 && n.Demotion == DemotedBehind:
		return "is demoted because it is slow, and does not keep up: " + safestop.DemotionRemedy(n.ID)
	case n.Lagging > 0:
		return "has replicas that are not in sync"
	case isVoter && !caughtUp:
		return "is behind the metadata log"
	}
	return ""
}

// ids returns the IDs of the nodes that match.
func (s *State) ids(match func(Node) bool) (ids []int32) {
	for _, n := range s.Nodes {
		if match(n) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}
