package services

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"github.com/moldau/moldau/cmd/internal/node/container"
	"github.com/moldau/moldau/cmd/internal/node/memlimit"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/security/scrapetoken"
	"github.com/moldau/moldau/internal/service"
)

// Environment variables of a child process.
const (
	childVariable   = "MOLDAU_CHILD"         // if set, stdin starts with properties and closes when the parent exits
	memoryVariable  = "MOLDAU_CHILD_MEMORY"  // hard limit, in bytes
	sharingVariable = "MOLDAU_CHILD_SHARING" // the number of services that share the cgroup's memory; 0 for a fixed limit
)

const (
	restartDelayMin = time.Second      // the delay before the first restart
	restartDelayMax = 30 * time.Second // the delay doubles with each restart, up to this limit
	stableUptime    = time.Minute      // running this long resets the delay
	stopTimeout     = 15 * time.Second // the time a child gets to exit before it is killed
	lineBytesMax    = 1 << 20          // the maximum length of a line of output, in bytes
)

// Supervisor runs the services of a node as child processes of the same binary, and restarts them
// when they exit. A service that panics or exhausts its memory cannot take the broker down.
type Supervisor struct {
	log    *slog.Logger
	out    io.Writer // receives the children's stdout
	errs   io.Writer // receives the children's logs
	budget memlimit.Budget
	exits  *prometheus.CounterVec

	available []service.Definition
	all       []*child
	stopping  chan struct{}
	running   sync.WaitGroup

	mu      sync.Mutex
	stopped bool // stopping is closed, and no more children are started
}

// child is a supervised service. It persists across restarts of the process.
type child struct {
	name  string
	file  string // the properties file, or ""
	args  []string
	moved chan struct{} // signals that the URL of a service has changed

	variables []properties.Property // the properties that the child reads from the environment

	process atomic.Pointer[os.Process] // nil unless the process is running

	mu    sync.Mutex
	state string // a description for /readyz
	url   string // empty unless the service is ready

	health   healthapi.Service
	reported time.Time // when health arrived

	crashCause string // of the current process; empty unless it is crashing
	crashes    crashes
	probation  service.Probation
}

func (c *child) setState(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = fmt.Sprintf(format, args...)
}

// NewSupervisor returns a supervisor for the selected services. Each element of selected is "all",
// a service name, or a name with a properties file, as in registry=schema-registry.properties.
// The supervisor sets the number of services in budget.
func NewSupervisor(available []service.Definition, selected []string, budget memlimit.Budget, log *slog.Logger, out, errs io.Writer) (*Supervisor, error) {
	var names []string
	for _, def := range available {
		names = append(names, def.Name)
	}
	c := &Supervisor{available: available, log: log, out: out, errs: errs, budget: budget, stopping: make(chan struct{})}
	for _, text := range selected {
		name, file, hasFile := strings.Cut(text, "=")
		switch {
		case name == "all":
			for i, n := range names {
				if !c.has(n) && !available[i].OnRequest {
					c.all = append(c.all, &child{name: n, args: []string{n}, state: "not started yet", moved: make(chan struct{}, 1)})
				}
			}
			continue
		case !slices.Contains(names, name):
			return nil, fmt.Errorf("unknown service %q: must be %s, or all", name, strings.Join(names, ", "))
		case c.has(name):
			return nil, fmt.Errorf("service %s is listed twice", name)
		}
		one := &child{name: name, args: []string{name}, state: "not started yet", moved: make(chan struct{}, 1)}
		if hasFile {
			if _, err := os.Stat(file); err != nil {
				return nil, fmt.Errorf("properties of service %s: %w", name, err)
			}
			one.file, one.args = file, append(one.args, "--config", file)
		}
		c.all = append(c.all, one)
	}
	c.budget.Services = len(c.all)
	c.exits = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "moldau_service_exits_total", Help: "Number of times that a service of this node has exited or failed to start.",
	}, []string{"service"})
	for _, one := range c.all {
		c.exits.WithLabelValues(one.name) // Prometheus needs the zero to see the first increase
	}
	return c, nil
}

// Metrics returns the supervisor's metrics.
func (c *Supervisor) Metrics() prometheus.Collector { return c.exits }

// UseVariables makes the services read their environment variables. The supervisor needs the same
// properties to choose a service's listener and ACLs. Call it before Start.
func (c *Supervisor) UseVariables(environ []string) error {
	for _, def := range c.available {
		if _, reads := container.ImageOf(&def); !reads {
			continue
		}
		i := slices.IndexFunc(c.all, func(one *child) bool { return one.name == def.Name })
		if i < 0 {
			for _, warning := range container.UnreadVariables(&def, environ, "to run the service in this container, add "+def.Name+" to MOLDAU_SERVICES") {
				c.log.Warn(warning)
			}
			continue
		}
		loaded, err := container.LoadService(&def, nil, environ, false, container.ReadFile)
		if err != nil {
			return err
		}
		c.all[i].variables = loaded.Properties
		c.all[i].args = append(c.all[i].args, "--env")
	}
	return nil
}

func (c *Supervisor) has(name string) bool {
	return slices.ContainsFunc(c.all, func(one *child) bool { return one.name == name })
}

// States returns one line for each service, for /readyz.
func (c *Supervisor) States() (lines []string) {
	for _, one := range c.all {
		one.mu.Lock()
		lines = append(lines, "service "+one.name+": "+one.state)
		one.mu.Unlock()
	}
	return lines
}

// Start starts all services as clients of the node.
func (c *Supervisor) Start(node *Login) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopped || len(c.all) == 0 {
		return
	}
	c.running.Go(c.guardMemory)
	for _, one := range c.all {
		c.running.Go(func() { c.supervise(one, node) })
	}
}

// Stop stops all services and waits for them to exit.
func (c *Supervisor) Stop() {
	c.mu.Lock()
	if !c.stopped {
		c.stopped = true
		close(c.stopping)
	}
	c.mu.Unlock()
	c.running.Wait()
}

// supervise runs a child, and restarts it with backoff until Stop is called.
func (c *Supervisor) supervise(one *child, node *Login) {
	delay := restartDelayMin
	for {
		started := time.Now()
		err := c.run(one, node)
		select {
		case <-c.stopping:
			return
		default:
		}
		if time.Since(started) > stableUptime {
			delay = restartDelayMin
		}
		c.log.Warn("a service exited", "service", one.name, "error", err, "again_in", delay)
		c.exits.WithLabelValues(one.name).Inc()
		one.setExit(err, time.Since(started))
		one.setState("exited (%v), restarting in %s", err, delay)
		select {
		case <-c.stopping:
			return
		case <-time.After(delay):
		}
		delay = retry.Between(restartDelayMin, restartDelayMax).Next(delay)
	}
}

// run starts one process for a child and waits for it to exit.
func (c *Supervisor) run(one *child, node *Login) error {
	def := &c.available[slices.IndexFunc(c.available, func(d service.Definition) bool { return d.Name == one.name })]
	broker, given, err := node.Prepare(def, one.file, one.variables...)
	if err != nil {
		return err
	}
	if err := checkCallers(def, one.file, given, node.Config.Authorize, one.variables...); err != nil {
		return err
	}
	if file := node.Config.HTTPTokenFile; file != "" {
		given = append(given, properties.Property{Name: scrapetoken.Property, Value: file})
	}
	given = append(given, inheritProfiling(node.Config)...)
	program, err := os.Executable()
	if err != nil {
		return err
	}
	args := slices.Insert(slices.Clone(one.args), 1, strings.Fields(def.Subcommand)...)
	cmd := exec.Command(program, append(args, "--brokers", broker)...)
	cmd.Env = slices.Concat(os.Environ(), []string{childVariable + "=1"}, c.memoryVariables())
	cmd.Env = append(cmd.Env, formatProbation(one.beginProbation(time.Now())))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // only the parent receives the terminal's interrupt, and it stops the children first
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out := &lineWriter{each: func(line string) {
		if takeAudit(line, node.Audit) || one.takeHealth(line) {
			return
		}
		if at, ok := strings.CutPrefix(line, "ready "+one.name+"="); ok {
			c.setURL(one, at)
			one.setState("ready at %s", at)
		}
		fmt.Fprintln(c.out, line)
	}}
	cmd.Stdout = out
	cmd.Stderr = &lineWriter{each: func(line string) {
		one.noteCrash(crashCauseOf(line))
		fmt.Fprintf(c.errs, "%s: %s\n", one.name, line)
	}}
	cmd.WaitDelay = stopTimeout
	if err := cmd.Start(); err != nil {
		return errors.Join(err, stdin.Close())
	}
	one.process.Store(cmd.Process)
	defer one.process.Store(nil)
	exited := make(chan struct{})
	defer close(exited)
	defer c.setURL(one, "")
	go c.inform(one, stdin, given, exited)
	one.setState("starting")
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err = <-ended:
		if err == nil {
			err = errors.New("exited unexpectedly with status 0")
		}
		return err
	case <-c.stopping: // inform tells the child
	}
	select {
	case err = <-ended:
		if err != nil {
			c.log.Warn("a service did not complete its shutdown", "service", one.name, "error", err)
		}
	case <-time.After(stopTimeout):
		c.log.Warn("a service did not exit in time and is being killed", "service", one.name)
		_ = cmd.Process.Kill()
		err = <-ended
	}
	return err
}

// lineWriter splits its input into lines and passes them to each, without the line ending.
type lineWriter struct {
	each func(string)
	rest []byte
}

func (l *lineWriter) Write(b []byte) (int, error) {
	l.rest = append(l.rest, b...)
	for {
		advance, line, _ := bufio.ScanLines(l.rest, len(l.rest) > lineBytesMax)
		if advance == 0 {
			return len(b), nil
		}
		l.each(string(line))
		l.rest = append(l.rest[:0], l.rest[advance:]...)
	}
}

// limitMemory sets the hard memory limit of a child. An allocation beyond the limit fails and
// terminates the process.
func limitMemory(text string) error {
	limit, err := strconv.ParseUint(text, 10, 64)
	if err != nil || limit == 0 {
		return err
	}
	return unix.Setrlimit(unix.RLIMIT_DATA, &unix.Rlimit{Cur: limit, Max: limit})
}
