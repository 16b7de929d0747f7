package broker

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/moldau/moldau/broker/internal/bootstrap"
)

// DirectoryOffline reports that a log directory has failed. Its partitions return
// KAFKA_STORAGE_ERROR until the node restarts.
type DirectoryOffline struct {
	Path string
	Err  error
}

// Kind implements event.Event.
func (DirectoryOffline) Kind() string { return "log-directory-offline" }

// Level returns slog.LevelError.
func (DirectoryOffline) Level() slog.Level { return slog.LevelError }

// Attrs returns the path and the error.
func (e DirectoryOffline) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("path", e.Path), slog.Any("error", e.Err)}
}

// PartitionsWithoutLeader reports partitions of this broker that have no leader when the broker
// starts serving. Every eligible replica is damaged or offline.
type PartitionsWithoutLeader struct {
	Topic      string
	Partitions []int32
	// Away lists the offline brokers that the partitions wait for. Each may hold records that no
	// other broker has. Away is empty if no broker has all acknowledged records.
	Away []int32
	// Anew lists the brokers that last held all records and have restarted without the log
	// directory that contains them.
	Anew []int32
}

// Kind implements event.Event.
func (PartitionsWithoutLeader) Kind() string { return "partitions-without-leader" }

// Level returns slog.LevelWarn if an offline broker must return, and slog.LevelError if an operator
// must decide.
func (e PartitionsWithoutLeader) Level() slog.Level {
	if len(e.Away) > 0 {
		return slog.LevelWarn
	}
	return slog.LevelError
}

// partitionsNamedMax is the maximum number of partitions listed in one event.
const partitionsNamedMax = 20

// Attrs returns the partitions and a remedy: the brokers to start, or the command for an unclean
// election.
func (e PartitionsWithoutLeader) Attrs() []slog.Attr {
	repair := "moldau topic elect --unclean " + e.Topic
	list := func(ids []int32) string { return strings.Trim(strings.ReplaceAll(fmt.Sprint(ids), " ", ", "), "[]") }
	switch {
	case len(e.Away) > 0:
		repair = "start node " + list(e.Away)
	case len(e.Anew) > 0:
		repair = "start node " + list(e.Anew) + " with its original log directory, then run: moldau topic elect --unclean " + e.Topic + "; if the directory is permanently lost, add --force"
	}
	return []slog.Attr{
		slog.String("topic", e.Topic), slog.Int("count", len(e.Partitions)),
		slog.Any("partitions", e.Partitions[:min(len(e.Partitions), partitionsNamedMax)]),
		slog.String("repair", repair),
	}
}

// VotersPassedOver reports that the settings list more voters than the cluster has. The list
// applies only when a cluster is bootstrapped.
type VotersPassedOver struct{ Named, Voters int }

// Kind implements event.Event.
func (VotersPassedOver) Kind() string { return "voters-passed-over" }

// Level returns slog.LevelWarn.
func (VotersPassedOver) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e VotersPassedOver) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.Int("named", e.Named), slog.Int("voters", e.Voters),
		slog.String("hint", "controller.quorum.voters applies only when a cluster is bootstrapped; start new controllers with --join, then run 'moldau cluster quorum add'"),
	}
}

// DefaultPortTaken reports that a listener took a free port because another process uses its
// default port.
type DefaultPortTaken struct{ Listener, Taken, Address string }

// Kind implements event.Event.
func (DefaultPortTaken) Kind() string { return "default-port-taken" }

// Level returns slog.LevelWarn.
func (DefaultPortTaken) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e DefaultPortTaken) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("listener", e.Listener), slog.String("taken", e.Taken), slog.String("address", e.Address), slog.String("setting", "--controller-listen (listeners)")}
}

// FirstUserNotMade reports that the configured first user was not created because the cluster
// already has users.
type FirstUserNotMade = bootstrap.FirstUserNotMade

// WaitingForControllers reports that the node is waiting for other nodes, because it has no cluster
// yet or its cluster has no active controller.
type WaitingForControllers = bootstrap.WaitingForControllers

// broadcast wakes all goroutines that wait for the next change.
type broadcast struct {
	mu sync.Mutex
	ch chan struct{}
}

// wait returns a channel that the next wake closes.
func (b *broadcast) wait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ch == nil {
		b.ch = make(chan struct{})
	}
	return b.ch
}

func (b *broadcast) wake() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ch != nil {
		close(b.ch)
		b.ch = nil
	}
}
