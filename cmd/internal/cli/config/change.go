package config

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// ChangeFlags are the flags that describe an incremental config change.
type ChangeFlags struct {
	set, remove, add, subtract []string
	yes                        *bool
}

// Register adds the flags to a command.
func (f *ChangeFlags) Register(c *cobra.Command) {
	c.Flags().StringArrayVarP(&f.set, "config", "c", nil, "set a config, as key=value; durations and sizes can have units, as in 7d or 10GiB (repeatable)")
	c.Flags().StringArrayVarP(&f.remove, "delete", "d", nil, "reset the config with this key to its default (repeatable)")
	c.Flags().StringArrayVar(&f.add, "append", nil, "append a value to a list config, as key=value (repeatable)")
	c.Flags().StringArrayVar(&f.subtract, "subtract", nil, "remove a value from a list config, as key=value (repeatable)")
	f.yes = clikit.YesFlag(c)
}

// Parse returns the changes, or a usage error.
func (f *ChangeFlags) Parse() ([]kadm.AlterConfig, error) {
	var changes []kadm.AlterConfig
	for _, part := range []struct {
		op   kadm.IncrementalOp
		list []string
	}{{kadm.SetConfig, f.set}, {kadm.AppendConfig, f.add}, {kadm.SubtractConfig, f.subtract}} {
		for _, s := range part.list {
			name, value, ok := strings.Cut(s, "=")
			if !ok || name == "" {
				return nil, clikit.Usagef("invalid config %q: must be key=value", s)
			}
			value, err := Plain(name, value)
			if err != nil {
				return nil, err
			}
			changes = append(changes, kadm.AlterConfig{Op: part.op, Name: name, Value: &value})
		}
	}
	for _, name := range f.remove {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	return changes, nil
}

// Plain converts a value with a unit to a number.
func Plain(name, value string) (string, error) { return config.WithoutUnit(name, value) }

// Display returns the value of a config. In a terminal, it adds the value with a unit.
func Display(a *clikit.App, name, value string) string {
	if readable := units.Readable(name, value); readable != "" && a.OutputIsTerminal() {
		return value + " (" + readable + ")"
	}
	return value
}

// CheckDeletions returns an error if changes deletes a config that is neither
// known to this binary nor set on the resource. The cluster would report success
// for such a misspelled name. An unknown config that is set, for example for a
// plugin or by a newer version, can be deleted.
func CheckDeletions(ctx context.Context, a *clikit.App, client *admin.Client, r admin.ConfigResource, changes []kadm.AlterConfig) error {
	scope := config.ScopeTopic
	switch r.Type {
	case kmsg.ConfigResourceTypeBroker:
		scope = config.ScopeBroker
	case kmsg.ConfigResourceTypeGroupConfig:
		scope = config.ScopeGroup
	case kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics:
		return nil // the broker validates these names
	}
	unknown := map[string]string{}
	for _, c := range changes {
		if why := config.Unknown(scope, c.Name); c.Op == kadm.DeleteConfig && why != "" {
			unknown[c.Name] = why
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	entries, err := client.DescribeConfigs(ctx, r)
	switch {
	case errors.Is(err, admin.ErrBrokerOffline): // only the broker itself can list its configs
		for _, name := range clikit.SortedKeys(unknown) {
			fmt.Fprintf(a.Err, "warning: %s\n", unknown[name])
		}
		return nil
	case admin.IsPartial(err):
		return nil // the change will fail with the same error
	case err != nil:
		return err
	}
	for _, e := range entries {
		delete(unknown, e.Name)
	}
	if len(unknown) == 0 {
		return nil
	}
	var reasons []string
	for _, name := range clikit.SortedKeys(unknown) {
		reasons = append(reasons, unknown[name])
	}
	return errors.New("nothing was changed: " + strings.Join(reasons, "; "))
}
