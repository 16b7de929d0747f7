package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/node/services"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/cutover"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/service"
)

const toUsage = "bootstrap servers of the target, like --brokers, or context:NAME"

// clusterFlags select the clusters and the topics of a command.
type clusterFlags struct {
	app                  *clikit.App
	def                  *service.Definition
	command              *cobra.Command
	from, config, topics string
	needsSource          bool
	// The properties of the file, for the source without their prefix.
	source, target map[string]string
}

func newClusterFlags(a *clikit.App, def *service.Definition, c *cobra.Command, needsSource bool) *clusterFlags {
	f := &clusterFlags{app: a, def: def, command: c, needsSource: needsSource, source: map[string]string{}, target: map[string]string{}}
	if needsSource {
		c.Flags().StringVar(&f.from, "from", "", "bootstrap servers of the source, or context:NAME")
	}
	c.Flags().String("to", "", toUsage)
	c.Flags().StringVar(&f.config, "config", "", "properties file of the mirror, for the addresses, the credentials and the topics")
	c.Flags().StringVar(&f.topics, "topics", "", "regular expression for the topics (default all mirror topics)")
	return f
}

func (f *clusterFlags) load() error {
	given, err := services.ReadProperties(f.config)
	if err == nil {
		given, err = services.Resolve(given)
	}
	if err == nil {
		_, _, err = service.Load(f.def, given) // the service logs the warnings
	}
	ofContexts, contextErr := expandContexts(f.app, f.command)
	err = cmp.Or(err, contextErr)
	for _, p := range append(given, ofContexts...) {
		if name, ok := strings.CutPrefix(p.Name, f.def.Remotes[0]); ok {
			f.source[name] = strings.TrimSpace(p.Value)
		} else {
			f.target[name] = strings.TrimSpace(p.Value)
		}
	}
	if f.from = cmp.Or(f.from, f.source["bootstrap.servers"]); err == nil && f.needsSource && f.from == "" {
		return clikit.Usagef("no source cluster given: use --from or --config")
	}
	return cmp.Or(err, applyTo(f.command))
}

// selection returns the function that selects topics. --topics replaces the selection in the file.
func (f *clusterFlags) selection() (regex.Matcher, error) {
	if f.topics != "" {
		match, err := mirroring.TopicMatcher("--topics", f.topics)
		if err != nil {
			return nil, clikit.Usagef("%v", err)
		}
		return match, nil
	}
	match, err := include("topics", cmp.Or(f.target["topics"], ".*"), f.target["topics.exclude"])
	schemas, given := f.target["schemas.topic"]
	if !given {
		schemas = "_schemas"
	}
	return regex.Any(match, regex.Equal(schemas)), err
}

func include(setting, pattern, except string) (regex.Matcher, error) {
	match, err := mirroring.Matcher(setting, pattern)
	excluded, invalid := mirroring.Matcher(setting+".exclude", except)
	return match.Except(excluded), cmp.Or(err, invalid)
}

func selectTopics(s mirrorinfo.Status, match regex.Matcher) ([]mirrorinfo.TopicStatus, error) {
	return regex.Select(s.Topics, match, func(t mirrorinfo.TopicStatus) string { return t.Topic })
}

// with connects to the clusters and calls run. Only an interrupt cancels its context.
func (f *clusterFlags) with(run func(context.Context, *cutover.Operator) error) (err error) {
	if err := f.load(); err != nil {
		return err
	}
	ctx, stop := clikit.Interruptible()
	defer stop()
	o := &cutover.Operator{Entropy: sysclock.Entropy{}}
	if o.Topics, err = f.selection(); err != nil {
		return err
	}
	if o.Target, err = f.dialTarget(ctx); err != nil {
		return err
	}
	defer o.Target.Client.Close()
	if _, err := clusterlevel.Require(ctx, o.Target.Client); err != nil { // the source may have any version
		return fmt.Errorf("target: %w", err)
	}
	if f.needsSource {
		if o.Source, err = f.dial(ctx, f.from, f.source); err != nil {
			return fmt.Errorf("source: %w", err)
		}
		defer o.Source.Client.Close()
	}
	return run(ctx, o)
}

// dialTarget uses the file's connection, unless the command line selects a cluster or credentials.
func (f *clusterFlags) dialTarget(ctx context.Context) (*mirroring.Cluster, error) {
	flags, brokers := f.command.Flags(), f.target["bootstrap.servers"]
	if flags.Changed("brokers") || brokers == "" {
		brokers = f.app.Brokers
	}
	own := flags.Changed("user") || flags.Changed("command-config") || f.app.ContextFlagGiven()
	if !own && (f.target["security.protocol"] != "" || brokers != f.app.Brokers) {
		useTLS, _ := flags.GetBool("tls") // both flags are global
		authority, _ := flags.GetString("tls-ca")
		if !flags.Changed("tls-ca") { // the variable may be meant for another cluster
			authority = ""
		}
		admin.Security{TLS: useTLS, CAFile: authority}.Apply(f.target)
		return f.dial(ctx, brokers, f.target)
	}
	fileHasTLS := strings.HasSuffix(strings.ToUpper(f.target["security.protocol"]), "SSL")
	if fileHasTLS && brokers == f.target["bootstrap.servers"] && !f.app.ContextFlagGiven() { // other credentials must not disable TLS
		err := flags.Set("tls", "true")
		if err != nil {
			return nil, err
		}
	}
	overridesClientFile := flags.Changed("command-config") && f.target["bootstrap.servers"] != ""
	if (brokers != f.app.Brokers || overridesClientFile) && !f.app.ContextFlagGiven() {
		if err := flags.Set("brokers", brokers); err != nil {
			return nil, err
		}
	}
	client, err := f.app.Dial(ctx)
	return &mirroring.Cluster{Client: client, Clock: sysclock.New(), Timeout: f.app.Timeout}, err
}

func (f *clusterFlags) dial(ctx context.Context, brokers string, properties map[string]string) (*mirroring.Cluster, error) {
	seeds, err := admin.ParseSeeds(brokers)
	if err != nil {
		return nil, clikit.Usagef("%v", err)
	}
	connector, err := admin.NewConnector(admin.Config{Seeds: seeds, Timeout: f.app.Timeout, Properties: properties})
	if err != nil {
		return nil, err
	}
	client, err := connector.Dial(ctx)
	return &mirroring.Cluster{Client: client, Clock: sysclock.New(), Timeout: f.app.Timeout}, err
}

// selectSettings sets the operator's groups and ACLs: those of the file, or else those of the mirrors which
// have reported the selected topics to a cluster. promoted includes the reports of promoted topics.
func (f *clusterFlags) selectSettings(ctx context.Context, o *cutover.Operator, reported *mirroring.Cluster, promoted bool) (err error) {
	chosen := mirrorinfo.Groups{Include: cmp.Or(f.target["groups"], ".*"), Exclude: f.target["groups.exclude"], ACLs: !strings.EqualFold(f.target["sync.acls"], "false")}
	if f.config == "" {
		patterns, err := reportedSettings(ctx, o, reported, promoted)
		switch {
		case promoted && errors.Is(err, kerr.TopicAuthorizationFailed):
			fmt.Fprintf(f.app.Err, "warning: groups and ACLs are not carried over; use --config to select them: %v\n", err)
			chosen = mirrorinfo.Groups{}
		case err != nil:
			return err
		case len(patterns) > 1:
			return errors.New("the mirrors of these topics copy different groups or ACLs: select one mirror with --config or --topics")
		case len(patterns) == 1:
			chosen = patterns[0]
		}
	}
	o.ACLs = chosen.ACLs
	o.Groups, err = include("groups", chosen.Include, chosen.Exclude)
	return err
}

func reportedSettings(ctx context.Context, o *cutover.Operator, reported *mirroring.Cluster, promoted bool) (patterns []mirrorinfo.Groups, err error) {
	all, err := mirrorinfo.Read(ctx, reported.Client, reported.Clock.Wall())
	for _, s := range all {
		topics, err := selectTopics(s, o.Topics)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(topics, func(t mirrorinfo.TopicStatus) bool { return promoted || t.State != mirrorinfo.Promoted }) {
			patterns = append(patterns, s.Groups)
		}
	}
	return slices.Compact(patterns), err
}
