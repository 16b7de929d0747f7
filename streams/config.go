package streams

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/streams/internal/engine"
)

// KV is the storage engine for one partition of a state store. See Config.Stores.
type KV = engine.KV

// Entry is a key-value pair in a KV.
type Entry = engine.Entry

// Failure describes a record that could not be decoded, processed or written.
type Failure = engine.Failure

// Decision is the action that Config.OnFailure chooses for a failed record.
type Decision = engine.Decision

// Decisions for a failed record. Stop stops the application. Skip drops the record. DeadLetter
// writes the record to the dead-letter topic, with the cause in its headers.
const (
	Stop       = engine.Stop
	Skip       = engine.Skip
	DeadLetter = engine.DeadLetter
)

// ErrPartitions matches the error of App.Run if the partition counts of the topics do not fit the
// topology, or have changed since its state was created.
var ErrPartitions = engine.ErrPartitions

// NoDeadLetters is the value of Config.DeadLetters for an application without a dead-letter topic.
const NoDeadLetters = "(none)"

// Config configures an instance of an application.
type Config struct {
	// Brokers lists the bootstrap servers as host:port. Client holds additional options, such as
	// TLS and SASL, for every client that the application creates.
	Brokers []string
	Client  []kgo.Opt
	// AtLeastOnce disables transactions, so records may be processed twice after a crash. The
	// default processing guarantee is exactly once.
	AtLeastOnce bool
	// CommitEvery is the commit interval (commit.interval.ms). It determines how soon consumers see
	// results. The default is 100 ms.
	CommitEvery time.Duration
	// IdleEvery makes an instance without new records cheaper, which matters if a process runs many
	// applications. It is the maximum wait of a fetch, and half of the heartbeat interval. New records
	// still arrive immediately, but a rebalance and Resume take a few such intervals. It is at most
	// 1.5 s. By default the instance contacts the brokers about every 100 ms.
	IdleEvery time.Duration
	// Start returns the offset at which to start reading an input partition that has no committed
	// offset. All instances must return the same offset. If Start is nil or returns 0, reading starts at
	// the first record.
	Start func(topic string, partition int32) int64
	// MergeUpdates lists output topics that hold tables. Each commit writes only the last update of
	// each key to these topics, like the record cache of Kafka Streams.
	MergeUpdates []string
	// Stores opens one partition of a state store. If it is nil, state is kept in memory. Package
	// streams/disk provides persistent stores.
	Stores func(app, store string, partition int32) (KV, error)
	// Memory is the budget that the application shares with the other applications of the process. If it is set,
	// stores in memory count against it. By default, the application has its own result of NewMemory.
	Memory *Memory
	// MayRollBack keeps the committed state readable by version 0.5.0. Each window, and each update that many rows
	// reference, must then fit into the budget as a whole. JoinForeign then waits until a left row stops changing.
	MayRollBack bool
	// Standbys is the number of standby replicas of each task (num.standby.replicas).
	Standbys int
	// Advertise is the host:port at which other instances reach this instance's Handler
	// (application.server). If it is empty, queries find only local state.
	Advertise string
	// HTTP is the client that forwards queries to other instances. The default uses no proxy.
	HTTP *http.Client
	// OnFailure decides how to handle a failed record. If it is nil, a failure stops the
	// application. It is not called for errors that are marked with Temporary or Fatal.
	//
	// DeadLetters is the topic for the DeadLetter decision. The default is the application id
	// followed by "-dead-letters". With NoDeadLetters, no such topic is created, and that decision
	// stops the application.
	OnFailure   func(Failure) Decision
	DeadLetters string
	// OnLate decides how to handle a record that is counted as late. Skip does nothing more, which is the
	// default. Its Failure has the stage "late".
	OnLate func(Failure) Decision
	// FutureMax is how far an event time may be after the wall clock. A record with a later time counts as late, and
	// reaches no operator. That applies only to the topics that feed an operator with a clock, such as a window. The
	// default is one hour, and a negative value sets no limit.
	FutureMax time.Duration
	// NewStores names the stores, or their operators, that may start empty although the application has already
	// processed a part of their input.
	NewStores []string
	// DroppedFields names the fields of stored JSON values that this version discards on purpose. A name is the store
	// or the repartition topic, followed by the path of the field, such as "totals.sum".
	DroppedFields []string
	// SkipTopologyCheck neither stores the topology nor compares it with the stored one. It is for a program that
	// checks the changes of its topologies itself.
	SkipTopologyCheck bool
	// OnDeleted lets a task continue after records that were deleted before it read them. The application then also
	// logs and counts them. If OnDeleted is nil, Run returns an error that wraps a Deleted. The same choice applies to
	// the tombstones of a table that can have expired, but they are not counted, and their error is no Deleted.
	OnDeleted func(Deleted)
	// BeforeTask is called before the instance opens a task that the group has assigned to it. After an error, the
	// instance joins the group again.
	BeforeTask func(context.Context) error
	// ServeOnly makes the instance restore its tasks and serve their stores, but process and write nothing.
	ServeOnly bool
	// Threads is the number of goroutines that run tasks (num.stream.threads). It applies only if Copy is
	// set. Copy builds the same topology again, and is called at most once for each further goroutine.
	// The functions of one copy never process records concurrently, but OnFailure and OnLate may.
	Threads int
	Copy    func() (*Topology, error)
	// Replication is the replication factor of the topics that the application creates. Zero means
	// the cluster default.
	Replication int16
	// Logger receives the log. By default, warnings and errors go to standard error, such as those about late records.
	Logger *slog.Logger
}

func (c *Config) defaults(app string) {
	if c.CommitEvery <= 0 {
		c.CommitEvery = 100 * time.Millisecond
	}
	c.IdleEvery = min(c.IdleEvery, idleEveryMax)
	if c.Stores == nil && c.Memory == nil {
		c.Stores = func(string, string, int32) (KV, error) { return engine.NewMemory(), nil }
	}
	if c.Memory == nil {
		c.Memory = NewMemory()
	}
	if c.HTTP == nil {
		c.HTTP = httpclient.New(httpclient.Options{Direct: true, Redirects: httpclient.FollowReads, Timeout: 10 * time.Second})
	}
	switch c.DeadLetters {
	case "":
		c.DeadLetters = defaultDeadLetters(app)
	case NoDeadLetters:
		c.DeadLetters = ""
	}
	if c.Replication == 0 {
		c.Replication = -1
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
}

func defaultDeadLetters(app string) string { return app + "-dead-letters" }

func (a *App) newClient(more ...kgo.Opt) (*kgo.Client, error) {
	a.creating.Lock()
	defer a.creating.Unlock()
	return kgo.NewClient(a.cfg.options(more...)...)
}

func (c *Config) options(more ...kgo.Opt) []kgo.Opt {
	return fetchlimit.Wrap(c.Memory, slices.Concat([]kgo.Opt{kgo.SeedBrokers(c.Brokers...)}, more, c.Client))
}

// followTopics adds frequent metadata refreshes as a default, unless a MetadataMinAge in Config.Client forbids them.
func followTopics(options []kgo.Opt) []kgo.Opt {
	following := slices.Concat([]kgo.Opt{topicchange.Option()}, options)
	if kgo.ValidateOpts(following...) != nil {
		return options
	}
	return following
}
