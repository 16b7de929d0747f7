package clikit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagHint returns advice for a flag that a command does not have, or "".
func flagHint(c *cobra.Command, name string) string {
	arguments := strings.FieldsFunc(c.Use, func(r rune) bool { return r < 'A' || r > 'Z' })
	if noun := strings.TrimSuffix(name, "s"); slices.Contains(arguments, strings.ToUpper(noun)) {
		return fmt.Sprintf("the %s is an argument, as in %s%s", noun, c.CommandPath(), strings.TrimPrefix(c.Use, c.Name()))
	}
	for _, sub := range c.Commands() {
		if sub.Name() == name || sub.Name()+"-offsets" == name {
			return "use " + sub.CommandPath()
		}
	}
	for _, use := range kafkaEquivalents(name) {
		if flag, _, _ := strings.Cut(use, " "); c.Flags().Lookup(flag) != nil {
			return "use --" + use
		}
	}
	if name == "execute" && c.Flags().Lookup("dry-run") != nil {
		return "the command applies its changes unless you pass --dry-run"
	}
	if similar := similarFlags(c, name); len(similar) > 0 {
		return "did you mean --" + strings.Join(similar, " or --") + "?"
	}
	return ""
}

// kafkaEquivalents returns the flags that can replace an option of Kafka's tools, in order of preference.
func kafkaEquivalents(option string) []string {
	return map[string][]string{
		"replication-factor": {"replicas"},
		"bootstrap-servers":  {"brokers"},
		"broker-list":        {"brokers"},
		"zookeeper":          {"brokers with the address of a broker"},
		"from-beginning":     {"offset start, which is the default"},
		"max-messages":       {"num"},
		"isolation-level":    {"read-committed"},
		"formatter":          {"output"},
		"property":           {"output", "key-separator"},
		"add-config":         {"config"},
		"delete-config":      {"delete"},
		"include":            {"regex"},
		"whitelist":          {"regex"},
		"override":           {"set"},
		"consumer.config":    {"command-config"},
		"producer.config":    {"command-config"},
	}[option]
}

// similarFlags returns the flags that start with name or differ from it by a typing error.
func similarFlags(c *cobra.Command, name string) []string {
	const nameLenMin = 3 // a shorter name resembles too many flags
	if len(name) < nameLenMin {
		return nil
	}
	// cobra exports its search only for the names of commands.
	names := &cobra.Command{SuggestionsMinimumDistance: min(2, len(name)/nameLenMin)}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names.AddCommand(&cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}})
		}
	})
	return names.SuggestionsFor(name)
}
