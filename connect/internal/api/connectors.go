package api

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/internal/herder"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// taskID is the JSON form of a task ID.
type taskID struct {
	Connector string `json:"connector"`
	Task      int    `json:"task"`
}

// info is the JSON form of a connector.
type info struct {
	Name   string            `json:"name"`
	Config map[string]string `json:"config"`
	Tasks  []taskID          `json:"tasks"`
	Type   string            `json:"type"`
}

func (a *api) infoOf(c *herder.Connector) info {
	out := info{Name: c.Name, Config: c.Config, Tasks: []taskID{}, Type: a.kind(c)}
	if c.Target != worker.Stopped {
		for i := range c.Tasks {
			out.Tasks = append(out.Tasks, taskID{c.Name, i})
		}
	}
	return out
}

func (a *api) kind(c *herder.Connector) string {
	found, err := a.Herder.Worker.For(c.Config).Connectors.Find(c.Config["connector.class"])
	if err != nil {
		return "unknown"
	}
	return string(found.Kind)
}

// stateInfo is the JSON form of the state of a connector or task.
type stateInfo struct {
	ID       *int         `json:"id,omitempty"`
	State    worker.State `json:"state"`
	WorkerID string       `json:"worker_id"`
	Version  string       `json:"version,omitempty"`
	Trace    *string      `json:"trace,omitempty"`
}

func stateInfoOf(s herder.Status, id *int) stateInfo {
	return stateInfo{ID: id, State: s.State, WorkerID: s.WorkerID, Version: s.Version, Trace: s.Trace}
}

type statusInfo struct {
	Name      string      `json:"name"`
	Connector stateInfo   `json:"connector"`
	Tasks     []stateInfo `json:"tasks"`
	Type      string      `json:"type"`
}

func (a *api) statusOf(c *herder.Connector) statusInfo {
	out := statusInfo{Name: c.Name, Connector: stateInfoOf(a.Herder.ConnectorStatus(c.Name), nil), Tasks: []stateInfo{}, Type: a.kind(c)}
	if c.Target != worker.Stopped {
		for i := range c.Tasks {
			out.Tasks = append(out.Tasks, stateInfoOf(a.Herder.TaskStatus(worker.TaskID{Connector: c.Name, Task: i}), &i))
		}
	}
	return out
}

// admitList lists only the connectors that the caller may see.
func (a *api) admitList(r *http.Request) (handler, error) {
	all := a.Herder.Connectors()
	names, err := a.access.List(r.Context(), sdk.SortedKeys(all))
	return func(r *http.Request) (int, any, error) { return a.list(r, all, names) }, err
}

func (a *api) list(r *http.Request, all map[string]*herder.Connector, names []string) (int, any, error) {
	expand := r.URL.Query()["expand"]
	if len(expand) == 0 {
		return http.StatusOK, names, nil
	}
	out := map[string]map[string]any{}
	for _, name := range names {
		c := all[name]
		out[name] = map[string]any{}
		for _, what := range expand {
			switch what {
			case "status":
				out[name]["status"] = a.statusOf(c)
			case "info":
				out[name]["info"] = a.infoOf(c)
			default:
				return 0, nil, statusError(http.StatusBadRequest, "Ignoring unknown expansion type %s", what)
			}
		}
	}
	return http.StatusOK, out, nil
}

func (a *api) connector(r *http.Request) (*herder.Connector, error) {
	return a.Herder.Known(r.PathValue("name"))
}

func (a *api) info(r *http.Request) (int, any, error) {
	c, err := a.connector(r)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusOK, a.infoOf(c), nil
}

func (a *api) config(r *http.Request) (int, any, error) {
	c, err := a.connector(r)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusOK, c.Config, nil
}

func (a *api) status(r *http.Request) (int, any, error) {
	c, err := a.connector(r)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusOK, a.statusOf(c), nil
}

func (a *api) create(r *http.Request, name string, config map[string]string, initial string) (int, any, error) {
	if a.Herder.Connector(name) != nil {
		return 0, nil, statusError(http.StatusConflict, "Connector %s already exists", name)
	}
	target := worker.Running
	switch state := worker.State(strings.ToUpper(initial)); state {
	case "", worker.Running:
	case worker.Paused, worker.Stopped:
		target = state
	default:
		const invalid = "invalid initial_state %s: must be RUNNING, PAUSED or STOPPED"
		return 0, nil, statusError(http.StatusBadRequest, invalid, initial)
	}
	return a.put(r, name, config, target)
}

func (a *api) putConfig(r *http.Request, config map[string]string) (int, any, error) {
	return a.put(r, r.PathValue("name"), config, worker.Running)
}

func (a *api) patchConfig(r *http.Request, changes connectclient.Values) (int, any, error) {
	c, err := a.connector(r)
	if err != nil {
		return 0, nil, err
	}
	return a.put(r, c.Name, patched(c.Config, changes), worker.Running)
}

func (a *api) put(r *http.Request, name string, config map[string]string, target worker.State) (int, any, error) {
	if name == "" || strings.ContainsFunc(name, func(c rune) bool { return c < ' ' || c == 0x7f }) {
		return 0, nil, statusError(http.StatusBadRequest, "the connector name must not be empty or contain control characters")
	}
	if topic, isReserved := topictable.TopicOf(name); isReserved {
		return 0, nil, errManaged(topic)
	}
	if given, ok := config["name"]; ok && given != name {
		return 0, nil, statusError(http.StatusBadRequest, "Connector name configuration (%s) doesn't match connector name in the URL (%s)", given, name)
	}
	config["name"] = name
	if err := a.unmasked(r.Context(), name, config); err != nil {
		return 0, nil, err
	}
	if v := a.Herder.Worker.Validate(r.Context(), config); v.Errors > 0 {
		return 0, nil, statusError(http.StatusBadRequest, "%s", v.Text())
	} else {
		v.LogWarnings(a.Logger, name)
	}
	created, err := a.Herder.Put(r.Context(), name, config, target)
	if err != nil {
		return 0, nil, err
	}
	c, err := a.Herder.Known(name)
	if err != nil {
		return 0, nil, err
	}
	if created {
		return http.StatusCreated, a.infoOf(c), nil
	}
	return http.StatusOK, a.infoOf(c), nil
}

func (a *api) remove(r *http.Request) (int, any, error) {
	if err := a.rejectManaged(r); err != nil {
		return 0, nil, err
	}
	return http.StatusNoContent, nil, a.Herder.Delete(r.Context(), r.PathValue("name"))
}

// rejectManaged rejects a request for the connector of a topic's table, unless no manager would restore it.
func (a *api) rejectManaged(r *http.Request) error {
	c := a.Herder.Connector(r.PathValue("name"))
	if c == nil || !topictable.IsManaged(c.Config) || a.Herder.Worker.Tables == nil {
		return nil
	}
	return errManaged(c.Config["topics"])
}

func errManaged(topic string) error {
	return statusError(http.StatusBadRequest, "connectors whose names start with %s write the tables of topics: "+
		"change the properties moldau.table.* of the topic %s, or run 'moldau table drop' to load it again",
		topictable.ConnectorPrefix, topic)
}

func (a *api) target(r *http.Request) (int, any, error) {
	verb := r.Pattern[strings.LastIndexByte(r.Pattern, '/')+1:]
	target := map[string]worker.State{"pause": worker.Paused, "resume": worker.Running, "stop": worker.Stopped}[verb]
	status := http.StatusAccepted
	if verb == "stop" {
		status = http.StatusNoContent
	}
	return status, nil, a.Herder.SetTarget(r.Context(), r.PathValue("name"), target)
}

func (a *api) restart(r *http.Request) (int, any, error) {
	c, err := a.connector(r)
	if err != nil {
		return 0, nil, err
	}
	q := r.URL.Query()
	wish := herder.Restart{Connector: c.Name, IncludeTasks: q.Get("includeTasks") == "true", OnlyFailed: q.Get("onlyFailed") == "true"}
	if err := a.Herder.AskRestart(r.Context(), wish); err != nil {
		return 0, nil, err
	}
	if !wish.IncludeTasks && !wish.OnlyFailed {
		return http.StatusNoContent, nil, nil
	}
	return http.StatusAccepted, a.statusOf(c), nil
}

func (a *api) taskOf(r *http.Request) (*herder.Connector, int, error) {
	c, err := a.connector(r)
	if err != nil {
		return nil, 0, err
	}
	n, err := strconv.Atoi(r.PathValue("task"))
	if err != nil || n < 0 || n >= len(c.Tasks) {
		return nil, 0, statusError(http.StatusNotFound, "No status found for task %s-%s", c.Name, r.PathValue("task"))
	}
	return c, n, nil
}

func (a *api) restartTask(r *http.Request) (int, any, error) {
	c, n, err := a.taskOf(r)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusNoContent, nil, a.Herder.AskRestart(r.Context(), herder.Restart{Connector: c.Name, Task: &n, IncludeTasks: true})
}

func (a *api) taskStatus(r *http.Request) (int, any, error) {
	c, n, err := a.taskOf(r)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusOK, stateInfoOf(a.Herder.TaskStatus(worker.TaskID{Connector: c.Name, Task: n}), &n), nil
}

func (a *api) tasks(r *http.Request) (int, any, error) {
	c, err := a.connector(r)
	if err != nil {
		return 0, nil, err
	}
	type task struct {
		ID     taskID            `json:"id"`
		Config map[string]string `json:"config"`
	}
	out := []task{}
	for i, config := range c.Tasks {
		out = append(out, task{taskID{c.Name, i}, config})
	}
	return http.StatusOK, out, nil
}

func (a *api) topics(r *http.Request) (int, any, error) {
	c, err := a.connector(r)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusOK, map[string]any{c.Name: map[string]any{"topics": slices.Clip(append([]string{}, a.Herder.Topics(c.Name)...))}}, nil
}

func (a *api) resetTopics(r *http.Request) (int, any, error) {
	c, err := a.connector(r)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusAccepted, nil, a.Herder.ResetTopics(r.Context(), c.Name)
}
