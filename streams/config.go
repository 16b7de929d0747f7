package streams

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams/internal/engine"
)

// KV keeps the state of one store of one partition.
type KV = engine.KV

// Entry is a key with its value in a KV.
type Entry = engine.Entry

// Failure is a record that could not be decoded, processed or written.
type Failure = engine.Failure

// Decision is what becomes of it.
type Decision = engine.Decision

// Stop ends the application, Skip passes the record over, DeadLetter writes it to the
// dead-letter topic with the cause in its headers.
const (
	Stop       = engine.Stop
	Skip       = engine.Skip
	DeadLetter = engine.DeadLetter
)

// Config says where and how an application runs.
type Config struct {
	// Brokers are some of the cluster's; Client adds options, such as security, to each
	// client that the application makes.
	Brokers []string
	Client  []kgo.Opt
	// AtLeastOnce writes without transactions: after a crash, records may be processed
	// twice. Without it, each one has its effects exactly once.
	AtLeastOnce bool
	// CommitEvery is the longest time between commits, and so how late readers see
	// results. The default is 100 ms.
	CommitEvery time.Duration
	// Stores opens the state of a store of a partition; nil keeps it in memory. Package
	// streams/disk has one that keeps it in files.
	Stores func(app, store string, partition int32) (KV, error)
	// Standbys is the number of other instances that keep a copy of each task's state.
	Standbys int
	// Advertise is the address, host:port, at which other instances reach the Handler
	// of this one. Without, queries find only what is here.
	Advertise string
	// HTTP asks other instances.
	HTTP *http.Client
	// OnFailure decides about records that fail; nil stops the application. It is not
	// asked about errors that Temporary or Fatal marks.
	// DeadLetters is the topic for its DeadLetter; the default is the application's id
	// with -dead-letters behind it.
	OnFailure   func(Failure) Decision
	DeadLetters string
	// Replication is the number of copies of the topics that are made; 0 is the
	// cluster's default.
	Replication int16
	Logger      *slog.Logger
}

func (c *Config) defaults(app string) {
	if c.CommitEvery <= 0 {
		c.CommitEvery = 100 * time.Millisecond
	}
	if c.Stores == nil {
		c.Stores = func(string, string, int32) (KV, error) { return engine.NewMemory(), nil }
	}
	if c.HTTP == nil {
		c.HTTP = &http.Client{Timeout: 10 * time.Second}
	}
	if c.DeadLetters == "" {
		c.DeadLetters = app + "-dead-letters"
	}
	if c.Replication == 0 {
		c.Replication = -1
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
}

func (c *Config) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(c.options(options...)...)
}

func (c *Config) options(more ...kgo.Opt) []kgo.Opt {
	all := append([]kgo.Opt{kgo.SeedBrokers(c.Brokers...)}, more...)
	return append(all, c.Client...)
}
