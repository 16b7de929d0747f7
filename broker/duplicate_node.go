package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strconv"
	"time"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
)

// A node that is not configured with other nodes bootstraps a new cluster when its disk is empty.
// The first node of a larger cluster does the same if its disk is not mounted, and two clusters
// would then serve clients at the addresses of one. The other voters contact the node within a
// second, and the node then abandons the new cluster.

const (
	// abandonedFile is stored in the metadata directory of an abandoned cluster or of a duplicate
	// node. It prevents a node from starting there and contains the reason.
	abandonedFile    = "moldau.given-up"
	abandonedSizeMax = 1 << 12
	// abandonWithin is the maximum age at which a new cluster is abandoned. An older cluster may be
	// intentional.
	abandonWithin = time.Minute
)

// onMistakenIdentity handles a connection from a voter that expected a different node at this
// address.
func (b *Broker) onMistakenIdentity(m *raftmeta.Mistaken) {
	begun := b.bootstrappedAt.Load()
	if begun == 0 || m.To.Node != m.Self.Node || m.ClusterID == m.OwnClusterID || b.cfg.Clock.Mono().Sub(clock.Mono(begun)) > abandonWithin {
		return
	}
	b.abandonDirectory(fmt.Sprintf("node %d at %s lists this node as a voter of cluster %s. This node's log directory %s was empty, so it bootstrapped a new cluster, %s, which it has abandoned. "+
		"Check that the disk is mounted. If the data is lost, start the node with new log directories and --node-id %d --join %s",
		m.From.Node, m.Address, m.ClusterID, b.cfg.Settings.MetadataDir, m.OwnClusterID, m.Self.Node, m.Address))
}

// onDuplicateNode handles the discovery that another process runs as this same controller or
// broker. If the other process is active in the cluster, this node's directory falls behind and is
// abandoned permanently. Otherwise this node could replace the other process during a restart, with
// an older log and without a record of its votes.
func (b *Broker) onDuplicateNode(at string, takesPart bool) {
	dir := b.cfg.Settings.MetadataDir
	why := fmt.Sprintf("node %d is already running at %s: the log directory %s is a copy of that node's directory, or vice versa", b.cfg.Settings.NodeID, at, dir)
	if !takesPart {
		b.fail(errors.New(why + ". Both processes have just started; start only one of them"))
		return
	}
	b.abandonDirectory(fmt.Sprintf("%s. This directory has been abandoned. If the other process and its directory are permanently lost, remove %s/%s.", why, dir, abandonedFile))
}

// notRegistered handles the controller's final rejection of this broker's registration.
func (b *Broker) notRegistered(err error) {
	if missed := new(uplink.MissedRecovery); errors.As(err, missed) {
		b.missedRecovery(missed.Term)
		return
	}
	me := b.holder.Load().Broker(b.cfg.Settings.NodeID)
	if errors.Is(err, uplink.ErrCopy) && me != nil && len(me.EndPoints) > 0 {
		b.onDuplicateNode(net.JoinHostPort(me.EndPoints[0].Host, strconv.Itoa(int(me.EndPoints[0].Port))), true)
		return
	}
	b.fail(fmt.Errorf("registration: %w", err))
}

// abandonDirectory fails the node and prevents it from starting on its directory again.
func (b *Broker) abandonDirectory(why string) {
	// The file is rebuildable: without it, the other nodes report the conflict again.
	b.fail(errors.Join(errors.New(why), vfs.ReplaceFile(b.cfg.FS, b.cfg.Settings.MetadataDir, abandonedFile, []byte(why))))
}

// checkNotAbandoned returns an error if the metadata directory was abandoned.
func (b *Broker) checkNotAbandoned() error {
	why, err := vfs.ReadFile(b.cfg.FS, b.cfg.Settings.MetadataDir+"/"+abandonedFile, abandonedSizeMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(errors.New(string(why)), err)
}
