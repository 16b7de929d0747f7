package sites

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/cutover"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/sim/internal/world"
)

// Operator runs two sites. All exported fields except NewSite are required.
type Operator struct {
	World *world.World
	// NewSite returns an empty world on the network of World. If it is nil, nothing observes the sites.
	NewSite func(name string) *world.World
	Net     world.Net
	Clock   clock.Clock
	Rand    *rand.Rand
	// Duration is the approximate time for all rounds. There are at least two.
	Duration time.Duration

	instances int
	mirrors   []*world.Host    // all that run
	deleted   map[string]int64 // by partition, the highest offset of a DeleteRecords request
}

// Read implements clock.Entropy.
func (o *Operator) Read(p []byte) {
	for i := range p {
		p[i] = byte(o.Rand.Uint32())
	}
}

func (o *Operator) trace(format string, args ...any) {
	o.World.Trace("u1", fmt.Sprintf(format, args...))
}

// Run runs rounds, each of which moves the writers to the other site. The first round ends with a failover
// and the last with a promotion. Run returns the first violation.
func (o *Operator) Run(first, second []world.NodeConfig) (err error) {
	o.deleted = map[string]int64{}
	from, to := o.newSite("a", first), o.newSite("b", second)
	defer func(all ...*site) { err = errors.Join(err, o.shutDown(all)) }(from, to)
	if err := o.retry("create the topics", from.createTopics); err != nil {
		return err
	}
	const roundTime = 15 * time.Second
	for round, last, end := 0, false, o.Clock.Mono().Add(o.Duration); !last; round++ {
		last = round > 0 && o.Clock.Mono().Add(roundTime) > end
		if err := o.round(round, from, to, !last && (round == 0 || o.Rand.IntN(2) == 0), last); err != nil {
			return fmt.Errorf("round %d from site %s: %w", round, from.name, err)
		}
		from, to = to, from
	}
	return nil
}

func (s *site) createTopics(ctx context.Context) error {
	replicas, policy, ratio := int16(len(s.nodes)), "compact", "0.01"
	_, events := s.Admin().CreateTopic(ctx, eventsPartitions, replicas, nil, eventsTopic)
	_, table := s.Admin().CreateTopic(ctx, 1, replicas, map[string]*string{"cleanup.policy": &policy, "min.cleanable.dirty.ratio": &ratio}, tableTopic)
	return errors.Join(slices.DeleteFunc([]error{events, table}, func(err error) bool { return errors.Is(err, kerr.TopicAlreadyExists) })...)
}

// retry repeats a step until it succeeds, as an operator repeats a command.
func (o *Operator) retry(what string, step func(context.Context) error) error {
	for deadline := o.Clock.Mono().Add(stepMax); ; o.Clock.Sleep(2*retryPause, nil) {
		err := step(context.Background())
		if err == nil {
			return nil
		}
		if o.trace("cannot %s: %v", what, err); o.Clock.Mono() > deadline {
			return fmt.Errorf("cannot %s within %s: %w", what, stepMax, err)
		}
	}
}

func (o *Operator) tools(from, to *site) *cutover.Operator {
	all := regex.All
	return &cutover.Operator{Link: mirroring.Link{Source: from.Cluster, Target: to.Cluster}, Entropy: o, Topics: all, Groups: all}
}

// round writes to from under faults, promotes to, compares both, and reverses the direction.
func (o *Operator) round(n int, from, to *site, failover, last bool) error {
	stale := o.mirrors // of the other direction; at most one, which must do no harm
	mirrors := []*world.Host{o.startMirror(from, to), o.startMirror(from, to)}
	o.mirrors = slices.Concat(stale, mirrors)
	w := o.startWriters(from, n)
	defer w.stop()
	if err := o.retry("start the mirror and the writers", func(ctx context.Context) error { return to.started(ctx, w) }); err != nil {
		return err
	}
	calm := o.disrupt(from, to, mirrors)
	for until := o.Clock.Mono().Add(time.Duration(2+o.Rand.IntN(5)) * time.Second); o.Clock.Mono() < until; o.Clock.Sleep(time.Second, nil) {
		o.maintain(from, to, o.Rand)
	}
	ends, err := o.cutOver(from, to, failover, mirrors, w, calm)
	if err != nil {
		return err
	}
	source, target, err := o.readBoth(from, to)
	if err != nil {
		return err
	}
	o.trace("%d acknowledged events; promoted at %v", w.count(), ends)
	if err := errors.Join(source.checkAborted(), target.checkAborted(), source.checkAcked(w.acked), target.checkPrefix(source, ends, o.deleted, !failover)); err != nil || last {
		return err
	}
	keep := o.Rand.IntN(2)
	for _, h := range slices.Concat(stale, mirrors[keep:]) {
		h.Kill()
	}
	o.mirrors = mirrors[:keep]
	return o.reverse(to, from, source, target)
}

// started returns nil if the site follows and the writers make progress.
func (s *site) started(ctx context.Context, w *writers) error {
	if n, err := s.count(ctx, mirrorapi.Following); err != nil || n < 2 || w.count() == 0 {
		return errors.Join(fmt.Errorf("%d topics follow, and %d events are acknowledged", n, w.count()), err)
	}
	return nil
}

// count returns the number of topics in a state.
func (s *site) count(ctx context.Context, state mirrorapi.State) (int, error) {
	catalog, err := s.Describe(ctx, regex.All, mirrorapi.StateConfig)
	if err != nil {
		return 0, err
	}
	return len(slices.DeleteFunc(catalog.Topics, func(t *mirroring.Topic) bool { return t.State() != state })), nil
}

// cutOver promotes a site, and returns the offsets at which its partitions stopped following. It stops
// the writers and the faults: for a failover afterwards, and otherwise first.
func (o *Operator) cutOver(from, to *site, failover bool, mirrors []*world.Host, w *writers, calm func()) (ends map[string]int64, err error) {
	if failover {
		defer func() { w.stop(); calm() }()
		if o.Rand.IntN(3) > 0 {
			defer o.cut(from, mirrors)()
			o.Clock.Sleep(time.Duration(o.Rand.IntN(2000))*time.Millisecond, nil)
		}
	} else {
		w.stop()
		calm()
		o.Clock.Sleep(2*requestWait, nil) // the writers' last requests may still arrive
		err = o.retry("wait for the open transactions", from.checkIdle)
		if err != nil {
			return nil, err
		}
	}
	o.trace("promoting site %s, failover %t", to.name, failover)
	return o.promote(o.tools(from, to), to, failover)
}

// promote repeats a promotion or a failover until it succeeds, and returns the offsets at which the partitions
// stopped following.
func (o *Operator) promote(tools *cutover.Operator, to *site, failover bool) (map[string]int64, error) {
	ends := map[string]int64{}
	return ends, o.retry("promote", func(ctx context.Context) (err error) {
		if failover {
			_, err = tools.Failover(ctx)
		} else {
			_, err = tools.Promote(ctx, stepMax/4, func(string) {})
		}
		if errors.Is(err, cutover.ErrNoTopics) { // an earlier attempt has succeeded without a response
			err = nil
		}
		return errors.Join(err, to.promotedAt(ctx, ends))
	})
}

func (s *site) promotedAt(ctx context.Context, ends map[string]int64) error {
	catalog, err := s.Describe(ctx, regex.All, mirroring.Configs()...)
	for i := 0; err == nil && i < len(catalog.Topics); i++ {
		t := catalog.Topics[i]
		if t.State() != mirrorapi.Promoted {
			return fmt.Errorf("topic %s is %s", t.Name, t.State())
		}
		for p, end := range mirrorapi.ParseEnds(t.Configs[mirrorapi.EndsConfig].Value) {
			ends[partitionName(t.Name, int32(p))] = end
		}
	}
	return err
}

// reverse makes a former source follow. One of its nodes may miss the truncation.
func (o *Operator) reverse(from, to *site, former, promoted *contents) error {
	if len(to.nodes) > 1 && o.Rand.IntN(2) == 0 {
		to.nodes[o.Rand.IntN(len(to.nodes))].Kill()
	}
	saved := &archive{}
	err := o.retry("reverse", func(ctx context.Context) error {
		result, err := o.tools(from, to).Reverse(ctx, "default", saved, stepMax/4, func(string) {})
		to.revive() // the ISR may have been too small without the node
		if o.trace("reversed %+v", result.Topics); err != nil && !errors.Is(err, cutover.ErrNoTopics) {
			return err
		}
		promoted, err := to.count(ctx, mirrorapi.Promoted)
		original, failed := to.count(ctx, mirrorapi.None)
		if promoted+original > 0 { // the command has read outdated metadata
			return errors.New("a topic is still writable")
		}
		return errors.Join(err, failed)
	})
	if err != nil {
		return err
	}
	return saved.checkSaved(former, promoted)
}

func (o *Operator) shutDown(all []*site) (err error) {
	for _, h := range o.mirrors {
		err = errors.Join(err, h.Stop(stepMax))
	}
	for _, s := range all {
		s.Client.Close()
		for _, n := range s.nodes {
			n.Kill()
		}
	}
	o.Clock.Sleep(10*time.Second, nil) // the goroutines of Raft exit when their timers fire
	return err
}
