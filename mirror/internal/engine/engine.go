// Package engine runs one instance of a mirror. It joins the mirror's group in the target cluster, gives
// its share of the partitions to package copier, runs package follow if it leads the group, and reports
// its status.
//
// The group only spreads the work. Two instances may copy the same partition without harm.
package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/kafkaclient/drill"
	"github.com/moldau/moldau/internal/client/kafkaclient/membership"
	"github.com/moldau/moldau/internal/client/kafkaclient/replication"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror/internal/copier"
	"github.com/moldau/moldau/mirror/internal/follow"
	"github.com/moldau/moldau/mirror/internal/setting"
)

// GroupPrefix starts the name of a mirror's group.
const GroupPrefix = "_moldau-mirror-"

// Engine is one instance of a mirror.
type Engine struct {
	host     *service.Host
	settings setting.Values
	source   *service.Remote
	admin    mirroring.Link
	copier   *copier.Copier
	member   *membership.Member
	store    *store
	// outdated and elected wake the goroutines that assign partitions and that follow metadata.
	outdated, elected chan struct{}

	mu       sync.Mutex
	share    share
	view     *view                    // nil before the target was described
	problems []string                 // of the latest step of the follower
	uncopied []mirrorinfo.TopicReport // likewise
	// waiting holds the time since which each topic is paused or has no mirror topic.
	waiting map[string]clock.Mono
}

// share is the part of the work that belongs to an instance.
type share struct {
	generation   int32
	index, count int // count is 0 outside the group
}

// New returns an engine that is not running yet.
func New(h *service.Host) (e *Engine, err error) {
	e = &Engine{host: h, outdated: make(chan struct{}, 1), elected: make(chan struct{}, 1)}
	if e.settings, err = setting.Of(h.Settings); err != nil {
		return nil, err
	}
	if e.source, err = h.Remote(setting.SourcePrefix); err != nil {
		return nil, err
	}
	links := make([]mirroring.Link, 1+e.settings.Connections)
	for i := range links {
		if links[i], err = e.connect(); err != nil {
			return nil, err
		}
	}
	e.admin = links[0]
	e.copier = copier.New(copier.Config{
		Lanes: links[1:], Clock: h.Clock, BufferBytes: e.settings.BufferBytes, Timeout: e.settings.RequestTimeout, Outdated: func() { wake(e.outdated) },
	})
	if e.store, err = newStore(h, e.admin.Target, e.settings); err != nil {
		return nil, err
	}
	if e.member, err = e.newMember(); err != nil {
		return nil, err
	}
	h.Metrics.MustRegister(newCollector(e))
	return e, nil
}

// messageBytesMax limits requests and responses. It admits a batch of Kafka's default request limit.
const messageBytesMax = 128 << 20

func (e *Engine) connect() (l mirroring.Link, err error) {
	timeout := e.settings.RequestTimeout
	opts := []kgo.Opt{
		kgo.RequestTimeoutOverhead(timeout), kgo.ProduceRequestTimeout(timeout), kgo.RetryTimeout(timeout), kgo.RequestRetries(3),
		kgo.BrokerMaxReadBytes(messageBytesMax), kgo.BrokerMaxWriteBytes(messageBytesMax), kgo.DisableClientMetrics(),
		kgo.WithLogger(nil), // the status has the errors, and an outage would fill the log
	}
	l.Source, l.Target = &mirroring.Cluster{Clock: e.host.Clock, Timeout: timeout}, &mirroring.Cluster{Clock: e.host.Clock, Timeout: timeout}
	if l.Source.Client, err = e.source.Client(opts...); err != nil {
		return l, err
	}
	l.Target.Client, err = e.host.Client(opts...)
	return l, err
}

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run runs the instance until ctx is canceled.
func (e *Engine) Run(ctx context.Context) error {
	if err := e.prepare(ctx); err != nil {
		return err
	}
	defer replication.Start(ctx, replication.Config{
		Client: e.admin.Target.Client, Clock: e.host.Clock, Logger: e.host.Logger, Topics: []string{mirrorinfo.Topic},
	})()
	var all sync.WaitGroup
	all.Go(func() { e.member.Run(ctx) })
	all.Go(func() { e.follow(ctx) })
	all.Go(func() { e.report(ctx) })
	e.host.Ready()
	e.assign(ctx)
	e.copier.Wait()
	all.Wait()
	return nil
}

// prepare waits for the target. The source may be unavailable for any time.
func (e *Engine) prepare(ctx context.Context) error {
	for {
		err := e.host.RequireLevel(ctx, e.admin.Target.Client)
		if err == nil {
			err = e.admin.Target.PrepareStore(ctx)
		}
		if err == nil {
			err = e.awaitEndOfDrill(ctx)
		}
		if err == nil || errors.Is(err, mirroring.ErrNotMoldau) || ctx.Err() != nil {
			return err
		}
		e.host.Unready("waiting for the target cluster: " + err.Error())
		e.host.Logger.Warn("the target cluster is not available yet", "brokers", strings.Join(e.host.Brokers, ","), "error", err)
		e.host.Clock.Sleep(time.Second, ctx.Done())
	}
}

// awaitEndOfDrill waits while the target is a drill.
func (e *Engine) awaitEndOfDrill(ctx context.Context) error {
	const reason = "the target is a drill, so the mirror is paused; " + drill.Remedy
	return drill.Await(ctx, e.admin.Target.Client, e.host.Clock, func() {
		e.host.Unready(reason)
		e.host.Logger.Warn(reason)
	})
}

func (e *Engine) newMember() (*membership.Member, error) {
	client, err := e.host.Client(kgo.DisableClientMetrics())
	if err != nil {
		return nil, err
	}
	session := e.settings.SessionTimeout
	return membership.New(membership.Config{
		Client: client, Clock: e.host.Clock, Logger: e.host.Logger, Group: GroupPrefix + e.settings.Name, ProtocolType: "moldau-mirror", Protocol: "spread",
		SessionTimeout: session, HeartbeatInterval: min(session/3, time.Second), RebalanceTimeout: session,
		Metadata: func() []byte { return []byte(e.host.URL) },
		Assign: func(_ string, members []membership.Peer) (map[string][]byte, error) {
			shares := map[string][]byte{}
			for i, m := range members {
				shares[m.ID] = fmt.Appendf(nil, "%d/%d", i, len(members))
			}
			return shares, nil
		},
		Joined: func(g membership.Generation) error {
			s := share{generation: g.ID}
			if _, err := fmt.Sscanf(string(g.Assignment), "%d/%d", &s.index, &s.count); err != nil {
				return fmt.Errorf("invalid assignment %q: %w", g.Assignment, err)
			}
			e.host.Logger.Info("joined the mirror's group", "instance", s.index+1, "instances", s.count)
			e.setShare(s)
			return nil
		},
		Lost: func() {}, // the instance continues with its share, so that copying does not depend on the coordinator
	}), nil
}

func (e *Engine) setShare(s share) {
	e.mu.Lock()
	e.share = s
	e.mu.Unlock()
	wake(e.outdated)
	wake(e.elected)
}

func (e *Engine) currentShare() share {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.share
}

// leads reports whether this instance copies the metadata.
func (e *Engine) leads() bool { return e.member.Active() && e.currentShare().index == 0 }

// wait waits for the interval or a wake-up. It returns false if ctx is canceled.
func (e *Engine) wait(ctx context.Context, woken <-chan struct{}) bool {
	timer := e.host.Clock.NewTimer(e.settings.Interval)
	defer timer.Stop()
	select {
	case <-timer.C():
	case <-woken:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// problemsMax is the maximum number of problems in a report.
const problemsMax = 50

// follow copies the metadata while this instance leads.
func (e *Engine) follow(ctx context.Context) {
	var f *follow.Follower
	for e.wait(ctx, e.elected) {
		var problems []string
		var uncopied []mirrorinfo.TopicReport
		if !e.leads() {
			f = nil
		} else {
			if f == nil {
				f = &follow.Follower{Link: e.admin, Settings: e.settings, Entropy: e.host.Entropy, Logger: e.host.Logger, Changed: func() { wake(e.outdated) }}
			}
			for _, err := range f.Step(ctx) {
				problems = append(problems, err.Error())
			}
			problems = append(problems, f.Reverts.Recent(e.host.Clock.Mono())...)
			uncopied = f.Uncopied
		}
		if ctx.Err() == nil {
			e.mu.Lock()
			e.problems, e.uncopied = problems, uncopied
			e.mu.Unlock()
		}
	}
}
