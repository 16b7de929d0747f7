package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/node/logging"
	"github.com/moldau/moldau/cmd/internal/node/memlimit"
	"github.com/moldau/moldau/cmd/internal/node/services"
	"github.com/moldau/moldau/cmd/internal/node/systemd"
	"github.com/moldau/moldau/internal/base/profilelabel"
	"github.com/moldau/moldau/internal/security/privatedir"
	"github.com/moldau/moldau/internal/service"
)

// Process describes a node to run in this process.
type Process struct {
	Config *config.Broker
	// Restore, if not nil, builds a new cluster from a backup.
	Restore *broker.Restore
	// InitialUsers are created if the cluster has no SCRAM users yet.
	InitialUsers []broker.InitialUser
	// Services are the services that Config.Services can select.
	Services []service.Definition
	// Env makes the services read their environment variables.
	Env bool
	// Warnings are logged before the node starts.
	Warnings []string
	// Stdout receives the output of services. Stderr receives the log.
	Stdout, Stderr io.Writer
	// Ready is called once, when the node serves requests.
	Ready func(Addresses)
	// Stop, if not nil, stops the node when it is closed. The caller then handles the signals.
	Stop <-chan struct{}
}

// Addresses are the addresses that a node has bound. Each is a comma-separated
// list, and is empty if the node has no such listener.
type Addresses struct{ Kafka, Controller, HTTP string }

// Run runs the node and its services until the node fails or the process
// receives SIGINT or SIGTERM. A second signal exits the process immediately.
func (p *Process) Run() error {
	cfg := p.Config
	labeled := profilelabel.Start(context.Background(), "node") // for the goroutines of no other subsystem
	// The reader of the log or of the ready line, such as a log shipper, may
	// exit. The node must not be killed by its next write.
	signal.Ignore(syscall.SIGPIPE)
	logs := logging.NewQueue(p.Stderr, cfg)
	defer logs.Close()
	level := cfg.NewLogLevel()
	logger := slog.New(logging.NewHandler(logs, cfg, level))
	for _, w := range slices.Concat(p.Warnings, cfg.UseMisread(hasFiles), cfg.AtStart(hasFiles)) {
		logger.Warn(w)
	}
	restrictDirectories(cfg, logger)

	signals := make(chan os.Signal, 2)
	if p.Stop == nil {
		signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
		defer signal.Stop(signals)
	}
	notifier := systemd.NewNotifier(logger)
	budget := memlimit.Budget{ServiceBytes: cfg.ServiceMemoryBytes}
	_, budget.Fixed = cfg.Static.Get("moldau.service.memory.bytes")
	supervisor, err := services.NewSupervisor(p.Services, cfg.Services, budget, logger, p.Stdout, logs)
	if err != nil {
		return err
	}
	if len(cfg.Services) > 0 && !cfg.IsBroker {
		return errors.New("services require a broker, but this node has only the controller role")
	}
	if p.Env {
		if err := supervisor.UseVariables(os.Environ()); err != nil {
			return err
		}
	}
	defer supervisor.Stop()
	ctx, stop := context.WithCancel(labeled)
	defer stop()
	finished := make(chan struct{})
	defer close(finished)
	go func() {
		select {
		case s := <-signals:
			logger.Info("stopping", "signal", s.String())
		case <-p.Stop:
		case <-finished:
			return
		}
		notifier.Stopping()
		go func() { // services stop first, because they need the broker to leave their groups
			supervisor.Stop()
			stop()
		}()
		select {
		case <-signals:
			logs.Close()
			os.Exit(1)
		case <-finished:
		}
	}()
	var unreachable error
	// A node with data never exits because of a service. A backup can have the group members of other hosts.
	firstStart := !hasFiles(cfg.MetadataDir) && p.Restore == nil
	err = runNode(ctx, cfg, p.Restore, p.InitialUsers, logger, level, logs, supervisor, notifier, func(bound Addresses, login *services.Login) {
		if firstStart {
			if unreachable = supervisor.CheckPeers(ctx, login); unreachable != nil {
				stop()
				return
			}
		}
		p.Ready(bound)
		supervisor.Start(login)
	})
	if err == nil || errors.Is(err, context.Canceled) {
		return unreachable
	}
	return err
}

// restrictDirectories closes the node's existing directories to other users. New ones are created closed.
func restrictDirectories(cfg *config.Broker, logger *slog.Logger) {
	dirs := append(slices.Clone(cfg.LogDirs), cfg.MetadataDir)
	for _, store := range []string{cfg.StoreURL, cfg.BundleStoreURL} {
		u, err := url.Parse(store)
		if err == nil && u.Scheme == "file" {
			dirs = append(dirs, u.Path)
		}
	}
	for _, dir := range slices.Compact(dirs) {
		if err := privatedir.Restrict(dir); err != nil {
			logger.Warn("cannot close a data directory to other users", "error", err)
		}
	}
}

// hasFiles reports whether a directory exists and is not empty.
func hasFiles(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && len(entries) > 0
}
