package clikit

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
)

// CompletionTimeout is the longest time that a key press in the shell waits for the cluster.
const CompletionTimeout = 2 * time.Second

// addCompletions makes the shell offer names in c and its subcommands: for arguments that the usage
// line calls TOPIC, GROUP or CONTEXT, and for the flags --topic, --group and --context.
func (a *App) addCompletions(c *cobra.Command) {
	for _, sub := range c.Commands() {
		a.addCompletions(sub)
	}
	words := strings.Fields(c.Use)
	for _, kind := range []string{"topic", "group", "context"} {
		if c.Flags().Lookup(kind) != nil || c.PersistentFlags().Lookup(kind) != nil {
			_ = c.RegisterFlagCompletionFunc(kind, func(_ *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
				return a.Complete(kind, prefix, nil)
			}) // fails only if the command has its own completion
		}
		if len(words) < 2 || c.Name() == "create" || c.ValidArgsFunction != nil || !strings.HasPrefix(strings.TrimLeft(words[1], "["), strings.ToUpper(kind)) {
			continue
		}
		c.ValidArgsFunction = func(_ *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 && !strings.Contains(words[1], "...") {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return a.Complete(kind, prefix, args)
		}
	}
}

// Complete returns the names of topics, groups or contexts for a shell. See Matching.
func (a *App) Complete(kind, prefix string, given []string) ([]string, cobra.ShellCompDirective) {
	return Matching(a.names(kind, prefix != ""), prefix, given)
}

// Matching returns the names that start with prefix and are not in given. It omits names that a shell
// would interpret, because any client can choose the name of a group.
func Matching(names []string, prefix string, given []string) ([]string, cobra.ShellCompDirective) {
	return slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, prefix) || slices.Contains(given, name) || ShellQuote(name) != name
	}), cobra.ShellCompDirectiveNoFileComp
}

// names lists topics, groups or contexts. A shell cannot show errors, so a failure gives no names.
func (a *App) names(kind string, internal bool) (names []string) {
	if kind == "context" {
		if file, err := a.ReadContexts(); err == nil {
			names = SortedKeys(file.Contexts)
		}
		return names
	}
	a.Timeout = min(a.Timeout, CompletionTimeout)
	_ = a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
		if kind == "group" {
			groups, err := client.ListGroups(ctx)
			for _, g := range groups {
				names = append(names, g.Group)
			}
			return err
		}
		topics, err := client.ListTopics(ctx, internal)
		for _, t := range topics {
			names = append(names, t.Topic)
		}
		return err
	})
	return names
}
