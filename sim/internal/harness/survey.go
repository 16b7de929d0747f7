package harness

import (
	"encoding/hex"
	"fmt"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/due"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/internal/secrets"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// surveyor describes the cluster to the model of due work. One survey runs at a time.
type surveyor struct {
	r          *run
	overdue    bool             // a task has missed its deadline
	required   map[string]int64 // the number of tasks, by the name of their mark
	segments   map[string]scannedSegment
	reader     records.Reader
	keys       *secrets.Checker                   // nil without encryption
	highest    atomic.Pointer[map[string]float64] // see watchTimers
	strays     sync.Map                           // by stray
	unassigned sync.Map                           // by ReplicaKey: the strays of nodes with several log directories that were no longer replicas
	retries    sync.Map                           // the pause after a failed cleaning, by ReplicaKey

	// The state of the current survey.
	img   *metaimage.Image
	clock due.Clock
	tasks due.Tasks

	mu      sync.Mutex
	readers due.Readers
}

func newSurveyor(r *run) *surveyor {
	s := &surveyor{r: r, required: map[string]int64{}, segments: map[string]scannedSegment{}}
	s.highest.Store(&map[string]float64{})
	if r.plan.Secrets != nil {
		s.keys = &secrets.Checker{}
	}
	if r.plan.deadlines {
		r.recorder.Ended = func(op *history.Op) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.readers.Take(op)
		}
	}
	return s
}

// survey returns the tasks that are due.
func (s *surveyor) survey(clock due.Clock) due.Tasks {
	s.img, s.clock, s.tasks = s.r.newestImage(), clock, nil
	if s.storage() {
		s.coordinators()
	}
	return s.tasks
}

// allInSync reports whether all replicas are in sync, except for those of the scratch topic.
func allInSync(img *metaimage.Image) bool {
	for name, topic := range img.Topics() {
		for _, p := range topic.Partitions() {
			if len(p.ISR) < len(p.Replicas) && name != actor.ScratchTopic {
				return false
			}
		}
	}
	return true
}

// storage adds the tasks of all logs, files and objects. It reports false if it has skipped a partition.
func (s *surveyor) storage() (complete bool) {
	r, complete := s.r, true
	for _, n := range r.world.Nodes() {
		if s.keys != nil {
			s.keys.LoadRings(n.Host, n.Disk.Peek(), n.LogDirs()[0])
		}
		s.directories(n)
	}
	if r.tiers != nil {
		r.tiers.observe(s.img)
	}
	for _, topic := range s.img.Topics() {
		for index, p := range topic.Partitions() {
			if s.damaged(PartitionKey{topic.Name, index}, p) {
				complete = false
				continue
			}
			for _, node := range p.Replicas {
				s.replica(r.world.Node(node), probe.Partition{Topic: topic.Name, TopicID: topic.ID, Index: index}, p)
			}
		}
	}
	if r.tiers != nil && complete {
		s.garbage()
	}
	return complete
}

// damaged reports whether a disk fault has left a partition offline, or has destroyed data that no broker must repair.
func (s *surveyor) damaged(key PartitionKey, p *metaimage.Partition) bool {
	destroyed := func(node int32) bool { return s.r.plan.CopiesLostMax > 0 && s.r.losses.isDamaged(node, key) }
	return p.Leader < 0 && !s.r.disksSound() || slices.ContainsFunc(p.Replicas, destroyed)
}

func (s *surveyor) replica(n *world.Node, id probe.Partition, p *metaimage.Partition) {
	name := PartitionKey{id.Topic, id.Index}.Name()
	log, dir := s.r.ledger.Replica(n.ID, id)
	log.Name = fmt.Sprintf("%s on %s", name, n.Host)
	log.Node = n.ID
	log.Settings = s.settings(n, metaimage.Resource{Type: metaimage.ResourceTopic, Name: id.Topic})
	log.InSync, log.Moved = p.InISR(n.ID), len(p.Adding)+len(p.Removing) > 0 && len(p.ISR) == len(p.Replicas)
	if b := s.img.Broker(n.ID); b != nil {
		log.Damped = peerhealth.Cause(b.Demotion) == peerhealth.Unstable
	}
	if pause, waits := s.retries.Load(ReplicaKey{n.ID, PartitionKey{id.Topic, id.Index}}); waits {
		log.CleanerRetryMs = float64(pause.(time.Duration).Milliseconds())
	}
	shared := log.Leading && slices.ContainsFunc(s.r.actors, isSharer)
	if dir != "" {
		log.Segments = s.files(n, path.Join(dir, name), id, log.Settings, shared || log.Settings.Policy("compact"))
	}
	if p.Root != nil && p.Root.Tiered {
		log.Remote = &due.Remote{Start: p.Root.Start, Next: max(p.Root.Start, p.Root.End)}
	}
	if log.Remote != nil && log.Leading && s.r.tiers != nil {
		log.Remote.Objects = s.r.tiers.objects(kafka.TopicPartition{Topic: id.TopicID, Partition: id.Index}, func(raw []byte) due.Segment {
			return s.describe(raw, id, shared)
		})
	}
	s.tasks.Log(&log, s.clock)
	if !log.Leading || s.clock.Idle {
		return
	}
	key := history.TopicPartition{Topic: hex.EncodeToString(id.TopicID[:]), Partition: id.Index}
	now, settings := s.r.recorder.Now(), s.groupSettings(n) // before the lock, which the recorder takes last
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tasks.Readers(&s.readers, key, &log, now, settings)
}

func isSharer(a actor.Actor) bool {
	_, ok := a.(workload.Sharer)
	return ok
}

// garbage adds the deletions of objects. All brokers have the same settings for the store.
func (s *surveyor) garbage() {
	var restorePoints bool
	for range s.img.Entries("backup/hold") {
		restorePoints = true
	}
	for _, name := range s.r.tiers.unnamed() {
		s.tasks.Garbage(name, s.settings(s.r.world.Nodes()[len(s.r.world.Nodes())-1], metaimage.Resource{}), restorePoints, s.clock)
	}
}

func (s *surveyor) coordinators() {
	for _, c := range s.r.ledger.Coordinators() {
		settings := s.groupSettings(s.r.world.Node(c.Node))
		for i := range c.Transactions {
			s.tasks.Transaction(&c.Transactions[i], settings(""), s.clock)
		}
		for _, g := range c.Groups {
			s.tasks.Group(g, settings(g.ID), s.clock, s.partitions)
		}
	}
}

func (s *surveyor) partitions(name string) (list []due.Partition) {
	if topic := s.img.TopicByName(name); topic != nil {
		for index := range topic.Partitions() {
			list = append(list, due.Partition{Topic: topic.ID, Index: index})
		}
	}
	return list
}
