package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/vfs"
)

// Recovery configures the recovery of the metadata quorum from one stopped voter.
type Recovery struct {
	// LostBrokers lists the brokers whose records are permanently lost. Partitions wait for all others.
	LostBrokers []int32
	// Execute is false if only the plan is wanted.
	Execute bool
	// Operator is the principal in the audit log.
	Operator string
	// OnPlan receives the plan before anything changes. It may be nil.
	OnPlan func(*RecoveryPlan)
}

// RecoveryPlan describes a recovery.
type RecoveryPlan struct {
	NodeID    int32  `json:"nodeId"`
	ClusterID string `json:"clusterId"`
	// Needed is false if the node is the only voter. The other fields are then empty.
	Needed bool `json:"needed"`
	// Term and Index identify the node's last Raft entry. The survivor with the highest term, and then
	// the highest index, loses least. Offset is the last metadata offset.
	Term   uint64 `json:"term"`
	Index  uint64 `json:"index"`
	Offset int64  `json:"offset"`
	// Removed says for each other voter why it counts as lost.
	Removed []string `json:"removed,omitempty"`
	// Awaited lists the brokers that must start before all partitions have a leader.
	Awaited []int32 `json:"awaited,omitempty"`
	// Offline lists the partitions that have no surviving replica that is known to be complete.
	Offline []string `json:"offline,omitempty"`
	// Exposed lists the topics of the other partitions that had a replica on a lost broker. They lose the
	// records that only such replicas had, because the metadata may not show that the survivors were behind.
	Exposed []string `json:"exposed,omitempty"`
	// Tiered lists the topics whose newest uploads the metadata may miss. They need a rebuild of their manifests.
	Tiered []string `json:"tiered,omitempty"`
	// KeyRing is the version of a newer key ring that is taken from the object store, or 0.
	KeyRing int64 `json:"keyRing,omitempty"`
	// Unidentified reports that the level permits no history ID, so nodes cannot tell two recoveries apart.
	Unidentified bool `json:"unidentified,omitempty"`
	// Unknown lists this node's partition directories that the metadata does not assign to it.
	Unknown []string `json:"unknown,omitempty"`
}

// epochsMax is the highest epoch from which a jump leaves room for ordinary elections.
const epochsMax = math.MaxInt32 - 4*controller.RestoredEpochStep

// RecoverQuorum makes this node the only voter (ADR 0084). store must be open, and Raft must not run
// on it. objects may be nil. before is called when nothing stands in the way of the change.
func (f *Finder) RecoverQuorum(
	ctx context.Context, id identity.Identity, store *raftmeta.Store, objects object.Store, r Recovery, before func(),
) (*RecoveryPlan, error) {
	self, plan := raftmeta.Peer{Node: id.NodeID, Directory: id.Metadata}, &RecoveryPlan{NodeID: id.NodeID, ClusterID: id.ClusterID}
	voters, err := store.Voters()
	switch {
	case err != nil:
		return nil, err
	case !slices.Contains(voters, self):
		return nil, errors.New("this node is not a voter, so its metadata log may be far behind: run the command on a voter, or restore a backup")
	case len(voters) == 1:
		return plan, nil
	}
	img, err := store.Replay(id.ClusterID)
	if err != nil {
		return nil, err
	}
	term, err := store.Term()
	if err == nil {
		err = checkRecovery(img, term, r.LostBrokers)
	}
	if err == nil {
		plan.Removed, err = f.proveLost(ctx, self, voters, img)
	}
	if err == nil {
		plan.Unknown, err = f.unknownReplicas(img)
	}
	if err != nil {
		return nil, err
	}
	plan.Unidentified = img.Outdated()
	plan.Needed, plan.Offset, plan.Tiered = true, img.Offset(), controller.TieredTopics(img)
	plan.Index, plan.Term, err = store.ReadLastEntry()
	if err != nil {
		return nil, err
	}
	plan.addPartitions(img, r.LostBrokers)
	img, err = f.protectRecords(ctx, img, objects, plan)
	if err != nil {
		return nil, err
	}
	next, err := controller.Recovered(img, int32(term), id.NodeID, r.LostBrokers, f.drawHistory(img))
	if err != nil {
		return nil, err
	}
	if r.OnPlan != nil {
		r.OnPlan(plan)
	}
	if !r.Execute {
		return plan, nil
	}
	before()
	return plan, store.Recover(next, f.Clock.Wall(), self)
}

// protectRecords returns an image in which outdated settings cannot destroy records. Like a restore,
// it pauses retention and takes the newest key ring from the object store.
func (f *Finder) protectRecords(ctx context.Context, img *metaimage.Image, objects object.Store, plan *RecoveryPlan) (_ *metaimage.Image, err error) {
	var ring []metarecord.Record
	if objects != nil && (len(f.Settings.EncryptionKeys) > 0 || keystate.Stored(img) > 0) {
		a := &archive.Archive{Store: objects, Clock: f.Clock, Cluster: img.ClusterID(), Attempts: 1}
		ring, plan.KeyRing, err = keyring.Newer(ctx, a.Retrying(), img)
		if err != nil {
			return nil, fmt.Errorf("cannot look for a newer key ring in %s: %w; if that store is lost too, set moldau.store.url to an empty one", objects, err)
		}
	}
	records := slices.Collect(img.Records())
	if len(ring) > 0 {
		records = append(slices.DeleteFunc(records, keystate.IsReplaced), ring...)
	}
	records = append(records, &metarecord.Config{ResourceType: int8(metaimage.ResourceBroker), Name: config.RetentionPausedProperty, Value: new("true")})
	loader := metaimage.NewLoader(img.ClusterID())
	for _, r := range records {
		if err := loader.Add(r); err != nil {
			return nil, err
		}
	}
	return loader.Image(img.Offset(), img.Epoch()), nil
}

func checkRecovery(img *metaimage.Image, term uint64, lost []int32) error {
	if img.Level() < metaimage.LevelEntries {
		return fmt.Errorf("this node's metadata has cluster level %d, but a recovery requires level %d: use another voter, or restore a backup", img.Level(), metaimage.LevelEntries)
	}
	for _, id := range lost {
		if img.Broker(id) == nil {
			return fmt.Errorf("broker %d is listed as lost, but this node's metadata has no such broker", id)
		}
	}
	for _, t := range img.Topics() {
		for _, p := range t.Partitions() {
			term = max(term, uint64(max(p.LeaderEpoch, p.PartitionEpoch, 0)))
		}
	}
	if term > epochsMax {
		return fmt.Errorf("the cluster has reached epoch %d, which leaves no room for a recovery", term)
	}
	return nil
}

// proveLost asks all known controllers, because the voters may have changed since this node's last
// entry. It returns an error if any of them runs, and otherwise the result for each other voter.
func (f *Finder) proveLost(ctx context.Context, self raftmeta.Peer, voters []raftmeta.Peer, img *metaimage.Image) (removed []string, err error) {
	queries := f.knownControllers(self, img)
	results, err := f.queryAll(ctx, queries)
	if err != nil {
		return nil, err
	}
	responding, running, reasons := map[raftmeta.Peer]bool{self: true}, "", map[int32]string{}
	for _, a := range results {
		switch {
		case a.err == nil && a.response.ClusterID == img.ClusterID(), errors.Is(a.err, raftmeta.ErrNoController):
			responding[a.response.Self], running = true, a.who
		case a.err != nil:
			reasons[queries[a.address].To] = a.err.Error()
		default:
			reasons[queries[a.address].To] = a.address + " is not in this cluster"
		}
	}
	votes := 0
	for _, v := range voters {
		if responding[v] {
			votes++
		} else {
			removed = append(removed, fmt.Sprintf("node %d: %s", v.Node, cmp.Or(reasons[v.Node], "its address is not known")))
		}
	}
	switch {
	case 2*votes > len(voters):
		return nil, fmt.Errorf("%d of the %d voters are available, which is a majority: start this node, and the quorum works without a recovery", votes, len(voters))
	case running != "":
		return nil, fmt.Errorf("%s is running: if it has an active controller, start this node without a recovery; "+
			"otherwise stop it, and recover the surviving voter whose plan shows the newest entry", running)
	}
	return removed, nil
}

// knownControllers returns a query for each other controller address in the metadata or the configuration.
func (f *Finder) knownControllers(self raftmeta.Peer, img *metaimage.Image) map[string]raftmeta.Question {
	queries := map[string]raftmeta.Question{}
	add := func(node int32, address string) {
		if node != self.Node {
			queries[address] = raftmeta.Question{From: self, To: node}
		}
	}
	for _, address := range f.Settings.Join {
		add(raftmeta.AnyNode, address)
	}
	for _, v := range f.Settings.Voters {
		add(v.ID, v.Address())
	}
	for id, c := range img.Controllers() {
		if len(c.EndPoints) > 0 {
			add(id, net.JoinHostPort(c.EndPoints[0].Host, strconv.Itoa(int(c.EndPoints[0].Port))))
		}
	}
	return queries
}

func (plan *RecoveryPlan) addPartitions(img *metaimage.Image, lost []int32) {
	awaited, exposed := map[int32]bool{}, map[string]bool{}
	for name, t := range img.Topics() {
		for index, p := range t.Partitions() {
			candidates, survives := controller.RecoveryCandidates(p, lost)
			if !survives {
				plan.Offline = append(plan.Offline, seglog.FolderName(name, index))
				continue
			}
			if len(candidates) < len(p.Replicas) {
				exposed[name] = true
			}
			for _, broker := range candidates {
				awaited[broker] = true
			}
		}
	}
	plan.Awaited = slices.Sorted(maps.Keys(awaited)) //det:ok sorted
	plan.Exposed = slices.Sorted(maps.Keys(exposed)) //det:ok sorted
}

// partitionMetadataBytesMax limits the read of a partition.metadata file.
const partitionMetadataBytesMax = 1 << 10

// unknownReplicas returns the partition directories that a lost change of the metadata has created.
func (f *Finder) unknownReplicas(img *metaimage.Image) (paths []string, err error) {
	if !f.Settings.IsBroker {
		return nil, nil
	}
	for _, dir := range f.Settings.LogDirs {
		infos, err := f.Store.FS.List(dir)
		if err != nil {
			return nil, fmt.Errorf("cannot list %s: %w", dir, err)
		}
		for _, info := range infos {
			_, index, ok := seglog.ParseFolderName(info.Name)
			if !ok || !info.Dir || info.Name == raftmeta.Folder {
				continue
			}
			path := dir + "/" + info.Name
			text, _ := vfs.ReadFile(f.Store.FS, path+"/"+seglog.PartitionMetadataFile, partitionMetadataBytesMax)
			topic, _ := seglog.ParsePartitionMetadata(text) // a directory without a topic ID is unknown too
			if p := img.Partition(kafka.TopicPartition{Topic: topic, Partition: index}); p == nil || !p.HasReplica(f.Settings.NodeID) {
				paths = append(paths, path)
			}
		}
	}
	return paths, nil
}
