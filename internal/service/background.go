package service

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/java/properties"
)

// backgroundStartTimeout limits Start. A service retries many errors indefinitely, but a test must fail.
const backgroundStartTimeout = time.Minute

// Background is a service that runs on goroutines of the caller's process, for users' tests.
type Background struct {
	// URL is the advertised address of the service's HTTP server.
	URL string

	stop   context.CancelFunc
	exited chan struct{}
	err    error // valid after exited is closed
}

// Start runs a service, and returns when it is ready. It sets the fields Life, Told and Logger of edges. The
// service's warnings go to logf.
func Start(def Definition, given []properties.Property, edges Edges, logf func(string, ...any)) (*Background, error) {
	settings, _, err := Load(&def, given)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	b := &Background{stop: stop, exited: make(chan struct{})}
	ready := make(chan string, 1)
	var lastWarning atomic.Value
	lastWarning.Store("none")
	log := lineWriter(func(line string) {
		if ctx.Err() == nil {
			lastWarning.Store(line)
			logf("%s: %s", def.Name, line)
		}
	})
	edges.Life = context.Background()
	edges.Told = func(url string) { ready <- url }
	edges.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	go func() {
		defer close(b.exited)
		if err := Run(ctx, &def, settings, edges); err != nil {
			b.err = fmt.Errorf("%s failed: %w", def.Name, err)
		}
	}()
	late := edges.Clock.NewTimer(backgroundStartTimeout)
	defer late.Stop()
	select {
	case <-late.C():
		_ = b.Close() // the warning names the cause
		return nil, fmt.Errorf("%s did not start within %v; its last warning: %s",
			def.Name, backgroundStartTimeout, lastWarning.Load())
	case b.URL = <-ready:
		return b, nil
	case <-b.exited:
		return nil, b.Close()
	}
}

// Close stops the service. It returns an error if the service has failed.
func (b *Background) Close() error {
	b.stop()
	<-b.exited
	return b.err
}

// lineWriter receives the output of a slog handler, which writes one line at a time.
type lineWriter func(line string)

func (w lineWriter) Write(line []byte) (int, error) {
	w(strings.TrimSpace(string(line)))
	return len(line), nil
}
