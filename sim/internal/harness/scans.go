package harness

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	ScanEvery    = 2 * time.Second // interval between scans of all replicas
	scanBytesMax = 64 << 20        // maximum size of one segment
	// assignmentTries is the number of attempts to get a partition's replica assignment. A topic
	// whose deletion had an unknown outcome may have none.
	assignmentTries = 3
	inSyncMax       = 60 * time.Second // until all replicas are in sync, without faults
	// metadataBytesMax is the maximum size of a partition.metadata file.
	metadataBytesMax = 1 << 10
)

// scanWhile scans all replicas periodically until stop is closed. The first scan is immediate,
// because a snapshot may later replace the controllers' log entries.
func (r *run) scanWhile(stop <-chan struct{}) {
	r.scan(nil)
	for i := 0; r.world.Sleep(ScanEvery, stop); i++ {
		r.scan(nil)
		r.recordDurableEnds(r.world.Nodes()[i%len(r.world.Nodes())])
	}
}

// assignments returns, for the nodes' partition directories, whether each is an assigned replica. A
// node that was offline during a reassignment keeps its old log, which may end in uncommitted
// records. Partitions whose assignment no node returns are omitted. assignments waits for a limited
// time until all replicas are in sync and all reassignments are complete, and reports the
// exceptions to the checkers.
func (r *run) assignments() map[ReplicaKey]bool {
	operator := operations.NewOperator(r.env("homes", nil), OperatorWait)
	defer operator.Close()
	for until, try := r.recorder.Now()+int64(inSyncMax), 1; ; try++ {
		homes, behind, all := r.queryAssignments(operator)
		if len(behind) == 0 && (all || try >= assignmentTries) {
			return homes
		}
		if r.recorder.Now() >= until {
			for _, e := range behind {
				r.recorder.Event(e)
			}
			return homes
		}
		r.world.Sleep(operatorAgain, nil)
		r.tend()
	}
}

// queryAssignments queries the assignments once. behind lists the partitions that have an
// out-of-sync replica or an incomplete reassignment. all is true if there was a response for every
// partition.
func (r *run) queryAssignments(operator *operations.Operator) (homes map[ReplicaKey]bool, behind []history.Event, all bool) {
	homes, all = map[ReplicaKey]bool{}, true
	for _, topic := range r.recorder.Topics() {
		if topic.Gone() {
			continue
		}
		for partition := range topic.Partitions() {
			f := PartitionKey{topic.Spec.Name, partition}
			replicas, inSync := operator.Replicas(topic, partition)
			if replicas == nil {
				all = false
				continue
			}
			for _, n := range r.world.Nodes() {
				homes[ReplicaKey{n.ID, f}] = slices.Contains(replicas, n.ID)
			}
			why := ""
			if len(inSync) < len(replicas) {
				why = fmt.Sprintf("has replicas %v, of which only %v are in sync,", replicas, inSync)
			} else if granted, home := topic.Home(partition, replicas); !home {
				why = fmt.Sprintf("has replicas %v, though its move to %v was granted,", replicas, granted)
			}
			if why != "" {
				behind = append(behind, history.Event{Kind: history.EventBehind, Node: history.Unknown, Topic: topic.Text(), Partition: partition, Name: why})
			}
		}
	}
	return homes, behind, all
}

// reportReplicas reports to the checkers which replicas must be complete: the assigned replicas
// that no fault has damaged.
func (r *run) reportReplicas(homes map[ReplicaKey]bool) {
	for _, n := range r.world.Nodes() {
		for _, topic := range r.recorder.Topics() {
			for partition := range topic.Partitions() {
				f := PartitionKey{topic.Spec.Name, partition}
				if !topic.Gone() && homes[ReplicaKey{n.ID, f}] && !r.losses.isDamaged(n.ID, f) {
					r.recorder.Event(history.Event{Kind: history.EventReplica, Node: n.ID, Topic: topic.Text(), Partition: partition})
				}
			}
		}
	}
}

// scan records the current contents of all replicas of the clients' partitions, whether or not
// their nodes are running. If homes is not nil, this is the final scan, in which the assigned
// replicas must have identical logs.
func (r *run) scan(homes map[ReplicaKey]bool) {
	final := homes != nil
	r.images()
	r.inspectDisks(final)
	for _, n := range r.world.Nodes() {
		for _, raw := range FilesIn(n, RaftDir(n), IsRaftLog) {
			r.raft.Scan(n.ID, r.plan.Secrets.PlainRaft(raw, n.Host))
		}
		for _, dir := range n.LogDirs() {
			for _, f := range PartitionsIn(n, dir) {
				topic := ownerOf(n.Disk.Peek(), path.Join(dir, f.Name()), r.topicsOf(f.Topic))
				if topic == nil || r.losses.isDamaged(n.ID, f) {
					continue // corrupt data proves nothing
				}
				home, known := homes[ReplicaKey{n.ID, f}]
				at := path.Join(dir, f.Name())
				for _, raw := range afterRot(FilesIn(n, at, isLog), r.losses.rottenBatches(), ReplicaKey{n.ID, f}) {
					raw = r.plan.Secrets.PlainLog(raw, topic.ID, f.Partition)
					r.scanner.Scan(n.ID, topic, f.Partition, raw, final && (home || !known) && !r.strays[n.Host+":"+at])
				}
			}
		}
	}
}

// findStrays records the partition directories that are not in the log directory to which the
// metadata assigns the replica. Such a replica was recreated elsewhere while its old log directory
// was offline.
func (r *run) findStrays() {
	r.strays = map[string]bool{}
	newest := r.newestImage()
	for _, n := range r.world.Nodes() {
		for _, dir := range n.LogDirs() {
			id, err := DirectoryID(n, dir)
			if err != nil {
				continue // not created yet, or unused by the node
			}
			for _, f := range PartitionsIn(n, dir) {
				topic := newest.TopicByName(f.Topic)
				if topic == nil || topic.Partition(f.Partition) == nil {
					continue
				}
				if home := topic.Partition(f.Partition).DirectoryOf(n.ID); home != kafka.DirUnassigned && home != kafka.DirLost && home != id {
					r.strays[n.Host+":"+path.Join(dir, f.Name())] = true
				}
			}
		}
	}
}

// mayKeepCopy reports whether a node may keep a second copy of a replica. Either the replica was in a log
// directory that went offline (ADR 0018), or the node has lost it during a move while it was down.
func (r *run) mayKeepCopy(c ReplicaKey) bool {
	_, unassigned := r.surveyor.unassigned.Load(c)
	return unassigned || r.losses.diskOf(c.Node).unsound && r.losses.isAffected(c.Node, c.PartitionKey)
}

// DirectoryID returns the ID of a node's log directory.
func DirectoryID(n *world.Node, dir string) (kafka.UUID, error) {
	raw, err := vfs.ReadFile(n.Disk.Peek(), path.Join(dir, identity.PropertiesName), metadataBytesMax)
	if err != nil {
		return kafka.UUID{}, err
	}
	properties, err := identity.ParseProperties(raw)
	return properties.DirectoryID, err
}

// images records the current metadata image of each ready node.
func (r *run) images() {
	for _, n := range r.world.Nodes() {
		if img := n.Image(); img != nil {
			actor.ScanImage(r.recorder, n.ID, img)
		}
		r.metadata.CheckImage(n)
	}
}

// ownerOf returns the topic to which a partition directory belongs, or nil. The directory may
// belong to a deleted topic with the same name, whose files are removed later.
func ownerOf(disk vfs.FS, at string, topics []*actor.Topic) *actor.Topic {
	raw, err := vfs.ReadFile(disk, path.Join(at, seglog.PartitionMetadataFile), metadataBytesMax)
	if err != nil {
		return nil // not created yet, or already deleted
	}
	id, err := seglog.ParsePartitionMetadata(raw)
	if err != nil {
		return nil // not written yet
	}
	i := slices.IndexFunc(topics, func(t *actor.Topic) bool { return t.ID == id })
	if i < 0 {
		return nil
	}
	return topics[i]
}

// RaftDir returns the directory of a controller's metadata log.
func RaftDir(n *world.Node) string { return path.Join(n.LogDirs()[0], metadataTopic+"-0") }

// isLog matches the segments of a partition, and IsRaftLog matches the segments of the metadata
// log.
func isLog(name string) bool     { return strings.HasSuffix(name, ".log") }
func IsRaftLog(name string) bool { return strings.HasPrefix(name, "moldau.raft.") }

// segmentFile is the .log file of a segment.
type segmentFile struct {
	name       string
	base, size int64
}

// segmentsOf returns the segments of a replica in all log directories of its node, by base offset.
func segmentsOf(n *world.Node, f PartitionKey) (list []segmentFile) {
	for _, dir := range n.LogDirs() {
		infos, _ := n.Disk.Peek().List(path.Join(dir, f.Name())) // it may be in another directory
		for _, info := range infos {
			base, suffix, ok := seglog.ParseFileName(info.Name)
			if ok && suffix == seglog.LogSuffix {
				list = append(list, segmentFile{path.Join(dir, f.Name(), info.Name), base, info.Size})
			}
		}
	}
	slices.SortFunc(list, func(a, b segmentFile) int { return cmp.Compare(a.base, b.base) })
	return list
}

// FilesIn reads the segments in a directory, in order.
func FilesIn(n *world.Node, at string, segment func(name string) bool) (segments [][]byte) {
	infos, err := n.Disk.Peek().List(at)
	if err != nil {
		return nil // already deleted
	}
	for _, info := range slices.DeleteFunc(infos, func(info vfs.Info) bool { return !segment(info.Name) }) {
		if raw, err := vfs.ReadFile(n.Disk.Peek(), path.Join(at, info.Name), scanBytesMax); err == nil {
			segments = append(segments, raw)
		}
	}
	return segments
}

// inspectDisks runs the checks of an encrypted run. It searches all bytes only in some scans, because
// that is slow.
func (r *run) inspectDisks(final bool) {
	c := r.plan.Secrets
	if c == nil {
		return
	}
	const searchEvery = 8
	c.Trace = func(what string) { r.trace("secrets", what) }
	r.inspections++
	for _, n := range r.world.Nodes() {
		c.LoadRings(n.Host, n.Disk.Peek(), n.LogDirs()[0])
		for _, dir := range n.LogDirs() {
			c.Inspect(n.Host, n.Disk.Peek(), dir, final || r.inspections%searchEvery == 0)
		}
	}
	if final {
		r.leftovers = append(r.leftovers, c.Violations()...)
	}
}
