package streams

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/streams/internal/engine"
)

const (
	// logBytesMax is how much of a changelog one answer brings.
	logBytesMax = 4 << 20
	// While a store is far behind, it gathers up to gatherBytesMax of its changelog and applies
	// that at once, which is much cheaper on disk. All stores of an instance share gatheredBytesMax.
	gatherBytesMax, gatheredBytesMax = 64 << 20, 256 << 20
	// recordBytes is the memory that a gathered record takes beside its key and value.
	recordBytes = 128
	// logWait is how long a leader waits for changes before it answers.
	logWait = 100 * time.Millisecond
	// leaderPause is the time before the leader of a changelog is looked up again.
	leaderPause = 100 * time.Millisecond
	// formerLeaderFor is how long a leader may deny an offset before the state that reaches it is
	// built anew. One that was replaced and does not know it yet does that, too.
	formerLeaderFor = 3 * time.Second
	committed       = 1 // the isolation level
)

// changelogs reads the changelogs of a state, from where its stores are. It asks the
// leaders itself: consumers say nothing of offsets without records, and compaction
// leaves some, also at the end.
type changelogs struct {
	r    *replica
	cl   *kgo.Client
	logs []*changelog
	// promises are how far the changelogs reach by the task's last commit; see promiseName.
	promises map[string]int64
}

// changelog is a partition of one.
type changelog struct {
	spec          *engine.StoreSpec
	id            [16]byte // of the topic
	partition     int32
	leader        int32            // -1 is unknown
	next          int64            // all before it is read
	applied       int64            // all before it is in the store
	gathered      []engine.Message // the records between the two
	gatheredBytes int
	end           int64 // of all that is written, committed or not
	goal          int64 // the end as it was at first; -1 is unknown
	short         shortfall
}

// changelogs begins to read. Whoever followed the changelogs last left off where the
// stores are, and with connections that are open.
func (r *replica) changelogs() (*changelogs, error) {
	if err := r.finishEmptying(); err != nil {
		return nil, err
	}
	if x := r.followed; x != nil {
		r.followed = nil
		for _, l := range x.logs {
			l.goal = -1
		}
		return x, nil
	}
	cl, err := r.a.cfg.client()
	if err != nil {
		return nil, err
	}
	x := &changelogs{r: r, cl: cl}
	if r.sub == nil { // a global table goes on where it is: from the start, it would have old values again for a while
		for _, l := range r.global {
			*l = *newChangelog(l.spec, l.partition, l.applied)
		}
		x.logs = r.global
		return x, nil
	}
	for _, spec := range r.specs {
		x.logs = append(x.logs, newChangelog(spec, r.partition, r.stores[spec.Name].Offset()))
	}
	return x, nil
}

// finishEmptying empties the stores that have no offset. They have data only if a write failed
// while they were emptied.
func (r *replica) finishEmptying() error {
	for i, spec := range r.specs {
		kv := r.stores[spec.Name]
		if r.sub == nil || kv.Offset() > 0 {
			continue
		}
		if err := engine.Clear(kv); err != nil {
			return fmt.Errorf("empty the store %s: %w", spec.Name, err)
		}
		if r.followed != nil {
			r.followed.logs[i].rewind(0)
		}
	}
	return nil
}

// rewind has an empty store follow its changelog from an offset on.
func (l *changelog) rewind(from int64) {
	l.next, l.applied, l.gathered, l.gatheredBytes, l.goal = from, from, nil, 0, -1
}

func newChangelog(spec *engine.StoreSpec, partition int32, from int64) *changelog {
	return &changelog{spec: spec, partition: partition, leader: -1, next: from, applied: from, goal: -1}
}

// widen has a global table read all partitions that its topic has by now, each from its start.
func (x *changelogs) widen() {
	spec := x.r.specs[0]
	for p := int32(len(x.logs)); p < x.r.a.counts()[spec.Topic]; p++ {
		x.logs = append(x.logs, newChangelog(spec, p, 0))
	}
	x.r.global = x.logs
}

// left is the number of offsets up to the ends as they were at first. It is not known
// before each leader has answered.
func (x *changelogs) left() (n int64, known bool) {
	known = true
	for _, l := range x.logs {
		n += max(0, l.goal-l.applied)
		known = known && l.goal >= 0
	}
	return n, known
}

// applied sums up the offsets that the stores have reached.
func (x *changelogs) applied() (n int64) {
	for _, l := range x.logs {
		n += l.applied
	}
	return n
}

// read applies what the leaders have. Where they have nothing new, they wait for it.
func (x *changelogs) read(ctx context.Context) error {
	if x.r.sub == nil {
		x.widen()
	}
	byLeader := map[int32][]*changelog{}
	wait := logWait
	for _, l := range x.logs {
		if l.leader < 0 {
			if err := x.lookUp(ctx); err != nil {
				return err
			}
			break
		}
	}
	for _, l := range x.logs {
		if l.leader >= 0 {
			byLeader[l.leader] = append(byLeader[l.leader], l)
		}
		if l.goal < 0 {
			wait = 0
		}
	}
	answers := make(chan error, len(byLeader))
	for leader, logs := range byLeader { //det:ok each for itself
		go func() { answers <- x.fetch(ctx, leader, logs, wait) }()
	}
	var errs []error
	for range byLeader {
		errs = append(errs, <-answers)
	}
	behind := int64(0)
	for _, l := range x.logs {
		behind += max(0, l.end-l.applied)
	}
	x.r.behind.Store(behind)
	_, known := x.left()
	x.r.known.Store(known)
	return errors.Join(errs...)
}

// lookUp finds the leaders.
func (x *changelogs) lookUp(ctx context.Context) error {
	req := kmsg.NewPtrMetadataRequest()
	for _, spec := range x.r.specs {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = kmsg.StringPtr(spec.Topic)
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, x.cl)
	if err != nil {
		return fmt.Errorf("find the leaders of the changelogs: %w", err)
	}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && !errors.Is(err, kerr.LeaderNotAvailable) {
			return fmt.Errorf("find the leaders of the changelog %s: %w", *t.Topic, err)
		}
		for _, p := range t.Partitions {
			for _, l := range x.logs {
				if l.spec.Topic == *t.Topic && l.partition == p.Partition {
					if err := x.identify(l, t.TopicID); err != nil {
						return err
					}
					l.leader = p.Leader
				}
			}
		}
	}
	for _, l := range x.logs {
		if l.leader < 0 {
			return pause(ctx, leaderPause)
		}
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// fetch asks a leader for what follows, and applies it.
func (x *changelogs) fetch(ctx context.Context, leader int32, logs []*changelog, wait time.Duration) error {
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel, req.MinBytes, req.MaxWaitMillis = committed, 1, int32(wait.Milliseconds())
	for _, l := range logs {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = l.partition, l.next, logBytesMax
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != l.spec.Topic {
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = l.spec.Topic, l.id
			req.Topics = append(req.Topics, t)
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	answer, err := x.cl.Broker(int(leader)).Request(ctx, req)
	if err == nil {
		err = kerr.ErrorForCode(answer.(*kmsg.FetchResponse).ErrorCode)
	}
	if err != nil {
		return x.lost(ctx, fmt.Errorf("read the changelogs: %w", err), logs...)
	}
	for _, t := range answer.(*kmsg.FetchResponse).Topics {
		for i := range t.Partitions {
			for _, l := range logs {
				if l.partition == t.Partitions[i].Partition && (t.Topic == l.spec.Topic || t.Topic == "" && t.TopicID == l.id) {
					if err := x.take(ctx, l, &t.Partitions[i], len(logs) == 1); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}

// lost has the leaders looked up again, unless the error is one that stays.
func (x *changelogs) lost(ctx context.Context, err error, logs ...*changelog) error {
	var answered *kerr.Error
	if ctx.Err() != nil || errors.As(err, &answered) && !answered.Retriable {
		return err
	}
	for _, l := range logs {
		l.leader = -1
	}
	return pause(ctx, leaderPause)
}

// take applies what came of one changelog. An answer for it alone that has nothing says
// that nothing is there; one for several may have been full.
func (x *changelogs) take(ctx context.Context, l *changelog, answer *kmsg.FetchResponseTopicPartition, alone bool) error {
	found, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
		Offset: l.next, IsolationLevel: kgo.ReadCommitted(), Topic: l.spec.Topic, Partition: l.partition,
	}, answer, kgo.DefaultDecompressor(), nil)
	switch {
	case errors.Is(found.Err, kerr.OffsetOutOfRange):
		return x.begin(ctx, l)
	case found.Err != nil:
		return x.lost(ctx, fmt.Errorf("read %s-%d: %w", l.spec.Topic, l.partition, found.Err), l)
	}
	promised := x.promises[promiseName(l.id)]
	if max(l.next, answer.HighWatermark) < promised {
		if l.short.lasts(time.Now()) {
			return permanent{x.r.a.tooShort(l, answer.HighWatermark, promised)}
		}
		return x.lost(ctx, nil, l)
	}
	l.short = shortfall{}
	if next == l.next && len(answer.RecordBatches) == 0 && answer.LastStableOffset > next {
		if !alone {
			return x.fetch(ctx, l.leader, []*changelog{l}, 0)
		}
		next = answer.LastStableOffset
	}
	for _, r := range found.Records {
		l.gathered, l.gatheredBytes = append(l.gathered, message(r)), l.gatheredBytes+len(r.Key)+len(r.Value)+recordBytes
	}
	l.next, l.end = next, answer.HighWatermark
	if l.goal < 0 {
		l.goal = max(l.end, promised)
	}
	far := next+warmLenMax < min(l.goal, answer.LastStableOffset)
	if next == l.applied || far && l.gatheredBytes < x.r.a.gatherBytes() {
		return nil
	}
	messages := l.gathered
	if err := engine.Restore(l.spec, x.r.stores[l.spec.Name], messages, next); err != nil {
		return fmt.Errorf("restore %s: %w", l.spec.Name, err)
	}
	l.applied, l.gathered, l.gatheredBytes = next, nil, 0
	if far {
		l.gathered = make([]engine.Message, 0, len(messages)+len(messages)/4)
	}
	return nil
}

// gatherBytes is how much of its changelog one store may gather.
func (a *App) gatherBytes() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	stores := 1
	for _, r := range a.copies { //det:ok a sum
		if r.behind.Load() > warmLenMax {
			stores += len(r.sub.Stores)
		}
	}
	return min(gatherBytesMax, gatheredBytesMax/stores)
}

// begin goes to the start of a changelog of which the next record was deleted: windows
// are, when they are old.
func (x *changelogs) begin(ctx context.Context, l *changelog) error {
	starts, err := kadm.NewClient(x.cl).ListStartOffsets(ctx, l.spec.Topic)
	if err == nil {
		err = starts.Error()
	}
	if err != nil {
		return x.lost(ctx, fmt.Errorf("find the start of %s-%d: %w", l.spec.Topic, l.partition, err), l)
	}
	start, _ := starts.Lookup(l.spec.Topic, l.partition)
	if l.short.lasts(time.Now()); start.Offset < l.next && l.short.sum < formerLeaderFor {
		return x.lost(ctx, nil, l)
	}
	// What was deleted may have removed keys.
	return x.anew(l, start.Offset, "its changelog does not go on where it ends")
}

// anew empties a store, which then follows its changelog from an offset on. A global table has
// one store for all partitions, and keeps it.
func (x *changelogs) anew(l *changelog, from int64, why string) error {
	if l.next > 0 && x.r.sub != nil {
		x.r.a.cfg.Logger.Warn("a state is built anew: "+why, "store", l.spec.Name, "partition", l.partition, "offset", l.next)
		if err := engine.Clear(x.r.stores[l.spec.Name]); err != nil {
			return fmt.Errorf("empty the store %s: %w", l.spec.Name, err)
		}
	}
	l.rewind(from)
	return nil
}

// topicIDKey is where a store keeps the id of its changelog. The keys of its data begin with a letter.
const topicIDKey = "\x00topic"

// identify takes the id of a changelog. If the store was filled from another topic of that name,
// its offset says nothing about this one.
func (x *changelogs) identify(l *changelog, id [16]byte) error {
	if id == l.id || id == [16]byte{} { // brokers before Kafka 2.8 have no ids
		return nil
	}
	if kv := x.r.stores[l.spec.Name]; x.r.sub != nil {
		was, err := kv.Get([]byte(topicIDKey))
		if err == nil && was != nil && !bytes.Equal(was, id[:]) {
			err = x.anew(l, 0, "its changelog was deleted and made again")
		}
		if err == nil && !bytes.Equal(was, id[:]) {
			err = kv.Apply([]engine.Entry{{Key: []byte(topicIDKey), Value: id[:]}}, kv.Offset())
		}
		if err != nil {
			return fmt.Errorf("the store %s: %w", l.spec.Name, err)
		}
	}
	l.id = id
	return nil
}
