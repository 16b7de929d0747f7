// Package moving holds what the commands that move replicas share: their flags,
// the display of a plan, and its execution with progress lines.
package moving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/clusterload"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Flags holds the limits that the user has chosen.
type Flags struct{ moves.Limits }

// Register adds the flags to a command.
func (f *Flags) Register(flags *pflag.FlagSet) {
	defaults := moves.Limits{}.WithDefaults()
	f.PerBroker, f.Total = defaults.PerBroker, defaults.Total
	flags.Var((*rate)(&f.Throttle), "throttle", "maximum rate at which each broker copies replicas, per second, such as 50MB (default unlimited)")
	flags.Var((*count)(&f.PerBroker), "max-moves-per-broker", "maximum number of concurrent moves from or to one broker")
	flags.Var((*count)(&f.Total), "max-moves", "maximum number of concurrent moves in the cluster")
}

// rate is a flag in bytes per second.
type rate int64

func (*rate) Type() string     { return "rate" }
func (r *rate) String() string { return clikit.Itoa(int64(*r)) }

func (r *rate) Set(s string) error {
	n, err := units.ParseRate(s)
	*r = rate(n)
	return err
}

// count is a flag that must be positive.
type count int

func (*count) Type() string     { return "int" }
func (c *count) String() string { return strconv.Itoa(int(*c)) }

func (c *count) Set(s string) error {
	n, err := strconv.Atoi(s)
	if err != nil || n <= 0 {
		return errors.New("must be a positive integer")
	}
	*c = count(n)
	return nil
}

// ParseID parses the ID of a node.
func ParseID(s string) (int32, error) {
	id, err := strconv.ParseInt(strings.TrimSpace(s), 10, 32)
	if err != nil || id < 0 {
		return 0, clikit.Usagef("invalid node ID %q: must be a non-negative integer", s)
	}
	return int32(id), nil
}

// WithClient is like App.WithAdmin for long operations. The context ends only with an interrupt.
func WithClient(a *clikit.App, f func(ctx context.Context, client *admin.Client) error) error {
	ctx, stop := clikit.Interruptible()
	defer stop()
	client, err := a.Dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	return f(ctx, admin.NewClient(client, a.Timeout))
}

// Read returns the state of the cluster, with the sizes of the partitions. If a broker has just
// stopped, Read waits until the cluster lists it as offline.
func Read(ctx context.Context, client *admin.Client) (sample *clusterload.Sample, err error) {
	ctx, cancel := client.Bound(ctx)
	defer cancel()
	const retryPause = 200 * time.Millisecond
	policy := waits.Policy{Clock: sysclock.New(), Backoff: retry.Between(retryPause, retryPause)}
	err = policy.Retry(ctx, func() error {
		sample, err = clusterload.Read(ctx, client, policy.Clock)
		if brokerStopped(err) {
			return waits.For(waits.Broker, err)
		}
		return err
	})
	return sample, err
}

// brokerStopped reports whether a request failed because its broker has stopped, or has just been fenced.
func brokerStopped(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, kerr.BrokerNotAvailable)
}

// Notef prints a line to the standard error, which keeps JSON output valid.
func Notef(a *clikit.App, format string, args ...any) { fmt.Fprintf(a.Err, format+"\n", args...) }

// PrintPlan prints a plan as a table, or as JSON.
func PrintPlan(a *clikit.App, plan []moves.Move) error {
	if a.JSON() {
		return a.PrintJSON(append([]moves.Move{}, plan...))
	}
	if len(plan) == 0 {
		a.Printlnf("nothing to move")
		return nil
	}
	var rows [][]string
	for _, m := range plan {
		rows = append(rows, append(Cells(m), clikit.FormatSize(m.Bytes)))
	}
	return a.Table([]string{"TOPIC", "PARTITION", "FROM", "TO", "LOG-DIRS", "SIZE"}, rows)
}

// Cells returns the topic, partition, current replicas, target replicas and log directories of a move.
func Cells(m moves.Move) []string {
	var dirs []string
	for _, id := range slices.Sorted(maps.Keys(m.Dirs)) {
		dirs = append(dirs, fmt.Sprintf("%d:%s", id, m.Dirs[id]))
	}
	return []string{m.Topic, clikit.Itoa(m.Partition), admin.JoinIDs(m.From), admin.JoinIDs(m.To), strings.Join(dirs, ",")}
}

// Execute runs a plan and prints its result.
func Execute(a *clikit.App, client *admin.Client, plan []moves.Move, f Flags) error {
	progress, err := Run(a, client, plan, f, false)
	return cmp.Or(PrintResult(a, progress), err)
}

// ShowAndRun prints a plan, unless the output is JSON, and then runs it.
func ShowAndRun(a *clikit.App, client *admin.Client, plan []moves.Move, f Flags) (moves.Progress, error) {
	if !a.JSON() && len(plan) > 0 {
		if err := PrintPlan(a, plan); err != nil {
			return moves.Progress{}, err
		}
	}
	return Run(a, client, plan, f, false)
}

// cancelTimeouts is the multiple of --timeout for which an interrupted command tries to cancel its moves.
const cancelTimeouts = 3

// Run runs a plan, or cancels its moves if cancel is set, and prints progress lines. The first
// interrupt cancels the moves, and the second leaves them as they are. So does a cancellation
// that takes too long, because the cluster may be gone.
func Run(a *clikit.App, client *admin.Client, plan []moves.Move, f Flags, cancel bool) (moves.Progress, error) {
	ctx, detach := context.WithCancel(context.Background())
	defer detach()
	signals, canceled := make(chan os.Signal, 2), make(chan struct{})
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	if cancel {
		close(canceled)
	}
	go func() {
		defer detach()
		select {
		case <-ctx.Done():
			return
		case <-signals:
		}
		if cancel {
			return
		}
		close(canceled)
		select {
		case <-ctx.Done():
		case <-signals:
		case <-time.After(cancelTimeouts * a.Timeout):
		}
	}()
	lines := progressLines{a: a, canceled: canceled}
	progress, err := executor.Run(ctx, client, plan, executor.Options{Limits: f.Limits, Clock: sysclock.New(), Cancel: canceled, Progress: lines.print})
	if errors.Is(err, context.Canceled) {
		err = errors.New("interrupted: the running moves continue with their throttles; run \"moldau topic reassign\" with --resume or --cancel")
	}
	return progress, err
}

// progressEvery is the shortest interval between two progress lines.
const progressEvery = 2 * time.Second

// progressLines prints the progress of a plan to the standard error.
type progressLines struct {
	a        *clikit.App
	canceled <-chan struct{}
	last     string
	at       time.Time
}

func (l *progressLines) print(p moves.Progress) {
	select {
	case <-l.canceled:
		if l.canceled = nil; !p.Finished() {
			Notef(l.a, "canceling the running moves")
		}
	default:
	}
	line := fmt.Sprintf("%d of %d moves done, %d running, %s of %s copied", p.Done, len(p.Moves), p.Running, clikit.FormatSize(p.BytesCopied), clikit.FormatSize(p.BytesTotal))
	if p.Slowed != "" {
		line += " (slowed: " + clikit.Printable(p.Slowed) + ")"
	}
	if line != l.last && time.Since(l.at) >= progressEvery && (!p.Finished() || p.Slowed != "") {
		l.last, l.at = line, time.Now()
		Notef(l.a, "%s", line)
	}
}

// PrintResult prints the moves that did not succeed and a summary, or all moves as JSON.
func PrintResult(a *clikit.App, p moves.Progress) error {
	if a.JSON() {
		p.Moves = append([]moves.Status{}, p.Moves...)
		return a.PrintJSON(p)
	}
	for _, m := range p.Moves {
		if m.Error != "" {
			a.Printlnf("%s: %s: %s", m.Key(), m.State, clikit.Printable(m.Error))
		}
	}
	switch {
	case len(p.Moves) == 0:
		a.Printlnf("nothing to move")
	case p.Done == len(p.Moves):
		a.Printlnf("completed %s", clikit.Count(p.Done, "move"))
	default:
		a.Printlnf("completed %d of %s: %d failed, %d canceled", p.Done, clikit.Count(len(p.Moves), "move"), p.Failed, p.Canceled)
	}
	return nil
}
