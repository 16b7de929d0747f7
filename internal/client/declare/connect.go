package declare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/protocol/topictable"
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

func (o *observer) readConnectors(ctx context.Context) error {
	if o.Connect == nil {
		o.unsupported[Connector] = errors.New("the address of a Connect worker is unknown: pass --connect")
		return nil
	}
	// The expanded list omits a connector that has no status yet, so each connector is read separately.
	names, err := o.Connect.Names(ctx)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		_, isManaged := topictable.TopicOf(name) // its topic's properties declare it
		return isManaged || !o.covers(ID{Connector, name})
	})
	configs, statuses := make([]map[string]string, len(names)), make([]connectclient.Status, len(names))
	err = each(len(names), func(i int) (err error) {
		configs[i], err = o.Connect.ConfigWithSecrets(ctx, names[i])
		if err == nil {
			statuses[i], err = o.Connect.Status(ctx, names[i])
		}
		return jsonapi.UnlessAbsent(err)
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
		c.failed = slices.ContainsFunc(append(statuses[i].Tasks, statuses[i].Connector), func(p connectclient.State) bool { return p.State == failedState })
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
		definitions, _ := o.Connect.Properties(ctx, class)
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
		// The initial state keeps a paused connector from processing records.
		if _, err := t.Connect.Create(ctx, op.name, strings.ToUpper(op.state), op.config); err != nil {
			return err
		}
		return op.await(ctx, t)
	}
	// A connector that must stop never runs with the new configuration.
	steps := []func(context.Context, *Target) error{op.changeState, op.configure}
	if op.state == resource.Running {
		slices.Reverse(steps) // a connector that resumes never runs with the old configuration
	}
	for _, step := range steps {
		if err := step(ctx, t); err != nil {
			return err
		}
	}
	return op.await(ctx, t)
}

func (op updateConnector) changeState(ctx context.Context, t *Target) error {
	if op.state == "" {
		return nil
	}
	actions := map[string]connectclient.Action{
		resource.Running: connectclient.Resume, resource.Paused: connectclient.Pause, resource.Stopped: connectclient.Stop,
	}
	return t.Connect.ChangeState(ctx, op.name, actions[op.state])
}

func (op updateConnector) configure(ctx context.Context, t *Target) (err error) {
	if op.config != nil {
		_, err = t.Connect.Configure(ctx, op.name, op.config)
	}
	return err
}

// await waits until the connector reports its new state.
func (op updateConnector) await(ctx context.Context, t *Target) error {
	limit, cancel := t.Admin.Bound(ctx)
	defer cancel()
	for op.state != "" {
		status, err := t.Connect.Status(ctx, op.name)
		switch err := jsonapi.UnlessAbsent(err); {
		case err != nil || strings.EqualFold(status.Connector.State, op.state):
			return err
		case status.Connector.State == failedState && op.create:
			reason, _, _ := strings.Cut(status.Connector.Trace, "\n")
			return fmt.Errorf("the connector was created and has failed: %s", reason)
		case sleep.For(limit, pollInterval) != nil:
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
	result, err := t.Connect.Validate(ctx, op.config)
	if jsonapi.StatusOf(err) != 0 {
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
	return jsonapi.UnlessAbsent(t.Connect.Delete(ctx, op.name))
}
