package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/safestop"
	"github.com/moldau/moldau/internal/client/balance/moves"

	"github.com/moldau/moldau/deploy/operator/internal/decide"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

const (
	// caughtUpMs is how long ago a voter or an observer may last have had the whole metadata log.
	caughtUpMs = 3000
	// seedsMax is the number of brokers that one pass tries to reach.
	seedsMax = 3
)

// observeKubernetes reads the pods and the volume claims, and resets the state.
func (p *pass) observeKubernetes(ctx context.Context) error {
	var pods corev1.PodList
	var claims corev1.PersistentVolumeClaimList
	for _, list := range []client.ObjectList{&pods, &claims} {
		if err := p.kube.List(ctx, list, client.InNamespace(p.Namespace), client.MatchingLabels(p.Selector(render.ComponentNode))); err != nil {
			return err
		}
	}
	p.pods, p.claims = byNode(pods.Items, p.Names.Pod), byNode(claims.Items, p.Names.Volume)
	// The status replaces the record of a claim that has been deleted.
	records, pools := map[int32]decide.Record{}, map[int32]string{}
	for id, pod := range p.pods {
		records[id], pools[id] = decide.Record{Held: decide.ParseRoles(pod.Annotations[render.AnnotationRoles])}, pod.Labels[render.LabelPool]
	}
	for _, n := range p.status.Nodes {
		records[n.ID], pools[n.ID] = decide.Record{Held: decide.ParseRoles(n.Roles), Settled: n.Settled}, n.Pool
	}
	for id, claim := range p.claims {
		records[id], pools[id] = render.RecordOf(claim), claim.Labels[render.LabelPool]
		p.status.ClusterID = cmp.Or(p.status.ClusterID, claim.Annotations[render.AnnotationClusterID])
	}
	for id, n := range p.Wanted {
		pools[id] = n.Pool.Name
	}
	p.pools = pools
	p.state = decide.State{Formed: p.status.ClusterID != "", AllowDowntime: p.Spec.AllowDowntime, DeleteVolumes: p.deletesData()}
	for _, id := range slices.Sorted(maps.Keys(pools)) {
		p.state.Nodes = append(p.state.Nodes, decide.Node{
			ID: id, Wanted: p.Wanted[id].Roles, Record: records[id], Volume: volumeState(p.claims[id]), Pod: podPhase(p.pods[id]),
		})
	}
	p.comparePods()
	return nil
}

// comparePods compares each pod with the pod that the operator would create.
func (p *pass) comparePods() {
	for i := range p.state.Nodes {
		n := &p.state.Nodes[i]
		node, pod := p.node(n.ID), p.pods[n.ID]
		n.Unexposed = (n.Held | n.Wanted).Has(decide.Broker) && len(node.Addresses) < len(p.Spec.Listeners)
		if pod == nil {
			continue
		}
		n.PodRoles = decide.ParseRoles(pod.Annotations[render.AnnotationRoles])
		n.Outdated = p.Outdated(pod, n.Pod.Serving(), node, p.discovery()) ||
			awaitsRemount(p.claims[n.ID], pod, time.Now())
		if n.Unexposed && n.Pod.Serving() { // its successor would not have the listener
			n.Outdated = false
		}
	}
}

// byNode indexes objects by their node IDs. It skips objects with other names, such as copies for debugging.
func byNode[T any, P interface {
	*T
	client.Object
}](objects []T, name func(int32) string) map[int32]*T {
	index := map[int32]*T{}
	for i := range objects {
		o := P(&objects[i])
		if id, err := strconv.ParseInt(o.GetLabels()[render.LabelNode], 10, 32); err == nil && o.GetName() == name(int32(id)) {
			index[int32(id)] = o
		}
	}
	return index
}

// node returns the description of a node with the roles that it holds.
func (p *pass) node(id int32) render.Node {
	i := slices.IndexFunc(p.state.Nodes, func(n decide.Node) bool { return n.ID == id })
	n := render.Node{ID: id, Roles: p.state.Nodes[i].Held, Pool: p.Pool(id, p.pools[id]), Addresses: map[string]render.Address{}}
	for listener, addresses := range p.addresses {
		if a, known := addresses[id]; known {
			n.Addresses[listener] = a
		}
	}
	return n
}

func (p *pass) discovery() render.Discovery {
	d := render.Discovery{Formed: p.state.Formed}
	for _, n := range p.state.Nodes {
		if n.Held.Has(decide.Controller) {
			d.Controllers = append(d.Controllers, n.ID)
		}
	}
	return d
}

func volumeState(claim *corev1.PersistentVolumeClaim) decide.Volume {
	switch {
	case claim == nil:
		return decide.VolumeMissing
	case claim.DeletionTimestamp != nil:
		return decide.VolumeDeleting
	}
	return decide.VolumePresent
}

func podPhase(pod *corev1.Pod) decide.Phase {
	switch {
	case pod == nil:
		return decide.Missing
	case pod.DeletionTimestamp != nil:
		return decide.Terminating
	case pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded:
		return decide.Ended
	}
	// The state of a container is stale if its Kubernetes node is unreachable, but the pod's condition is not.
	ready := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	switch c := containerStatus(pod); {
	case c.State.Running != nil && ready:
		return decide.Ready
	case c.State.Running != nil:
		return decide.Starting
	case c.State.Terminated != nil || c.LastTerminationState.Terminated != nil:
		return decide.Crashed
	}
	return decide.Pending
}

// containerStatus returns the status of the node's container, which may have injected sidecars.
func containerStatus(pod *corev1.Pod) corev1.ContainerStatus {
	for _, c := range pod.Status.ContainerStatuses {
		if c.Name == render.Container {
			return c
		}
	}
	return corev1.ContainerStatus{}
}

// observeCluster adds the view of a ready broker to the state. If it succeeds, the caller must close p.admin.
func (p *pass) observeCluster(ctx context.Context) error {
	err, tried := errors.New("no broker is ready"), 0
	for _, n := range p.state.Nodes {
		if n.Pod != decide.Ready || !n.PodRoles.Has(decide.Broker) || tried == seedsMax {
			continue
		}
		tried++
		var c *admin.Client
		if c, err = p.login.Connect(ctx, p.Address(n.ID, render.ClientPort)); err != nil {
			continue
		}
		if err = p.describe(ctx, c); err == nil {
			p.admin = c
			return nil
		}
		c.Close()
	}
	return err
}

func (p *pass) describe(ctx context.Context, c *admin.Client) error {
	ctx, cancel := c.Bound(ctx)
	defer cancel()
	quorum, err := c.DescribeQuorum(ctx)
	if err != nil {
		return err
	}
	id, brokers, err := c.Registrations(ctx)
	if err != nil {
		return err
	}
	if known := p.status.ClusterID; known != "" && known != id {
		return fmt.Errorf("the nodes belong to cluster %s instead of %s: restore the original volumes; if they are lost, restore a backup into a new cluster; deleting the volume claims destroys their data", id, known)
	}
	_, partitions, err := c.Placement(ctx)
	if err != nil {
		return err
	}
	p.status.ClusterID, p.status.Voters = id, quorum.VoterIDs()
	addView(&p.state, quorum, brokers, partitions)
	addDemotions(ctx, &p.state, c)
	p.comparePods() // the view has changed the phases of lagging nodes
	return nil
}

// addDemotions finds out whether the brokers that are out of sync are demoted.
func addDemotions(ctx context.Context, s *decide.State, c *admin.Client) {
	if !slices.ContainsFunc(s.Nodes, func(n decide.Node) bool { return n.InService && n.Lagging > 0 }) {
		return
	}
	var inService []int32
	for _, n := range s.Nodes {
		if n.InService {
			inService = append(inService, n.ID)
		}
	}
	hosts := c.Hosts(ctx, inService)
	for i := range s.Nodes {
		switch n := &s.Nodes[i]; {
		case hosts.KeepsUp(n.ID, inService):
			n.Demotion = decide.DemotedKeepingUp
		case hosts.Demoted(n.ID):
			n.Demotion = decide.DemotedBehind
		}
	}
}

// addView fills in the fields of the state that come from the cluster.
func addView(s *decide.State, quorum *admin.Quorum, brokers []admin.Broker, partitions map[moves.Key]moves.Partition) {
	s.Formed, s.Observed, s.Leader = true, true, quorum.LeaderID
	nodes, now := map[int32]*decide.Node{}, int64(0)
	for i := range s.Nodes {
		nodes[s.Nodes[i].ID] = &s.Nodes[i]
	}
	node := func(id int32) *decide.Node { return cmp.Or(nodes[id], &decide.Node{}) } // the operator ignores other nodes
	for _, v := range quorum.Voters {
		now = max(now, v.LastFetch)
	}
	caughtUp := func(r admin.QuorumReplica) bool { return r.LastCaughtUp > 0 && now-r.LastCaughtUp <= caughtUpMs }
	for _, v := range quorum.Voters {
		emptied := quorum.Emptied(&v) && !caughtUp(v)
		node(v.ReplicaID).Emptied = emptied
		s.Voters = append(s.Voters, safestop.Voter{ID: v.ReplicaID, CaughtUp: v.ReplicaID == quorum.LeaderID || caughtUp(v)})
	}
	for _, o := range quorum.Observers {
		if caughtUp(o) {
			node(o.ReplicaID).Observing = true
		}
	}
	for _, b := range brokers {
		n := node(b.ID)
		n.Registered, n.InService = true, !b.Fenced
		if n.InService && n.Pod == decide.Starting {
			n.Pod = decide.CatchingUp
		}
	}
	for _, p := range partitions {
		for _, id := range p.Replicas {
			n := node(id)
			if n.Replicas++; !slices.Contains(p.ISR, id) && !slices.Contains(p.Adding, id) {
				n.Lagging++
			}
		}
	}
}

// checkStop adds the obstacles to stopping a node to the state.
func (p *pass) checkStop(ctx context.Context, id int32) error {
	ctx, cancel := p.admin.Bound(ctx)
	defer cancel()
	obstacles, err := p.admin.StopObstacles(ctx, id)
	if err != nil && !errors.Is(err, admin.ErrNoSuchBroker) { // a node that has never joined can stop
		return err
	}
	p.state.Obstacles = map[int32][]safestop.Obstacle{id: obstacles}
	return nil
}
