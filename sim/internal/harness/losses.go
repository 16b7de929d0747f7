package harness

import (
	"cmp"
	"encoding/hex"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/world"
)

// PartitionKey identifies a partition by topic name, as disks and elections do.
type PartitionKey struct {
	Topic     string
	Partition int32
}

// Name returns the name of the partition's directory.
func (f PartitionKey) Name() string { return f.Topic + "-" + strconv.Itoa(int(f.Partition)) }

// ReplicaKey identifies a node's replica of a partition.
type ReplicaKey struct {
	Node int32
	PartitionKey
}

// losses records the faults that have affected replicas. It determines whether an unclean election
// may legitimately lose records. All times are true times.
type losses struct {
	mu       sync.Mutex
	lost     map[ReplicaKey]int64   // when the replica's directory last went offline or was emptied
	power    map[int32]int64        // when a node last lost power
	damaged  map[ReplicaKey]bool    // the replica has corrupt data, which may be detected at any later time
	rotten   []ReplicaKey           // the replicas have corrupt data that the brokers must repair
	batches  []RottenBatch          // all such data of the run
	reported map[PartitionKey]int64 // when the last election was reported to the checkers
	gaveUp   map[int32]bool         // nodes on which a directory has ever gone offline
	disks    map[int32]diskRecord
	killed   bool // a process was killed
}

func newLosses() *losses {
	return &losses{lost: map[ReplicaKey]int64{}, power: map[int32]int64{}, damaged: map[ReplicaKey]bool{}, reported: map[PartitionKey]int64{}, gaveUp: map[int32]bool{}, disks: map[int32]diskRecord{}}
}

// powerLoss records that a node lost power.
func (l *losses) powerLoss(node int32, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.power[node] = at
}

// kill records that a process was killed.
func (l *losses) kill() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.killed = true
}

// lose records that replicas were lost, temporarily or permanently.
func (l *losses) lose(node int32, copies []PartitionKey, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gaveUp[node] = true
	for _, f := range copies {
		l.lost[ReplicaKey{node, f}] = at
	}
}

// damage records corruption in a replica.
func (l *losses) damage(node int32, f PartitionKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damaged[ReplicaKey{node, f}] = true
}

// replaced records that a damaged replica was deleted so that it is replicated again.
func (l *losses) replaced(node int32, f PartitionKey, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.damaged, ReplicaKey{node, f})
	l.lost[ReplicaKey{node, f}] = at
}

func (l *losses) isDamaged(node int32, f PartitionKey) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.damaged[ReplicaKey{node, f}] || slices.Contains(l.rotten, ReplicaKey{node, f})
}

// rotBatch records corruption that the brokers must repair. Scans skip the replica until takeRotten.
func (l *losses) rotBatch(b RottenBatch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.batches = append(l.batches, b)
	if !slices.Contains(l.rotten, b.ReplicaKey) {
		l.rotten = append(l.rotten, b.ReplicaKey)
	}
}

func (l *losses) rottenBatches() []RottenBatch {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.batches)
}

func (l *losses) rottenReplicas() []ReplicaKey {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.rotten)
}

func (l *losses) takeRotten() (list []ReplicaKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	list, l.rotten = l.rotten, nil
	return list
}

// affected reports whether a replica may be missing records that it had at the given time. The
// caller holds the lock.
func (l *losses) affected(c ReplicaKey, os bool, since int64) bool {
	return l.damaged[c] || l.lost[c] > since || os && l.power[c.Node] > since
}

// isAffected reports whether a node's replica may be missing data that was once durable.
func (l *losses) isAffected(node int32, f PartitionKey) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.affected(ReplicaKey{node, f}, false, 0) || slices.Contains(l.rotten, ReplicaKey{node, f})
}

// explains reports whether an unclean election may legitimately lose records that the replicas had
// at the last reported election. least is the minimum number of replicas that hold committed
// records. os is true if a power loss destroys unsynced records.
func (l *losses) explains(f PartitionKey, least int, os bool, nodes []*world.Node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	affected := 0
	for _, n := range nodes {
		if l.affected(ReplicaKey{n.ID, f}, os, l.reported[f]) {
			affected++
		}
	}
	return affected >= least
}

// none reports whether no replica has lost data, or has to assume so. os is true if a power loss
// destroys unsynced records. A restarted broker cannot tell a kill from a power loss.
func (l *losses) none(os bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.lost)+len(l.damaged)+len(l.gaveUp) == 0 && (!os || len(l.power) == 0 && !l.killed)
}

// anyPowerLoss reports whether a node has lost power.
func (l *losses) anyPowerLoss() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.power) > 0
}

// markReported records that an election was reported to the checkers.
func (l *losses) markReported(f PartitionKey, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reported[f] = at
}

// without returns the partitions for which every existing replica has been affected by a fault, so
// the operator has no replica to wait for. This includes partitions without any replica, and
// partitions whose directory went offline before the first write and that were later created empty.
// It considers the whole run, because a replica's classification survives an election that is
// followed by a crash.
func (l *losses) without(known map[PartitionKey]bool, nodes []*world.Node) []PartitionKey {
	has := make([]map[PartitionKey]bool, len(nodes))
	for i, n := range nodes {
		has[i] = map[PartitionKey]bool{}
		for _, dir := range n.LogDirs() {
			for _, f := range PartitionsIn(n, dir) {
				has[i][f] = true
			}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []PartitionKey
	for f, os := range known { //det:ok sorted below
		whole := false
		for i, n := range nodes {
			lacks := l.affected(ReplicaKey{n.ID, f}, os, 0) || l.gaveUp[n.ID] && EmptyCopy(n, f)
			whole = whole || has[i][f] && !lacks
		}
		if !whole {
			out = append(out, f)
		}
	}
	sortPartitions(out)
	return out
}

func sortPartitions(list []PartitionKey) {
	slices.SortFunc(list, func(a, b PartitionKey) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

// all returns the partitions that faults have affected.
func (l *losses) all() (list []PartitionKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.lost { //det:ok the result is used as a set
		list = append(list, c.PartitionKey)
	}
	for c := range l.damaged { //det:ok the result is used as a set
		list = append(list, c.PartitionKey)
	}
	return list
}

// EmptyCopy reports whether a node's replica of a partition has no data.
func EmptyCopy(n *world.Node, f PartitionKey) bool {
	return !slices.ContainsFunc(segmentsOf(n, f), func(s segmentFile) bool { return s.size > 0 })
}

// PartitionsIn returns the partitions that have a directory in a log directory.
func PartitionsIn(n *world.Node, dir string) (list []PartitionKey) {
	infos, err := n.Disk.Peek().List(dir)
	if err != nil {
		return nil // not created yet
	}
	for _, info := range infos {
		if f, ok := parsePartitionDir(info.Name); ok && info.Dir {
			list = append(list, f)
		}
	}
	return list
}

// parsePartitionDir parses the name of a partition directory. It returns false for the metadata
// log.
func parsePartitionDir(name string) (PartitionKey, bool) {
	i := strings.LastIndexByte(name, '-')
	if i <= 0 || strings.HasPrefix(name, metadataTopic) {
		return PartitionKey{}, false
	}
	number, err := strconv.ParseInt(name[i+1:], 10, 32)
	if err != nil {
		return PartitionKey{}, false // for example, a deleted partition
	}
	return PartitionKey{name[:i], int32(number)}, true
}

// unknownPartitionsMax is the maximum number of partitions of a topic that may exist without any
// client knowing.
const unknownPartitionsMax = 16

const metadataTopic = "__cluster_metadata"

// event records an event, and notes it if it can explain a loss.
func (r *run) event(e history.Event) {
	switch e.Kind {
	case history.EventPowerLoss:
		r.losses.powerLoss(e.Node, r.recorder.Now())
		r.ledger.LostPower(e.Node)
		r.processEnded(e.Node)
	case history.EventCrash:
		r.losses.kill()
		r.processEnded(e.Node)
	case history.EventClock:
		r.ledger.ClockChanged(e.Node)
	case history.EventLeads, history.EventCut:
		id, ok := r.ledger.TopicID(e.Node, e.Lead.Topic, e.Partition, e.Lead.Epoch)
		if ok {
			e.Topic = hex.EncodeToString(id[:])
		}
	}
	r.recorder.Event(e)
}

// onDiskFault reports a fault in a partition's file to the checkers. The broker must tolerate faults
// in other files, such as the journal.
func (r *run) onDiskFault(n *world.Node, kind simfs.Kind, name string) {
	r.noteCorruption(kind, name)
	f, ok := parsePartitionDir(path.Base(path.Dir(name)))
	if !ok {
		return
	}
	what := history.EventDamage
	switch {
	case kind == simfs.ReadError:
		what = history.EventReadError
	case kind == simfs.FlipOnRead:
		what = history.EventFlip
	default:
		r.losses.damage(n.ID, f)
		r.ledger.Lost(n.ID, f.Name())
	}
	if what == history.EventDamage && r.spared() {
		r.recordPartitionEvent(history.Event{Kind: what, Node: n.ID, Name: history.SparedCopies}, f)
		return
	}
	if f.Topic == GroupsTopic && what == history.EventDamage {
		r.resetGroups(f.Partition)
	}
	r.recordPartitionEvent(history.Event{Kind: what, Node: n.ID, Name: kind.String()}, f)
}

// spared reports whether other replicas remain of any data that one node lost.
func (r *run) spared() bool {
	return r.plan.CopiesLostMax > 0 && len(r.world.Nodes()) > r.plan.CopiesLostMax
}

// directoryGone records the replicas in a directory that went offline or was replaced, and reports
// them to the checkers.
func (r *run) directoryGone(n *world.Node, dir string, replaced bool) {
	copies := PartitionsIn(n, dir)
	r.losses.lose(n.ID, copies, r.recorder.Now())
	for _, f := range copies {
		if !replaced {
			r.ledger.Lost(n.ID, f.Name())
			r.partitionEvent(history.EventOffline, n.ID, f)
			continue
		}
		r.onDiskFault(n, simfs.Gone, dir+"/"+f.Name()+"/")
	}
}

// elected reports an unclean election that may lose records to the checkers. An election that no
// fault explains does not excuse any loss.
func (r *run) elected(topic string, partition int32) {
	f := PartitionKey{topic, partition}
	if r.maybeElected(f) {
		r.losses.markReported(f, r.recorder.Now())
	}
}

// maybeElected is like elected, for an election that may not have taken place. It reports whether
// the election is explained.
func (r *run) maybeElected(f PartitionKey) bool {
	if !r.explained(f) {
		return false
	}
	if f.Topic == GroupsTopic {
		r.resetGroups(f.Partition)
	}
	r.partitionEvent(history.EventUnclean, history.Unknown, f)
	return true
}

// explained reports whether an unclean election of a partition may lose records, because of faults
// in its replicas or because its settings allow it.
func (r *run) explained(f PartitionKey) bool {
	least, os, allowed := 1, false, false
	for _, t := range r.topicsOf(f.Topic) {
		os = os || t.Spec.Durability == history.DurabilityOS
		allowed = allowed || t.Spec.Unclean
		least = max(least, min(t.Spec.MinInsync, int(t.Spec.Replicas)))
	}
	return allowed || r.losses.explains(f, least, os, r.world.Nodes())
}

// partitionEvent calls recordPartitionEvent with an event that has no further details.
func (r *run) partitionEvent(kind history.EventKind, node int32, f PartitionKey) {
	r.recordPartitionEvent(history.Event{Kind: kind, Node: node}, f)
}

// recordPartitionEvent records an event for the partition in each topic with that name.
func (r *run) recordPartitionEvent(e history.Event, f PartitionKey) {
	for _, t := range r.topicsOf(f.Topic) {
		e.Topic, e.Partition = t.Text(), f.Partition
		r.recorder.Event(e)
	}
}

// topicsOf returns the topics with the given name that may exist.
func (r *run) topicsOf(name string) (list []*actor.Topic) {
	for _, t := range r.recorder.Topics() {
		if t.Spec.Name == name && actor.MayExist(t) {
			list = append(list, t)
		}
	}
	return list
}

// partitions returns the partitions that clients know and the affected partitions of the offsets
// topic. The value is true if a power loss may destroy records. The result includes partitions that
// may have been added without any client knowing.
func (r *run) partitions() map[PartitionKey]bool {
	known := map[PartitionKey]bool{}
	for _, t := range r.recorder.Topics() {
		for number := range t.Partitions() + unknownPartitionsMax {
			if !t.Gone() {
				known[PartitionKey{t.Spec.Name, number}] = t.Spec.Durability == history.DurabilityOS
			}
		}
	}
	for _, f := range r.losses.all() {
		if f.Topic == GroupsTopic {
			known[f] = false
		}
	}
	return known
}
