package mirror

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/java/properties"
)

// contextPrefix starts a value of --from or --to that names a context.
const contextPrefix = "context:"

// expandContexts replaces a context in --from and --to with its brokers, and returns its credentials as properties.
func expandContexts(a *clikit.App, c *cobra.Command) (all []properties.Property, err error) {
	for _, side := range []struct{ flag, prefix string }{{"from", "source."}, {"to", ""}} {
		value, _ := c.Flags().GetString(side.flag) // not every command has --from
		name, isContext := strings.CutPrefix(value, contextPrefix)
		if !isContext || strings.Trim(name, "0123456789") == "" { // a host can have the name context
			continue
		}
		brokers, security, err := a.ContextConnection(name)
		if err == nil {
			err = c.Flags().Set(side.flag, brokers)
		}
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", side.flag, err)
		}
		for _, property := range clikit.SortedKeys(security) {
			all = append(all, properties.Property{Name: side.prefix + property, Value: security[property]})
		}
	}
	return all, nil
}
