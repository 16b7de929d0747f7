package watch

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
)

const (
	dayMs = 24 * 60 * 60 * 1000 // length of the history
	// historyBytesMax limits the memory of all series of all clusters.
	historyBytesMax = 64 << 20
	pointBytes      = 16
	pointsMax       = 720 // per series
	// sizesEvery and restFactor limit the load on the cluster. Log directories are described once
	// in sizesEvery polls, and when the number of topics changes. The pause between polls is at least
	// restFactor times the duration of a poll.
	sizesEvery = 6
	restFactor = 4
	// The groups of a snapshot may use one part in groupsShare of the budget. A poll holds two snapshots.
	groupsShare = 3
)

// Watcher polls one cluster periodically.
type Watcher struct {
	admin *kadm.Client
	clock clock.Clock
	log   *slog.Logger
	every time.Duration

	internal []string // patterns of the topics that count as internal
	own      admin.InternalTopics

	raw *kgo.Client // the client behind admin, or nil

	memory   *budget.Budget
	clusters int // the number of clusters that share the memory
	points   int // maximum points per series in the current poll
	polls    int
	sizes    admin.Sizes
	unread   unread
	blocked  map[topicPartition]blockage // nil before the first poll
	forecast forecast

	probes  *Probes // may be nil
	members []Node  // the registered brokers
	quorum  quorumWatch

	mu       sync.Mutex
	snapshot *Picture
	next     chan struct{}                // closed when the next snapshot is published
	ends     map[string]map[int32]*Series // end offsets, by topic and partition
	written  map[string]*Series           // records per second, by topic
	lag      map[string]*Series           // records, by group
	behind   map[string]*Series           // milliseconds, by group
	total    Series                       // records per second, over all topics that are not internal

	unreachable map[string]bool // the addresses whose probes fail
}

// New returns a Watcher that polls the cluster at the given interval. The dater may be nil.
func New(admin *kadm.Client, dater Dater, on clock.Clock, log *slog.Logger, every time.Duration) *Watcher {
	w := &Watcher{
		admin: admin, clock: on, log: log, every: every,
		snapshot: &Picture{Trouble: "waiting for the first response from the cluster"}, next: make(chan struct{}),
		ends: map[string]map[int32]*Series{}, written: map[string]*Series{},
		lag: map[string]*Series{}, behind: map[string]*Series{}, unreachable: map[string]bool{},
	}
	w.ShareMemory(budget.WithLimit(budget.NoLimit), 1)
	if dater != nil {
		w.unread.find = dater.find
	}
	return w
}

// SetFinder replaces the Dater with a Finder. The lag of a group then starts at its first unread
// committed record. Call it before Run.
func (w *Watcher) SetFinder(f Finder) { w.unread.find = f }

// SetClient sets the client behind the admin client, which the Watcher needs to describe streams
// groups, tiered storage and the controller. Call it before Run.
func (w *Watcher) SetClient(client *kgo.Client) { w.raw = client }

// ShareMemory sets the budget of the process, and the number of clusters that share it. Call it before Run.
func (w *Watcher) ShareMemory(memory *budget.Budget, clusters int) {
	w.memory = memory
	w.clusters = clusters
}

// Run polls the cluster until ctx is done.
func (w *Watcher) Run(ctx context.Context) {
	for ctx.Err() == nil {
		began := w.clock.Mono()
		if err := w.poll(ctx); err != nil && ctx.Err() == nil {
			w.log.Debug("polling the cluster failed", "error", err)
			w.fail(err)
		}
		rest := w.clock.Mono().Sub(began)
		if !w.Picture().Degraded() { // otherwise the poll has mostly waited, which puts no load on the cluster
			rest *= restFactor
		}
		w.clock.Sleep(max(w.every, rest), ctx.Done())
	}
	if w.probes != nil {
		w.probes.all.Wait()
	}
}

// Picture returns the latest snapshot.
func (w *Watcher) Picture() *Picture {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.snapshot
}

// Await returns the latest snapshot, waiting for the first complete one if necessary.
func (w *Watcher) Await(ctx context.Context) *Picture {
	return w.await(ctx, func(p *Picture) bool { return p.At != 0 && !p.Counting })
}

// Glance returns the latest snapshot, even if it is incomplete.
func (w *Watcher) Glance(ctx context.Context) *Picture {
	return w.await(ctx, func(p *Picture) bool { return p.At != 0 })
}

func (w *Watcher) await(ctx context.Context, enough func(*Picture) bool) *Picture {
	for {
		w.mu.Lock()
		p, next := w.snapshot, w.next
		w.mu.Unlock()
		if enough(p) || ctx.Err() != nil {
			return p
		}
		select {
		case <-next:
			if p := w.Picture(); p.Trouble != "" {
				return p
			}
		case <-ctx.Done():
			return p
		}
	}
}

func (w *Watcher) publish(p *Picture) {
	w.snapshot = p
	close(w.next)
	w.next = make(chan struct{})
}

// fail republishes the latest snapshot, marked as stale.
func (w *Watcher) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	old := *w.snapshot
	old.Trouble, old.Stale = err.Error(), true
	w.publish(&old)
}

// poll takes a snapshot.
func (w *Watcher) poll(ctx context.Context) error {
	began := w.clock.Mono()
	meta, err := w.readMetadata(ctx)
	if err != nil {
		return err
	}
	w.members = w.readMembers(ctx, &meta)
	w.probeAll(ctx, w.members)
	noQuorum := w.readQuorum(ctx, &meta)
	if noQuorum {
		withoutBrokers(meta.Topics, w.downBrokers())
	}
	rolesErr := w.readInternalTopics(ctx)
	if p := w.Picture(); p.At == 0 { // in a large cluster, the rest takes seconds
		w.publishPreview(ctx, &meta)
	}
	starts, startErr := listOffsets(ctx, &meta, w.admin.ListStartOffsets)
	ends, endErr := listOffsets(ctx, &meta, w.admin.ListEndOffsets)
	if w.polls%sizesEvery == 0 || len(meta.Topics) != len(w.Picture().Topics) || w.hasReturnedBroker() {
		w.sizes, _ = admin.ReadSizes(ctx, w.admin, w.raw) // missing sizes are shown as unknown
		w.updateForecast(ctx, w.clock.Wall())
	}
	w.polls++
	client := groupinfo.Client{Admin: w.admin, Raw: w.raw}
	groups, omitted, groupErr := readGroups(ctx, client, meta.Topics, w.memory.Total()/groupsShare/w.clusters)
	rememberFlows(groups, w.Picture().Groups)
	if (groupErr != nil && len(w.downBrokers()) > 0) || hasOfflineCoordinators(&meta) {
		keepGroups(groups, w.Picture().Groups)
	}
	open, stableErr := w.openTransactions(ctx, ends)
	at := w.clock.Wall()
	w.unread.refresh(ctx, w.polls, groups, w.Picture(), &meta, starts, ends)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	p := &Picture{At: at, Transactions: open, ClusterID: meta.Cluster, Controller: meta.Controller, Topics: map[string]*Topic{}, Groups: groups}
	p.NoQuorum = noQuorum
	err = cmp.Or(startErr, endErr, stableErr, rolesErr, groupErr)
	if err != nil {
		w.log.Debug("polling the cluster failed in part", "error", err)
		p.Trouble = "some brokers did not respond"
		if len(w.downBrokers()) == 0 { // otherwise the pages name the brokers
			p.Trouble += ": " + admin.Cause(admin.FirstFailure(err)).Error()
		}
	} else if omitted > 0 {
		p.Trouble = "the lag of " + count(omitted, "group", "groups") + " is unknown: " + errTooManyOffsets.Error()
	}
	p.Took = w.clock.Mono().Sub(began)
	w.compose(p, &meta, starts, ends)
	return nil
}

// publishPreview publishes a snapshot with the data that is available immediately: topic names,
// group names and leaders.
func (w *Watcher) publishPreview(ctx context.Context, meta *kadm.Metadata) {
	groups, _, _ := listGroups(ctx, w.admin) // the full poll retries brokers that do not respond
	p := &Picture{Counting: true, At: w.clock.Wall(), ClusterID: meta.Cluster, Controller: meta.Controller, Topics: map[string]*Topic{}, Groups: groups}
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, detail := range meta.Topics { //det:ok builds a map from a map
		t := w.topic(&detail, nil, nil, &Picture{}, p.At)
		t.Records, t.Bytes, t.Rate = Later, Later, Later
		p.Topics[name] = t
	}
	for _, g := range groups { //det:ok entries are independent
		g.Lag, g.Rate = Later, Later
	}
	p.Nodes = w.nodes(p)
	w.publish(p)
}

// compose completes a snapshot from the cluster's responses and publishes it.
func (w *Watcher) compose(p *Picture, meta *kadm.Metadata, starts, ends kadm.ListedOffsets) {
	before := w.Picture()
	if before.Counting {
		before = &Picture{}
	}
	w.points = w.limit(meta, len(p.Groups))
	for name, detail := range meta.Topics { //det:ok builds a map from a map
		p.Topics[name] = w.topic(&detail, starts[name], ends[name], before, p.At)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Groups)) { // without the lock, because it can take seconds
		w.measureGroup(p.Groups[name], p, before)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.record(p)
	p.Nodes = w.nodes(p)
	w.prune(p)
	w.publish(p)
}

// topic builds a Topic from the cluster's responses and records its end offsets.
func (w *Watcher) topic(detail *kadm.TopicDetail, starts, ends map[int32]kadm.ListedOffset, before *Picture, now int64) *Topic {
	size := w.sizes.Topic(detail)
	t := &Topic{Name: detail.Topic, ID: detail.ID, Internal: detail.IsInternal || w.markedInternal(detail.Topic), Bytes: size.LocalBytes, RemoteBytes: size.RemoteBytes}
	series := w.ends[t.Name]
	if series == nil {
		series = map[int32]*Series{}
		w.ends[t.Name] = series
	}
	written := int64(0)
	old := before.Topics[t.Name]
	for _, part := range detail.Partitions.Sorted() {
		p := Partition{Number: part.Partition, Leader: part.Leader, Replicas: part.Replicas, ISR: part.ISR, Outdated: true}
		if old != nil && int(p.Number) < len(old.Partitions) { // in case the leader has not responded
			p.Start, p.End = old.Partitions[p.Number].Start, old.Partitions[p.Number].End
		}
		if s, ok := starts[part.Partition]; ok && s.Err == nil {
			p.Start = s.Offset
		}
		if e, ok := ends[part.Partition]; ok && e.Err == nil {
			p.End, p.Outdated = e.Offset, false
			if series[p.Number] == nil {
				series[p.Number] = &Series{}
			}
			series[p.Number].Add(now, float64(p.End), w.points)
		}
		if old != nil && int(p.Number) < len(old.Partitions) {
			written += max(p.End-old.Partitions[p.Number].End, 0)
		}
		p.Bytes, p.Tier = w.sizes.Replica(t.Name, p.Number, p.Leader), w.tier(t.Name, p.Number, p.Leader)
		t.Replicas = max(t.Replicas, len(p.Replicas))
		if part.Leader < 0 {
			t.Offline++
		}
		if len(part.ISR) < len(part.Replicas) {
			t.UnderReplicated++
		}
		t.Unknown = t.Unknown || p.Outdated
		t.Records += max(p.End-p.Start, 0)
		t.Partitions = append(t.Partitions, p)
	}
	if t.Unknown {
		t.Rate = -1
	} else if before.At > 0 && old != nil && !old.Unknown {
		t.Rate = float64(written) * 1000 / float64(max(now-before.At, 1))
	}
	switch {
	case t.Offline > 0:
		t.Trouble = count(t.Offline, "partition has", "partitions have") + " no leader"
	case t.UnderReplicated > 0:
		t.Trouble = count(t.UnderReplicated, "partition is", "partitions are") + " under-replicated"
	}
	return t
}

// limit returns the number of points per series that keeps all series within the memory limit.
func (w *Watcher) limit(meta *kadm.Metadata, groups int) int {
	lines := 1 + len(meta.Topics) + 2*groups
	for _, t := range meta.Topics { //det:ok a sum
		lines += len(t.Partitions)
	}
	return min(historyBytesMax/w.clusters/pointBytes/lines, pointsMax)
}

// record appends rates and lags to the series.
func (w *Watcher) record(p *Picture) {
	limit, total := w.points, 0.0
	for name, t := range p.Topics { //det:ok each topic has its own series, and the sum does not depend on the order
		if t.Unknown {
			continue
		}
		if !t.Internal {
			total += t.Rate
		}
		add(w.written, name, p.At, t.Rate, limit)
	}
	w.total.Add(p.At, total, limit)
	for _, name := range slices.Sorted(maps.Keys(p.Groups)) {
		g := p.Groups[name]
		if g.Unknown || g.Error != "" {
			continue
		}
		add(w.lag, name, p.At, float64(g.Lag), limit)
		add(w.behind, name, p.At, float64(g.Behind.Ms), limit)
	}
}

// measureGroup fills in the lag and the rate of a group, and adds the group to its topics.
func (w *Watcher) measureGroup(g *Group, p, before *Picture) {
	offsets := g.Offsets.since(before.offsetsOf(g.Name))
	g.Offsets = newOffsets(func(yield func(Offset) bool) {
		for o, previous := range offsets {
			w.measureOffset(&o, previous.rate, g.Name, p)
			if !yield(o) {
				return
			}
		}
	})
	g.sum()
	if g.Unknown || g.Error != "" {
		g.Rate = -1
	}
	if g.Error != "" { // the group may have committed since
		g.Behind = Lateness{}
	}
}

func (w *Watcher) measureOffset(o *Offset, rate commitRate, group string, p *Picture) {
	t := p.Topics[o.Topic]
	if t == nil || int(o.Partition) >= len(t.Partitions) || o.position.Err != nil {
		o.Unknown = true
		return
	}
	if n := len(t.Groups); n == 0 || t.Groups[n-1] != group {
		t.Groups = append(t.Groups, group)
	}
	part := &t.Partitions[o.Partition]
	o.Topic = t.Name // all groups share one copy of the name
	o.End, o.Unknown = part.End, part.Outdated
	of := reader{group, t.ID, o.Topic, o.Partition}
	o.Lag, o.Behind = w.unread.lag(of, o.position, part, w.ends[o.Topic][o.Partition], p.At)
	o.rate = rate.next(o.Committed, o.Lag, p.At)
}

// prune removes the series of deleted topics and groups, and points older than a day.
func (w *Watcher) prune(p *Picture) {
	day := p.At - dayMs
	for name, parts := range w.ends { //det:ok entries are independent
		if p.Topics[name] == nil {
			delete(w.ends, name)
			delete(w.written, name)
			continue
		}
		for _, s := range parts { //det:ok entries are independent
			s.Drop(day)
		}
		w.written[name].Drop(day)
	}
	for name := range w.lag { //det:ok entries are independent
		if p.Groups[name] == nil {
			delete(w.lag, name)
			delete(w.behind, name)
			continue
		}
		w.lag[name].Drop(day)
		w.behind[name].Drop(day)
	}
	w.total.Drop(day)
}

func add[K comparable](lines map[K]*Series, key K, at int64, value float64, limit int) {
	if lines[key] == nil {
		lines[key] = &Series{}
	}
	lines[key].Add(at, value, limit)
}

// Written returns the records per second produced to a topic, or to all topics if the name is
// empty.
func (w *Watcher) Written(topic string, since int64) []Point {
	w.mu.Lock()
	defer w.mu.Unlock()
	if topic == "" {
		return w.total.Since(since)
	}
	return w.written[topic].Since(since)
}

// WrittenTo returns the history of the total produce rate of some topics, without the internal ones.
func (w *Watcher) WrittenTo(topics map[string]*Topic, since int64) []Point {
	w.mu.Lock()
	defer w.mu.Unlock()
	sum := w.total.Since(since)
	for i := range sum {
		sum[i].Value = 0
	}
	for name, t := range topics { //det:ok a sum
		if !t.Internal {
			w.written[name].addTo(sum)
		}
	}
	return sum
}

// Lag returns the history of a group's lag, in records and in milliseconds.
func (w *Watcher) Lag(group string, since int64) (records, ms []Point) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lag[group].Since(since), w.behind[group].Since(since)
}
