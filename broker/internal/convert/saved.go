package convert

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/disk/vfs"
)

const (
	savedVersion = 1
	savedPrefix  = "voter-"
	savedSuffix  = ".json"
)

// savedMetadata is one voter's metadata, converted for Kafka. The logs of stopped voters differ, so
// every node selects the newest.
type savedMetadata struct {
	Version   int
	ClusterID string
	NodeID    int32
	Voters    []int32
	// Term and Index identify the last entry of the voter's Raft log.
	Term, Index uint64
	// End and Epoch identify the checkpoint.
	End        int64
	Epoch      int32
	Checkpoint []byte
	// Roots describes the records of the tiered partitions that are in the object store.
	Roots []metarecord.Root
}

func compareLogs(a, b *savedMetadata) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// SaveMetadata stores the metadata of a stopped voter in the directory shared, for Export. It does
// not change the node.
func SaveMetadata(cfg Config, shared string) (*Report, error) {
	ex := &exporter{conversion: newConversion(cfg), shared: shared}
	return ex.finish(ex.save())
}

func (ex *exporter) save() error {
	if err := ex.open(); err != nil {
		return err
	}
	if _, err := ex.checkStopped(); err != nil {
		return err
	}
	m, err := ex.ownMetadata()
	if err != nil {
		return err
	}
	if m == nil && len(ex.report.Problems) == 0 {
		ex.report.reject("node %d is not a voter of a Moldau cluster: save the metadata on each voter", ex.Settings.NodeID)
	}
	if err := ex.report.err(); err != nil || ex.Check {
		return err
	}
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	// The syncs guarantee that a file that was reported as saved is complete after a power loss.
	return vfs.ReplaceFile(ex.FS, ex.shared, fmt.Sprint(savedPrefix, m.NodeID, savedSuffix), text)
}

// ownMetadata converts the node's metadata. It returns nil if the node is not a voter.
func (ex *exporter) ownMetadata() (_ *savedMetadata, err error) {
	if found, err := raftmeta.HasFiles(ex.FS, ex.Settings.MetadataDir); !found || !ex.Settings.IsController {
		return nil, err
	}
	store, err := raftmeta.OpenStore(raftmeta.StoreConfig{FS: ex.FS, Clock: ex.Clock, LogDir: ex.Settings.MetadataDir, OnFailure: func(error) {}})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if err := ex.unlock(store); err != nil {
		return nil, err
	}
	voters, err := store.Voters()
	if err != nil || !slices.Contains(voters, raftmeta.Peer{Node: ex.Settings.NodeID, Directory: ex.properties[ex.Settings.MetadataDir].DirectoryID}) {
		return nil, err
	}
	m := &savedMetadata{Version: savedVersion, ClusterID: ex.report.ClusterID, NodeID: ex.Settings.NodeID}
	for _, v := range voters {
		m.Voters = append(m.Voters, v.Node)
	}
	slices.Sort(m.Voters)
	m.Index, m.Term, err = store.ReadLastEntry()
	if err != nil {
		return nil, err
	}
	img, err := store.Replay(m.ClusterID)
	if err != nil {
		return nil, err
	}
	m.End, m.Epoch = img.Offset()+1, img.Epoch()
	for _, t := range img.Topics() {
		for _, p := range t.Partitions() {
			if root := archive.TieredRoot(p); root != nil {
				m.Roots = append(m.Roots, *root)
			}
		}
	}
	m.Checkpoint, err = ex.checkpoint(img, voters)
	return m, err
}

// unlock makes an encrypted metadata log readable.
func (ex *exporter) unlock(store *raftmeta.Store) error {
	if locked, err := store.Locked(); !locked {
		return err
	}
	keys, err := ex.openKeys(raftmeta.Folder + "/" + keyring.NodeFile)
	if keys == nil {
		return cmp.Or(err, fmt.Errorf("the metadata log is encrypted, but %s is missing", keyring.NodeFile))
	}
	return store.Protect(keys)
}

// selectMetadata returns the metadata that every node of the cluster exports.
func (ex *exporter) selectMetadata(brokerEpoch int64) (*savedMetadata, error) {
	own, err := ex.ownMetadata()
	if err = cmp.Or(err, ex.report.err()); err != nil {
		return nil, err
	}
	if ex.shared == "" {
		if own == nil || len(own.Voters) > 1 {
			ex.report.reject("the cluster has other voters, whose metadata may be newer: run the command with --save-metadata DIR on each voter, and then with --metadata DIR on each node")
		}
		return own, ex.report.err()
	}
	all, err := ex.readSaved()
	if err != nil {
		return nil, err
	}
	newest := slices.MaxFunc(all, compareLogs)
	for _, id := range newest.Voters {
		if !slices.ContainsFunc(all, func(m *savedMetadata) bool { return m.NodeID == id }) {
			ex.report.reject("%s has no metadata of voter %d: run the command with --save-metadata on that node, and copy its file", ex.shared, id)
		}
	}
	changed := func(m *savedMetadata) bool { return own != nil && m.NodeID == own.NodeID && compareLogs(m, own) != 0 }
	if slices.ContainsFunc(all, changed) || brokerEpoch >= newest.End {
		ex.report.reject("the node has run since the metadata in %s was saved: run the command with --save-metadata on each voter again", ex.shared)
	}
	return newest, ex.report.err()
}

// readSaved returns the saved metadata of at least one voter, in a fixed order.
func (ex *exporter) readSaved() (all []*savedMetadata, err error) {
	infos, err := ex.FS.List(ex.shared)
	if err != nil {
		return nil, err
	}
	for _, info := range infos {
		if !strings.HasPrefix(info.Name, savedPrefix) || !strings.HasSuffix(info.Name, savedSuffix) {
			continue
		}
		path, m := ex.shared+"/"+info.Name, &savedMetadata{}
		text, err := vfs.ReadFile(ex.FS, path, fileBytesMax)
		if err != nil {
			return nil, err
		}
		if err = json.Unmarshal(text, m); err == nil {
			_, _, err = raftmeta.LoadCheckpoint(m.ClusterID, raftmeta.SnapshotID{EndOffset: m.End, Epoch: m.Epoch}, m.Checkpoint)
		}
		switch {
		case err != nil || m.Version != savedVersion:
			ex.report.reject("%s is corrupt or was written by another version: save the metadata again", path)
		case m.ClusterID != ex.report.ClusterID:
			ex.report.reject("%s belongs to cluster %s, but the node belongs to cluster %s", path, m.ClusterID, ex.report.ClusterID)
		}
		all = append(all, m)
	}
	if len(all) == 0 {
		ex.report.reject("%s has no saved metadata: run the command with --save-metadata on each voter", ex.shared)
	}
	return all, ex.report.err()
}
