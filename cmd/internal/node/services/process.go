package services

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/node/headroom"
	"github.com/moldau/moldau/cmd/internal/node/logging"
	"github.com/moldau/moldau/internal/base/profilelabel"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/internal/service"
)

// Process is the environment of a service that runs in this process.
type Process struct {
	Stdin  io.Reader
	Stderr io.Writer // receives the log
	Getenv func(string) string
	Ready  func(url string) // called when the service accepts requests
	// Stdout carries the audit entries of a child process to its parent.
	Stdout io.Writer
	// OpenAudit opens the service's own audit log.
	OpenAudit func(path string, logger *slog.Logger) (record func(audit.Entry), stop func(), err error)
	// Exit ends the process if a shutdown takes too long, or if the parent node has crashed.
	Exit func(status int)
	// Unlisted disables the health reports to the brokers.
	Unlisted bool

	siblings siblings
}

// IsChild reports whether a Supervisor started this process.
func (p *Process) IsChild() bool { return p.Getenv(childVariable) != "" }

// Inherited returns the properties that the parent node sent to this process,
// or nil if there is no parent node. It must be called at most once, before Run.
func (p *Process) Inherited() ([]properties.Property, error) {
	if !p.IsChild() {
		return nil, nil
	}
	in := bufio.NewReader(p.Stdin)
	p.Stdin = in
	given, err := receiveProperties(in)
	return p.siblings.take(given), err
}

// Run logs the warnings and runs a service until it fails, the process receives
// SIGINT or SIGTERM, or the parent node exits.
func (p *Process) Run(def *service.Definition, settings *service.Settings, warnings []string) error {
	labeled := profilelabel.Start(context.Background(), def.Name)
	signal.Ignore(syscall.SIGPIPE)
	logConfig := &config.Broker{LogLevel: settings.Text("moldau.log.level"), LogFormat: strings.ToLower(settings.Text("moldau.log.format"))}
	logs := logging.NewQueue(p.Stderr, logConfig)
	defer logs.Close()
	logger := logging.NewLogger(logs, logConfig)
	for _, w := range warnings {
		logger.Warn(w)
	}
	if def.Yields {
		if err := p.yieldCPUs(); err != nil {
			logger.Debug("cannot lower the process priority", "error", err)
		}
	}
	defer p.followMemory()()
	if def.HeapHeadroom > 0 && p.Getenv("GOGC") == "" {
		headroom.Keep(uint64(def.HeapHeadroom))
	}
	ctx, stop := signal.NotifyContext(labeled, os.Interrupt, syscall.SIGTERM)
	defer stop()
	// After stop, a second signal kills the process. The node's request is no signal, because systemd's may follow it.
	context.AfterFunc(ctx, stop)
	if p.IsChild() {
		if err := limitMemory(p.Getenv(memoryVariable)); err != nil {
			logger.Warn("cannot set the memory limit", "error", err)
		}
		var shutDown context.CancelFunc
		ctx, shutDown = context.WithCancel(ctx)
		go func() {
			p.siblings.follow(bufio.NewReader(p.Stdin), shutDown)
			// The node has crashed. A shutdown would wait for its broker, and would keep the port and the state that
			// the service of the restarted node needs. Every service recovers from a crash.
			p.Exit(1)
		}()
	}
	context.AfterFunc(ctx, func() { logger.Info("stopping") })
	defer watchShutdown(ctx, sysclock.New(), p.shutdownTimeout(settings), func(timeout time.Duration) {
		logger.Error("the service did not stop in time, and exits without completing its shutdown", "timeout", timeout)
		logs.Close()
		p.Exit(1)
	})()
	host, err := os.Hostname()
	if err != nil {
		host = "localhost"
	}
	record, stopAudit, err := p.auditLog(settings.Text("moldau.audit.file"), logger)
	if err != nil {
		return err
	}
	defer stopAudit()
	profiler, err := startProfiler(ctx, def, settings, host, logger)
	if err != nil {
		return err
	}
	defer profiler.Stop()
	life, credentials := identity.WithMonitor(labeled, logger)
	edges := service.Edges{
		Life: life, Clock: sysclock.New(), Entropy: sysclock.Entropy{},
		Dial:     (&net.Dialer{Timeout: admin.DialTimeout}).DialContext,
		Listen:   listen,
		ReadFile: os.ReadFile, Logger: logger, Hostname: host, LookupHost: net.DefaultResolver.LookupHost,
		Collectors: []prometheus.Collector{collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), credentials},
		Told:       p.Ready, Getenv: p.Getenv, Audit: record, Sibling: p.siblings.url,
		ReportToParent:  p.reportToParent(),
		ReportToCluster: !p.Unlisted,
		Probation:       parseProbation(p.Getenv(probationVariable)),
	}
	if profiler != nil {
		edges.Profiler = profiler
	}
	err = service.Run(ctx, def, settings, edges)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// listen opens a TCP listener. It shortens an error to its cause.
func listen(address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	return l, admin.Cause(err)
}

// yieldCPUs gives other processes on the host precedence. A low priority is not
// enough: if this process occupies every CPU, a broker that wakes up must wait
// for a time slice to expire. The process therefore also uses only half of the
// CPUs, unless GOMAXPROCS is set.
func (p *Process) yieldCPUs() error {
	if p.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0)/2, 1))
	}
	return lowerPriority()
}
