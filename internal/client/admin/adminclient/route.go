package adminclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
)

// Target selects the node that receives a request.
type Target struct {
	kind targetKind
	node int32
	key  string
}

type targetKind int8

const (
	anyNode targetKind = iota
	oneNode
	controller
	groupCoordinator
	txnCoordinator
)

// Any selects any broker, or the active controller if the client connects to controllers.
func Any() Target { return Target{kind: anyNode} }

// To selects the node with the given ID.
func To(node int32) Target { return Target{kind: oneNode, node: node} }

// Controller selects the active controller, or the broker that forwards requests to it.
func Controller() Target { return Target{kind: controller} }

// GroupCoordinator selects the coordinator of a group.
func GroupCoordinator(group string) Target { return Target{kind: groupCoordinator, key: group} }

// TxnCoordinator selects the coordinator of a transactional ID.
func TxnCoordinator(id string) Target { return Target{kind: txnCoordinator, key: id} }

// Node is a broker or a controller.
type Node struct {
	ID     int32
	Host   string
	Port   int32
	Rack   *string
	Fenced bool
}

func (n Node) address() string { return net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port))) }

// Cluster describes the brokers, or the controllers if the client connects to controllers.
type Cluster struct {
	ID         string
	Controller int32
	Nodes      []Node // sorted by ID
}

// IDs returns the IDs of the nodes.
func (c *Cluster) IDs() (ids []int32) {
	for _, n := range c.Nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

// Has reports whether the cluster lists a node.
func (c *Cluster) Has(id int32) bool { return c.address(id) != "" }

func (c *Cluster) address(id int32) string {
	if i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return c.Nodes[i].address()
	}
	return ""
}

// Cluster returns the nodes that are online. It waits until there is at least one.
func (c *Client) Cluster() (cluster *Cluster, err error) {
	err = c.retry(func(ctx context.Context) error {
		cluster, err = c.loadCluster(ctx)
		return err
	})
	return cluster, err
}

// ClusterWithFenced returns all registered brokers, including those that are offline.
func (c *Client) ClusterWithFenced() (*Cluster, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := Do[*kmsg.DescribeClusterResponse](c, Any(), AtLeast(2, req))
	if err != nil {
		return nil, err
	}
	return clusterOf(resp), nil
}

func clusterOf(resp *kmsg.DescribeClusterResponse) *Cluster {
	cluster := &Cluster{ID: resp.ClusterID, Controller: resp.ControllerID}
	for _, b := range resp.Brokers {
		cluster.Nodes = append(cluster.Nodes, Node{b.NodeID, b.Host, b.Port, b.Rack, b.IsFenced})
	}
	slices.SortFunc(cluster.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return cluster
}

// loadCluster returns the cached cluster, or requests it from the first seed that responds. If no
// seed has a name that resolves, the error is permanent.
func (c *Client) loadCluster(ctx context.Context) (*Cluster, error) {
	if c.cluster != nil {
		return c.cluster, nil
	}
	var failure, unresolved error
	for range c.cfg.Seeds {
		cluster, err := c.requestCluster(ctx, c.cfg.Seeds[c.seed])
		var dns *net.DNSError
		switch {
		case err == nil && len(cluster.Nodes) == 0:
			return nil, retriable{errors.New("the cluster has no node that is online")}
		case err == nil:
			c.cluster = cluster
			return cluster, nil
		case errors.As(err, &dns) && dns.IsNotFound:
			unresolved = fmt.Errorf("no bootstrap address can be resolved: %v", admin.Cause(err))
		case !IsNetworkError(err):
			return nil, err
		default:
			failure = err
		}
		c.seed = (c.seed + 1) % len(c.cfg.Seeds)
	}
	return nil, cmp.Or(failure, unresolved)
}

func (c *Client) requestCluster(ctx context.Context, address string) (*Cluster, error) {
	if c.cfg.Controllers {
		const controllerEndpoints = 2
		resp, err := exchange[*kmsg.DescribeClusterResponse](ctx, c, address, AtLeast(1, &kmsg.DescribeClusterRequest{EndpointType: controllerEndpoints}))
		if err != nil {
			return nil, err
		}
		return clusterOf(resp), FirstError(resp)
	}
	resp, err := exchange[*kmsg.MetadataResponse](ctx, c, address, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
	if Is(err, kerr.UnsupportedVersion) {
		return nil, &Error{kerr.UnsupportedVersion, err.Error() + ": " + address + " is a controller listener, not a broker"}
	}
	if err != nil {
		return nil, err
	}
	described := &kmsg.DescribeClusterResponse{ClusterID: orEmpty(resp.ClusterID), ControllerID: resp.ControllerID}
	for _, b := range resp.Brokers {
		described.Brokers = append(described.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: b.NodeID, Host: b.Host, Port: b.Port, Rack: b.Rack})
	}
	return clusterOf(described), nil
}

// locate returns the address of a target.
func (c *Client) locate(ctx context.Context, to Target) (string, error) {
	cluster, err := c.loadCluster(ctx)
	switch {
	case err != nil:
		return "", err
	case to.kind == anyNode && !c.cfg.Controllers:
		return c.cfg.Seeds[c.seed], nil
	case to.kind == groupCoordinator || to.kind == txnCoordinator:
		node, err := c.findCoordinator(ctx, to)
		return node.address(), err
	case to.kind == oneNode && !cluster.Has(to.node):
		return "", retriable{fmt.Errorf("node %d is offline or does not exist", to.node)}
	case to.kind == oneNode:
		return cluster.address(to.node), nil
	case !cluster.Has(cluster.Controller):
		return "", retriable{errors.New("the cluster has no active controller")}
	}
	return cluster.address(cluster.Controller), nil
}

// Coordinator returns the node that a GroupCoordinator or TxnCoordinator target selects.
func (c *Client) Coordinator(to Target) (node Node, err error) {
	err = c.retry(func(ctx context.Context) error {
		_, err := c.locate(ctx, to)
		node = c.coordinators[to]
		return err
	})
	return node, err
}

func (c *Client) findCoordinator(ctx context.Context, to Target) (Node, error) {
	if node, ok := c.coordinators[to]; ok {
		return node, nil
	}
	req := &kmsg.FindCoordinatorRequest{CoordinatorKey: to.key}
	if to.kind == txnCoordinator {
		req.CoordinatorType = 1
	}
	resp, err := exchange[*kmsg.FindCoordinatorResponse](ctx, c, c.cfg.Seeds[c.seed], versioned{req, 0, 3}) // version 4 has a list of keys
	if err != nil {
		return Node{}, err
	}
	if err := FirstError(resp); isMoving(err) {
		return Node{}, retriable{err}
	} else if err != nil {
		return Node{}, err
	}
	c.coordinators[to] = Node{ID: resp.NodeID, Host: resp.Host, Port: resp.Port}
	return c.coordinators[to], nil
}

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
