package config

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the config command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("config", "Describe and alter the configs of topics, groups and brokers, and log levels", describeCommand(a), alterCommand(a))
}

// resourceUsage is the syntax of the arguments that select a resource.
const resourceUsage = "topic NAME | group NAME | client-metrics NAME | broker [ID] | logger ID"

// parseResource parses the arguments of resourceUsage. "broker" without an ID means all brokers.
func parseResource(args []string) (r admin.ConfigResource, err error) {
	const expected = "expected topic NAME, group NAME, client-metrics NAME, broker ID, broker (for all brokers) or logger ID"
	switch kind := args[0]; {
	case kind == "topic" && len(args) == 2:
		return admin.ConfigResource{Type: kmsg.ConfigResourceTypeTopic, Name: args[1]}, nil
	case kind == "group" && len(args) == 2:
		return admin.ConfigResource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: args[1]}, nil
	case kind == "broker" && len(args) == 1:
		return admin.ConfigResource{Type: kmsg.ConfigResourceTypeBroker}, nil
	case (kind == "broker" || kind == "logger") && len(args) == 2:
		id, err := strconv.ParseInt(args[1], 10, 32)
		if err != nil || id < 0 {
			all := ""
			if kind == "broker" {
				all = ", or omitted for all brokers"
			}
			return r, clikit.Usagef("invalid broker ID %q: must be a node ID%s", args[1], all)
		}
		r = admin.ConfigResource{Type: kmsg.ConfigResourceTypeBroker, Name: clikit.Itoa(id)}
		if kind == "logger" {
			r.Type = kmsg.ConfigResourceTypeBrokerLogger
		}
		return r, nil
	case kind == "client-metrics" && len(args) == 2:
		return admin.ConfigResource{Type: kmsg.ConfigResourceTypeClientMetrics, Name: args[1]}, nil
	}
	return r, clikit.Usagef("invalid resource: %s", expected)
}

// declareNeed declares the permission that an operation on the configs of a resource requires.
func declareNeed(a *clikit.App, operation acl.Operation, r admin.ConfigResource) {
	switch r.Type {
	case kmsg.ConfigResourceTypeTopic:
		a.Needs(operation, acl.Topic, r.Name)
	case kmsg.ConfigResourceTypeGroupConfig:
		a.Needs(operation, acl.Group, r.Name)
	default:
		a.Needs(operation, acl.Cluster, "")
	}
}

func describeCommand(a *clikit.App) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use: "describe " + resourceUsage, Short: "Show configs with their values and sources", Args: cobra.RangeArgs(1, 2),
		Example: "  moldau config describe topic orders\n  moldau config describe broker 1 --all",
	}
	c.Flags().BoolVarP(&all, "all", "a", false, "include configs that have their default value")
	c.RunE = func(_ *cobra.Command, args []string) error {
		r, err := parseResource(args)
		if err != nil {
			return err
		}
		declareNeed(a, acl.DescribeConfigs, r)
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			entries, err := client.DescribeConfigs(ctx, r)
			if !all {
				entries = slices.DeleteFunc(entries, admin.ConfigEntry.IsDefault)
			}
			return a.Print(entries, err, func() error {
				if err != nil && len(entries) == 0 {
					return nil
				}
				var rows [][]string
				for _, e := range entries {
					value := ""
					if e.Value != nil {
						value = Display(a, e.Name, *e.Value)
					}
					rows = append(rows, []string{e.Name, value, strings.ToLower(e.Source)})
				}
				return a.Table([]string{"NAME", "VALUE", "SOURCE"}, rows)
			})
		})
	}
	return c
}

func alterCommand(a *clikit.App) *cobra.Command {
	var flags ChangeFlags
	c := &cobra.Command{
		Use: "alter " + resourceUsage, Short: "Change configs or log levels", Args: cobra.RangeArgs(1, 2),
		Long: `Change the configs of a topic, a group, a client metrics subscription or a broker, or
the log levels of a broker.

Without an ID, "broker" changes the default for all brokers. A log level lasts until
the broker stops. In a terminal, a change that would delete records needs a confirmation.`,
		Example: "  moldau config alter topic orders --config retention.ms=1d\n  moldau config alter group workers --config share.auto.offset.reset=earliest\n  moldau config alter broker --config log.retention.ms=1d\n  moldau config alter logger 1 --config root=DEBUG",
	}
	flags.Register(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		r, err := parseResource(args)
		if err != nil {
			return err
		}
		changes, err := flags.Parse()
		if err != nil {
			return err
		}
		if len(changes) == 0 {
			return clikit.Usagef("nothing to change: use --config, --delete, --append or --subtract")
		}
		for _, c := range changes {
			if unknown := config.Unknown(config.ScopeBroker, c.Name); r.Type == kmsg.ConfigResourceTypeBroker && c.Op != kadm.DeleteConfig && unknown != "" {
				fmt.Fprintf(a.Err, "warning: brokers store this config but ignore it: %s\n", unknown)
			}
		}
		declareNeed(a, acl.AlterConfigs, r)
		if err := flags.ConfirmLosses(a, changes, r); err != nil {
			return err
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			if err := CheckDeletions(ctx, a, client, r, changes); err != nil {
				return err
			}
			if err := client.CheckOwners(ctx, changes, r); err != nil {
				return err
			}
			deferred, err := client.AlterConfigs(ctx, r, changes)
			if err != nil {
				return clikit.Hint(err, admin.ErrNoSuchBroker, "omit the ID to change all brokers, including brokers that join later")
			}
			if deferred {
				fmt.Fprintf(a.Err, "broker %s is not in service: the change takes effect when it restarts\n", r.Name)
			}
			return a.PrintNames("altered", []string{strings.Join(args, " ")}, nil)
		})
	}
	return c
}
