package render

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/decide"
)

// Cluster is a valid spec together with the identity of its resource.
type Cluster struct {
	Names
	Spec *api.ClusterSpec
	// Wanted holds the nodes of all pools.
	Wanted map[int32]Node

	owner   metav1.OwnerReference
	restart string // the value of api.AnnotationRestart
}

// Node describes a node to render.
type Node struct {
	ID    int32
	Roles decide.Roles
	Pool  *api.Pool
	// Addresses holds the advertised addresses, by the name of the listener. A broker does not open
	// a listener without an address.
	Addresses map[string]Address
}

func (n Node) isBroker() bool { return n.Roles.Has(decide.Broker) }

// New validates a spec, which need not be the current spec of the resource.
func New(object *api.Cluster, text []byte, domain string) (*Cluster, error) {
	spec, err := api.Decode[api.ClusterSpec](text)
	if err != nil {
		return nil, err
	}
	c := &Cluster{
		Names: Names{object.Name, object.Namespace, domain}, Spec: spec, Wanted: map[int32]Node{},
		owner: *metav1.NewControllerRef(object, api.GroupVersion().WithKind(api.KindCluster)), restart: object.Annotations[api.AnnotationRestart],
	}
	if err := errors.Join(c.addPools(), c.checkNames(), c.checkListeners(), c.checkPolicy()); err != nil {
		return nil, err
	}
	return c, c.checkProperties()
}

// Owner returns the reference that makes the KafkaCluster own an object.
func (c *Cluster) Owner() []metav1.OwnerReference { return []metav1.OwnerReference{c.owner} }

// Pool returns the pool of a node. A node that is leaving keeps the pool with the given name. If
// that pool has left the spec, the node uses the first pool.
func (c *Cluster) Pool(id int32, name string) *api.Pool {
	if n, ok := c.Wanted[id]; ok {
		return n.Pool
	}
	return &c.Spec.Pools[max(0, slices.IndexFunc(c.Spec.Pools, func(p api.Pool) bool { return p.Name == name }))]
}

func (c *Cluster) addPools() error {
	var all decide.Roles
	for i := range c.Spec.Pools {
		pool := &c.Spec.Pools[i]
		if c.Pool(-1, pool.Name) != pool {
			return fmt.Errorf("two pools have the name %s", pool.Name)
		}
		first := int32(1)
		if pool.FirstNodeID != nil {
			first = *pool.FirstNodeID
		}
		for id := first; id < first+pool.Replicas; id++ {
			if other, taken := c.Wanted[id]; taken {
				return fmt.Errorf("pools %s and %s both contain node %d: set firstNodeId so that their IDs do not overlap", other.Pool.Name, pool.Name, id)
			}
			c.Wanted[id] = Node{ID: id, Roles: poolRoles(pool), Pool: pool}
			all |= poolRoles(pool)
		}
	}
	if !all.Has(decide.Broker | decide.Controller) {
		return errors.New("the pools must contain at least one broker and one controller")
	}
	return nil
}

func poolRoles(pool *api.Pool) (roles decide.Roles) {
	for _, name := range pool.Roles {
		roles |= decide.ParseRoles(name)
	}
	return roles
}

// checkNames rejects the properties that the operator owns, unknown properties and invalid user names.
func (c *Cluster) checkNames() error {
	problems := []error{checkConfig("spec.config", c.Spec.Config, true)}
	for _, pool := range c.Spec.Pools {
		problems = append(problems, checkConfig("the config of pool "+pool.Name, pool.Config, true), checkPod("the pod of pool "+pool.Name, pool.Pod))
		for _, name := range pool.Config.Names() {
			if _, shared := c.Spec.Config[name]; shared && isDynamic(name) {
				problems = append(problems, fmt.Errorf("%s in pool %s would have no effect, because the dynamic value from spec.config takes precedence", name, pool.Name))
			}
		}
	}
	problems = append(problems, c.checkServices()...)
	for _, user := range c.Spec.SuperUsers {
		if name := strings.TrimPrefix(user, groupPrefix); name == "" || strings.ContainsAny(name, ";:") {
			problems = append(problems, fmt.Errorf("invalid name %q in spec.superUsers: must be a user name without 'User:' and ';', or Group:NAME", user))
		}
	}
	return errors.Join(problems...)
}

func checkConfig(where string, properties resource.Config, broker bool) error {
	var problems []error
	for _, name := range properties.Names() {
		switch {
		case isReserved(name):
			problems = append(problems, fmt.Errorf("%s cannot set %s, which the operator manages", where, name))
		case properties[name].ValueFrom != nil:
			problems = append(problems, fmt.Errorf("%s: %s cannot have valueFrom: pass secrets in pod.env", where, name))
		case broker && !strings.HasPrefix(name, "config.providers") && config.Unknown(config.ScopeBroker, name) != "":
			problems = append(problems, fmt.Errorf("%s: %s", where, config.Unknown(config.ScopeBroker, name)))
		}
	}
	return errors.Join(problems...)
}

// checkProperties loads the properties of each pool as a node would, so that an invalid value never reaches a pod.
func (c *Cluster) checkProperties() error {
	addresses := map[string]Address{}
	for _, l := range c.Spec.Listeners {
		addresses[l.Name] = Address{c.host(c.bootstrap()), l.Port}
	}
	for i, pool := range c.Spec.Pools {
		all := c.properties(Node{1, poolRoles(&pool), &c.Spec.Pools[i], addresses})
		maps.Copy(all, c.Dynamic())
		all["controller.quorum.bootstrap.servers"], all["sasl.jaas.config"] = c.Address(2, ControllerPort), JAAS(NodeUser, "unused")
		var list []config.Property
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if !strings.Contains(all[name], "${") && !strings.HasPrefix(name, "config.providers") { // only the node can resolve a reference
				list = append(list, config.Property{Name: name, Value: all[name]})
			}
		}
		if _, _, err := config.Load(list); err != nil {
			return err
		}
	}
	return nil
}
