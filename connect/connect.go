package connect

import (
	"context"
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/connectors/plugin"
	"github.com/moldau/moldau/connect/distributed"
	"github.com/moldau/moldau/connect/internal/connectors/iceberg"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/service"
)

// pluginPath is the worker property that lists the directories of plugins.
const pluginPath = "moldau.plugin.path"

// Service returns the definition of a distributed worker with all built-in connectors and the
// plugins in moldau.plugin.path.
func Service() service.Definition { return ServiceWith() }

// ServiceWith is like Service, but the worker also has the given connectors.
func ServiceWith(custom ...*sdk.Connector) service.Definition {
	def := distributed.Service(nil)
	def.Settings = append(def.Settings, service.Setting{
		Name: pluginPath, Kind: service.List, Doc: "Directories with connector plugins in any language. Each plugin is a subdirectory with a plugin.json file.",
	})
	def.Settings = slices.Concat(def.Settings, iceberg.WarehouseSettings(), iceberg.ExternalSettings())
	def.Run = func(ctx context.Context, h *service.Host) error {
		all, err := available(h, custom)
		if err != nil {
			return err
		}
		if tables.HasBuiltin(h.Settings) {
			return runWithCatalog(ctx, h, all)
		}
		if h.Settings.Text(tables.CatalogSetting) == "" {
			return distributed.Service(all).Run(ctx, h)
		}
		sink, err := iceberg.ExternalTopicSink(h.Settings.Text)
		if err != nil {
			return err
		}
		return distributed.ServiceWith(all, &distributed.Tables{Sink: sink}).Run(ctx, h)
	}
	return def
}

// runWithCatalog runs a worker whose Iceberg sink can write to the built-in catalog.
func runWithCatalog(ctx context.Context, h *service.Host, all worker.Connectors) error {
	warehouse, err := iceberg.OpenWarehouse(h.Settings.Text)
	if err != nil {
		return err
	}
	defer warehouse.Close()
	catalog := tables.New(tables.Config{
		Warehouse: warehouse.Location, Store: warehouse, ClientDefaults: warehouse.ClientDefaults(),
		Topic: h.Settings.Text(tables.TopicSetting), Clock: h.Clock, Entropy: h.Entropy, Logger: h.Logger,
	})
	builtin := &iceberg.Builtin{Warehouse: warehouse, Transport: catalog.Transport, Has: catalog.Has}
	sink := iceberg.SinkWith(builtin)
	all[slices.IndexFunc(all, func(c *sdk.Connector) bool { return c.Name == sink.Name })] = sink
	return distributed.ServiceWith(all, &distributed.Tables{Catalog: catalog, Sink: builtin.TopicSink()}).Run(ctx, h)
}

// available returns the built-in connectors, the custom connectors and the plugins. It logs and
// omits an invalid plugin, so that the other connectors still run.
func available(h *service.Host, custom []*sdk.Connector) (all worker.Connectors, err error) {
	all = Connectors()
	for _, c := range custom {
		if all, err = add(all, c); err != nil {
			return nil, err
		}
	}
	for _, path := range h.Settings.List(pluginPath) {
		dirs, err := plugin.Find(path)
		if err != nil {
			return nil, fmt.Errorf("invalid value for %s: %w", pluginPath, err)
		}
		if len(dirs) == 0 {
			h.Logger.Warn("the directory contains no plugins", "directory", path)
		}
		for _, dir := range dirs {
			c, err := plugin.Load(dir)
			if err == nil {
				all, err = add(all, c)
			}
			if err != nil {
				h.Logger.Error("the plugin is not available", "directory", dir, "error", err)
				continue
			}
			h.Logger.Info("loaded a plugin", "plugin", c.Name, "directory", dir)
		}
	}
	return all, nil
}

// add appends a connector. If its name is taken, add returns the unchanged list and an error.
func add(all worker.Connectors, c *sdk.Connector) (worker.Connectors, error) {
	if _, err := all.Find(c.Name); err == nil {
		return all, fmt.Errorf("another connector has the name %s", c.Name)
	}
	return append(all, c), nil
}
