package main

import (
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/acl"
	"github.com/moldau/moldau/cmd/internal/cli/apply"
	"github.com/moldau/moldau/cmd/internal/cli/audit"
	"github.com/moldau/moldau/cmd/internal/cli/backup"
	"github.com/moldau/moldau/cmd/internal/cli/broker"
	"github.com/moldau/moldau/cmd/internal/cli/cert"
	"github.com/moldau/moldau/cmd/internal/cli/cluster"
	"github.com/moldau/moldau/cmd/internal/cli/clusterinit"
	"github.com/moldau/moldau/cmd/internal/cli/completion"
	"github.com/moldau/moldau/cmd/internal/cli/config"
	"github.com/moldau/moldau/cmd/internal/cli/connector"
	"github.com/moldau/moldau/cmd/internal/cli/consume"
	"github.com/moldau/moldau/cmd/internal/cli/contexts"
	"github.com/moldau/moldau/cmd/internal/cli/convert"
	"github.com/moldau/moldau/cmd/internal/cli/demo"
	"github.com/moldau/moldau/cmd/internal/cli/doctor"
	"github.com/moldau/moldau/cmd/internal/cli/dump"
	"github.com/moldau/moldau/cmd/internal/cli/group"
	"github.com/moldau/moldau/cmd/internal/cli/help"
	"github.com/moldau/moldau/cmd/internal/cli/image"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/cmd/internal/cli/keys"
	"github.com/moldau/moldau/cmd/internal/cli/mirror"
	"github.com/moldau/moldau/cmd/internal/cli/monitoring"
	"github.com/moldau/moldau/cmd/internal/cli/produce"
	"github.com/moldau/moldau/cmd/internal/cli/quota"
	"github.com/moldau/moldau/cmd/internal/cli/schema"
	"github.com/moldau/moldau/cmd/internal/cli/serve"
	"github.com/moldau/moldau/cmd/internal/cli/sim"
	"github.com/moldau/moldau/cmd/internal/cli/sql"
	"github.com/moldau/moldau/cmd/internal/cli/start"
	"github.com/moldau/moldau/cmd/internal/cli/store"
	"github.com/moldau/moldau/cmd/internal/cli/streams"
	"github.com/moldau/moldau/cmd/internal/cli/table"
	"github.com/moldau/moldau/cmd/internal/cli/tenant"
	"github.com/moldau/moldau/cmd/internal/cli/token"
	"github.com/moldau/moldau/cmd/internal/cli/topic"
	"github.com/moldau/moldau/cmd/internal/cli/txn"
	"github.com/moldau/moldau/cmd/internal/cli/user"
	"github.com/moldau/moldau/cmd/internal/cli/version"
	"github.com/moldau/moldau/cmd/internal/node/startgc"
	"github.com/moldau/moldau/internal/client/clikit"
)

func main() {
	args := kafkatools.Arguments(os.Args)
	if !startsNode(args) { // a node ends this phase after its recovery
		startgc.End(startgc.DefaultPercent)
	}
	os.Exit(run(args, os.Stdin, os.Stdout, os.Stderr, os.Getenv))
}

// startsNode reports whether a command line begins with the start command.
func startsNode(args []string) bool { return len(args) > 0 && args[0] == "start" }

// run executes a command line and returns the exit status.
func run(args []string, in io.Reader, out, errs io.Writer, getenv func(string) string) int {
	if len(args) > 0 {
		if t, ok := kafkatools.Find(args[0]); ok {
			moldau := func(args ...string) int { return run(args, in, out, errs, getenv) }
			return t.Main(tool.Call{Args: args[1:], In: in, Out: out, Err: errs, Getenv: getenv, Moldau: moldau})
		}
	}
	a := clikit.New(in, out, errs, getenv)
	if startsNode(args) { // building the other commands would take a twentieth of the startup time
		root := emptyRoot()
		root.AddCommand(start.Command(a, services()))
		a.Setup(root)
		return a.Execute(root, args)
	}
	return a.Execute(rootCommand(a), args)
}

// emptyRoot returns the root command without subcommands.
func emptyRoot() *cobra.Command {
	return &cobra.Command{
		Use:   "moldau",
		Short: "A Kafka-compatible broker, its services and its tools in one binary",
		Long: `Moldau is a Kafka-compatible broker, its services and its tools in one binary.
The client commands work with any cluster that supports the Kafka protocol.
Run 'moldau help manual' for the manual.`,
		Example: `  moldau demo
  moldau start
  moldau topic create orders --partitions 3
  echo hello | moldau produce orders
  moldau consume orders --exit-at-end`,
	}
}

// rootCommand returns the root command with all subcommands.
func rootCommand(a *clikit.App) *cobra.Command {
	root := emptyRoot()
	add := func(id, title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title + ":"})
		for _, c := range commands {
			c.GroupID = id
		}
		root.AddCommand(commands...)
	}
	add("servers", "Run a node or a service", append(serviceCommands(a), start.Command(a, services()), demo.Command(a, services()), image.Command(a, services()))...)
	add("data", "Topics and records", topic.Command(a), produce.Command(a), consume.Command(a), group.Command(a), txn.Command(a))
	add("integration", "Schemas, connectors and stream processing",
		schema.Command(a), connector.Command(a), table.Command(a), streams.Command(a))
	clusterCommand := cluster.Command(a)
	clusterCommand.AddCommand(clusterinit.Command(a, services()), clusterinit.RotateCommand(a, services()))
	add("operations", "Cluster operations", apply.Command(a), apply.GetCommand(a), clusterCommand, doctor.Command(a), broker.Command(a), config.Command(a), quota.Command(a), tenant.Command(a), backup.Command(a), store.Command(a), monitoring.Command(a), dump.Command(a))
	add("migration", "Migration from and to Apache Kafka", convert.ImportCommand(a), convert.ExportCommand(a))
	add("security", "Security", acl.Command(a), user.Command(a), token.Command(a), keys.Command(a), cert.Command(a), audit.Command(a))
	add("tests", "Application tests", sim.TestBrokerCommand(a), sim.Command(a))
	add("other", "Other commands", contexts.Command(a), kafkatools.Command(a), version.Command(a))
	version.AddFlag(a, root)
	root.SetHelpCommand(help.Command(a))
	root.SetHelpCommandGroupID("other")
	root.SetCompletionCommandGroupID("other")
	a.Setup(root)
	completion.Add(a, root, services())
	return root
}

// serviceCommands returns one command for each service.
func serviceCommands(a *clikit.App) (commands []*cobra.Command) {
	for _, def := range services() {
		c := serve.Command(a, &def)
		switch def.Name {
		case "connect":
			c.AddCommand(connector.RunCommand(a))
		case "mirror":
			c = mirror.Command(a, &def)
		case "sql":
			c = sql.Command(a, &def)
		}
		commands = append(commands, c)
	}
	return commands
}
