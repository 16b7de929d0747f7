package engine

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// workerRetryTimeout is how long a statement waits for a rebalance of the Connect workers.
const workerRetryTimeout = 5 * time.Second

// worker returns a client that calls Connect as the caller. It first applies the rules of Moldau's
// Connect, because the worker may not authenticate its callers.
func (e *Engine) worker(ctx context.Context, op acl.Operation, connector string) (*connectclient.Client, error) {
	worker, err := e.uncheckedWorker(ctx)
	if err != nil {
		return nil, err
	}
	return worker, accessError(e.connectors().Require(ctx, op, connector))
}

// uncheckedWorker is like worker, but only rejects a missing caller.
func (e *Engine) uncheckedWorker(ctx context.Context) (*connectclient.Client, error) {
	return connectclient.New(e.connect.Endpoint(), e.host.Clock, workerRetryTimeout), e.require(ctx, opDescribe)
}

func (e *Engine) connectors() service.Connectors {
	return service.ConnectorsOf(e.settings[setting.ConnectTopic])
}

// workerError converts an error of the Connect client, which may be nil.
func workerError(err error) error {
	switch {
	case err == nil:
		return nil
	case jsonapi.StatusOf(err) == 0:
		return classified{Unavailable, err}
	}
	return fmt.Errorf("the connect service rejected the request: %w", err)
}

func (e *Engine) createConnector(ctx context.Context, stmt *ast.CreateConnector) (entity.Entity, error) {
	name, config := stmt.Name.Name, map[string]string{}
	for _, p := range stmt.With {
		config[p.Name] = p.Value.Text
	}
	worker, err := e.worker(ctx, acl.Write, strings.TrimSpace(name))
	if err == nil {
		err = accessError(e.connectors().RequireTopics(ctx, config))
	}
	if err != nil {
		return nil, err
	}
	info, err := worker.Create(ctx, name, "RUNNING", config)
	if !connectclient.AlreadyExists(err) {
		return &entity.CreatedConnector{Head: entity.Head{Type: "connector_info"}, Info: info}, workerError(err)
	}
	exists := "the connector " + name + " already exists"
	if stmt.IfNotExists {
		return &entity.Message{Head: entity.Head{Type: "warning_entity"}, Message: exists}, nil
	}
	return nil, sqlerr.New(sqlerr.AlreadyExists, stmt.Name, "%s", exists)
}

func (e *Engine) dropConnector(ctx context.Context, stmt *ast.DropConnector) (entity.Entity, error) {
	name := stmt.Name.Name
	worker, err := e.worker(ctx, acl.Delete, name)
	if err != nil {
		return nil, err
	}
	err = worker.Delete(ctx, name)
	if jsonapi.StatusOf(err) != http.StatusNotFound {
		return &entity.DroppedConnector{Head: entity.Head{Type: "drop_connector"}, Name: name}, workerError(err)
	}
	missing := "the connector " + name + " does not exist"
	if stmt.IfExists {
		return &entity.Message{Head: entity.Head{Type: "warning_entity"}, Message: missing}, nil
	}
	return nil, sqlerr.New(sqlerr.UnknownObject, stmt.Name, "%s", missing)
}

func (e *Engine) showConnectors(ctx context.Context, kind ast.ShowKind) (entity.Entity, error) {
	worker, err := e.uncheckedWorker(ctx)
	if err != nil {
		return nil, err
	}
	all, listErr := worker.List(ctx, true)
	names, err := e.connectors().List(ctx, slices.Sorted(maps.Keys(all)))
	if err != nil || listErr != nil {
		return nil, cmp.Or(accessError(err), workerError(listErr))
	}
	only := map[ast.ShowKind]string{ast.ShowSourceConnectors: "source", ast.ShowSinkConnectors: "sink"}[kind]
	list := &entity.Connectors{Head: entity.Head{Type: "connector_list"}}
	for _, name := range names {
		if c := all[name]; only == "" || c.Info.Type == only {
			list.Connectors = append(list.Connectors, entity.ConnectorInfo{Name: name, Type: c.Info.Type, Class: c.Info.Config["connector.class"], State: summarize(c.Status)})
		}
	}
	return list, nil
}

// summarize returns the state of a connector with the number of its tasks that run.
func summarize(status connectclient.Status) string {
	state, running := status.Connector.State, status.RunningTasks()
	if state != "RUNNING" {
		return state
	}
	if running == 0 && len(status.Tasks) > 0 {
		state = "WARNING"
	}
	return fmt.Sprintf("%s (%d/%d tasks RUNNING)", state, running, len(status.Tasks))
}

func (e *Engine) showPlugins(ctx context.Context) (entity.Entity, error) {
	worker, err := e.uncheckedWorker(ctx)
	if err != nil {
		return nil, err
	}
	plugins, err := worker.Plugins(ctx)
	list := &entity.Plugins{Head: entity.Head{Type: "connector_plugins_list"}}
	for _, p := range plugins {
		list.Plugins = append(list.Plugins, entity.Plugin{Class: p.Class, Type: p.Type, Version: p.Version})
	}
	return list, workerError(err)
}

func (e *Engine) describeConnector(ctx context.Context, name string) (entity.Entity, error) {
	d := &entity.ConnectorDescription{Head: entity.Head{Type: "connector_description"}}
	worker, err := e.worker(ctx, acl.Read, name)
	if err != nil {
		return nil, err
	}
	info, err := worker.Info(ctx, name)
	if jsonapi.StatusOf(err) == http.StatusNotFound {
		return nil, sqlerr.New(sqlerr.UnknownObject, nil, "the connector %s does not exist", name)
	} else if err != nil {
		return nil, workerError(err)
	}
	status, statusErr := worker.Status(ctx, name)
	d.Status = entity.ConnectorStatus{Name: status.Name, Connector: status.Connector, Tasks: status.Tasks, Type: status.Type}
	topics, topicsErr := worker.Topics(ctx, name)
	for _, err := range []error{statusErr, topicsErr} {
		if err != nil { // a new connector has no status yet
			d.Warnings = append(d.Warnings, entity.Warning{Message: err.Error()})
		}
	}
	d.Class, d.Topics = info.Config["connector.class"], topics
	sources, err := e.Sources(ctx)
	for _, s := range sources {
		if err == nil && slices.Contains(d.Topics, s.Topic) {
			var one entity.Source
			one, err = e.describeSource(ctx, e.state.Load(), s, false, &d.Head)
			d.Sources = append(d.Sources, one)
		}
	}
	return d, err
}
