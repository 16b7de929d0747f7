package declare

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/declare/resource"
	"github.com/moldau/moldau/internal/security/redact"
)

const (
	classProperty = "connector.class"
	failedState   = "FAILED"
)

// connectorState is the observed state of a connector.
type connectorState struct {
	settings map[string]setting
	state    string // resource.Running, Paused or Stopped
	failed   bool   // the connector or a task has failed
}

// connectorStatus is the status of a connector in the REST API.
type connectorStatus struct {
	Connector partStatus
	Tasks     []partStatus
}

type partStatus struct{ State, Trace string }

// callWorker is like call, but repeats a request that the workers reject during a rebalance.
func (t *Target) callWorker(ctx context.Context, method, path string, body, result any) error {
	retries, cancel := t.Admin.Bound(ctx)
	defer cancel()
	for {
		err := t.Connect.call(ctx, method, path, body, result)
		if statusOf(err) != http.StatusConflict || strings.Contains(err.Error(), "already exists") || !pause(retries, pollInterval) {
			return err
		}
	}
}

func (o *observer) readConnectors(ctx context.Context) error {
	if o.Connect == nil {
		o.unsupported[Connector] = errors.New("the address of a Connect worker is unknown: pass --connect")
		return nil
	}
	// The expanded list omits a connector that has no status yet, so each connector is read separately.
	var names []string
	if err := o.callWorker(ctx, http.MethodGet, "/connectors", nil, &names); err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !o.covers(ID{Connector, name}) })
	configs, statuses := make([]map[string]string, len(names)), make([]connectorStatus, len(names))
	err := each(len(names), func(i int) error {
		if err := o.callWorker(ctx, http.MethodGet, route("connectors", names[i], "config"), nil, &configs[i]); err != nil {
			return unlessAbsent(err)
		}
		return unlessAbsent(o.callWorker(ctx, http.MethodGet, route("connectors", names[i], "status"), nil, &statuses[i]))
	})
	if err != nil {
		return err
	}
	o.connectors, o.passwordProperties = map[string]connectorState{}, map[string]map[string]bool{}
	for i, name := range names {
		if configs[i] == nil {
			continue
		}
		configs[i]["name"] = name
		c := connectorState{settings: map[string]setting{}, state: resource.Running}
		passwords := o.readPasswordProperties(ctx, configs[i][classProperty])
		for property, value := range configs[i] {
			c.settings[property] = connectorSetting(property, value, passwords[property])
		}
		if state := strings.ToLower(statuses[i].Connector.State); state == resource.Paused || state == resource.Stopped {
			c.state = state
		}
		c.failed = slices.ContainsFunc(append(statuses[i].Tasks, statuses[i].Connector), func(p partStatus) bool { return p.State == failedState })
		o.connectors[name] = c
	}
	for _, name := range sortedKeys(o.want.objects[Connector]) {
		o.readPasswordProperties(ctx, o.want.objects[Connector][name].settings[classProperty].value)
	}
	return nil
}

// connectorSetting converts a property that a worker has returned. A worker masks the secrets for a
// caller that may not change connectors, and the mask must not become the value of a resource.
func connectorSetting(name, value string, isPassword bool) setting {
	masked := strings.Contains(value, redact.Mask) && (isPassword || isSecret(name, value))
	return setting{value: value, secret: isPassword || masked, unknown: masked}
}

// readPasswordProperties returns the properties of a connector class that have the type PASSWORD. If the
// worker does not describe the class, only the names and values of properties identify secrets.
func (o *observer) readPasswordProperties(ctx context.Context, class string) map[string]bool {
	if o.passwordProperties[class] == nil {
		var definitions []struct{ Name, Type string }
		_ = o.callWorker(ctx, http.MethodGet, route("connector-plugins", class, "config"), nil, &definitions)
		o.passwordProperties[class] = map[string]bool{}
		for _, d := range definitions {
			o.passwordProperties[class][d.Name] = d.Type == "PASSWORD"
		}
	}
	return o.passwordProperties[class]
}

// updateConnector creates a connector, or changes its configuration and its state.
type updateConnector struct {
	name   string
	create bool
	config map[string]string // nil if the configuration stays
	state  string            // empty if the state stays
}

func (op updateConnector) run(ctx context.Context, t *Target) error {
	if op.create {
		body := map[string]any{"name": op.name, "config": op.config}
		if op.state != resource.Running { // the connector must not process records before it is paused
			body["initial_state"] = strings.ToUpper(op.state)
		}
		if err := t.callWorker(ctx, http.MethodPost, "/connectors", body, nil); err != nil {
			return err
		}
		return op.await(ctx, t)
	}
	verbs := map[string]string{resource.Running: "resume", resource.Paused: "pause", resource.Stopped: "stop"}
	steps := []string{verbs[op.state], "config"} // a connector that must stop never runs with the new configuration
	if op.state == resource.Running {
		slices.Reverse(steps) // a connector that resumes never runs with the old configuration
	}
	for _, step := range steps {
		var body any
		if step == "config" {
			body = op.config
		}
		if step == "" || step == "config" && op.config == nil {
			continue
		}
		if err := t.callWorker(ctx, http.MethodPut, route("connectors", op.name, step), body, nil); err != nil {
			return err
		}
	}
	return op.await(ctx, t)
}

// await waits until the connector reports its new state.
func (op updateConnector) await(ctx context.Context, t *Target) error {
	limit, cancel := t.Admin.Bound(ctx)
	defer cancel()
	for op.state != "" {
		var status connectorStatus
		switch err := unlessAbsent(t.callWorker(ctx, http.MethodGet, route("connectors", op.name, "status"), nil, &status)); {
		case err != nil || strings.EqualFold(status.Connector.State, op.state):
			return err
		case status.Connector.State == failedState && op.create:
			reason, _, _ := strings.Cut(status.Connector.Trace, "\n")
			return fmt.Errorf("the connector was created and has failed: %s", reason)
		case !pause(limit, pollInterval):
			return fmt.Errorf("the worker accepted the change, but the connector is not %s yet", op.state)
		}
	}
	return nil
}

// verify returns the reasons why the worker would reject the configuration.
func (op updateConnector) verify(ctx context.Context, t *Target, r *resource.Resource) (problems resource.Problems, err error) {
	if op.config == nil {
		return nil, nil
	}
	var result struct {
		Configs []struct {
			Value struct {
				Name   string
				Errors []string
			}
		}
	}
	err = t.callWorker(ctx, http.MethodPut, route("connector-plugins", strings.TrimSpace(op.config[classProperty]), "config", "validate"), op.config, &result)
	if statusOf(err) != 0 {
		return resource.Problems{r.Problemf("spec.class", "%v", err)}, nil
	}
	for _, c := range result.Configs {
		for _, message := range c.Value.Errors {
			problems = append(problems, r.Problemf("spec.config."+c.Value.Name, "%s: %s", c.Value.Name, message))
		}
	}
	return problems, err
}

type deleteConnector struct{ name string }

func (op deleteConnector) run(ctx context.Context, t *Target) error {
	return unlessAbsent(t.callWorker(ctx, http.MethodDelete, route("connectors", op.name), nil, nil))
}
