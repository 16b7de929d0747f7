package sql

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/sql/shell"
)

// addShell makes a command the SQL shell.
func addShell(a *clikit.App, c *cobra.Command) {
	c.Long = `Run streaming SQL that is compatible with ksqlDB.

In a terminal, the command starts an interactive shell. With -e, -f or piped
input, it runs the statements and stops at the first one that fails. With
--format json, it prints one JSON object for each row or message.`
	c.Example = `  moldau sql
  moldau sql -e 'SELECT * FROM orders LIMIT 10'
  moldau sql -f pipeline.sql --sql http://kafka:8088`
	var address string
	var local cobra.Command // the subcommands do not inherit the flag
	clikit.SQLFlag().Register(a, &local, &address, "the SQL server")
	c.Flags().AddFlagSet(local.PersistentFlags())
	texts := c.Flags().StringArrayP("execute", "e", nil, "statements to run, after the files (repeatable)")
	files := c.Flags().StringArrayP("file", "f", nil, "file with statements to run, or - for the standard input (repeatable)")
	c.RunE = func(*cobra.Command, []string) error {
		at, client, err := clikit.SQLFlag().Client(a, address, 0)
		if err != nil {
			return err
		}
		s := &shell.Shell{URL: at.String(), Client: client, Out: a.Out, JSON: a.JSON(), Unreachable: func(err error) error { return clikit.Unreachable("the SQL server", at, err) }}
		if terminal, ok := a.In.(*os.File); ok && term.IsTerminal(int(terminal.Fd())) && a.OutputIsTerminal() {
			if s.UseTerminal(terminal); len(*texts)+len(*files) == 0 {
				return s.Interact(context.Background(), terminal, historyFile(a))
			}
		}
		if err := runScripts(a, s, *files, *texts); !errors.Is(err, syscall.EPIPE) {
			return err
		}
		return nil
	}
}

func runScripts(a *clikit.App, s *shell.Shell, files, texts []string) (err error) {
	if len(files)+len(texts) == 0 {
		files = []string{"-"}
	}
	ctx, stop := clikit.Interruptible()
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends a read from the standard input
	for i := 0; i < len(files) && err == nil; i++ {
		if files[i] == "-" {
			err = s.Run(ctx, "stdin", a.In)
		} else {
			err = s.RunFile(ctx, files[i])
		}
	}
	for i := 0; i < len(texts) && err == nil; i++ {
		err = s.Run(ctx, "", strings.NewReader(texts[i]))
	}
	return err
}

// historyFile returns the path of the shell's history, or "" if the user has no home directory.
func historyFile(a *clikit.App) string {
	dir := a.Getenv("XDG_STATE_HOME")
	if home := a.Getenv("HOME"); dir == "" && home == "" {
		return ""
	} else if dir == "" {
		dir = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(dir, "moldau", "sql_history")
}
