package broker

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// close stops all started components in reverse order. If clean is set, it attempts a shutdown that
// needs no recovery at the next start.
func (b *Broker) close(clean bool) error {
	var errs []error
	keep := func(what string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", what, err))
			clean = false
		}
	}
	if b.server.Load() != nil {
		b.validation.Leave()
	}
	if clean && b.manager.Load() != nil && b.uplink.BrokerEpoch() >= 0 && b.cfg.Settings.ControlledShutdown {
		if err := b.leave(); err != nil { // its leaderships move when its session expires
			b.cfg.Events.Emit(NotLetGo{Err: err})
		}
	}
	if b.server.Load() != nil {
		keep("stop accepting", b.server.Load().StopAccepting())
	}
	b.closeStop()
	b.wg.Wait()
	if s := b.backup.Load(); s != nil {
		s.Close()
	}
	if b.tier != nil {
		b.tier.Close()
	}
	if b.handler != nil {
		b.handler.Shares().Close()
	}
	if c := b.cleaner.Load(); c != nil {
		c.Close()
	}
	if b.fetcher != nil {
		b.fetcher.Close()
	}
	if b.manager.Load() != nil {
		b.manager.Load().Close()
	}
	if b.courier != nil { // stop waiting for responses on behalf of the shards
		b.courier.Close()
	}
	// Close the uplink before the connections, whose requests may be waiting for a controller's
	// response. Also close it before the log directories: a directory that cannot be closed cleanly
	// because its disk is full is not lost, but a heartbeat would report it as lost.
	if b.uplink != nil {
		b.uplink.Close()
	}
	b.encryption.wg.Wait() // it waited for the cleaner and the uplink
	if s := b.repair.Load(); s != nil {
		s.Wait()
	}
	if b.server.Load() != nil {
		b.validation.Cancel()
		keep("close connections", b.server.Load().Close())
		b.validation.Close()
	}
	if b.relay != nil {
		b.relay.Close()
	}
	clean = clean && !b.mayHoldLeadership()
	cleanDirs := clean // an offline or full directory does not prevent a clean shutdown of the others
	for _, d := range b.dirs {
		keep("log directory "+d.Path(), d.Close(cleanDirs && (b.manager.Load() != nil || untouched(d)), b.stopEpoch(d)))
	}
	if b.controller != nil {
		keep("controller listener", b.controller.Close())
	}
	if b.quorum != nil {
		keep("metadata quorum", b.quorum.Stop())
	}
	for _, l := range append(b.clientListens, b.controllerListens...) {
		_ = l.ln.Close() // already closed if a server was started for it
	}
	if b.disown {
		keep("release the log directories", identity.Disown(b.identityConfig(), b.identity))
	}
	for _, l := range b.lock {
		keep("release lock", l.Close())
	}
	return errors.Join(errs...)
}

// stopEpoch returns the broker epoch to record in a log directory's clean shutdown marker. It is
// the current epoch, or the previously recorded one if the controllers cannot have registered this
// start. A stale directory keeps its old epoch and so remains stale.
func (b *Broker) stopEpoch(d *logdir.Dir) int64 {
	if b.uplink == nil || !b.uplink.MayBeRegistered() || b.isStaleDir(b.holder.Load(), d) {
		return d.PreviousBrokerEpoch()
	}
	return b.uplink.BrokerEpoch()
}

// untouched reports whether a log directory in which no replica was opened is still as a clean
// shutdown left it. No other directory may be marked clean, because for a topic with `os`
// durability nothing else reveals that records may be lost.
func untouched(d *logdir.Dir) bool {
	return !slices.ContainsFunc(d.Recovered(), func(r logdir.Recovered) bool { return r.Err == nil && !r.State.Evidence.Clean })
}

// leaveWaitMax is the longest that a clean shutdown waits for the controller's permission. If
// partitions need the broker, the controller delays its permission by less than this.
const leaveWaitMax = 5 * time.Second

// leave performs the controlled shutdown, which first moves leaderships to other brokers.
func (b *Broker) leave() error {
	b.drain()
	stop := make(chan struct{})
	done := make(chan struct{})
	b.wg.Add(1)
	go func() {
		defer b.wg.Done()
		b.cfg.Clock.Sleep(leaveWaitMax, done)
		close(stop)
	}()
	defer close(done)
	return b.uplink.ControlledShutdown(stop)
}

// NotLetGo reports that the controller did not move this broker's leaderships before the broker
// stopped, because no controller was available or too few brokers remain.
type NotLetGo struct{ Err error }

// Kind implements event.Event.
func (NotLetGo) Kind() string { return "controlled-shutdown-not-granted" }

// Level returns slog.LevelWarn.
func (NotLetGo) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e NotLetGo) Attrs() []slog.Attr { return []slog.Attr{slog.Any("error", e.Err)} }
