package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/wake"
)

const (
	defaultBrokers = "127.0.0.1:9092"
	dialTimeout    = 5 * time.Second
)

// app is one invocation: its streams and what all commands share.
type app struct {
	in        io.Reader
	out, errs io.Writer
	getenv    func(string) string

	brokers string // host:port, comma-separated
	format  string // table or json
	timeout time.Duration

	security clientSecurity
	dials    *dials
	started  bool // a command runs: errors are no longer of usage
}

// usageError is a wrong use that only shows once a command runs.
func (a *app) usageError(format string, args ...any) error {
	a.started = false
	return fmt.Errorf(format, args...)
}

func (a *app) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "moldau",
		Short:         "Kafka's protocol, log and cluster in one binary",
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if a.format != "table" && a.format != "json" {
				return fmt.Errorf("invalid value %q for --format: want table or json", a.format)
			}
			if a.timeout <= 0 {
				return fmt.Errorf("invalid value %q for --timeout: want more than 0", a.timeout)
			}
			if err := emptyFlag(cmd); err != nil {
				return err
			}
			a.started = true
			return nil
		},
	}
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.errs)
	brokers := a.getenv("MOLDAU_BROKERS")
	if brokers == "" {
		brokers = defaultBrokers
	}
	flags := root.PersistentFlags()
	flags.StringVarP(&a.brokers, "brokers", "b", brokers, "brokers to ask first, as host:port,... (or MOLDAU_BROKERS)")
	flags.StringVar(&a.format, "format", "table", "form of the output: table or json")
	flags.DurationVar(&a.timeout, "timeout", 10*time.Second, "longest wait for an answer")
	a.security.flags(flags, a.getenv)
	root.AddCommand(a.startCommand(), a.topicCommand(), a.produceCommand(), a.consumeCommand(),
		a.groupCommand(), a.txnCommand(), a.configCommand(), a.clusterCommand(), a.aclCommand(), a.userCommand(), a.quotaCommand(), a.certCommand(), a.auditCommand(), a.schemaCommand(), a.connectorCommand(), a.streamsCommand(), a.dumpCommand(), a.monitoringCommand(), a.versionCommand())
	for _, def := range services() {
		c := a.serviceCommand(&def)
		if def.Name == "connect" {
			c.AddCommand(a.connectRunCommand())
		}
		root.AddCommand(c)
	}
	root.SetGlobalNormalizationFunc(kafkasFlag)
	explainUsage(root)
	return root
}

// group is a command that only holds others.
func group(use, short string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	c.AddCommand(commands...)
	return c
}

// dryRunFlag adds --dry-run to a command that changes something.
func dryRunFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("dry-run", false, "only say what would change")
}

func (a *app) json() bool { return a.format == "json" }

// client connects to the cluster. The first request is made here, so that a
// cluster that cannot be reached is told at once and in one line.
func (a *app) client(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	var seeds []string
	for _, s := range strings.Split(a.brokers, ",") {
		if s = strings.TrimSpace(s); s == "" {
			continue
		}
		if listener, _, found := strings.Cut(s, "://"); found {
			return nil, a.usageError("invalid value %q for %s: want host:port, without %s://", s, a.brokersFrom(), listener)
		}
		_, port, err := net.SplitHostPort(s)
		if err != nil && (!strings.Contains(s, ":") || net.ParseIP(s) != nil) {
			s, port, err = net.JoinHostPort(s, "9092"), "9092", nil
		}
		if n, wrong := strconv.ParseUint(port, 10, 16); err != nil || wrong != nil || n == 0 {
			return nil, a.usageError("invalid value %q for %s: want host:port, an IPv6 host in brackets", s, a.brokersFrom())
		}
		seeds = append(seeds, s)
	}
	if len(seeds) == 0 {
		return nil, a.usageError("no broker given: want %s with host:port", a.brokersFrom())
	}
	secured, err := a.security.opts()
	if err != nil {
		return nil, err
	}
	if a.dials == nil {
		a.dials = newDials(seeds)
	}
	a.dials.tls = secured.tls
	if secured.tls == nil {
		seeds = awakeFirst(ctx, seeds)
	}
	base := []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.ClientID("moldau"), kgo.Dialer(a.dials.dial), kgo.RequestTimeoutOverhead(a.patience()),
		kgo.RetryTimeout(a.timeout), kgo.MetadataMinAge(100 * time.Millisecond), wake.Fetches(),
	}
	client, err := kgo.NewClient(append(append(base, secured.login...), opts...)...)
	if err != nil {
		return nil, err
	}
	ping, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	if err := client.Ping(ping); err != nil {
		defer client.Close()
		var refused *dialError
		switch {
		case errors.As(err, &refused) && refused.advertised:
		case refused != nil: // its address is named anyway
			err = refused.cause
		default:
			if controller := controllerAmong(ping, client, seeds); controller != "" {
				return nil, fmt.Errorf("%s is a listener for controllers: %s wants a broker's listener for clients, which the line \"ready\" of its start calls kafka", controller, a.brokersFrom())
			}
		}
		return nil, fmt.Errorf("cannot reach %s: %w", strings.Join(seeds, ","), reason(err))
	}
	return client, nil
}

// controllerAmong is the first of the seeds that answers as a listener for controllers, which tells
// nobody of topics; it is empty if there is none.
func controllerAmong(ctx context.Context, client *kgo.Client, seeds []string) string {
	for i, broker := range client.SeedBrokers() {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "moldau", "1" // who has no name is refused
		resp, err := req.RequestWith(ctx, broker)
		metadata := func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == int16(kmsg.Metadata) }
		if err == nil && resp.ErrorCode == 0 && !slices.ContainsFunc(resp.ApiKeys, metadata) {
			return seeds[i]
		}
	}
	return ""
}

// brokersFrom is the setting that named the brokers.
func (a *app) brokersFrom() string {
	if a.brokers == a.getenv("MOLDAU_BROKERS") {
		return "MOLDAU_BROKERS"
	}
	return "--brokers"
}

// patience is how long one broker may take for an answer, beyond what the request itself
// allows: there has to be time to ask others.
func (a *app) patience() time.Duration { return max(a.timeout/4, time.Second) }

// awakeFirst puts the broker that answers first before the others: they may hang, and
// would be asked in turn.
func awakeFirst(ctx context.Context, seeds []string) []string {
	if len(seeds) == 1 {
		return seeds
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	answered := make(chan int, len(seeds))
	var asked sync.WaitGroup
	for i, seed := range seeds {
		asked.Go(func() {
			if answers(ctx, seed) {
				answered <- i
				cancel()
			}
		})
	}
	asked.Wait()
	select {
	case first := <-answered:
		return slices.Concat(seeds[first:first+1], seeds[:first], seeds[first+1:])
	default:
		return seeds
	}
}

// answers asks a broker for the versions that it knows, until ctx ends. The client
// library's first request would wait longer.
func answers(ctx context.Context, address string) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer conn.Close()
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)); err != nil {
		return false
	}
	_, err = io.ReadFull(conn, make([]byte, 4))
	return err == nil
}

// withAdmin runs f with an admin client and the command's time limit.
func (a *app) withAdmin(f func(ctx context.Context, admin *admin) error) error {
	ctx, stop := interruptible()
	defer stop()
	client, err := a.client(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	adm := &admin{Client: kadm.NewClient(client), raw: client, first: client.SeedBrokers()[0], patience: a.patience()}
	adm.SetTimeoutMillis(int32(min(a.timeout, time.Hour).Milliseconds()))
	return f(ctx, adm)
}

// admin is the admin client, and the client below it for what it lacks.
type admin struct {
	*kadm.Client
	raw      *kgo.Client
	first    *kgo.Broker   // has answered
	patience time.Duration // for an answer that the rest can do without
}

// interruptible ends with the first interrupt.
func interruptible() (context.Context, context.CancelFunc) {
	return signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
}

// retryPause is the wait before a coordinator that is still loading, or ending a
// transaction, or whose topic is being made, is asked again.
const retryPause = 100 * time.Millisecond

// retry calls f until it succeeds, fails for good, or ctx ends.
func retry(ctx context.Context, f func() error) error {
	for {
		err := f()
		if transient(err) == nil {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryPause):
		}
	}
}

// transient is err if asking again may help, else nil.
func transient(err error) error {
	for _, code := range []*kerr.Error{kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.ConcurrentTransactions} {
		if errors.Is(err, code) {
			return err
		}
	}
	return nil
}

// errNoAnswer is the end of a time limit.
var errNoAnswer = errors.New("no answer in time")

// reason shortens what the client library wraps around the cause.
func reason(err error) error {
	var op *net.OpError
	var errno syscall.Errno
	var closed *kgo.ErrFirstReadEOF
	var unwritten outputError
	var dial *dialError
	var late net.Error
	switch {
	case errors.As(err, &dial):
		return dial
	case errors.As(err, &unwritten):
		return unwritten
	case errors.As(err, &closed):
		return errors.New("the broker closed the connection: it may be cut off from its cluster, or ask for TLS or SASL")
	case errors.As(err, &errno):
		return errno
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &late) && late.Timeout(), errors.Is(err, kgo.ErrRecordTimeout):
		return errNoAnswer
	case errors.As(err, &op):
		return op.Err
	}
	return err
}

// wireError is what a broker answered, in Kafka's words.
func wireError(err error, message string) error {
	var code *kerr.Error
	if !errors.As(err, &code) {
		return reason(err)
	}
	if message == "" {
		message = code.Description
	}
	return fmt.Errorf("%s: %s", code.Message, message)
}

// changeError is why nobody confirmed a change. Without an answer it may be made all the same.
func changeError(err error) error {
	var code *kerr.Error
	var none noBrokerError
	if errors.As(err, &code) || errors.As(err, &none) {
		return wireError(err, "")
	}
	return fmt.Errorf("%w; the change may take effect nevertheless", reason(err))
}

// oneLine makes one line of an error.
func oneLine(err error) string {
	return strings.Join(strings.Fields(err.Error()), " ")
}

// failures collects what went wrong for some of several names.
type failures struct{ list []string }

func (f *failures) add(what string, err error, message string) {
	f.list = append(f.list, what+": "+wireError(err, message).Error())
}

func (f *failures) err() error {
	if len(f.list) == 0 {
		return nil
	}
	return errors.New(strings.Join(f.list, "; "))
}
