// Package engine executes SQL statements for callers. It has no protocol of its own; packages such as
// rest translate between a protocol and a Session.
//
// A statement that changes the catalog is planned, authorized and appended to the command topic.
// Every server applies the commands in order, and runs one instance of each persistent query. The
// instances divide the partitions among themselves.
//
// The caller of a statement is service.CallerOf of its context. The caller's ACLs decide what the
// statement may read and write. Queries then run as the service's own user, while their owners have access.
package engine

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/sql/internal/command"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/sql/internal/upstream"
	"github.com/moldau/moldau/streams"
)

// startAttemptTimeout limits one attempt to prepare and read the command topic.
const startAttemptTimeout = time.Minute

// Prefix returns the start of the names of the topics, groups and transactional IDs of a group of
// servers. It differs from ksqlDB's, so both systems can use one service ID on one cluster.
func Prefix(serviceID string) string { return "_moldau-sql-" + serviceID }

// Engine is the SQL engine of one server.
type Engine struct {
	host     *service.Host
	settings setting.Values
	peers    Peers
	url      string // how other servers reach this server
	prefix   string
	secured  bool // callers authenticate
	client   *kgo.Client
	log      *command.Log
	producer topicchange.Producer

	registry, connect *upstream.Service
	schemas           *serde.Registry // the service's own client, with its cache
	hidden, readOnly  *regexp.Regexp

	// Run sets these fields.
	life      context.Context
	stop      context.CancelCauseFunc
	clusterID string
	stateDir  string // "" keeps all state in memory
	setStores func(*streams.Config)

	state    atomic.Pointer[state]
	access   atomic.Pointer[ownerAccess] // nil before the first reading
	changing chan struct{}               // held while this server changes the catalog
	workers  sync.WaitGroup
	problems *processingLog
	pulls    atomic.Int64 // pull queries on tables in progress

	mu         sync.Mutex
	runners    map[string]*runner // by application ID
	transients map[string]*transient
}

// New returns an engine. It does not contact the cluster.
func New(h *service.Host, peers Peers) (e *Engine, err error) {
	values := setting.Of(h.Settings)
	e = &Engine{
		host: h, settings: values, peers: peers, url: h.URL, prefix: Prefix(values[setting.ServiceID]),
		secured:  !strings.EqualFold(h.Settings.Text("authentication.method"), "NONE"),
		changing: make(chan struct{}, 1), runners: map[string]*runner{}, transients: map[string]*transient{},
	}
	if id := values[setting.ServiceID]; len(id) > 64 || strings.Trim(id, topicLetters+".-") != "" {
		return nil, fmt.Errorf("invalid value %q for setting %s: must be at most 64 letters, digits, dots, hyphens and underscores", id, setting.ServiceID)
	}
	if url := values[setting.Advertised]; url != "" {
		e.url = strings.TrimSuffix(url, "/")
	}
	e.state.Store(newState())
	if e.hidden, err = topicPattern(values, setting.HiddenTopics); err != nil {
		return nil, err
	}
	if e.readOnly, err = topicPattern(values, setting.ReadOnlyTopics); err != nil {
		return nil, err
	}
	if e.client, err = h.Client(kgo.ProducerLinger(0)); err != nil {
		return nil, err
	}
	if e.registry, err = upstream.Registry(h, e.client); err != nil {
		return nil, err
	}
	if e.connect, err = upstream.Connect(h, e.client); err != nil {
		return nil, err
	}
	e.schemas, e.problems = e.newSchemaClient(), newProcessingLog(e)
	h.Metrics.MustRegister(newCollector(e))
	e.log, err = command.New(h, e.prefix+"_commands", e.apply)
	return e, err
}

func topicPattern(values setting.Values, name string) (*regexp.Regexp, error) {
	pattern, err := regexp.Compile("^(?:" + strings.ReplaceAll(values[name], ",", "|") + ")$")
	if err != nil {
		return nil, fmt.Errorf("invalid value for setting %s: %w", name, err)
	}
	return pattern, nil
}

func (e *Engine) newSchemaClient() *serde.Registry {
	config := serde.Config{URL: upstream.Placeholder, HTTP: e.registry.Client(), IgnoreRules: e.settings.Bool(serde.IgnoreRulesProperty)}
	r, _ := serde.NewRegistry(config) // the configuration is constant and valid
	return r
}

// callerSchemas returns the registry as the caller of ctx sees it.
func (e *Engine) callerSchemas(ctx context.Context) format.Registry {
	if service.CallerOf(ctx) == nil {
		return format.Remote(ctx, e.schemas)
	}
	return format.Remote(ctx, e.newSchemaClient()) // the shared cache would bypass the caller's ACLs
}

// Run reads the command topic, starts the queries and calls serve. The context of serve is canceled
// when ctx is done or the engine fails. Run returns when serve and all queries have stopped.
func (e *Engine) Run(ctx context.Context, serve func(context.Context) error) error {
	e.life, e.stop = context.WithCancelCause(ctx)
	defer e.workers.Wait()
	defer e.stop(nil)
	err := e.persist(e.prepare)
	if err == nil {
		defer e.raiseReplicas()()
		e.workers.Go(func() { e.stop(e.log.Run(e.life)) })
		err = e.persist(e.log.Load)
	}
	if err == nil {
		e.refreshOwners()
		e.reconcile()
		e.workers.Go(e.supervise)
		e.workers.Go(e.watchOwners)
		e.workers.Go(e.removeLeftovers)
		err = e.persist(e.problems.start)
	}
	if err == nil {
		err = serve(e.life)
	}
	if ctx.Err() == nil && e.life.Err() != nil {
		return context.Cause(e.life)
	}
	return err
}

// persist retries a step until it succeeds or the engine stops.
func (e *Engine) persist(step func(context.Context) error) error {
	delays := retry.Between(100*time.Millisecond, 5*time.Second)
	for pause := delays.Next(0); ; pause = delays.Next(pause) {
		ctx, cancel := context.WithTimeout(e.life, startAttemptTimeout)
		err := step(ctx)
		cancel()
		if err == nil || e.life.Err() != nil {
			return e.life.Err()
		}
		if errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed) {
			return fmt.Errorf("the service's user needs all operations on topics, groups and transactional IDs with the prefix %s: %w", e.prefix, err)
		}
		e.host.Unready(err.Error())
		e.host.Logger.Warn("cannot continue yet", "error", err, "again_in", pause)
		e.host.Clock.Sleep(pause, e.life.Done())
	}
}

func (e *Engine) prepare(ctx context.Context) error {
	if err := e.host.RequireLevel(ctx, e.client); err != nil {
		return err
	}
	replicas, err := e.replicas(ctx)
	if err != nil {
		return err
	}
	if e.clusterID, err = e.log.Prepare(ctx, replicas); err != nil {
		return err
	}
	e.stateDir = e.findStateDir()
	e.setStores = storesIn(e.stateDir, e.host.Memory)
	return nil
}

// Info describes a server.
type Info struct {
	ClusterID, ServiceID, URL string
	// Degraded is the reason why the server does not follow the command topic, or nil.
	Degraded error
}

// Info returns the identity and the condition of the server.
func (e *Engine) Info() Info {
	return Info{e.clusterID, e.settings[setting.ServiceID], e.url, e.log.Err()}
}

// Ping returns an error unless the server has applied all commands that the cluster holds.
func (e *Engine) Ping(ctx context.Context) error { return e.log.CatchUp(ctx) }

// callerClient returns a client that acts as the caller.
func (e *Engine) callerClient(ctx context.Context) *kgo.Client {
	if caller := service.CallerOf(ctx); caller != nil {
		return caller.Client
	}
	return e.client
}

func (e *Engine) registryClient() *registryclient.Client {
	return &registryclient.Client{Endpoint: e.registry.Endpoint()}
}

// deleteSubjects deletes the schemas of a topic.
func (e *Engine) deleteSubjects(ctx context.Context, subjects []string) error {
	for _, subject := range subjects {
		if _, err := e.registryClient().DeleteSubject(ctx, subject, false); jsonapi.UnlessAbsent(err) != nil {
			return err
		}
	}
	return nil
}
