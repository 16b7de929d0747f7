package broker

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
)

// LoadSettings is like config.Load but also inspects the node's directories. According to its
// properties alone, a node that joins without a controller listener is only a broker. If the node
// has become a voter, it remains one unless process.roles excludes the controller role. Otherwise
// the quorum would lose a vote although all nodes are running.
func LoadSettings(fsys vfs.FS, clk clock.Clock, properties []config.Property) (*config.Broker, *config.Report, error) {
	set, report, err := config.Load(properties)
	if err != nil || set.IsController {
		return set, report, err
	}
	if set.Mixed && identity.HasMark(fsys, identity.SwitchedName, allDirs(set)...) {
		return loadSwitched(fsys, clk, properties)
	}
	if properties, stored := withStoredMode(fsys, set, properties); stored {
		return config.Load(properties)
	}
	address := voterAddress(fsys, clk, set)
	if address == "" {
		return set, report, nil
	}
	if voter, voterReport, err := config.LoadVoter(properties); err == nil && voter.IsController {
		return voter, voterReport, nil
	}
	report.Warnings = append(report.Warnings, fmt.Sprintf("node %d was a voter at %s when it last ran as a controller, but is starting as a broker only: "+
		"unless the node has since been removed from the quorum, the quorum is missing its vote; 'moldau cluster quorum' lists the voters", set.NodeID, address))
	return set, report, nil
}

// voterAddress returns the address at which the other voters expect this node, according to its own
// metadata log. It returns "" if the node is not a voter, is the only voter, or cannot read the
// log. A broker does not need that log, and startup reports any other problem with the directories.
func voterAddress(fsys vfs.FS, clk clock.Clock, set *config.Broker) string {
	id, ok := identity.FormerController(identity.Config{FS: fsys, NodeID: set.NodeID, LogDirs: set.LogDirs, MetadataDir: set.MetadataDir})
	if !ok {
		return ""
	}
	// Opening the store truncates writes that a crash left incomplete, so no other node may be
	// running on it.
	lock, err := fsys.Lock(set.MetadataDir + "/" + lockName)
	if err != nil {
		return ""
	}
	defer lock.Close()
	store, err := raftmeta.OpenStore(raftmeta.StoreConfig{FS: fsys, Clock: clk, LogDir: set.MetadataDir})
	if err != nil {
		return ""
	}
	defer store.Close()
	address, err := quorum.Expected(store, id.ClusterID, raftmeta.Peer{Node: id.NodeID, Directory: id.Metadata})
	if errors.Is(err, quorum.ErrVoterLocked) {
		return "the address in its encrypted metadata log"
	}
	return address
}
