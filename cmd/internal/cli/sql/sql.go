// Package sql implements moldau sql: the shell, the server and the import of a ksqlDB command topic.
package sql

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/serve"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql"
)

// importTimeout limits the execution of an imported script.
const importTimeout = 10 * time.Minute

// Command returns the command. def is the definition of the SQL service.
func Command(a *clikit.App, def *service.Definition) *cobra.Command {
	server := serve.Command(a, def)
	server.Use = def.Subcommand
	c := clikit.Parent(def.Name, "Run streaming SQL that is compatible with ksqlDB", server, importCommand(a))
	addShell(a, c)
	return c
}

func importCommand(a *clikit.App) *cobra.Command {
	var serviceID, address string
	var execute bool
	c := &cobra.Command{
		Use: "import", Short: "Import the streams, tables and queries of a ksqlDB cluster", Args: cobra.NoArgs,
		Long: `Import the streams, tables and queries of a ksqlDB cluster.

The command reads ksqlDB's command topic and prints a script that recreates what
still exists. It never writes to that topic. Stop the ksqlDB servers before you
run the script with --execute, or both systems write to the same topics.

The queries keep ksqlDB's rules. The script starts with a list of the queries
whose results can differ from those of the standard rules.`,
	}
	c.Flags().StringVar(&serviceID, "service-id", "default_", "ksql.service.id of the ksqlDB cluster")
	c.Flags().BoolVar(&execute, "execute", false, "run the script on the SQL server instead of printing it")
	clikit.SQLFlag().Register(a, c, &address, "the SQL server")
	c.RunE = func(*cobra.Command, []string) error {
		ctx, cancel := context.WithTimeout(context.Background(), a.Timeout)
		defer cancel()
		script, err := sql.Import(ctx, a.Dial, serviceID)
		if err == nil && execute {
			summary, _, _ := strings.Cut(script, "\n\n")
			_, _ = fmt.Fprintln(a.Err, summary) // a note must not prevent the import
			return run(a, address, script)
		}
		return a.Print(map[string]string{"script": script}, err, func() error {
			_, err := fmt.Fprint(a.Out, script)
			return err
		})
	}
	return c
}

// outcome is the part of a statement's result that import shows.
type outcome struct {
	CommandID     string `json:"commandId"`
	CommandStatus struct {
		Message string `json:"message"`
	} `json:"commandStatus"`
}

// run executes a script, and prints the outcomes of its statements.
func run(a *clikit.App, address, script string) error {
	at, client, err := clikit.SQLFlag().Client(a, address, importTimeout)
	if err != nil {
		return err
	}
	body, _ := json.Marshal(map[string]string{"ksql": script}) // a map of strings has a JSON form
	resp, err := client.Post(at.String()+"/ksql", "application/json", bytes.NewReader(body))
	if err != nil {
		return clikit.Unreachable("the SQL server", at, err)
	}
	defer resp.Body.Close()
	var failure struct {
		Message, StatementText string
		Entities               []outcome
	}
	into := any(&failure)
	if resp.StatusCode == http.StatusOK {
		into = &failure.Entities
	}
	if err := json.NewDecoder(resp.Body).Decode(into); err != nil {
		return fmt.Errorf("cannot decode the response of the SQL server at %s (%s): %w", at, resp.Status, err)
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s\nThe import stopped after %d statements, at: %s", failure.Message, len(failure.Entities), failure.StatementText)
	}
	return a.Print(failure.Entities, nil, func() error {
		var rows [][]string
		for _, o := range failure.Entities {
			rows = append(rows, []string{o.CommandID, o.CommandStatus.Message})
		}
		return a.Table([]string{"COMMAND", "RESULT"}, rows)
	})
}
