package ctlmodel

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
)

const (
	clusterID = "model"
	// instant divides all intervals, so that events often happen exactly at a deadline.
	instant    = 500 * time.Millisecond
	historyLen = 6 // decisions in the report of a violation
)

// world is one simulated cluster.
type world struct {
	*state // the model, which equals log between decisions
	draw   *rand.Rand
	cfg    controller.Config
	table  table
	now    controller.Times

	log             *metaimage.Image
	epoch           int32
	active, standby *node
	peers           []*peer
	payer           *quota.Payer // of the next request
	tokens          []string     // the IDs of all tokens that were created
	history         []decision
	unclean         []controller.UncleanElection // of the current decision
}

// decision is a request or a periodic task, with its results.
type decision struct {
	what    any
	reply   kmsg.Response
	records []metarecord.Record
	before  *metaimage.Image
}

type violation string

func failf(format string, args ...any) {
	panic(violation(strings.ReplaceAll(fmt.Sprintf(format, args...), longest[:1000], "x")))
}

// Run simulates one cluster for a number of steps. It returns the first violation.
func Run(seed uint64, steps int) (err error) {
	w := newWorld(rand.New(rand.NewPCG(seed, 0)))
	defer func() {
		switch v := recover().(type) {
		case nil:
		case violation:
			err = fmt.Errorf("%.3000s\nafter the decisions:\n%s", v, w.story())
		default:
			panic(v)
		}
	}()
	w.start()
	actions := w.drawActions()
	for range steps {
		if w.level < levelAutomaticMax {
			w.upgrade()
			continue
		}
		pick(w, actions...)()
		if w.oneIn(100) {
			w.loseDecision()
		}
	}
	return nil
}

func newWorld(draw *rand.Rand) *world {
	w := &world{draw: draw, log: metaimage.New(clusterID), now: controller.Times{Wall: 1 << 40}}
	w.table.minInsync = pick(w, 0, 0, 0, 2)
	w.cfg = controller.Config{
		ClusterID: clusterID, Configs: w.table, Entropy: &entropy{w: w}, Seed: draw.Uint64(),
		SessionTimeout: 6 * instant, HeartbeatInterval: 2 * instant, DisconnectGrace: pick(w, 0, instant, instant), DirectoriesKeepID: pick(w, 0, 10*instant),
		RebalanceInterval: pick(w, 0, 10*instant), DefaultPartitions: pick[int32](w, 1, 2), DefaultReplicationFactor: pick[int16](w, 0, 0, 1, 2, 4),
		RaisedTopics: []string{internalTopic}, FixedTopics: map[string]string{internalTopic: "it is internal"}, DeleteTopics: !w.oneIn(10),
		Tokens:    controller.TokenConfig{Secret: pick(w, "", "a", "b", "c", "d"), LifetimeMaxMs: 8000, RenewalMs: 3000, SweepInterval: pick(w, 0, 4*instant, 4*instant)},
		Bootstrap: controller.BootstrapFeatures(), Supported: controller.SupportedFeatures(),
	}
	first := pick[int32](w, 0, 100) // the controllers are brokers, or dedicated nodes
	w.active, w.standby = w.newNode(first), w.newNode(first+1)
	racks := pick(w, 0, 2, 3, 4)
	for id := range int32(pick(w, 1, 2, 3, 3, 4, 4, 5, 6, 7)) {
		p := &peer{id: id, dirs: pick(w, setOf(1), setOf(1, 2)), level: metaimage.LevelNewest}
		if racks > 0 && !w.oneIn(8) {
			p.rack = new(fmt.Sprint("rack", draw.IntN(racks)))
		}
		w.peers = append(w.peers, p)
	}
	return w
}

// start bootstraps the cluster. Some clusters start with the metadata of an older release.
func (w *world) start() {
	if w.oneIn(5) {
		level := pick[metaimage.Level](w, 0, 1, 2, 3, 4)
		w.append([]metarecord.Record{&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: level.MetadataVersion(), Level: int16(level)}})
		for _, p := range w.peers {
			p.level = pick(w, level, levelAutomaticMax, metaimage.LevelNewest)
		}
	}
	w.state = load(w.log)
	w.failOver()
	for _, p := range w.peers {
		if !w.oneIn(5) {
			w.restart(p)
		}
	}
	w.pass()
}

// drawActions returns the actions of a run. Each group has a random weight, so that some runs reach
// deep states of one kind.
func (w *world) drawActions() []func() {
	actions := []func(){w.pass, w.pass, w.pass, w.createTopics, w.revive, w.alterPartition}
	for _, group := range [][]func(){
		{w.disturb, w.disturb, w.revive, w.alterPartition, w.electLeaders, w.confirmPlan},
		{w.disturb, w.assignDirs, w.handOver, w.unregisterBroker, w.registerWrongly, w.failOver},
		{w.reassign, w.reassign, w.listReassignments, w.alterPartition, w.alterPartition, w.confirmPlan},
		{w.createTopics, w.createPartitions, w.deleteTopics, w.limitMutations},
		{w.alterConfigs, w.alterConfigs, w.alterConfigs, w.alterTenant, w.exhaustTenant},
		{w.alterMirror, w.propose, w.propose, w.alterTiering},
		{w.createACLs, w.deleteACLs, w.alterCredentials, w.alterQuotas, w.createToken, w.changeToken, w.changeToken},
		{w.updateFeatures, w.finalize, w.registerController, w.unregisterController, w.allocateProducerIDs},
	} {
		for range pick(w, 0, 1, 1, 3) {
			actions = append(actions, group...)
		}
	}
	return actions
}

// send sends a request to the active controller, and checks the parts of the decision that are the
// same for all requests. items names the results that the request asks for. The caller applies the
// request to the model, and then calls verify.
func (w *world) send(req kmsg.Request, items ...string) kmsg.Response {
	if w.oneIn(8) {
		d := w.standby.HandleFor(w.now, w.payer, req)
		if len(d.Records) > 0 {
			failf("a standby controller wrote records")
		}
		w.rejected(req, d.Reply, items, when(true, kafka.ErrNotController))
	}
	d := w.active.HandleFor(w.now, w.payer, req)
	w.record(req, d.Reply, d.Records)
	if d.Reply == nil || d.Reply.Key() != req.Key() || d.Reply.GetVersion() != req.GetVersion() || !controller.Handles(req.Key()) {
		failf("the response has the wrong type or version")
	}
	if d.After != w.log.Offset() || w.active.Image().Offset() != d.After {
		failf("the response waits for offset %d, but the log ends at %d", d.After, w.log.Offset())
	}
	return d.Reply
}

// record appends a decision to the log.
func (w *world) record(what any, reply kmsg.Response, records []metarecord.Record) {
	w.history = append(w.history[max(len(w.history)-historyLen, 0):], decision{what, reply, records, w.log})
	w.append(records)
	if w.log.InTransaction() {
		failf("a decision left a transaction open")
	}
}

func (w *world) append(records []metarecord.Record) {
	if len(records) == 0 {
		return
	}
	next, _, err := w.log.Apply(records, w.log.Offset()+1, w.epoch)
	if err != nil {
		failf("the records cannot be applied: %v", err)
	}
	w.log = next
}

func (w *world) last() *decision { return &w.history[len(w.history)-1] }

// verify compares the model with the log after a decision. It may be deferred.
func (w *world) verify() {
	if earlier := recover(); earlier != nil {
		panic(earlier)
	}
	got := load(w.log)
	w.completeReassignments(got)
	w.compare(got)
	w.checkUncleanElections()
	for _, p := range got.partitions {
		if p.isr&^got.brokersWith((*broker).live) != 0 {
			failf("the ISR of %s has a broker that is fenced or shutting down: %v", p, p.isr.list())
		}
	}
	w.state = got
}

// loseDecision deposes the controller before its last decision is committed. The beginning of a
// transaction may be committed.
func (w *world) loseDecision() {
	d := w.last()
	if len(d.records) == 0 || d.what == activation {
		return
	}
	w.log = d.before
	w.state = load(w.log)
	if _, open := d.records[0].(*metarecord.BeginTransaction); open {
		w.append(d.records[:1+w.draw.IntN(len(d.records)-1)])
	}
	w.failOver()
}

func (w *world) story() string {
	var b strings.Builder
	for _, d := range w.history {
		fmt.Fprintf(&b, "%.700s\n  %.500s\n", fmt.Sprintf("%T %+v", d.what, d.what), fmt.Sprintf("%+v", d.reply))
		for _, r := range d.records[:min(len(d.records), 10)] {
			fmt.Fprintf(&b, "  %.300s\n", fmt.Sprintf("%T %+v", r, r))
		}
	}
	return b.String()
}

// entropy is a source of IDs that often repeats itself.
type entropy struct {
	w    *world
	last uint64
}

func (e *entropy) Read(p []byte) {
	if e.last == 0 || !e.w.oneIn(4) {
		e.last = e.w.draw.Uint64() | 1
	}
	for i := range p {
		p[i] = byte(e.last >> (i % 8 * 8))
	}
}

func (w *world) oneIn(n int) bool { return w.draw.IntN(n) == 0 }

func pick[T any](w *world, values ...T) T { return values[w.draw.IntN(len(values))] }

// mostly returns usual, and sometimes one of the other values.
func mostly[T any](w *world, usual T, others ...T) T {
	if w.oneIn(16) {
		return pick(w, others...)
	}
	return usual
}

// several draws one to three items of a request.
func several[T any](w *world, item func() T) (items []T) {
	for range pick(w, 1, 1, 2, 3) {
		items = append(items, item())
	}
	return items
}

// padded sometimes repeats the last item until the list has the maximum length, or one item more.
func padded[T any](w *world, items []T, lenMax int) []T {
	if len(items) == 0 || !w.oneIn(40+lenMax/20) {
		return items
	}
	return append(items, slices.Repeat(items[len(items)-1:], lenMax-len(items)+w.draw.IntN(2))...)
}

// subset draws a subset.
func (w *world) subset(of set) set { return of & set(w.draw.Uint32()) }

func count[T any](items []T, matches func(T) bool) (n int) {
	for _, item := range items {
		if matches(item) {
			n++
		}
	}
	return n
}

func occurrences[T comparable](items []T, value T) int {
	return count(items, func(item T) bool { return item == value })
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
