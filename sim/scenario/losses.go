package scenario

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

// partitionKey identifies a partition by topic name, as disks and elections do.
type partitionKey struct {
	topic     string
	partition int32
}

// name returns the name of the partition's directory.
func (f partitionKey) name() string { return f.topic + "-" + strconv.Itoa(int(f.partition)) }

// replicaKey identifies a node's replica of a partition.
type replicaKey struct {
	node int32
	partitionKey
}

// losses records the faults that have affected replicas. It determines whether an unclean election
// may legitimately lose records. All times are true times.
type losses struct {
	mu       sync.Mutex
	lost     map[replicaKey]int64   // when the replica's directory last went offline or was emptied
	power    map[int32]int64        // when a node last lost power
	damaged  map[replicaKey]bool    // the replica has corrupt data, which may be detected at any later time
	rotten   []replicaKey           // the replicas have corrupt data that the brokers must repair
	reported map[partitionKey]int64 // when the last election was reported to the checkers
	gaveUp   map[int32]bool         // nodes on which a directory has ever gone offline
	killed   bool                   // a process was killed
}

func newLosses() *losses {
	return &losses{lost: map[replicaKey]int64{}, power: map[int32]int64{}, damaged: map[replicaKey]bool{}, reported: map[partitionKey]int64{}, gaveUp: map[int32]bool{}}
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
func (l *losses) lose(node int32, copies []partitionKey, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gaveUp[node] = true
	for _, f := range copies {
		l.lost[replicaKey{node, f}] = at
	}
}

// damage records corruption in a replica.
func (l *losses) damage(node int32, f partitionKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damaged[replicaKey{node, f}] = true
}

// replaced records that a damaged replica was deleted so that it is replicated again.
func (l *losses) replaced(node int32, f partitionKey, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.damaged, replicaKey{node, f})
	l.lost[replicaKey{node, f}] = at
}

func (l *losses) isDamaged(node int32, f partitionKey) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.damaged[replicaKey{node, f}] || slices.Contains(l.rotten, replicaKey{node, f})
}

// rot records corruption that the brokers must repair. Scans skip the replica until takeRotten.
func (l *losses) rot(c replicaKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.rotten, c) {
		l.rotten = append(l.rotten, c)
	}
}

func (l *losses) rottenReplicas() []replicaKey {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.rotten)
}

func (l *losses) takeRotten() (list []replicaKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	list, l.rotten = l.rotten, nil
	return list
}

// affected reports whether a replica may be missing records that it had at the given time. The
// caller holds the lock.
func (l *losses) affected(c replicaKey, os bool, since int64) bool {
	return l.damaged[c] || l.lost[c] > since || os && l.power[c.node] > since
}

// isAffected reports whether a node's replica may be missing data that was once durable.
func (l *losses) isAffected(node int32, f partitionKey) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.affected(replicaKey{node, f}, false, 0) || slices.Contains(l.rotten, replicaKey{node, f})
}

// explains reports whether an unclean election may legitimately lose records that the replicas had
// at the last reported election. least is the minimum number of replicas that hold committed
// records. os is true if a power loss destroys unsynced records.
func (l *losses) explains(f partitionKey, least int, os bool, nodes []*world.Node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	affected := 0
	for _, n := range nodes {
		if l.affected(replicaKey{n.ID, f}, os, l.reported[f]) {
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

// noneOf reports whether no replica of a partition has lost data. A kill loses none. A directory that went
// offline counts for all partitions, because later partitions may have been assigned to it.
func (l *losses) noneOf(f partitionKey, os bool, nodes []*world.Node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	affected := slices.ContainsFunc(nodes, func(n *world.Node) bool { return l.affected(replicaKey{n.ID, f}, false, 0) })
	return !affected && len(l.gaveUp) == 0 && (!os || len(l.power) == 0)
}

// anyPowerLoss reports whether a node has lost power.
func (l *losses) anyPowerLoss() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.power) > 0
}

// markReported records that an election was reported to the checkers.
func (l *losses) markReported(f partitionKey, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reported[f] = at
}

// without returns the partitions for which every existing replica has been affected by a fault, so
// the operator has no replica to wait for. This includes partitions without any replica, and
// partitions whose directory went offline before the first write and that were later created empty.
// It considers the whole run, because a replica's classification survives an election that is
// followed by a crash.
func (l *losses) without(known map[partitionKey]bool, nodes []*world.Node) []partitionKey {
	has := make([]map[partitionKey]bool, len(nodes))
	for i, n := range nodes {
		has[i] = map[partitionKey]bool{}
		for _, dir := range n.LogDirs() {
			for _, f := range partitionsIn(n, dir) {
				has[i][f] = true
			}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []partitionKey
	for f, os := range known { //det:ok sorted below
		whole := false
		for i, n := range nodes {
			lacks := l.affected(replicaKey{n.ID, f}, os, 0) || l.gaveUp[n.ID] && emptyCopy(n, f)
			whole = whole || has[i][f] && !lacks
		}
		if !whole {
			out = append(out, f)
		}
	}
	sortPartitions(out)
	return out
}

func sortPartitions(list []partitionKey) {
	slices.SortFunc(list, func(a, b partitionKey) int {
		return cmp.Or(strings.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
	})
}

// all returns the partitions that faults have affected.
func (l *losses) all() (list []partitionKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.lost { //det:ok the result is used as a set
		list = append(list, c.partitionKey)
	}
	for c := range l.damaged { //det:ok the result is used as a set
		list = append(list, c.partitionKey)
	}
	return list
}

// emptyCopy reports whether a node's replica of a partition has no data.
func emptyCopy(n *world.Node, f partitionKey) bool {
	name := f.topic + "-" + strconv.Itoa(int(f.partition))
	for _, dir := range n.LogDirs() {
		infos, err := n.Disk.Peek().List(dir + "/" + name)
		if err != nil {
			continue // not in this directory
		}
		for _, info := range infos {
			if strings.HasSuffix(info.Name, ".log") && info.Size > 0 {
				return false
			}
		}
	}
	return true
}

// partitionsIn returns the partitions that have a directory in a log directory.
func partitionsIn(n *world.Node, dir string) (list []partitionKey) {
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
func parsePartitionDir(name string) (partitionKey, bool) {
	i := strings.LastIndexByte(name, '-')
	if i <= 0 || strings.HasPrefix(name, metadataTopic) {
		return partitionKey{}, false
	}
	number, err := strconv.ParseInt(name[i+1:], 10, 32)
	if err != nil {
		return partitionKey{}, false // for example, a deleted partition
	}
	return partitionKey{name[:i], int32(number)}, true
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
		r.processEnded(e.Node)
	case history.EventCrash:
		r.losses.kill()
		r.processEnded(e.Node)
	case history.EventClock:
		r.ledger.ClockChanged(e.Node)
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
	}
	if what == history.EventDamage && r.spared() {
		r.recordPartitionEvent(history.Event{Kind: what, Node: n.ID, Name: history.SparedCopies}, f)
		return
	}
	if f.topic == groupsTopic && what == history.EventDamage {
		r.resetGroups()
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
	copies := partitionsIn(n, dir)
	r.losses.lose(n.ID, copies, r.recorder.Now())
	for _, f := range copies {
		if !replaced {
			r.partitionEvent(history.EventOffline, n.ID, f)
			continue
		}
		r.onDiskFault(n, simfs.Gone, dir+"/"+f.name()+"/")
	}
}

// elected reports an unclean election that may lose records to the checkers. An election that no
// fault explains does not excuse any loss.
func (r *run) elected(topic string, partition int32) {
	f := partitionKey{topic, partition}
	if r.maybeElected(f) {
		r.losses.markReported(f, r.recorder.Now())
	}
}

// maybeElected is like elected, for an election that may not have taken place. It reports whether
// the election is explained.
func (r *run) maybeElected(f partitionKey) bool {
	if !r.explained(f) {
		return false
	}
	if f.topic == groupsTopic {
		r.resetGroups()
	}
	r.partitionEvent(history.EventUnclean, history.Unknown, f)
	return true
}

// explained reports whether an unclean election of a partition may lose records, because of faults
// in its replicas or because its settings allow it.
func (r *run) explained(f partitionKey) bool {
	least, os, allowed := 1, false, false
	for _, t := range r.topicsOf(f.topic) {
		os = os || t.Spec.Durability == history.DurabilityOS
		allowed = allowed || t.Spec.Unclean
		least = max(least, min(t.Spec.MinInsync, int(t.Spec.Replicas)))
	}
	return allowed || r.losses.explains(f, least, os, r.world.Nodes())
}

// partitionEvent calls recordPartitionEvent with an event that has no further details.
func (r *run) partitionEvent(kind history.EventKind, node int32, f partitionKey) {
	r.recordPartitionEvent(history.Event{Kind: kind, Node: node}, f)
}

// recordPartitionEvent records an event for the partition in each topic with that name.
func (r *run) recordPartitionEvent(e history.Event, f partitionKey) {
	for _, t := range r.topicsOf(f.topic) {
		e.Topic, e.Partition = t.Text(), f.partition
		r.recorder.Event(e)
	}
}

// topicsOf returns the existing topics with the given name.
func (r *run) topicsOf(name string) (list []*workload.Topic) {
	for _, t := range r.recorder.Topics() {
		if t.Spec.Name == name && !t.Gone() {
			list = append(list, t)
		}
	}
	return list
}

// partitions returns the partitions that clients know and the affected partitions of the offsets
// topic. The value is true if a power loss may destroy records. The result includes partitions that
// may have been added without any client knowing.
func (r *run) partitions() map[partitionKey]bool {
	known := map[partitionKey]bool{}
	for _, t := range r.recorder.Topics() {
		for number := range t.Partitions() + unknownPartitionsMax {
			if !t.Gone() {
				known[partitionKey{t.Spec.Name, number}] = t.Spec.Durability == history.DurabilityOS
			}
		}
	}
	for _, f := range r.losses.all() {
		if f.topic == groupsTopic {
			known[f] = false
		}
	}
	return known
}
