package mirror

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/moldau/moldau/cmd/internal/cli/serve"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
)

// commands returns the commands of the mirror that keeps offsets.
func commands(a *clikit.App, def *service.Definition) []*cobra.Command {
	return []*cobra.Command{runCommand(a, def), statusCommand(a, def), verifyCommand(a, def), promoteCommand(a, def), failoverCommand(a, def), reverseCommand(a, def), resumeCommand(a, def)}
}

func runCommand(a *clikit.App, def *service.Definition) *cobra.Command {
	c := serve.Command(a, def)
	c.Use, c.Example = def.Subcommand, "  moldau mirror run --from kafka:9092 --to moldau:9092\n  moldau mirror run --config mirror.properties"
	c.Long = strings.Replace(c.Long, "The service works with any Kafka cluster; select the cluster with --brokers.", "The source may be any Kafka cluster, and the target must be Moldau.", 1)
	c.Flags().String("from", "", "bootstrap servers of the source (source.bootstrap.servers), or context:NAME")
	c.Flags().String("to", "", toUsage)
	c.Flags().String("topics", "", "regular expression for the topics to copy (topics, default all)")
	c.Flags().String("name", "", `name of the mirror (name, default "default")`)
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		sets := c.Flags().Lookup("set").Value.(pflag.SliceValue)
		ofContexts, err := expandContexts(a, c)
		if err != nil {
			return err
		}
		var given []string
		for _, p := range ofContexts {
			given = append(given, p.Name+"="+p.Value)
		}
		for _, pair := range [][2]string{{"from", "source.bootstrap.servers"}, {"topics", "topics"}, {"name", "name"}} {
			if f := c.Flags().Lookup(pair[0]); f.Changed {
				given = append(given, pair[1]+"="+f.Value.String())
			}
		}
		return errors.Join(sets.Replace(append(given, sets.GetSlice()...)), applyTo(c))
	}
	return c
}

// applyTo makes --to an alias of --brokers.
func applyTo(c *cobra.Command) error {
	switch to := c.Flags().Lookup("to"); {
	case !to.Changed:
		return nil
	case c.Flags().Changed("brokers"):
		return clikit.Usagef("--to and --brokers both select the target: use one of them")
	default:
		return c.Flags().Set("brokers", to.Value.String())
	}
}
