// Package completion makes a shell offer connectors, subjects, configs and the values of flags.
// Package clikit completes topics, groups and contexts.
package completion

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/cli/acl"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
)

// Add installs the completions in root and its subcommands. Call it after App.Setup.
func Add(a *clikit.App, root *cobra.Command, services []service.Definition) {
	with := []string{"all"}
	for _, def := range services {
		with = append(with, def.Name)
	}
	c := completer{app: a, values: map[string][]string{
		"format":           {"table", "json"},
		"sasl-mechanism":   {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "GSSAPI", "AWS_MSK_IAM"},
		"operation":        acl.Operations(),
		"with":             with,
		"compression":      {"none", "gzip", "snappy", "lz4", "zstd"},
		"acks":             {"all", "1", "0"},
		"ack":              {"accept", "release", "reject"},
		"group-protocol":   {"classic", "consumer"},
		"input-format":     {"lines", "json"},
		"schema --type":    {"avro", "json", "protobuf"},
		"consume --offset": {"start", "end"},
	}}
	c.add(root, "")
}

type completer struct {
	app *clikit.App
	// values holds the values of flags by their name, which may follow the name of a top-level command.
	values map[string][]string
}

// add installs the completions of a command, which is the top-level command top or is below it.
func (c completer) add(cmd *cobra.Command, top string) {
	for _, sub := range cmd.Commands() {
		c.add(sub, cmp.Or(top, sub.Name()))
	}
	register := func(flag string, f cobra.CompletionFunc) {
		if cmd.Flags().Lookup(flag) != nil || cmd.PersistentFlags().Lookup(flag) != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag, f) // fails only if the flag has a completion
		}
	}
	for name, values := range c.values { //det:ok each flag has one entry
		register(strings.TrimPrefix(name, top+" --"), listOf(values))
	}
	_, arguments, _ := strings.Cut(cmd.Use, " ")
	switch {
	case top == "connector" && arguments == "NAME":
		cmd.ValidArgsFunction = c.firstArgument(clikit.ConnectFlag(), c.connectors)
	case top == "schema" && strings.HasPrefix(strings.TrimLeft(arguments, "["), "SUBJECT"):
		cmd.ValidArgsFunction = c.firstArgument(clikit.RegistryFlag(), c.subjects)
	case top == "config" && arguments != "":
		cmd.ValidArgsFunction = c.configResource
	}
	if top == "config" || top == "topic" {
		for _, flag := range []string{"config", "append", "subtract"} {
			register(flag, configs(top, "="))
		}
		register("delete", configs(top, ""))
	}
}

// listOf completes the last element of a comma-separated list.
func listOf(values []string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		before := typed[:strings.LastIndex(typed, ",")+1]
		names, directive := clikit.Matching(slices.Clone(values), typed[len(before):], strings.Split(before, ","))
		for i := range names {
			names[i] = before + names[i]
		}
		return names, directive
	}
}

// firstArgument completes a name that a service lists. Later arguments may be files.
func (c completer) firstArgument(flag clikit.ServiceFlag, list func(ctx context.Context, address string) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		c.app.Timeout = min(c.app.Timeout, clikit.CompletionTimeout)
		ctx, cancel := context.WithTimeout(context.Background(), c.app.Timeout)
		defer cancel()
		names, _ := list(ctx, cmd.Flag(flag.Name).Value.String()) // a shell cannot show errors
		return clikit.Matching(names, typed, nil)
	}
}

func (c completer) connectors(ctx context.Context, address string) ([]string, error) {
	worker, err := c.app.ConnectClient(address)
	if err != nil {
		return nil, err
	}
	return worker.Names(ctx)
}

func (c completer) subjects(ctx context.Context, address string) ([]string, error) {
	registry, err := c.app.RegistryClient(address)
	if err != nil {
		return nil, err
	}
	return registry.Subjects(ctx)
}

func (c completer) configResource(_ *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	switch {
	case len(args) == 0:
		return clikit.Matching([]string{"topic", "group", "client-metrics", "broker", "logger"}, typed, nil)
	case len(args) == 1 && (args[0] == "topic" || args[0] == "group"):
		return c.app.Complete(args[0], typed, nil)
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

// configs completes the name of a config, followed by suffix.
func configs(top, suffix string) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, typed string) (names []string, directive cobra.ShellCompDirective) {
		kind := top
		if top == "config" && len(args) > 0 {
			kind = args[0]
		}
		directive = cobra.ShellCompDirectiveNoFileComp
		if suffix != "" {
			directive |= cobra.ShellCompDirectiveNoSpace
		}
		scope, known := map[string]config.Scope{"topic": config.ScopeTopic, "group": config.ScopeGroup, "broker": config.ScopeBroker}[kind]
		for _, e := range config.Entries(scope) {
			if known && !e.Internal && strings.HasPrefix(e.Name, typed) {
				names = append(names, e.Name+suffix)
			}
		}
		return names, directive
	}
}
