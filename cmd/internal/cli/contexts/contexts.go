// Package contexts implements moldau context, which manages named clusters.
package contexts

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/redact"
)

// Command returns the context command.
func Command(a *clikit.App) *cobra.Command {
	c := clikit.Parent("context", "Name clusters, with their credentials and services, and switch between them",
		addCommand(a), useCommand(a), listCommand(a), deleteCommand(a))
	c.Long = `A context is a named cluster with its credentials and the addresses of its services.

Client commands use the context that --context or MOLDAU_CONTEXT names, or else the current one.
The current context is ignored if --brokers or MOLDAU_BROKERS is set. Nodes, services and Kafka's
tools never use contexts. Contexts are stored in ~/.config/moldau/contexts.json, or in
MOLDAU_CONTEXTS_FILE.`
	return c
}

// change applies edit to the user's contexts, saves them, and reports the action.
func change(a *clikit.App, action, name string, edit func(*clikit.ContextFile) error) error {
	file, err := a.ReadContexts()
	if err == nil {
		err = edit(file)
	}
	if err == nil {
		err = file.Save()
	}
	return a.PrintNames(action, []string{name}, err)
}

func addCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "add NAME", Short: "Save the global connection flags as a context", Args: cobra.ExactArgs(1),
		Long: `Save the global connection flags as a context. The first context becomes the current one.

Files are stored by name, and are read at each use. A password in MOLDAU_PASSWORD is stored in the
contexts file, which only its owner can read.`,
		Example: "  moldau context add local -b 127.0.0.1:9092\n" +
			"  moldau context add prod -b kafka:9093 --tls --user alice --password-file alice.txt --registry https://kafka:8081",
	}
	replace, use := c.Flags().Bool("replace", false, "replace an existing context of this name"), c.Flags().Bool("use", false, "make it the current context")
	urls := map[string]*string{
		"registry": c.Flags().String("registry", "", "URL of the Schema Registry"),
		"connect":  c.Flags().String("connect", "", "URL of a Connect worker"),
		"sql":      c.Flags().String("sql", "", "URL of a SQL server"),
	}
	c.RunE = func(_ *cobra.Command, args []string) error {
		name, services := args[0], map[string]string{}
		if clikit.ShellQuote(name) != name {
			return clikit.Usagef("invalid name %q: use letters, digits and the characters \"-_.\"", name)
		}
		for _, service := range clikit.SortedKeys(urls) {
			if *urls[service] != "" {
				services[service] = *urls[service]
			}
		}
		added, err := a.NewContext(services)
		if err != nil {
			return err
		}
		becameCurrent := false
		err = change(a, "added context", name, func(file *clikit.ContextFile) error {
			if _, exists := file.Contexts[name]; exists && !*replace {
				return fmt.Errorf("context %s already exists: pass --replace to replace it", name)
			}
			if *use || len(file.Contexts) == 0 {
				file.Current, becameCurrent = name, true
			}
			file.Contexts[name] = added
			return nil
		})
		if err == nil && becameCurrent {
			fmt.Fprintf(a.Err, "%s is now the current context: commands without --brokers or --context connect to %s\n", name, added.Brokers)
		}
		return err
	}
	return c
}

func useCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "use CONTEXT", Short: "Make a context the current one", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return change(a, "using context", args[0], func(file *clikit.ContextFile) error {
				if _, err := file.Find(args[0]); err != nil {
					return err
				}
				for _, variable := range []string{"MOLDAU_CONTEXT", "MOLDAU_BROKERS"} {
					if a.Getenv(variable) != "" {
						fmt.Fprintf(a.Err, "moldau: warning: %s is set, and overrides the current context\n", variable)
					}
				}
				file.Current = args[0]
				return nil
			})
		},
	}
}

func deleteCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "delete CONTEXT", Short: "Delete a context; the cluster is not affected", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return change(a, "deleted context", args[0], func(file *clikit.ContextFile) error {
				_, err := file.Find(args[0])
				if delete(file.Contexts, args[0]); file.Current == args[0] {
					file.Current = ""
				}
				return err
			})
		},
	}
}

// entry is a context in the list. It has no secrets.
type entry struct {
	Name     string            `json:"name"`
	Current  bool              `json:"current"`
	Brokers  string            `json:"brokers"`
	User     string            `json:"user,omitempty"`
	Services map[string]string `json:"services,omitempty"`
}

func listCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the contexts", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			file, err := a.ReadContexts()
			if err != nil {
				return err
			}
			entries, rows := []entry{}, [][]string{}
			for _, name := range clikit.SortedKeys(file.Contexts) {
				c := file.Contexts[name]
				e := entry{name, name == cmp.Or(a.Getenv("MOLDAU_CONTEXT"), file.Current), c.Brokers, c.User, maps.Clone(c.Services)}
				for _, service := range clikit.SortedKeys(e.Services) {
					e.Services[service] = redact.URL(e.Services[service])
				}
				marker := map[bool]string{true: "*", false: " "}[e.Current]
				row := []string{marker, name, e.Brokers, e.User}
				for _, service := range []string{"registry", "connect", "sql"} {
					cell := e.Services[service]
					if first, _, isList := strings.Cut(cell, ","); isList {
						cell = first + ",..."
					}
					row = append(row, cell)
				}
				entries, rows = append(entries, e), append(rows, row)
			}
			return a.Print(entries, nil, func() error {
				return a.Table([]string{"CURRENT", "NAME", "BROKERS", "USER", "REGISTRY", "CONNECT", "SQL"}, rows)
			})
		},
	}
}
