// Package sim implements "moldau test-broker" and "moldau sim", which run clusters in memory for tests of applications.
package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/sim/simtest"
)

// stopTimeout is the time between the SIGTERM and the SIGKILL of an interrupted command.
const stopTimeout = 10 * time.Second

// Command returns the command "sim".
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("sim", "Test an application against simulated broker faults", serveCommand(a))
}

// options holds the flags of "sim serve".
type options struct {
	clusterFlags
	config           simtest.Config
	seed             int64
	http, clientID   string
	incidents, allow []string
}

func serveCommand(a *clikit.App) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use: "serve [-- COMMAND...]", Short: "Run a cluster in memory, inject incidents and check an application's effects", Args: cobra.ArbitraryArgs,
		Long: `Run three brokers in memory, inject incidents and check an application's effects.

The application declares its expected effects with POST /expect, and reports the
effects that occur with POST /report. The verdict lists the lost, duplicated and
reordered effects. It also fails if no effect was reported, or if an incident never
started or never reached the client that it was aimed at.

If a command is given, it runs with the addresses in MOLDAU_BROKERS and MOLDAU_SIM, and
the verdict is printed when it exits. Otherwise the cluster runs until it is interrupted.
The exit status is 0 only if the command and the verdict succeed. With --registry,
the command also gets MOLDAU_REGISTRY.

With --exit-with-stdin, the cluster stops without a verdict. The exit status is then 1
if an incident has failed or never occurred, unless GET /verdict has reported that.

Incidents:
  lost-ack            a write is stored, but its acknowledgement is lost
  leader-killed       a partition's leader is killed during a write or a read
  rolling-restart     each broker restarts in turn
  coordinator-moved   a group's coordinator moves during an offset commit
  consumer-paused     a consumer is paused until its session has expired
  rebalance-storm     an extra member joins and leaves a group repeatedly
  zone-lost           a broker disappears without closing its connections
  none                no fault

The seed determines the plan of each incident, but not the timing of the application.`,
		Example: `  moldau sim serve --seed 7 --incident lost-ack --topic orders:3 -- python3 app.py
  moldau sim serve --incident rolling-restart --listen 127.0.0.1:19092 --http 127.0.0.1:19090`,
	}
	f := c.Flags()
	f.Int64Var(&o.seed, "seed", 0, "seed that determines the plans of the incidents")
	f.StringSliceVar(&o.incidents, "incident", nil, "incidents to inject one after the other (repeatable)")
	f.StringVar(&o.clientID, "incident-client", "", "client ID to aim --incident at; a final * matches any suffix")
	f.StringSliceVar(&o.allow, "allow", nil, "anomalies that do not fail the verdict: lost, duplicated, reordered or unexpected")
	f.DurationVar(&o.config.Settle, "settle", 5*time.Second, "time without new effects that the verdict waits for")
	f.StringVar(&o.config.Listen, "listen", "127.0.0.1:0", "address of the first broker; the others use the next two ports, and port 0 selects free ports")
	f.StringVar(&o.config.AdvertisedHost, "advertised-host", "", "host name that clients connect to (default: the host of --listen)")
	f.StringVar(&o.http, "http", "127.0.0.1:0", "address of the HTTP API")
	o.register(f)
	_ = c.RegisterFlagCompletionFunc("incident", cobra.FixedCompletions(incidentNames(), cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	c.RunE = func(c *cobra.Command, command []string) error {
		if len(command) > 0 && c.ArgsLenAtDash() != 0 {
			return clikit.Usagef("unexpected argument %q: put -- before the command to run", command[0])
		}
		if len(command) > 0 && o.exitWithStdin {
			return clikit.Usagef("--exit-with-stdin cannot be used with a command, which inherits the standard input")
		}
		err := a.RejectSecurityFlags("the simulated cluster", "remove the flag")
		if err != nil {
			return err
		}
		allow, err := o.parse()
		if err != nil {
			return err
		}
		return o.serve(a, allow, command)
	}
	return c
}

func incidentNames() (names []string) {
	for _, incident := range append(simtest.Incidents(), simtest.None) {
		names = append(names, string(incident))
	}
	return names
}

// checkIncident returns an error unless name is an incident.
func checkIncident(name string) error {
	if !slices.Contains(incidentNames(), name) {
		return fmt.Errorf("must be one of %s", strings.Join(incidentNames(), ", "))
	}
	return nil
}

func parseAnomalies(names []string) (anomalies []simtest.Anomaly, err error) {
	for _, name := range names {
		switch kind := simtest.Anomaly(strings.TrimSpace(name)); kind {
		case simtest.Lost, simtest.Duplicated, simtest.Reordered, simtest.Unexpected:
			anomalies = append(anomalies, kind)
		default:
			return nil, fmt.Errorf("unknown anomaly %q: must be lost, duplicated, reordered or unexpected", name)
		}
	}
	return anomalies, nil
}

// parse validates the flags, completes o.config, and returns the allowed anomalies.
func (o *options) parse() ([]simtest.Anomaly, error) {
	for i, name := range o.incidents {
		o.incidents[i] = strings.TrimSpace(name)
		if err := checkIncident(o.incidents[i]); err != nil {
			return nil, clikit.Usagef("invalid value %q for --incident: %v", name, err)
		}
	}
	if o.clientID != "" && len(o.incidents) == 0 {
		return nil, clikit.Usagef("--incident-client requires --incident")
	}
	if o.seed < 0 {
		return nil, clikit.Usagef("invalid value \"%d\" for --seed: must be at least 0", o.seed)
	}
	o.config.Seed = uint64(o.seed)
	if o.config.Settle <= 0 {
		return nil, clikit.Usagef("invalid value %q for --settle: must be positive", o.config.Settle)
	}
	for _, f := range [][2]string{{"listen", o.config.Listen}, {"http", o.http}} {
		_, port, _ := net.SplitHostPort(f[1]) // an error leaves port empty
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return nil, clikit.Usagef("invalid value %q for --%s: must be host:port", f[1], f[0])
		}
	}
	var err error
	if o.config.Topics, o.config.Properties, err = o.clusterFlags.parse(); err != nil {
		return nil, err
	}
	o.config.Registry = o.registry
	allow, err := parseAnomalies(o.allow)
	if err != nil {
		return nil, clikit.Usagef("invalid value for --allow: %v", err)
	}
	return allow, nil
}

// serve runs the cluster until the command exits or a signal arrives, and prints the verdict.
func (o *options) serve(a *clikit.App, allow []simtest.Anomaly, command []string) error {
	ctx, stopSignals := o.lifetime(a)
	defer stopSignals()
	listener, err := net.Listen("tcp", o.http)
	if err != nil {
		return fmt.Errorf("cannot serve the HTTP API: %w", err)
	}
	defer listener.Close()
	o.config.Logf = logTo(a.Err)
	cluster, err := unlessStopped(ctx, func() (*simtest.Cluster, error) { return simtest.Start(o.config) })
	if err != nil {
		return err
	}
	defer cluster.Close() // the verdict includes its error
	if err := o.inject(cluster); err != nil {
		return err
	}
	server := &http.Server{Handler: newHandler(cluster, allow), ReadHeaderTimeout: time.Minute}
	defer server.Close()
	go func() { _ = server.Serve(listener) }() // it returns at Close

	at := addresses{strings.Join(cluster.Addrs(), ","), "http://" + listener.Addr().String(), cluster.RegistryURL()}
	var commandErr error
	switch {
	case len(command) > 0:
		o.config.Logf("%s", at.readyLine())
		commandErr = runCommand(ctx, a, command, at.variables()...)
	case a.JSON():
		a.Printlnf("%s", at.json())
		<-ctx.Done()
	default:
		a.Printlnf("%s", at.readyLine())
		<-ctx.Done()
	}
	if o.exitWithStdin {
		return errors.Join(cluster.Close(), cluster.Unchecked())
	}
	interrupted := ctx.Err() != nil
	stopSignals() // a further signal ends the wait for the verdict
	if _, exited := errors.AsType[*exec.ExitError](commandErr); commandErr != nil && (interrupted || !exited) {
		return commandErr
	}
	if interrupted {
		o.config.Logf("waiting for running incidents and the settle time; interrupt again to exit without a verdict")
	}
	verdict := cluster.Verdict(0)
	if commandErr != nil {
		verdict.Inconclusive = append(verdict.Inconclusive, commandErr.Error())
	}
	return printVerdict(a, judge(verdict, allow))
}

// inject arms the incidents of the command line.
func (o *options) inject(cluster *simtest.Cluster) (err error) {
	for _, name := range o.incidents {
		if o.clientID == "" {
			err = errors.Join(err, cluster.Inject(simtest.Incident(name)))
		} else {
			err = errors.Join(err, cluster.InjectAt(simtest.Incident(name), o.clientID))
		}
	}
	return err
}

// runCommand runs the application with additional environment variables.
func runCommand(ctx context.Context, a *clikit.App, command []string, env ...string) error {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), a.In, a.Out, a.Err
	if a.JSON() { // the standard output must contain only the verdict
		cmd.Stdout = a.Err
	}
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, stopTimeout
	if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("command %s failed: %w", command[0], err)
	}
	return nil
}

func printVerdict(a *clikit.App, r result) error {
	if a.JSON() {
		if err := a.PrintJSON(r); err != nil {
			return err
		}
	} else {
		outcome := "ok"
		if !r.OK {
			outcome = "failed"
		}
		a.Printlnf("verdict=%s expected=%d lost=%d duplicated=%d reordered=%d unexpected=%d", outcome, r.Expected,
			len(r.Anomalies[simtest.Lost]), len(r.Anomalies[simtest.Duplicated]), len(r.Anomalies[simtest.Reordered]), len(r.Anomalies[simtest.Unexpected]))
	}
	if !r.OK {
		return errors.New(r.Error)
	}
	return nil
}
