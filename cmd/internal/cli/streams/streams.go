package streams

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient"
)

// instanceStatus is the response of a Streams application instance to GET /status.
type instanceStatus struct {
	Application string              `json:"application"`
	State       string              `json:"state"`
	Hosts       map[string][]string `json:"hosts"`
	Topology    string              `json:"topology"`
	Error       string              `json:"error,omitempty"` // set if the instance is unreachable
	Tasks       []struct {
		Task    string   `json:"task"`
		Role    string   `json:"role"`
		Lag     int64    `json:"lag"`
		Behind  int64    `json:"behind"`
		Stores  []string `json:"stores"`
		Sources []string `json:"sources"`
		Stats   struct{ Processed, Late, Dropped, Failed int64 }
	} `json:"tasks"`
}

// Command returns the streams command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("streams", "Inspect a running Streams application", tasksCommand(a), topologyCommand(a))
}

const addressHelp = "HOST:PORT is the address at which an instance of the application serves its Handler."

func tasksCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "tasks HOST:PORT", Short: "Show the tasks of all instances and their state", Args: cobra.ExactArgs(1),
		Long: "Show the tasks of all instances and their state.\n\n" + addressHelp + "\n\n" +
			"LAG is the number of input records that a task has not committed. BEHIND is the number\nof changelog records that the task's state stores have not restored yet.",
		RunE: func(_ *cobra.Command, args []string) error {
			first, err := fetchStatus(a, args[0])
			if err != nil {
				return err
			}
			all := map[string]*instanceStatus{args[0]: first}
			if len(first.Hosts) > 0 {
				clear(all)
				for host := range first.Hosts {
					if all[host], err = fetchStatus(a, host); err != nil { // the instance may be restarting
						// The state is part of the released JSON output.
						all[host] = &instanceStatus{Application: first.Application, State: "does not answer", Error: err.Error()}
					}
				}
			}
			if a.JSON() {
				return a.PrintJSON(all)
			}
			var rows [][]string
			for host, s := range all {
				if s.Error != "" {
					rows = append(rows, []string{"-", "unreachable", host, "", "", "", "", "", "", ""})
				}
				for _, t := range s.Tasks {
					rows = append(rows, []string{
						t.Task, t.Role, host, strings.Join(t.Sources, ","), strings.Join(t.Stores, ","), strconv.FormatInt(t.Lag, 10), strconv.FormatInt(t.Behind, 10),
						strconv.FormatInt(t.Stats.Processed, 10), strconv.FormatInt(t.Stats.Late, 10), strconv.FormatInt(t.Stats.Failed, 10),
					})
				}
			}
			slices.SortFunc(rows, slices.Compare)
			return a.Table([]string{"TASK", "ROLE", "INSTANCE", "READS", "STORES", "LAG", "BEHIND", "PROCESSED", "LATE", "FAILED"}, rows)
		},
	}
}

func topologyCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "topology HOST:PORT", Short: "Show the operators of an application and the source lines that define them", Args: cobra.ExactArgs(1),
		Long: "Show the operators of an application and the source lines that define them.\n\n" + addressHelp,
		RunE: func(_ *cobra.Command, args []string) error {
			s, err := fetchStatus(a, args[0])
			if err != nil {
				return err
			}
			if a.JSON() {
				return a.PrintJSON(map[string]string{"application": s.Application, "topology": s.Topology})
			}
			_, err = fmt.Fprint(a.Out, s.Topology)
			return err
		},
	}
}

func fetchStatus(a *clikit.App, address string) (*instanceStatus, error) {
	err := a.RejectSecurityFlags("moldau streams", "it supports only HTTP without authentication")
	if err != nil {
		return nil, err
	}
	client := httpclient.New(httpclient.Options{Redirects: httpclient.FollowReads, Timeout: 10 * time.Second, NoKeepAlive: true})
	resp, err := client.Get("http://" + strings.TrimPrefix(address, "http://") + "/status")
	if err != nil {
		return nil, fmt.Errorf("cannot reach the instance at %s: %w", address, err)
	}
	defer resp.Body.Close()
	s := &instanceStatus{}
	if err := json.NewDecoder(resp.Body).Decode(s); err != nil || s.Application == "" {
		return nil, fmt.Errorf("%s is not a Streams application (HTTP status %d): use the address at which the application serves its Handler", address, resp.StatusCode)
	}
	return s, nil
}
