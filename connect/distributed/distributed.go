package distributed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/internal/api"
	"github.com/moldau/moldau/connect/internal/herder"
	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/internal/monitor"
	"github.com/moldau/moldau/connect/internal/tablemanager"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/service"
)

// version is the Kafka Connect version whose REST API and topic formats this worker implements.
const version = "4.3.1"

// connectBackoff is the delay between attempts to reach the cluster at startup.
const connectBackoff = time.Second

// heapHeadroom is the value of service.Definition.HeapHeadroom. A worker has a small heap, and each batch is garbage.
const heapHeadroom = 64 << 20

// Service returns the definition of a distributed worker with the given connectors.
func Service(connectors worker.Connectors) service.Definition { return ServiceWith(connectors, nil) }

// ServiceWith is like Service, but the worker also serves a built-in Iceberg catalog, unless that is nil.
func ServiceWith(connectors worker.Connectors, builtin *Tables) service.Definition {
	return service.Definition{
		Name: "connect", About: "a Kafka Connect worker with connectors written in Go", Port: 8083, Settings: settings(), Rights: requiredACLs,
		GroupSetting: "group.id", StopWaitSetting: "task.shutdown.graceful.timeout.ms", SecondUser: tablesUser(),
		HeapHeadroom: heapHeadroom,
		Run:          func(ctx context.Context, h *service.Host) error { return run(ctx, h, connectors, builtin) },
	}
}

// requiredACLs returns the ACLs for the worker's internal topics, its group, its transactional IDs
// and the groups of sink connectors. The operator must grant access to the topics that connectors
// read and write.
func requiredACLs(set *service.Settings) []acl.Rule {
	sinks := service.Right(acl.All, acl.Group, "connect-")
	sinks.Pattern = acl.Prefixed
	transactions := service.Right(acl.All, acl.TransactionalID, set.Text("group.id"))
	transactions.Pattern = acl.Prefixed
	leader := service.Right(acl.All, acl.TransactionalID, herder.LeaderID(set.Text("group.id")))
	all := []acl.Rule{service.Right(acl.All, acl.Group, set.Text("group.id")), sinks, transactions, leader}
	for _, kind := range []string{"config", "offset", "status"} {
		all = append(all, service.Right(acl.All, acl.Topic, set.Text(kind+".storage.topic")))
	}
	if topic := set.Text(tables.TopicSetting); tables.HasBuiltin(set) {
		all = append(all, service.Right(acl.All, acl.Topic, topic), service.Right(acl.All, acl.TransactionalID, topic))
	}
	return all
}

// settings returns the supported properties of connect-distributed.properties.
func settings() []service.Setting {
	rows := []service.Setting{
		{Name: "group.id", Default: "connect-cluster", Doc: "Group ID of the Connect cluster. Workers with the same ID share the connectors."},
		{Name: "config.storage.topic", Default: "connect-configs", Doc: "Topic that stores the connector and task configurations."},
		{Name: "offset.storage.topic", Default: "connect-offsets", Doc: "Topic that stores the offsets of source connectors."},
		{Name: "status.storage.topic", Default: "connect-status", Doc: "Topic that stores the status of connectors and tasks."},
		{Name: "config.storage.replication.factor", Kind: service.Number, Default: "0", Doc: "Replication factor used to create the configuration topic. 0 means one replica per broker up to three, including brokers that join later."},
		{Name: "offset.storage.replication.factor", Kind: service.Number, Default: "0", Doc: "Replication factor used to create the offset topic. 0 means one replica per broker up to three, including brokers that join later."},
		{Name: "status.storage.replication.factor", Kind: service.Number, Default: "0", Doc: "Replication factor used to create the status topic. 0 means one replica per broker up to three, including brokers that join later."},
		{Name: "offset.storage.partitions", Kind: service.Number, Default: "25", Doc: "Number of partitions used to create the offset topic."},
		{Name: "status.storage.partitions", Kind: service.Number, Default: "5", Doc: "Number of partitions used to create the status topic."},
		{Name: "key.converter", Default: "json", Doc: "Default converter for record keys."},
		{Name: "value.converter", Default: "json", Doc: "Default converter for record values."},
		{Name: "header.converter", Default: "simple", Doc: "Default converter for record headers."},
		{Name: "offset.flush.interval.ms", Kind: service.Millis, Default: "10000", Doc: "Interval between offset commits while records arrive. An idle task commits after one second."},
		{Name: "task.shutdown.graceful.timeout.ms", Kind: service.Millis, Default: "5000", Doc: "How long to wait for a task to shut down gracefully."},
		{Name: "exactly.once.source.support", Default: "disabled", OneOf: []string{"disabled", "preparing", "enabled"}, Doc: "Whether source connectors write records and offsets in one transaction."},
		{Name: "session.timeout.ms", Kind: service.Millis, Default: "10000", Doc: "Time without heartbeats after which a worker's tasks are reassigned."},
		{Name: "heartbeat.interval.ms", Kind: service.Millis, Default: "3000", Doc: "Interval between heartbeats to the group coordinator."},
		{Name: "rebalance.timeout.ms", Kind: service.Millis, Default: "60000", Doc: "How long workers may take to rejoin the group during a rebalance."},
	}
	for _, side := range []string{"key", "value"} {
		for _, key := range converterSettings() {
			doc := key.Doc
			if key.Default != "" {
				doc += " The default is " + key.Default + "."
			}
			rows = append(rows, service.Setting{Name: side + ".converter." + key.Name, Doc: doc})
			for _, alias := range key.Also {
				rows = append(rows, service.Setting{Name: side + ".converter." + alias, Doc: "Another name of " + side + ".converter." + key.Name + "."})
			}
		}
	}
	for _, name := range []string{
		"plugin.path", "plugin.discovery", "connect.protocol", "scheduled.rebalance.max.delay.ms", "worker.sync.timeout.ms", "worker.unsync.backoff.ms",
		"offset.flush.timeout.ms", "topic.creation.enable", "topic.tracking.enable", "topic.tracking.allow.reset",
		"inter.worker.key.generation.algorithm", "inter.worker.key.ttl.ms", "inter.worker.key.size",
		"inter.worker.signature.algorithm", "inter.worker.verification.algorithms", "offset.storage.file.filename", "client.id",
	} {
		rows = append(rows, service.Setting{Name: name, Kind: service.Ignored})
	}
	return slices.Concat(rows, reachSettings(), clientSettings(), securitySettings(), tables.Settings())
}

// converterSettings returns the properties of all converters.
func converterSettings() (keys []sdk.Key) {
	seen := map[string]bool{}
	for _, k := range convert.Kinds() {
		for _, key := range k.Keys {
			if !seen[key.Name] {
				seen[key.Name] = true
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// Converters returns the default converter configuration, which applies to connectors that do not
// set their own. The result also holds the properties of the tasks' clients, and the policy for overriding them.
func Converters(set *service.Settings) map[string]string {
	out := overridePolicy(set)
	for _, row := range clientSettings() {
		if set.Given(row.Name) {
			out[row.Name] = clientValue(set, row)
		}
	}
	for _, side := range []string{"key", "value", "header"} {
		out[side+".converter"] = set.Text(side + ".converter")
		for _, key := range converterSettings() {
			if full := side + ".converter." + key.Name; side != "header" && set.Given(full) {
				out[full] = set.Text(full)
			}
			for _, alias := range key.Also {
				if full := side + ".converter." + alias; side != "header" && set.Given(full) {
					out[full] = set.Text(full)
				}
			}
		}
	}
	return out
}

func run(ctx context.Context, h *service.Host, connectors worker.Connectors, builtin *Tables) error {
	set := h.Settings
	client, err := h.Client()
	if err != nil {
		return err
	}
	clusterID, err := Reach(ctx, h, client)
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	offsets := worker.NewOffsets()
	var herd *herder.Herder
	state := herder.NewStore(func(r herder.Restart) { herd.Restart(r) })
	levels := newLevels(h, state, connectors)
	logger := levels.Logger()
	ran := hasRun(ctx, client, set.Text("status.storage.topic")) // with an empty offsets topic, source connectors would start from the beginning
	type taker = func(key, value []byte, at int64)
	open := func(kind string, partitions int64, rest time.Duration, take taker) (*journal.Journal, error) {
		return journal.Open(ctx, journal.Config{
			Topic: set.Text(kind + ".storage.topic"), Partitions: int32(partitions), Replicas: int16(set.Number(kind + ".storage.replication.factor")),
			Client: h.Client, CloseClient: h.CloseClient, Clock: h.Clock, Logger: logger, Health: h, Replaced: fail, Take: take,
			Reloading: h.Reloading || ran, Rest: rest,
		})
	}
	guard := &drillGuard{clusterID: clusterID, state: state}
	configLog, err := open("config", 1, 0, guard.takeConfig)
	if err != nil {
		return err
	}
	if configLog.Partitions != 1 {
		return fmt.Errorf("topic %s has %d partitions: the configuration topic must have exactly one", configLog.Topic, configLog.Partitions)
	}
	statusLog, err := open("status", set.Number("status.storage.partitions"), 0, state.TakeStatus)
	if err != nil {
		return err
	}
	offsetLog, err := open("offset", set.Number("offset.storage.partitions"), journal.OffsetsRest, offsets.Take)
	if err != nil {
		return err
	}
	herd = &herder.Herder{
		Config: herder.Config{
			GroupID: set.Text("group.id"), URL: h.URL, Version: version, Probation: h.Probation,
			Session: set.Millis("session.timeout.ms"), Heartbeat: set.Millis("heartbeat.interval.ms"), Rebalance: set.Millis("rebalance.timeout.ms"),
		},
		Store: state, Configs: configLog, Statuses: statusLog, Client: client, Clock: h.Clock, Logger: logger, Life: h.Life,
	}
	user, _ := h.Login()
	converters, registry := Converters(set), ownRegistry(h)
	if registry != nil {
		converters[worker.OwnRegistry] = "true"
	}
	herd.Worker = worker.New(worker.Config{
		User: user, Connectors: connectors, Converters: converters, Group: set.Text("group.id"),
		FlushInterval: set.Millis("offset.flush.interval.ms"),
		StopTime:      set.Millis("task.shutdown.graceful.timeout.ms"), ExactlyOnce: strings.EqualFold(set.Text("exactly.once.source.support"), "enabled"),
		ConfigTopic: configLog.Topic, ClusterID: clusterID,
	}, worker.Edges{
		Life: h.Life, Client: h.Client, CloseClient: h.CloseClient, Clock: h.Clock, Logger: logger,
		// Converters call the registry directly, like the other services.
		HTTP: httpclient.WithoutProxy(h.AnonymousHTTP()), CertifiedHTTP: httpclient.WithoutProxy(h.HTTP()),
		Secrets: Secrets(h, h.Shared()), UsedTopics: state.Topics,
		Offsets: offsets, OffsetLog: offsetLog, Report: herd.Report, Topic: herd.Topic, Moved: recordCounter(h),
		Configs: state.Configs, Memory: h.Memory, Decompressor: h.Decompressor, Registry: registry,
	})
	reading, stop := context.WithCancel(h.Life) // keep reading statuses and offsets until the last task has stopped
	var all, herding sync.WaitGroup
	defer all.Wait()
	defer stop()
	for _, j := range []*journal.Journal{configLog, statusLog, offsetLog} {
		all.Go(func() { j.Run(reading) })
	}
	h.Unready("reading " + configLog.Topic)
	for _, j := range []*journal.Journal{configLog, statusLog} {
		if err := load(ctx, h, j); err != nil {
			return err
		}
	}
	var manager *tablemanager.Manager
	if builtin != nil {
		if herd.Worker.Tables, err = newTableWorker(h, herd.Worker, builtin.Sink); err != nil {
			return err
		}
		manager = &tablemanager.Manager{Herder: herd, Catalog: builtin.Catalog, Client: herd.Worker.Tables.LagClient}
	}
	if builtin != nil && builtin.Catalog != nil {
		tableLog, err := attachCatalog(ctx, h, manager, clusterID, fail)
		if err != nil {
			return err
		}
		all.Go(func() { tableLog.Run(reading) })
		if err := load(ctx, h, tableLog); err != nil {
			return err
		}
	}
	err = guard.pause(ctx, h, client, configLog)
	if err != nil {
		return err
	}
	followLevels(h, state, levels) // as in Kafka Connect, earlier requests do not apply to a new worker
	working, end := context.WithCancel(ctx)
	defer herding.Wait()
	defer end()
	herding.Go(func() { herd.Run(working) })
	observer := monitor.New(herd)
	h.Metrics.MustRegister(observer)
	herding.Go(func() { observer.Run(working) })
	if manager != nil {
		h.Metrics.MustRegister(manager.Metrics())
		herding.Go(func() { manager.Run(working) })
	}
	h.Ready()
	return h.Serve(ctx, restrictAdmin(set, withTableRoutes(h, manager, api.New(api.Config{
		Herder: herd, HTTP: h.Peers(), Logger: logger, ClusterID: clusterID, Version: version, Levels: levels, Monitor: observer,
	}))))
}

// load reads a state topic up to a write barrier. It retries until the cluster accepts the barrier.
func load(ctx context.Context, h *service.Host, j *journal.Journal) error {
	for {
		err := j.Barrier(ctx)
		if err == nil || ctx.Err() != nil || errors.Is(err, kerr.TopicAuthorizationFailed) {
			return cmp.Or(context.Cause(ctx), err)
		}
		h.Unready("reading " + j.Topic + ": " + err.Error())
		h.Logger.Warn("still waiting to read the topic", "topic", j.Topic, "error", err)
		h.Clock.Sleep(connectBackoff, ctx.Done())
	}
}

// recordCounter registers the metric that counts records by connector, and returns the function
// that increments it.
func recordCounter(h *service.Host) func(id worker.TaskID, records int) {
	moved := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "moldau_connect_records_total", Help: "Number of records that a connector has read from its source or delivered to its sink."}, []string{"connector"})
	h.Metrics.MustRegister(moved)
	return func(id worker.TaskID, records int) { moved.WithLabelValues(id.Connector).Add(float64(records)) }
}

// Reach waits until the cluster is reachable, checks its level, and returns the cluster ID.
func Reach(ctx context.Context, h *service.Host, client *kgo.Client) (string, error) {
	for {
		req := kmsg.NewPtrMetadataRequest()
		resp, err := req.RequestWith(ctx, client)
		if err == nil {
			err = h.RequireLevel(ctx, client)
		}
		if err == nil {
			if resp.ClusterID == nil {
				return "", nil
			}
			return *resp.ClusterID, nil
		}
		if ctx.Err() != nil {
			return "", errors.Join(ctx.Err(), err)
		}
		h.Unready("waiting for the cluster: " + err.Error())
		h.Logger.Warn("the cluster is not available yet", "brokers", h.Brokers, "error", err)
		h.Clock.Sleep(connectBackoff, ctx.Done())
	}
}
