package harness

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/due"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	// auditEvery is the interval between audits of the roots, and disksEvery is the number of those
	// between audits of the disks.
	auditEvery = 50 * time.Millisecond
	disksEvery = 10
	// uploadsWithin is the duration of a run that must upload something. A shorter run may fill no segment.
	uploadsWithin = 20 * time.Second
)

// tierAudit compares the roots in the nodes' metadata with the object store and the disks.
type tierAudit struct {
	r *run

	mu      sync.Mutex
	written map[string][]byte           // all objects whose Put succeeded
	uploads map[string][]history.Upload // by the topic ID and the partition in their names
	deleted map[string]int64            // the sequence number that the deleting node had for the partition
	// committed holds the objects that a root has named.
	committed map[string]bool
	listed    map[string]bool // the objects that existed when a broker listed their topic
	contents  map[string]due.Segment
	newest    *metaimage.Image
	roots     map[kafka.TopicPartition]*auditedRoot
	reported  map[string]bool // by anomaly

	plainStarts []plainStart // only for checkDisks
}

// plainStart is the first offset that a replica had on its disk before tiering began. Retention on a
// replaced leader can have moved it above the start of the first root.
type plainStart struct {
	node   int32
	id     kafka.TopicPartition
	offset int64
}

// auditedRoot is the newest root of a partition, with the full names of its objects.
type auditedRoot struct {
	*metarecord.Root
	names []string
	data  []listedObject
}

func newTierAudit(r *run) *tierAudit {
	a := &tierAudit{
		r: r, written: map[string][]byte{}, uploads: map[string][]history.Upload{}, deleted: map[string]int64{}, committed: map[string]bool{}, listed: map[string]bool{},
		contents: map[string]due.Segment{}, newest: metaimage.New(""), roots: map[kafka.TopicPartition]*auditedRoot{}, reported: map[string]bool{},
	}
	r.plan.Store.Deleting, r.plan.Store.Listing = a.deleting, a.listing
	r.plan.Store.Written = func(_ *world.Node, name string, data []byte) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.written[name] = data
		_, folder, _ := strings.Cut(path.Dir(name), "/")
		a.uploads[folder] = append(a.uploads[folder], history.Upload{At: r.elapsed(), End: endOfBatches(data)})
	}
	return a
}

// uploadsOf returns the objects that were written for a partition. a may be nil.
func (a *tierAudit) uploadsOf(topic kafka.UUID, partition int32) []history.Upload {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.uploads[fmt.Sprintf("%s/%d", topic, partition)]
}

// breach records the first violation of each kind. The caller holds the mutex.
func (a *tierAudit) breach(anomaly, format string, args ...any) {
	if !a.reported[anomaly] {
		a.reported[anomaly] = true
		a.r.recorder.Event(history.Event{Kind: history.EventTierBreach, Node: history.Unknown, Name: anomaly + ": " + fmt.Sprintf(format, args...)})
	}
}

func (a *tierAudit) poll(stop <-chan struct{}) {
	for i := 0; a.r.world.Sleep(auditEvery, stop); i++ {
		if a.observe(a.r.newestImage()); i%disksEvery == 0 {
			a.checkDisks()
		}
	}
}

// observe checks the roots of an image, if it is the newest so far.
func (a *tierAudit) observe(img *metaimage.Image) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if img == nil || img.Offset() <= a.newest.Offset() {
		return
	}
	a.newest = img
	for _, t := range img.Topics() {
		for _, p := range t.Partitions() {
			if p.Root != nil {
				a.checkRoot(t.Name, p.Root)
			}
		}
	}
}

// uploaded returns the end of a partition's latest root, even if its tiering has ended since.
func (a *tierAudit) uploaded(id kafka.TopicPartition) int64 {
	a.observe(a.r.newestImage())
	a.mu.Lock()
	defer a.mu.Unlock()
	if root := a.roots[id]; root != nil {
		return root.End
	}
	return 0
}

func (a *tierAudit) checkRoot(topic string, root *metarecord.Root) {
	before := a.roots[root.ID()]
	if before != nil && (root.Start < before.Start || root.End < before.End) && !untiered(a.newest, topic, root, before.End) {
		a.breach("root-fell", "%s/%d: the root went from the offsets %d to %d back to %d to %d", topic, root.PartitionID, before.Start, before.End, root.Start, root.End)
	}
	if before != nil && before.Sequence == root.Sequence {
		before.Root = root
		return
	}
	now := &auditedRoot{Root: root}
	a.roots[root.ID()] = now
	if root.Manifest != "" {
		a.add(now, listedObject{name: root.Manifest, page: true})
	}
	if root.Empty() {
		return
	}
	next := root.Start
	for i, o := range now.data {
		if o.start > next || i > 0 && o.start != next {
			a.breach("objects-do-not-join", "%s/%d: %s starts at offset %d instead of %d", topic, root.PartitionID, o.name, o.start, next)
		}
		next = o.end
	}
	if next != root.End {
		a.breach("objects-do-not-join", "%s/%d: the objects end at offset %d, and the root at %d", topic, root.PartitionID, next, root.End)
	}
}

// add adds an object to a root, together with the objects that it lists.
func (a *tierAudit) add(root *auditedRoot, o listedObject) {
	o.name = fmt.Sprintf("%s/%s/%d/%s", a.newest.ClusterID(), root.TopicID, root.PartitionID, o.name)
	root.names = append(root.names, o.name)
	data, written := a.written[o.name]
	if sequence, deleted := a.deleted[o.name]; !written || deleted && sequence <= root.Sequence {
		a.breach("object-missing", "the root with sequence number %d names %s, which was deleted or never written", root.Sequence, o.name)
		return
	}
	if o.page {
		for _, listed := range listedIn(data) {
			a.add(root, listed)
		}
	} else if root.data = append(root.data, o); !a.committed[o.name] {
		if err := o.checkBatches(data); err != nil {
			a.breach("object-differs", "%s: %v", o.name, err)
		}
	}
	a.committed[o.name] = true
}

// deleting checks that a node deletes no object that its own metadata needs.
func (a *tierAudit) deleting(n *world.Node, name string) {
	img, elements := n.Image(), strings.Split(name, "/")
	var id kafka.TopicPartition
	if _, err := fmt.Sscan(elements[min(2, len(elements)-1)], &id.Partition); err != nil || img == nil {
		return
	}
	a.observe(img)
	id.Topic, _ = kafka.ParseUUID(elements[1]) // a probe has no topic
	p := img.Partition(id)
	if p == nil || p.Root == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.deleted[name] = p.Root.Sequence
	if root := a.roots[id]; root != nil && slices.Contains(root.names, name) {
		a.breach("object-missing", "%s deletes %s, which the root with sequence number %d names", n.Host, name, root.Sequence)
	}
}

// listing notes the objects that a broker must find if it lists a whole topic.
func (a *tierAudit) listing(prefix string) {
	if strings.Count(prefix, "/") != 2 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range a.r.plan.Store.Bucket.Names() {
		a.listed[name] = a.listed[name] || strings.HasPrefix(name, prefix)
	}
}

// checkDisks checks that each ISR member has all offsets above the root. It compares the disk with
// metadata that it reads afterward, from the member and from its leader.
func (a *tierAudit) checkDisks() {
	for _, n := range a.r.world.Nodes() {
		for _, t := range a.r.topics {
			for number := range t.Partitions() {
				segments, id := segmentsOf(n, PartitionKey{t.Spec.Name, number}), kafka.TopicPartition{Topic: t.ID, Partition: number}
				img := n.Image()
				if len(segments) == 0 || img == nil {
					continue
				}
				own, start := img.Partition(id), plainStart{n.ID, id, segments[0].base}
				enabled, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: t.Spec.Name}, "remote.storage.enable")
				plain := slices.Contains(a.plainStarts, start)
				if !plain && own != nil && own.Root == nil && enabled.Value != "true" {
					a.plainStarts = append(a.plainStarts, start)
				}
				if own == nil || own.Root == nil || !own.InISR(n.ID) {
					continue
				}
				led := partitionOn(a.r.world.Node(own.Leader), id)
				if led != nil && led.Root != nil && led.LeaderEpoch == own.LeaderEpoch && start.offset > max(own.Root.Next(), led.Root.Next()) && !untiered(a.r.newestImage(), t.Spec.Name, led.Root, start.offset) && !plain {
					a.mu.Lock()
					a.breach("neither-tier", "%s/%d: the log on %s starts at offset %d, but the store ends at %d", t.Spec.Name, number, n.Host, start.offset, led.Root.Next())
					a.mu.Unlock()
				}
			}
		}
	}
}

// untiered reports whether turning off tiering may have deleted the records below an offset. That empties the
// root, and each replica keeps only the records on its own disk. Later records are not affected.
func untiered(img *metaimage.Image, topic string, root *metarecord.Root, offset int64) bool {
	_, set := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}, "remote.log.delete.on.disable")
	return set && (!root.Tiered || offset <= root.Since)
}

// partitionOn returns a partition according to a node, or nil.
func partitionOn(n *world.Node, id kafka.TopicPartition) *metaimage.Partition {
	if n == nil {
		return nil
	}
	if img := n.Image(); img != nil {
		return img.Partition(id)
	}
	return nil
}

// finish checks that the objects of all roots exist, and records them as a part of each replica's final log.
func (a *tierAudit) finish(homes map[ReplicaKey]bool) {
	stored := a.r.plan.Store.Bucket.Names() // first, because a later root may have dropped an object
	a.observe(a.r.newestImage())
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(a.named())) {
		if _, exists := a.r.plan.Store.Bucket.Object(name); !exists && !slices.Contains(stored, name) {
			a.breach("object-missing", "%s is named by a root and does not exist", name)
		}
	}
	if names := a.r.plan.Store.Bucket.Rewritten(); len(names) > 0 {
		a.breach("name-reused", "%s was written with different contents", names[0])
	}
	for _, t := range a.r.recorder.Topics() {
		for number := range t.Partitions() {
			root := a.roots[kafka.TopicPartition{Topic: t.ID, Partition: number}]
			for _, n := range a.r.world.Nodes() {
				if root == nil || !homes[ReplicaKey{n.ID, PartitionKey{t.Spec.Name, number}}] || t.Gone() {
					continue
				}
				for _, o := range root.data {
					a.r.scanner.Scan(n.ID, t, number, a.r.plan.Secrets.PlainLog(a.written[o.name][:o.bytes], t.ID, number), true)
				}
			}
		}
	}
	if len(a.committed) > 0 {
		a.r.recorder.Event(history.Event{Kind: history.EventTierAudited, Node: history.Unknown})
	}
}

// named returns the objects that the roots of the existing topics name. The caller holds the mutex.
func (a *tierAudit) named() map[string]bool {
	named := map[string]bool{}
	for id, root := range a.roots { //det:ok fills a map
		if a.newest.Topic(id.Topic) == nil {
			continue
		}
		for _, name := range root.names {
			named[name] = true
		}
	}
	return named
}

// unnamed returns the objects of topics that no root names.
func (a *tierAudit) unnamed() (list []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	named := a.named()
	for _, name := range a.r.plan.Store.Bucket.Names() {
		topic, err := kafka.ParseUUID(strings.Split(name, "/")[1])
		switch {
		case err != nil, named[name]:
		case a.newest.Topic(topic) == nil && !a.committed[name] && !a.listed[name]: // written after the last listing of a deleted topic
		case a.newest.Topic(topic) != nil && strings.Contains(name, "/set-aside/") && a.logsMayDiffer(topic):
		default:
			list = append(list, name)
		}
	}
	return list
}

// logsMayDiffer reports whether a leader of a topic may be missing records that an earlier leader has uploaded
// without a commit. Only then may it set records aside.
func (a *tierAudit) logsMayDiffer(id kafka.UUID) bool {
	return slices.ContainsFunc(a.r.topics, func(t *actor.Topic) bool {
		return t.ID == id && (t.Spec.Unclean || t.Spec.Compacted || !a.r.losses.none(t.Spec.Durability == history.DurabilityOS))
	})
}

// objects describes the data objects of a partition by their contents.
func (a *tierAudit) objects(id kafka.TopicPartition, describe func(raw []byte) due.Segment) (list []due.Segment) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, o := range cmp.Or(a.roots[id], &auditedRoot{}).data {
		if _, known := a.contents[o.name]; !known {
			data := a.written[o.name]
			a.contents[o.name] = describe(data[:min(int(o.bytes), len(data))])
		}
		list = append(list, a.contents[o.name])
	}
	return list
}
