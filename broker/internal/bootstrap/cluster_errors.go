package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/metadata/historyid"
)

// In Apache Kafka, controller.quorum.bootstrap.servers locates the controllers, and formatting the
// disks decides which of them bootstrap the cluster. Moldau has no format step. Nodes that are
// configured only to join a cluster may find just each other or themselves. None of them may
// bootstrap a cluster, because the operator may have meant a running cluster and mistyped its
// address. The errors in this file explain how to ask for a new cluster.

// selfResponsesMax is the number of times that a joining node reaches only itself before it fails.
// A host name may resolve to several nodes, so another node may respond next time.
const selfResponsesMax = 20

var errJoinsItself = errors.New("controller.quorum.bootstrap.servers lists only this node, which is not in a cluster")

// joinsItself returns the error for a node that is configured to join only itself.
func joinsItself(self raftmeta.Peer, address string) error {
	return fmt.Errorf("%w: to join a cluster, list one of its controllers; to bootstrap a new cluster, set controller.quorum.voters=%d@%s instead", errJoinsItself, self.Node, address)
}

// noneToJoin returns an error with advice if all queried controllers are themselves looking for a
// cluster. It returns nil while one of them may be in a cluster or is about to bootstrap one. own
// is this node's address in the list, which was not queried, or "".
func noneToJoin(results []queryResult, self raftmeta.Peer, own string) error {
	var voters []string
	if own != "" {
		voters = append(voters, fmt.Sprintf("%d@%s", self.Node, own))
	}
	others := false
	for _, a := range results {
		if a.err != nil || a.response.ClusterID != "" {
			return nil
		}
		others = others || a.response.Self != self
		if voter := fmt.Sprintf("%d@%s", a.response.Self.Node, a.address); !slices.Contains(voters, voter) {
			voters = append(voters, voter)
		}
	}
	if !others {
		return joinsItself(self, results[0].address)
	}
	slices.Sort(voters)
	return fmt.Errorf("none of the controllers in controller.quorum.bootstrap.servers is in a cluster: to bootstrap a new cluster from them, "+
		"set controller.quorum.voters=%s instead, on each node", strings.Join(voters, ","))
}

// RejectSecondCluster fails the startup of a node that is the only voter of its own cluster while
// the controllers in its settings belong to another cluster. This happens if the node was once
// started without these settings. The uplink would detect the mismatch too, but only after clients
// had written to the node. It also fails if one of them belongs to a later or conflicting history.
func (f *Finder) RejectSecondCluster(ctx context.Context, id identity.Identity, history historyid.ID, controllers []string) error {
	queries := map[string]raftmeta.Question{}
	for _, address := range controllers {
		queries[address] = raftmeta.Question{From: raftmeta.Peer{Node: id.NodeID, Directory: id.Metadata}, To: raftmeta.AnyNode}
	}
	results, err := f.queryAll(ctx, queries)
	if err != nil {
		return err
	}
	results = slices.DeleteFunc(results, func(a queryResult) bool { return a.err != nil || a.response.ClusterID == "" })
	for _, a := range results {
		order := a.response.History.Compare(history)
		if a.response.ClusterID == id.ClusterID && (order == historyid.Later || order == historyid.Conflicting) {
			return historyid.Mismatch(a.who, a.response.History, history)
		}
	}
	if len(results) == 0 || slices.ContainsFunc(results, func(a queryResult) bool { return a.response.ClusterID == id.ClusterID }) {
		return nil
	}
	return fmt.Errorf("%s belongs to another cluster; this node's directories belong to cluster %s, of which it is the only voter: "+
		"to join the other cluster, start the node with new directories; to keep its records, start it without listing other controllers", results[0].who, id.ClusterID)
}
