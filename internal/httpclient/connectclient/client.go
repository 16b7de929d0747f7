package connectclient

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
)

const retryInterval = 100 * time.Millisecond

// Client is a client of one worker.
type Client struct {
	endpoint     jsonapi.Endpoint
	clock        clock.Clock
	retryTimeout time.Duration
}

// New returns a Client. It repeats a request for up to retryTimeout while the workers rebalance.
func New(endpoint jsonapi.Endpoint, clk clock.Clock, retryTimeout time.Duration) *Client {
	return &Client{endpoint, clk, retryTimeout}
}

// AlreadyExists reports whether Create failed because the connector exists. Only the message
// distinguishes that response from a rebalance.
func AlreadyExists(err error) bool {
	return jsonapi.StatusOf(err) == http.StatusConflict && strings.Contains(err.Error(), "already exists")
}

func (c *Client) call(ctx context.Context, method, path string, body, result any) error {
	start := c.clock.Mono()
	for {
		err := c.endpoint.Call(ctx, method, path, body, result)
		rebalancing := jsonapi.StatusOf(err) == http.StatusConflict && !AlreadyExists(err)
		if !rebalancing || c.clock.Mono().Sub(start) >= c.retryTimeout || !c.clock.Sleep(retryInterval, ctx.Done()) {
			return err
		}
	}
}

// Names returns the names of all connectors.
func (c *Client) Names(ctx context.Context) (names []string, err error) {
	err = c.call(ctx, http.MethodGet, "/connectors", nil, &names)
	return names, err
}

// List returns the connectors by name. It omits a connector that has no status yet.
func (c *Client) List(ctx context.Context, withInfo bool) (all map[string]Entry, err error) {
	path := "/connectors?expand=status"
	if withInfo {
		path += "&expand=info"
	}
	err = c.call(ctx, http.MethodGet, path, nil, &all)
	return all, err
}

// Info describes a connector.
func (c *Client) Info(ctx context.Context, name string) (info Info, err error) {
	err = c.call(ctx, http.MethodGet, jsonapi.Path("connectors", name), nil, &info)
	return info, err
}

// Config returns the configuration of a connector.
func (c *Client) Config(ctx context.Context, name string) (config map[string]string, err error) {
	err = c.call(ctx, http.MethodGet, jsonapi.Path("connectors", name, "config"), nil, &config)
	return config, err
}

// SecretsParameter with the value ShowSecrets makes a Moldau worker return the secrets within URLs to an administrator.
const SecretsParameter, ShowSecrets = "moldau.secrets", "show"

// ConfigWithSecrets is like Config, but the secrets within URLs are not masked for an administrator.
func (c *Client) ConfigWithSecrets(ctx context.Context, name string) (config map[string]string, err error) {
	path := jsonapi.Path("connectors", name, "config") + "?" + SecretsParameter + "=" + ShowSecrets
	err = c.call(ctx, http.MethodGet, path, nil, &config)
	return config, err
}

// Status returns the states of a connector and its tasks.
func (c *Client) Status(ctx context.Context, name string) (status Status, err error) {
	err = c.call(ctx, http.MethodGet, jsonapi.Path("connectors", name, "status"), nil, &status)
	return status, err
}

// Topics returns the topics that a connector has used.
func (c *Client) Topics(ctx context.Context, name string) ([]string, error) {
	var active map[string]struct{ Topics []string }
	err := c.call(ctx, http.MethodGet, jsonapi.Path("connectors", name, "topics"), nil, &active)
	return active[name].Topics, err
}

// Create creates a connector in a state such as PAUSED, and returns the worker's description of it.
func (c *Client) Create(ctx context.Context, name, state string, config map[string]string) (info json.RawMessage, err error) {
	body := map[string]any{"name": name, "config": config}
	if state != "RUNNING" { // older workers do not know the field
		body["initial_state"] = state
	}
	err = c.call(ctx, http.MethodPost, "/connectors", body, &info)
	return info, err
}

// Configure creates a connector, or replaces its configuration.
func (c *Client) Configure(ctx context.Context, name string, config map[string]string) (info Info, err error) {
	err = c.call(ctx, http.MethodPut, jsonapi.Path("connectors", name, "config"), config, &info)
	return info, err
}

// ChangeState pauses, resumes or stops a connector. It does not wait for the new state.
func (c *Client) ChangeState(ctx context.Context, name string, action Action) error {
	return c.call(ctx, http.MethodPut, jsonapi.Path("connectors", name, string(action)), nil, nil)
}

// Restart restarts a connector and its tasks.
func (c *Client) Restart(ctx context.Context, name string, onlyFailed bool) error {
	path := jsonapi.Path("connectors", name, "restart") + "?includeTasks=true&onlyFailed=" + strconv.FormatBool(onlyFailed)
	return c.call(ctx, http.MethodPost, path, nil, nil)
}

// RestartTask restarts one task.
func (c *Client) RestartTask(ctx context.Context, name string, task int) error {
	path := jsonapi.Path("connectors", name, "tasks", strconv.Itoa(task), "restart")
	return c.call(ctx, http.MethodPost, path, nil, nil)
}

// Delete deletes a connector, and keeps its offsets.
func (c *Client) Delete(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, jsonapi.Path("connectors", name), nil, nil)
}

// Offsets returns the offsets of a connector.
func (c *Client) Offsets(ctx context.Context, name string) (offsets Offsets, err error) {
	err = c.call(ctx, http.MethodGet, jsonapi.Path("connectors", name, "offsets"), nil, &offsets)
	return offsets, err
}

// ResetOffsets deletes the offsets of a stopped connector.
func (c *Client) ResetOffsets(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, jsonapi.Path("connectors", name, "offsets"), nil, nil)
}

// Plugins returns the connector classes of the worker.
func (c *Client) Plugins(ctx context.Context) (plugins []Plugin, err error) {
	err = c.call(ctx, http.MethodGet, "/connector-plugins", nil, &plugins)
	return plugins, err
}

// Properties returns the properties of a connector class.
func (c *Client) Properties(ctx context.Context, class string) (properties []Property, err error) {
	path := jsonapi.Path("connector-plugins", strings.TrimSpace(class), "config")
	err = c.call(ctx, http.MethodGet, path, nil, &properties)
	return properties, err
}

// Validate checks a configuration without applying it.
func (c *Client) Validate(ctx context.Context, config map[string]string) (result Validation, err error) {
	path := jsonapi.Path("connector-plugins", strings.TrimSpace(config["connector.class"]), "config", "validate")
	err = c.call(ctx, http.MethodPut, path, config, &result)
	return result, err
}
