package quota

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the quota command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("quota", "Manage client quotas", setCommand(a), listCommand(a))
}

// quotaFlag is a flag that sets one of Kafka's quotas.
type quotaFlag struct{ name, key, usage, value string }

func setCommand(a *clikit.App) *cobra.Command {
	var user, clientID, address string
	quotas := []quotaFlag{
		{name: "produce", key: "producer_byte_rate", usage: "produce limit per second per broker, such as 10MB"},
		{name: "fetch", key: "consumer_byte_rate", usage: "fetch limit per second per broker, such as 10MB"},
		{name: "request", key: "request_percentage", usage: "request processing limit as a percentage of one CPU per broker"},
		{name: "mutations", key: "controller_mutation_rate", usage: "partitions created or deleted per second in the whole cluster"},
		{name: "connections", key: "connection_creation_rate", usage: "new connections per second from an IP address"},
	}
	c := &cobra.Command{
		Use: "set", Short: "Set or remove the quotas of a user, a client ID or an IP address", Args: cobra.NoArgs,
		Long: `Set or remove the quotas of a user, a client ID, a combination of both, or an IP address.

The name 'default' applies to every user, client ID or address that has no quota of its
own. The value 'none' removes a quota.

In this command, --user selects the user that the quota applies to. To authenticate,
use MOLDAU_USER or --command-config.`,
		Example: "  moldau quota set --user alice --produce 1000000\n  moldau quota set --client default --request 50\n  moldau quota set --ip default --connections 20",
	}
	c.Flags().StringVar(&user, "user", "", "user that the quota applies to, or 'default'")
	c.Flags().StringVar(&clientID, "client", "", "client ID that the quota applies to, or 'default'")
	c.Flags().StringVar(&address, "ip", "", "IP address that the quota applies to, or 'default'")
	for i, q := range quotas {
		c.Flags().StringVar(&quotas[i].value, q.name, "", q.usage+", or 'none' ("+q.key+")")
	}
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(*cobra.Command, []string) (err error) {
		a.Needs(acl.AlterConfigs, acl.Cluster, "")
		change := kadm.AlterClientQuotaEntry{Entity: newEntity(user, clientID, address)}
		if len(change.Entity) == 0 {
			return clikit.Usagef("--user, --client or --ip is required")
		}
		if change.Ops, err = parseOps(quotas); err != nil {
			return err
		}
		if err := admin.CheckQuotaNames(change); err != nil {
			return clikit.Usagef("%v", err)
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			if err := client.AlterQuota(ctx, change, *dryRun); err != nil {
				return err
			}
			if *dryRun {
				return preview(ctx, a, client, change)
			}
			a.Printlnf("set")
			return nil
		})
	}
	return c
}

// newEntity returns the quota entity for the non-empty arguments.
func newEntity(user, clientID, address string) (entity kadm.ClientQuotaEntity) {
	for _, e := range [][2]string{{"user", user}, {"client-id", clientID}, {"ip", address}} {
		switch e[1] {
		case "":
		case "default":
			entity = append(entity, kadm.ClientQuotaEntityComponent{Type: e[0]})
		default:
			entity = append(entity, kadm.ClientQuotaEntityComponent{Type: e[0], Name: &e[1]})
		}
	}
	return entity
}

func parseOps(quotas []quotaFlag) (ops []kadm.AlterClientQuotaOp, err error) {
	for _, q := range quotas {
		if q.value == "" {
			continue
		}
		op := kadm.AlterClientQuotaOp{Key: q.key, Remove: q.value == "none"}
		if !op.Remove {
			if op.Value, err = units.ParseQuota(q.key, q.value); err != nil {
				return nil, clikit.Usagef("invalid value %q for --%s: %v, or none", q.value, q.name, err)
			}
		}
		ops = append(ops, op)
	}
	if len(ops) == 0 {
		return nil, clikit.Usagef("nothing to change: use --produce, --fetch, --request, --mutations or, with --ip, --connections")
	}
	return ops, nil
}

// preview prints the current and the new value of each quota in a change.
func preview(ctx context.Context, a *clikit.App, client *admin.Client, change kadm.AlterClientQuotaEntry) error {
	current, err := client.DescribeQuota(ctx, change.Entity)
	if err != nil {
		return err
	}
	for _, op := range change.Ops {
		before, after := "none", "none"
		if value, ok := current[op.Key]; ok {
			before = formatValue(value)
		}
		if !op.Remove {
			after = formatValue(op.Value)
		}
		a.Printlnf("would set %s from %s to %s", op.Key, before, after)
	}
	return nil
}

func formatValue(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }

// quotaJSON is the JSON form of an entity's quotas. A null name is the default entity.
type quotaJSON struct {
	Entity map[string]*string `json:"entity"`
	Quotas map[string]float64 `json:"quotas"`
}

func listCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List all client quotas", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			a.Needs(acl.DescribeConfigs, acl.Cluster, "")
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				quotas, err := client.ListQuotas(ctx)
				list, rows := []quotaJSON{}, [][]string{}
				for _, q := range quotas {
					out := quotaJSON{Entity: map[string]*string{}, Quotas: map[string]float64{}}
					var entity []string
					for _, part := range q.Entity {
						out.Entity[part.Type] = part.Name
						name := "default"
						if part.Name != nil {
							name = *part.Name
						}
						entity = append(entity, part.Type+" "+name)
					}
					for _, v := range q.Values {
						out.Quotas[v.Key] = v.Value
						rows = append(rows, []string{strings.Join(entity, ", "), v.Key, formatValue(v.Value)})
					}
					list = append(list, out)
				}
				return a.Print(list, err, func() error { return a.Table([]string{"ENTITY", "QUOTA", "VALUE"}, rows) })
			})
		},
	}
}
