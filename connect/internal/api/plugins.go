package api

import (
	"net/http"

	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/worker"
)

// plugin is the JSON form of a plugin. Also lists its aliases.
type plugin struct {
	Class   string   `json:"class"`
	Type    string   `json:"type"`
	Version string   `json:"version"`
	Also    []string `json:"also,omitempty"`
	About   string   `json:"about,omitempty"`
}

func (a *api) plugins(r *http.Request) (int, any, error) {
	out := []plugin{}
	for _, c := range a.Herder.Worker.Connectors {
		out = append(out, plugin{c.Name, string(c.Kind), a.Version, c.Classes, c.About})
	}
	if r.URL.Query().Get("connectorsOnly") != "false" {
		return http.StatusOK, out, nil
	}
	for _, k := range convert.Kinds() {
		out = append(out, plugin{Class: k.Class, Type: "converter", Version: a.Version, Also: []string{k.Name}})
	}
	for _, k := range transform.Kinds() {
		if !k.Parts {
			out = append(out, plugin{Class: k.Class, Type: "transformation", Version: a.Version})
			continue
		}
		for _, stateInfo := range []string{"$Key", "$Value"} {
			out = append(out, plugin{Class: k.Class + stateInfo, Type: "transformation", Version: a.Version})
		}
	}
	for _, k := range transform.Predicates() {
		out = append(out, plugin{Class: k.Class, Type: "predicate", Version: a.Version})
	}
	return http.StatusOK, out, nil
}

func (a *api) pluginConfig(r *http.Request) (int, any, error) {
	c, err := a.Herder.Worker.Connectors.Find(r.PathValue("plugin"))
	if err != nil {
		return 0, nil, statusError(http.StatusNotFound, "%v", err)
	}
	return http.StatusOK, worker.Definitions(c), nil
}

func (a *api) validate(r *http.Request, config map[string]string) (int, any, error) {
	class := r.PathValue("plugin")
	named, err := a.Herder.Worker.Connectors.Find(class)
	if err != nil {
		return 0, nil, statusError(http.StatusNotFound, "%v", err)
	}
	if other, err := a.Herder.Worker.Connectors.Find(config["connector.class"]); config["connector.class"] != "" && err == nil && other != named {
		return 0, nil, statusError(http.StatusBadRequest, "Included connector type %s does not match request type %s", config["connector.class"], class)
	}
	if config["connector.class"] == "" {
		config["connector.class"] = class
	}
	if err := a.unmasked(r.Context(), config["name"], config); err != nil {
		return 0, nil, err
	}
	return http.StatusOK, a.Herder.Worker.Validate(r.Context(), config), nil
}
