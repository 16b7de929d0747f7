package clikit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/security/denial"
	"github.com/moldau/moldau/internal/security/redact"
)

// Exit statuses.
const (
	ExitOK    = 0
	ExitFail  = 1 // the command failed, and one line on stderr explains why
	ExitUsage = 2 // the command line is invalid
)

// DefaultBrokers is the default value of --brokers.
const DefaultBrokers = "127.0.0.1:9092"

// App is one invocation of the binary. It holds the standard streams, the
// environment and the values of the global flags.
type App struct {
	In       io.Reader
	Out, Err io.Writer
	Getenv   func(string) string

	Brokers string // a comma-separated list of host:port
	Format  string // "table" or "json"
	Timeout time.Duration

	flags       *pflag.FlagSet   // the global flags
	contextName string           // the value of --context
	context     *selectedContext // nil until a command connects
	security    securityFlags
	output      *output          // the same writer as Out
	connector   *admin.Connector // nil until the first connection
	started     bool             // the command line has been parsed and validated

	brokersFromFile bool                // Brokers is the value in the file of --command-config
	destructive     bool                // the command deletes or overwrites something
	needs           []denial.Permission // see Needs
}

// New returns an App with the given streams and environment.
func New(in io.Reader, out, errs io.Writer, getenv func(string) string) *App {
	o := &output{Writer: out}
	return &App{In: in, Out: o, Err: errs, Getenv: getenv, output: o}
}

// Setup adds the global flags to root, and installs argument and flag checks in
// all of its commands. Call it after the commands have been added.
func (a *App) Setup(root *cobra.Command) {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if a.Format != "table" && a.Format != "json" {
			return fmt.Errorf("invalid value %q for --format: must be table or json", a.Format)
		}
		if a.Timeout <= 0 {
			return fmt.Errorf("invalid value %q for --timeout: must be positive", a.Timeout)
		}
		if err := rejectEmptyFlags(cmd); err != nil {
			return err
		}
		a.started = true
		a.destructive = isDestructive(cmd)
		return nil
	}
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	flags := root.PersistentFlags()
	flags.StringVarP(&a.Brokers, "brokers", "b", cmp.Or(a.Getenv("MOLDAU_BROKERS"), DefaultBrokers), "bootstrap servers, as host:port,... (alias --bootstrap-server, env MOLDAU_BROKERS)")
	flags.StringVar(&a.Format, "format", "table", "output format: table or json")
	flags.DurationVar(&a.Timeout, "timeout", 10*time.Second, "maximum time to wait for a response")
	flags.StringVar(&a.contextName, "context", a.Getenv("MOLDAU_CONTEXT"), "named cluster to use instead of the current one; see 'moldau context' (env MOLDAU_CONTEXT)")
	a.security.register(flags, a.Getenv)
	a.flags = flags
	root.SetGlobalNormalizationFunc(normalizeFlag)
	explainUsage(root)
	acceptUnits(root)
	a.addCompletions(root)
}

// isDestructive reports whether a command deletes or overwrites something. Such a command names its context.
func isDestructive(c *cobra.Command) bool {
	dryRun, _ := c.Flags().GetBool("dry-run") // false if the command has no such flag
	return !dryRun && slices.Contains([]string{"alter", "apply", "decommission", "delete", "purge", "remove", "reset", "restore", "unregister"}, c.Name())
}

// Execute runs a command line, prints any error, and returns the exit status.
func (a *App) Execute(root *cobra.Command, args []string) int {
	root.SetArgs(args)
	command, err := root.ExecuteC()
	if err == nil {
		if err = a.output.failure(); err == nil {
			return ExitOK
		}
		a.started = true // a failed write is not a usage error, even for --help
	}
	message := redact.URLs(strings.Join(strings.Fields(err.Error()), " "))
	if !a.started || errors.As(err, new(usageError)) {
		fmt.Fprintf(a.Err, "moldau: %s\nTry '%s --help'.\n", withEquivalent(message, command, args), command.CommandPath())
		return ExitUsage
	}
	if a.connector != nil {
		message = a.explainCodes(a.connector.ExplainTimeout(message))
	}
	fmt.Fprintf(a.Err, "moldau: %s\n", message)
	return ExitFail
}

// Interruptible returns a context that is canceled by the first SIGINT or SIGTERM.
func Interruptible() (context.Context, context.CancelFunc) {
	return signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
}

// Parent returns a command that only contains subcommands.
func Parent(use, short string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	c.AddCommand(commands...)
	return c
}

// DryRunFlag adds --dry-run to a command.
func DryRunFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("dry-run", false, "show the changes without applying them")
}

// Hint appends advice to err if err matches target. Libraries do not mention
// commands or flags in their errors, so commands add them with Hint.
func Hint(err, target error, advice string) error {
	if errors.Is(err, target) {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}
