package harness

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/trial"
	"github.com/moldau/moldau/sim/internal/world"
)

// pollEvery is the interval between polls of the nodes' metadata.
const pollEvery = 50 * time.Millisecond

// pollMetadata records the partition states in the metadata until stop is closed.
func (r *run) pollMetadata(stop <-chan struct{}) {
	for r.world.Sleep(pollEvery, stop) {
		r.scanMetadata()
	}
}

func (r *run) scanMetadata() {
	for _, n := range r.world.Nodes() {
		img := n.Image()
		if img != nil {
			r.scanStates(n, img)
			r.doubts.clear(n.ID, img)
		}
	}
}

// scanStates records all partition states of the metadata log up to a node's image.
func (r *run) scanStates(n *world.Node, img *metaimage.Image) {
	for _, step := range append(r.metadata.Between(r.scanned.Load(), img), img) {
		r.states.Scan(n.ID, step)
	}
	r.scanned.Store(max(r.scanned.Load(), img.Offset()))
}

// granted records the partition states up to the one that a new leader sees, before that leader acts.
func (r *run) granted(n *world.Node, img *metaimage.Image, topic string, partition int32) {
	r.keys.Learn(img)
	if img != nil && len(r.world.Nodes()) > 1 {
		r.scanStates(n, img)
		r.states.Look(n.ID, img, topic, partition)
	}
}

// inSync is a replica that its leader considers in sync or has proposed for the ISR.
type inSync struct {
	topic  *actor.Topic
	number int32
	leader int32
	epoch  int32 // of the leader
}

// recordDurableEnds records the log end offsets that a power loss would leave on the node's in-sync
// replicas. A replica counts as in sync according to its leader's metadata or the latest metadata.
// A proposed ISR member counts too, because the leader waits for it. Replicas that a fault has ever
// damaged are skipped.
func (r *run) recordDurableEnds(n *world.Node) {
	at := r.recorder.Now()
	held := r.heldInSync(n)
	if len(held) == 0 {
		return
	}
	logs, err := (&trial.Config{Ledger: r.ledger, LogDir: r.recoveryOf}).Durable(n)
	if err != nil {
		r.recorder.Fail("power", fmt.Sprintf("recover what %s would have after a power loss: %v", n.Host, err))
		return
	}
	newest := r.newestImage()
	for _, h := range held {
		id := kafka.TopicPartition{Topic: h.topic.ID, Partition: h.number}
		if p := newest.Partition(id); p == nil || !p.HasReplica(n.ID) || p.LeaderEpoch > h.epoch && slices.Contains(p.Adding, n.ID) && !p.InISR(n.ID) {
			continue // the replica was removed, and may be returning, but its leader does not know yet
		}
		op := &history.Op{
			Client: "power", Node: n.ID, Kind: history.KindDurableEnd, Topic: h.topic.Text(), Partition: h.number,
			Durable: &history.Durable{End: logs[probe.Partition{Topic: h.topic.Spec.Name, TopicID: id.Topic, Index: h.number}].End, Leader: h.leader},
		}
		r.recorder.Begin(op)
		op.Invoke = at
		r.recorder.End(op, history.OutcomeOK, 0, r.recorder.Now())
	}
}

// heldInSync returns the node's in-sync replicas of topics that must survive a power loss.
func (r *run) heldInSync(n *world.Node) (held []inSync) {
	newest := r.newestImage()
	joined := func(t *actor.Topic, number, epoch int32) bool {
		p := newest.Partition(kafka.TopicPartition{Topic: t.ID, Partition: number})
		return p != nil && p.LeaderEpoch == epoch && p.InISR(n.ID)
	}
	for _, leader := range r.world.Nodes() {
		img := leader.Image()
		if img == nil {
			continue
		}
		for _, t := range r.recorder.Topics() {
			topic := img.Topic(t.ID)
			if topic == nil || t.Gone() || t.Spec.Durability != history.DurabilitySync {
				continue
			}
			for number, p := range topic.Partitions() {
				if p.Leader != leader.ID {
					continue
				}
				member := p.InISR(n.ID) || joined(t, number, p.LeaderEpoch) || leader.AsksFor(n, t.Spec.Name, number, p.PartitionEpoch)
				if member && !r.losses.isAffected(n.ID, PartitionKey{t.Spec.Name, number}) {
					held = append(held, inSync{t, number, leader.ID, p.LeaderEpoch})
				}
			}
		}
	}
	return held
}

// newestImage returns the most recent metadata that any node has.
func (r *run) newestImage() *metaimage.Image {
	newest := metaimage.New("")
	for _, n := range r.world.Nodes() {
		if img := n.Image(); img != nil && img.Offset() > newest.Offset() {
			newest = img
		}
	}
	return newest
}

func (r *run) recoveryOf(disk *memfs.FS, path string) logdir.Config {
	return logdir.Config{
		FS: disk, Path: path, Clock: simclock.New(r.meter, nil).Boot(nil), Entropy: simclock.NewEntropy(nil, r.streams.Stream("power")), Events: event.Discard{}, OnOffline: func(error) {},
		JournalBytes: 128 << 10, JournalBlockBytes: 64 << 10,
	}
}
