package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/node/auditlog"
	"github.com/moldau/moldau/cmd/internal/node/diagnosis"
	"github.com/moldau/moldau/cmd/internal/node/logging"
	"github.com/moldau/moldau/cmd/internal/node/memlimit"
	"github.com/moldau/moldau/cmd/internal/node/resident"
	"github.com/moldau/moldau/cmd/internal/node/services"
	"github.com/moldau/moldau/cmd/internal/node/systemd"
	"github.com/moldau/moldau/internal/base/profilelabel"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/profiling"
	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/net/tcp"
	"github.com/moldau/moldau/net/transport"
)

// runNode creates a broker with the real clock, network and disks, and runs it until ctx is done.
// It calls ready once, when the broker serves requests. The HTTP server starts before the broker,
// so that health checks can report startup progress.
func runNode(ctx context.Context, cfg *config.Broker, restore *broker.Restore, users []broker.InitialUser, logger *slog.Logger, level *slog.LevelVar, logs *logging.Queue, supervisor *services.Supervisor, notifier *systemd.Notifier, ready func(Addresses, *services.Login)) (err error) {
	defer memlimit.Apply(supervisor.Budget())()
	ctx, credentials := identity.WithMonitor(ctx, logger)
	e, err := openEnvironment(ctx, cfg, logger)
	if err != nil {
		return err
	}
	defer e.close()
	keys, notice := e.keys, e.config.Notice
	e.config.Restore, e.config.LogLevel, e.config.InitialUsers = restore, level, users
	metrics := append(keys.metrics(), credentials, e.start.metric(), supervisor.Metrics())
	profiler, err := startProfiler(ctx, cfg, logger)
	if err != nil {
		return err
	}
	defer profiler.Stop()
	clk := sysclock.New()
	doctor := &diagnosis.Handler{
		ID: cfg.NodeID, More: metrics, Children: supervisor.Health, Profiler: profiler, FilesMax: openFilesMax(), Clock: clk, StartMs: clk.Wall(), Started: clk.Mono(),
	}
	e.config.Diagnose = doctor.Serve
	e.config.MasterKey = doctor.WatchKey(ctx, e.config.MasterKey)
	e.config.Schemas, err = openSchemas(cfg, logger)
	if err != nil {
		return err
	}
	node, err := broker.New(e.config)
	if err != nil {
		return err
	}
	source := snapshots{node, logs, new(sync.Mutex)}
	doctor.Node, doctor.Source = node, source
	httpAddress := ""
	if cfg.HTTPListen != "" {
		server, err := serveHTTP(ctx, e, cfg, source, supervisor, metrics, profiler, logger)
		if err != nil {
			return err
		}
		httpAddress = server.Addr()
		defer func() { err = errors.Join(err, server.Close()) }()
	}
	doctor.HTTP = httpEndpoint(cfg, httpAddress)
	defer followLoad(sysclock.New())()

	background, stopBackground := context.WithCancel(ctx)
	defer stopBackground()
	ended := make(chan struct{})
	go notifier.FollowStart(sysclock.New(), ended, func() systemd.Progress { return e.start.progress(node) })
	watching := make(chan struct{})
	go func() {
		defer close(watching)
		select {
		case <-node.Ready():
			profiler.SetClusterID(node.Identity().ClusterID)
			go settle(sysclock.New(), ended)
			go doctor.MaintainKey(background)
			recordVersion(cfg.MetadataDir, logger)
			resident.Trim()
			login := &services.Login{Config: cfg, Bound: node.Addrs(), CreateUser: node.ServiceUser, Audit: notice}
			ready(boundAddresses(node, cfg, httpAddress), login)
			if cfg.AuditTopic != "" && cfg.IsBroker {
				auditlog.CopyToTopic(background, cfg, login, logger)
			}
		case <-ended:
		}
	}()
	err = node.Run(ctx)
	close(ended)
	stopBackground()
	<-watching
	switch {
	case errors.Is(err, transport.ErrInUse):
		return fmt.Errorf("%w; select other addresses with --listen and --controller-listen (listeners)", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL): // such as the address of a router or of a container's host
		return fmt.Errorf("%w; the address does not belong to this host: listen on all interfaces (listeners=NAME://:PORT) and put the address in advertised.listeners", err)
	}
	hint := ownerHint(err, append(slices.Clone(cfg.LogDirs), cfg.MetadataDir), os.Getuid()) + versionHint(err, cfg.MetadataDir)
	if hint != "" {
		return fmt.Errorf("%w%s", err, hint)
	}
	return err
}

// boundAddresses returns the addresses that the node has actually bound.
func boundAddresses(node *broker.Broker, cfg *config.Broker, http string) Addresses {
	all := node.Addrs()
	list := func(listeners []config.Listener) string {
		var out []string
		for _, l := range listeners {
			out = append(out, all[l.Name])
		}
		return strings.Join(out, ",")
	}
	return Addresses{Kafka: list(cfg.ClientListeners()), Controller: list(cfg.ControllerListeners()), HTTP: http}
}

// listenHTTP opens the port of moldau.http.listen. Kafka properties files do not set it, so two
// nodes on one host often share the default. If the default port is in use, listenHTTP picks a free
// port. If a configured port is in use, it fails.
func listenHTTP(network *tcp.Network, cfg *config.Broker, logger *slog.Logger) (transport.Listener, error) {
	const setting = "moldau.http.listen"
	host, port, _ := net.SplitHostPort(cfg.HTTPListen) // validated when the configuration was loaded
	_, configured := cfg.Static.Get(setting)
	var listener transport.Listener
	err := transport.ErrInUse
	if configured || !slices.ContainsFunc(cfg.Listeners, func(l config.Listener) bool { return strconv.Itoa(l.Port) == port }) {
		listener, err = network.Listen(cfg.HTTPListen)
	}
	if errors.Is(err, transport.ErrInUse) && !configured {
		if listener, err = network.Listen(net.JoinHostPort(host, "0")); err == nil {
			logger.Warn("the default HTTP port is in use; using another port", "taken", cfg.HTTPListen, "http", listener.Addr(), "setting", setting)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot listen for HTTP on %s (%s): %w", cfg.HTTPListen, setting, admin.Cause(err))
	}
	return listener, nil
}

func serveHTTP(ctx context.Context, e *environment, cfg *config.Broker, node snapshots, supervisor *services.Supervisor, more []prometheus.Collector, profiler *profiling.Profiler, logger *slog.Logger) (*observe.Server, error) {
	guard, err := newHTTPGuard(cfg)
	if err != nil {
		return nil, err
	}
	listener, err := listenHTTP(e.network, cfg, logger)
	if err != nil {
		return nil, err
	}
	server, err := observe.New(observe.Config{
		Listener: listener, Source: node, Clock: sysclock.New(), Events: e.events, Logger: logger, Process: true, More: more, CPUProfile: http.HandlerFunc(profiler.ServeCPUProfile),
		TLS: e.keys.httpTLS(cfg), Wrap: guard.wrap, HidesNames: guard.hidesNames,
		Live: node.node.Live, Ready: node.node.Healthy, Synced: node.node.Synced, InSync: node.node.InSync,
		PeersUp: node.node.PeersUp, CaughtUp: node.node.CaughtUp,
		Troubles: func() []string { return append(node.node.Troubles(), supervisor.States()...) },
	})
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	go profilelabel.Do(ctx, profilelabel.Subsystem, "http", func() {
		if err := server.Serve(); err != nil {
			logger.Error("the HTTP server stopped", "error", err)
		}
	})
	return server, nil
}

// openFilesMax returns the limit on open files, or 0 if it is unknown. The Go runtime has already
// raised the soft limit to the hard limit.
func openFilesMax() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return int(min(limit.Cur, math.MaxInt32))
}
