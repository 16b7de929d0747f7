// Package gather collects the facts for package health through the Kafka protocol. It changes nothing in
// the cluster. Each step has its own deadline, so one frozen broker cannot hide the state of the others.
package gather

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// Config describes a cluster and a user.
type Config struct {
	Client  *kgo.Client
	Clock   clock.Clock
	Timeout time.Duration // of each step
	// Configs also gathers the brokers' configurations, which only risks need, and samples masked topics.
	Configs bool
	// Restricted omits the requests that need a permission on the cluster, and reports them as denied.
	// Repeated denials would fill the audit log.
	Restricted bool
	// NoController is set by a caller that knows that the quorum has no leader. It omits the requests that would hang.
	NoController bool
	// Connectors lists the connectors through Connect's REST API. It may be nil. Its result adds error
	// messages to the workers' reports, so its failure leaves no gap.
	Connectors func(context.Context) (map[string]connectclient.Entry, error)
}

// gatherer holds one run. Concurrent steps write different fields of facts.
type gatherer struct {
	Config
	admin *admin.Client
	entry kmsg.Requestor // a broker that has responded
	facts health.Facts
	mu    sync.Mutex // guards facts.Gaps
}

// Facts returns what the user can find out about the cluster.
func Facts(ctx context.Context, c Config) *health.Facts {
	g := enter(ctx, c)
	if g.entry != nil {
		if other := g.bypassCutOff(ctx); other != nil {
			defer other.Close()
			c.Client = other
			g = enter(ctx, c)
		}
	}
	if g.entry != nil {
		g.run(ctx)
	}
	return &g.facts
}

// enter returns a gatherer that knows the brokers. It has no entry if the cluster is unreachable.
func enter(ctx context.Context, c Config) *gatherer {
	g := &gatherer{Config: c, admin: admin.NewClient(c.Client, time.Hour)} // the steps have deadlines
	g.facts.NowMs = c.Clock.Wall()
	if err := g.findBrokers(ctx); err != nil {
		g.facts.Unreachable = admin.Cause(err).Error()
	}
	return g
}

// run gathers the remaining facts.
func (g *gatherer) run(ctx context.Context) {
	g.step(ctx, "partitions", g.topics)
	var all sync.WaitGroup
	for i := range g.facts.Brokers {
		all.Go(func() { g.broker(ctx, &g.facts.Brokers[i]) })
	}
	all.Go(func() { g.privileged(ctx, "tenants", g.tenants) })
	all.Go(func() { g.privileged(ctx, "mirrors", g.mirrors) })
	all.Wait()
	if g.Connectors != nil && (g.Restricted || g.facts.HasMembers("connect")) {
		all.Go(func() { g.step(ctx, "connectors", g.connectors) })
	}
	g.step(ctx, "transactions", g.transactions)
	if g.Configs {
		g.step(ctx, "the records of masked topics", g.masks)
	}
	if g.Configs && !g.facts.MayHaveCatalog() {
		g.step(ctx, "the tables of topics", g.unwrittenTables)
	}
	// The broker forwards these requests. One that hangs delays all later requests on its connection.
	g.facts.NoController = g.NoController
	if !g.NoController {
		g.privileged(ctx, "the quorum", g.quorum)
		g.watchCommits(ctx)
		g.privileged(ctx, "backups", g.backup)
	}
	all.Wait()
	g.omitKafkaGaps()
	slices.SortFunc(g.facts.Gaps, func(a, b health.Gap) int { return cmp.Or(cmp.Compare(a.What, b.What), cmp.Compare(a.Why, b.Why)) })
}

// omitKafkaGaps removes the gaps for the reports that Kafka's brokers in a mixed cluster cannot have. The finding
// about the stage already names their number.
func (g *gatherer) omitKafkaGaps() {
	unexplained := func(b health.Broker) bool { return b.Report == nil && !b.Fenced && !g.facts.RunsKafka(b.ID) }
	if !slices.ContainsFunc(g.facts.Brokers, unexplained) {
		g.facts.Gaps = slices.DeleteFunc(g.facts.Gaps, func(gap health.Gap) bool {
			return gap.Why == healthapi.ErrUnsupported.Error()
		})
	}
}

// within calls f with the deadline of a step.
func (g *gatherer) within(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := timeout.Context(ctx, g.Clock, g.Timeout)
	defer cancel()
	if err := f(ctx); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return nil
}

// step calls f, and records its failure as a gap.
func (g *gatherer) step(ctx context.Context, what string, f func(context.Context) error) {
	err := g.within(ctx, f)
	if err == nil {
		return
	}
	denied := errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, admin.ErrQuorumDenied)
	gap := health.Gap{What: what, Why: admin.Cause(err).Error(), Denied: denied}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.facts.Gaps = append(g.facts.Gaps, gap)
}

// privileged is like step, for a request that a restricted user does not send.
func (g *gatherer) privileged(ctx context.Context, what string, f func(context.Context) error) {
	if g.Restricted {
		f = func(context.Context) error { return kerr.ClusterAuthorizationFailed }
	}
	g.step(ctx, what, f)
}

func (g *gatherer) topics(ctx context.Context) error {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, g.entry)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		err = cmp.Or(err, kerr.ErrorForCode(t.ErrorCode))
		if t.Topic == nil {
			continue
		}
		topic := health.Topic{Name: *t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, health.Partition{Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR})
		}
		g.facts.Topics = append(g.facts.Topics, topic)
	}
	slices.SortFunc(g.facts.Topics, func(a, b health.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return err
}

func (g *gatherer) quorum(ctx context.Context) (err error) {
	g.facts.Quorum = nil // an earlier description is outdated
	versions, err := ping(ctx, g.entry)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.DescribeQuorum.Int16() }) {
		return errors.New("the broker does not support DescribeQuorum")
	}
	g.facts.Quorum, err = g.admin.DescribeQuorumAt(ctx, g.entry)
	if errors.Is(err, admin.ErrNoQuorum) {
		g.facts.NoController = true
		return nil
	}
	return err
}

func (g *gatherer) backup(ctx context.Context) error {
	status, err := g.admin.BackupStatus(ctx)
	if errors.Is(err, operation.ErrUnsupported) || admin.IsUnsupported(err) {
		return nil
	}
	if err == nil {
		g.facts.Backup = &status
	}
	return err
}

func (g *gatherer) tenants(ctx context.Context) (err error) {
	g.facts.Tenants, err = g.admin.ListTenants(ctx)
	if errors.Is(err, admin.ErrTenantsUnsupported) || admin.IsUnsupported(err) {
		return nil
	}
	return err
}

func (g *gatherer) mirrors(ctx context.Context) (err error) {
	g.facts.Mirrors, err = mirrorinfo.Read(ctx, g.Client, g.Clock.Wall())
	return err
}

func (g *gatherer) connectors(ctx context.Context) error {
	if all, err := g.Connectors(ctx); err == nil { // see Config.Connectors
		g.facts.Connectors = all
	}
	return nil
}

func (g *gatherer) transactions(ctx context.Context) error {
	old := func(s healthapi.Sample) bool { return s.Name == "moldau_partition_oldest_transaction_seconds" }
	if !slices.ContainsFunc(g.facts.Brokers, func(b health.Broker) bool { return b.Report != nil && slices.ContainsFunc(b.Report.Samples, old) }) {
		return nil
	}
	described, err := kadm.NewClient(g.Client).DescribeTransactions(ctx)
	for _, t := range described.Sorted() {
		if topics := t.Topics.Topics(); len(topics) > 0 {
			slices.Sort(topics)
			g.facts.Transactions = append(g.facts.Transactions, health.Transaction{ID: t.TxnID, Topics: topics, AgeMs: g.facts.NowMs - t.StartTimestamp})
		}
	}
	return err
}
