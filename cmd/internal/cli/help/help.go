// Package help implements "moldau help", which prints the help of a command or a page of the manual.
package help

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/manual"
	"github.com/moldau/moldau/internal/manual/topic"
)

// Command returns the help command.
func Command(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "help [COMMAND | TOPIC [SECTION] | WORD...]", Short: "Show the help of a command or a page of the manual, or search the manual",
		Long: `Show the help of a command, or a page of the manual, which is part of the binary.
'moldau help manual' lists the pages. Other words are searched for in the manual.`,
		Example: "  moldau help manual\n  moldau help manage-topics add-partitions\n  moldau help --search consume lag",
	}
	search := c.Flags().BoolP("search", "s", false, "search the manual, even if the words name a command or a page")
	c.RunE = func(c *cobra.Command, args []string) error {
		command, _, err := c.Root().Find(args)
		switch {
		case len(args) > 0 && *search:
			return printHits(a, args)
		case len(args) > 0 && (err != nil || !command.HasParent()):
			return printPage(a, args)
		}
		command.InitDefaultHelpFlag()
		return command.Help()
	}
	c.ValidArgsFunction = complete
	return c
}

func printPage(a *clikit.App, args []string) error {
	name, anchor, _ := strings.Cut(args[0], "#")
	page, found := manual.Find(name)
	if !found {
		return printHits(a, args)
	}
	if len(args) > 1 {
		anchor = strings.ToLower(strings.Join(args[1:], "-"))
	}
	text := page.Text(anchor)
	if text == "" {
		return printHits(a, args)
	}
	a.Printlnf("%s", strings.TrimSpace(text))
	return nil
}

func printHits(a *clikit.App, words []string) error {
	query := strings.Join(words, " ")
	hits := manual.Search(query)
	if len(hits) == 0 {
		return fmt.Errorf("the manual has nothing about %q; '%s' lists its pages", query, topic.Command(topic.Index, ""))
	}
	return a.Print(hits, nil, func() error {
		for _, hit := range hits {
			a.Printlnf("%s\n  %s", topic.Command(hit.Topic, hit.Section), hit.Excerpt)
		}
		return nil
	})
}

// complete offers subcommands, topics, or the sections of a topic.
func complete(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	var names []string
	if command, rest, err := c.Root().Find(args); err == nil && len(rest) == 0 {
		for _, sub := range command.Commands() {
			if sub.IsAvailableCommand() {
				names = append(names, sub.Name())
			}
		}
	} else if page, found := manual.Find(args[0]); found && len(args) == 1 {
		for _, s := range page.Sections {
			names = append(names, s.Anchor)
		}
	}
	if len(args) == 0 {
		for _, page := range manual.Pages() {
			names = append(names, page.Topic)
		}
	}
	return clikit.Matching(names, typed, nil)
}
