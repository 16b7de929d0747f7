package connector

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/clikit"
)

// connectors holds the state that the connector subcommands share.
type connectors struct {
	app     *clikit.App
	address string
}

// Command returns the connector command.
func Command(a *clikit.App) *cobra.Command {
	s := &connectors{app: a}
	c := clikit.Parent("connector", "Manage Kafka Connect connectors",
		s.listCommand(), s.pluginsCommand(), s.createCommand(), s.validateCommand(), s.statusCommand(), s.configCommand(), s.restartCommand(),
		s.verbCommand("pause", "Pause a connector and its tasks", http.MethodPut), s.verbCommand("resume", "Resume a paused or stopped connector", http.MethodPut),
		s.verbCommand("stop", "Stop a connector and shut down its tasks, keeping its configuration and offsets", http.MethodPut), s.deleteCommand(), s.offsetsCommand())
	clikit.ConnectFlag().Register(a, c, &s.address, "a Connect worker")
	return c
}

// call sends a request to the worker and decodes the response into result, which may be nil.
func (s *connectors) call(method string, path []string, query url.Values, body, result any) error {
	u, client, err := clikit.ConnectFlag().Client(s.app, s.address, max(s.app.Timeout, connectTimeout))
	if err != nil {
		return err
	}
	var in io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		in = bytes.NewReader(text)
	}
	for i := range path {
		path[i] = url.PathEscape(path[i])
	}
	target := u.String() + "/" + strings.Join(path, "/")
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	req, err := http.NewRequest(method, target, in)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := client.Do(req)
	if err != nil {
		return clikit.Unreachable("the worker", u, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("read the worker's response: %w", err)
	}
	if resp.StatusCode >= http.StatusBadRequest {
		var failure struct{ Message string }
		if json.Unmarshal(text, &failure) != nil || failure.Message == "" {
			return fmt.Errorf("%s returned %s: is it a Connect worker?", u.String(), resp.Status)
		}
		return errors.New(failure.Message)
	}
	if result == nil || len(text) == 0 {
		return nil
	}
	if err := json.Unmarshal(text, result); err != nil {
		return fmt.Errorf("%s is not a Connect worker: %w", u.String(), err)
	}
	return nil
}

// connectTimeout is the minimum request timeout. A worker may contact a database before it
// responds.
const connectTimeout = 30 * time.Second

// connectorState is the state of a connector or a task in the REST API.
type connectorState struct {
	ID       *int   `json:"id,omitempty"`
	State    string `json:"state"`
	WorkerID string `json:"worker_id"`
	Trace    string `json:"trace,omitempty"`
}

type connectorStatus struct {
	Name      string           `json:"name"`
	Type      string           `json:"type"`
	Connector connectorState   `json:"connector"`
	Tasks     []connectorState `json:"tasks"`
}

func (s *connectors) listCommand() *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List connectors and their states", Args: cobra.NoArgs, RunE: func(*cobra.Command, []string) error {
		var all map[string]struct {
			Status connectorStatus `json:"status"`
		}
		if err := s.call(http.MethodGet, []string{"connectors"}, url.Values{"expand": {"status"}}, nil, &all); err != nil {
			return err
		}
		out := []connectorStatus{}
		for _, one := range all {
			out = append(out, one.Status)
		}
		slices.SortFunc(out, func(a, b connectorStatus) int { return cmp.Compare(a.Name, b.Name) })
		if s.app.JSON() {
			return s.app.PrintJSON(out)
		}
		var rows [][]string
		for _, one := range out {
			running := 0
			for _, t := range one.Tasks {
				if t.State == "RUNNING" {
					running++
				}
			}
			rows = append(rows, []string{one.Name, one.Type, one.Connector.State, fmt.Sprintf("%d of %d running", running, len(one.Tasks))})
		}
		return s.app.Table([]string{"CONNECTOR", "TYPE", "STATE", "TASKS"}, rows)
	}}
}

func (s *connectors) pluginsCommand() *cobra.Command {
	return &cobra.Command{Use: "plugins", Short: "List the connector plugins of a worker", Args: cobra.NoArgs, RunE: func(*cobra.Command, []string) error {
		type plugin struct {
			Class string   `json:"class"`
			Type  string   `json:"type"`
			About string   `json:"about,omitempty"`
			Also  []string `json:"also,omitempty"`
		}
		all := []plugin{}
		if err := s.call(http.MethodGet, []string{"connector-plugins"}, nil, nil, &all); err != nil {
			return err
		}
		if s.app.JSON() {
			return s.app.PrintJSON(all)
		}
		var rows [][]string
		for _, p := range all {
			rows = append(rows, []string{p.Class, p.Type, p.About, strings.Join(p.Also, ", ")})
		}
		return s.app.Table([]string{"CLASS", "TYPE", "ABOUT", "ALSO CONFIGURED AS"}, rows)
	}}
}

func (s *connectors) createCommand() *cobra.Command {
	return &cobra.Command{Use: "create FILE", Short: "Create or update a connector from a JSON or properties file", Args: cobra.ExactArgs(1), RunE: func(_ *cobra.Command, args []string) error {
		f, err := s.file(args[0])
		if err != nil {
			return err
		}
		config := f.config
		var created struct{ Name string }
		if f.state != "" && f.state != "RUNNING" { // as in the REST API, only a new connector has an initial state
			var names []string
			if err := s.call(http.MethodGet, []string{"connectors"}, nil, nil, &names); err != nil {
				return err
			}
			if !slices.Contains(names, config["name"]) {
				if err := s.call(http.MethodPost, []string{"connectors"}, nil, map[string]any{"name": config["name"], "config": config, "initial_state": f.state}, &created); err != nil {
					return err
				}
				s.app.Printlnf("created connector %s in the %s state", clikit.Printable(created.Name), strings.ToLower(f.state))
				return nil
			}
		}
		if err := s.call(http.MethodPut, []string{"connectors", config["name"], "config"}, nil, config, &created); err != nil {
			return err
		}
		s.app.Printlnf("connector %s is configured", clikit.Printable(created.Name))
		return nil
	}}
}

func (s *connectors) file(name string) (connectorFile, error) {
	f, err := readConnectorFile(name)
	if err == nil && f.config["connector.class"] == "" {
		err = fmt.Errorf("%s has no connector.class", name)
	}
	return f, err
}

func (s *connectors) validateCommand() *cobra.Command {
	return &cobra.Command{Use: "validate FILE", Short: "Validate a connector configuration file", Args: cobra.ExactArgs(1), RunE: func(_ *cobra.Command, args []string) error {
		f, err := s.file(args[0])
		if err != nil {
			return err
		}
		config := f.config
		var validation struct {
			Errors  int `json:"error_count"`
			Configs []struct {
				Value struct {
					Name   string
					Errors []string
				}
			}
		}
		if err := s.call(http.MethodPut, []string{"connector-plugins", strings.TrimSpace(config["connector.class"]), "config", "validate"}, nil, config, &validation); err != nil {
			return err
		}
		if validation.Errors == 0 {
			s.app.Printlnf("the configuration is valid")
			return nil
		}
		for _, c := range validation.Configs {
			for _, text := range c.Value.Errors {
				s.app.Printlnf("%s: %s", clikit.Printable(c.Value.Name), clikit.Printable(text))
			}
		}
		return fmt.Errorf("the configuration has %d errors", validation.Errors)
	}}
}

func (s *connectors) statusCommand() *cobra.Command {
	return &cobra.Command{Use: "status NAME", Short: "Show the state of a connector and its tasks, with the reasons for failures", Args: cobra.ExactArgs(1), RunE: func(_ *cobra.Command, args []string) error {
		var status connectorStatus
		if err := s.call(http.MethodGet, []string{"connectors", args[0], "status"}, nil, nil, &status); err != nil {
			return err
		}
		if s.app.JSON() {
			return s.app.PrintJSON(status)
		}
		rows := [][]string{{"connector", status.Connector.State, status.Connector.WorkerID, status.Connector.Trace}}
		for _, t := range status.Tasks {
			rows = append(rows, []string{"task " + strconv.Itoa(*t.ID), t.State, t.WorkerID, t.Trace})
		}
		return s.app.Table([]string{"PART", "STATE", "WORKER", "REASON"}, rows)
	}}
}

func (s *connectors) configCommand() *cobra.Command {
	return &cobra.Command{Use: "config NAME", Short: "Print a connector's configuration as JSON", Args: cobra.ExactArgs(1), RunE: func(_ *cobra.Command, args []string) error {
		var config map[string]string
		if err := s.call(http.MethodGet, []string{"connectors", args[0], "config"}, nil, nil, &config); err != nil {
			return err
		}
		return s.app.PrintJSON(config)
	}}
}

func (s *connectors) restartCommand() *cobra.Command {
	task, failed := -1, false
	c := &cobra.Command{Use: "restart NAME", Short: "Restart a connector and its tasks", Args: cobra.ExactArgs(1)}
	c.Flags().IntVar(&task, "task", -1, "restart only the task with this ID")
	c.Flags().BoolVar(&failed, "failed", false, "restart only failed instances")
	c.RunE = func(_ *cobra.Command, args []string) error {
		if task >= 0 {
			return s.call(http.MethodPost, []string{"connectors", args[0], "tasks", strconv.Itoa(task), "restart"}, nil, nil, nil)
		}
		return s.call(http.MethodPost, []string{"connectors", args[0], "restart"}, url.Values{"includeTasks": {"true"}, "onlyFailed": {strconv.FormatBool(failed)}}, nil, nil)
	}
	return c
}

func (s *connectors) verbCommand(verb, short, method string) *cobra.Command {
	return &cobra.Command{Use: verb + " NAME", Short: short, Args: cobra.ExactArgs(1), RunE: func(_ *cobra.Command, args []string) error {
		return s.call(method, []string{"connectors", args[0], verb}, nil, nil, nil)
	}}
}

func (s *connectors) deleteCommand() *cobra.Command {
	return &cobra.Command{Use: "delete NAME", Short: "Delete a connector, keeping its offsets and the data that it has written", Args: cobra.ExactArgs(1), RunE: func(_ *cobra.Command, args []string) error {
		return s.call(http.MethodDelete, []string{"connectors", args[0]}, nil, nil, nil)
	}}
}

func (s *connectors) offsetsCommand() *cobra.Command {
	reset := false
	c := &cobra.Command{Use: "offsets NAME", Short: "Show or reset the offsets of a connector", Args: cobra.ExactArgs(1)}
	c.Flags().BoolVar(&reset, "reset", false, "delete all offsets; the connector must be stopped")
	c.RunE = func(_ *cobra.Command, args []string) error {
		path := []string{"connectors", args[0], "offsets"}
		if reset {
			return s.call(http.MethodDelete, path, nil, nil, nil)
		}
		var all struct {
			Offsets []struct {
				Partition json.RawMessage `json:"partition"`
				Offset    json.RawMessage `json:"offset"`
			} `json:"offsets"`
		}
		if err := s.call(http.MethodGet, path, nil, nil, &all); err != nil {
			return err
		}
		if s.app.JSON() {
			return s.app.PrintJSON(all)
		}
		var rows [][]string
		for _, o := range all.Offsets {
			rows = append(rows, []string{string(o.Partition), string(o.Offset)})
		}
		return s.app.Table([]string{"PARTITION", "OFFSET"}, rows)
	}
	return c
}
