package api

import (
	"strings"

	"github.com/moldau/moldau/registry/internal/store"
)

// configured returns the subject or context whose settings the path refers to, or "" for the global
// settings.
func (c *call) configured() (string, error) {
	name := c.PathValue("subject")
	if !store.ValidName(name, true) {
		return "", store.InvalidSubject(name)
	}
	return store.CleanName(name), nil
}

func getConfig(c *call) (any, error) {
	name, err := c.configured()
	if err != nil {
		return nil, err
	}
	config := c.api.Store.Config(name)
	if c.on("defaultToGlobal") {
		config = c.api.Store.ConfigInScope(name)
	}
	if config == nil {
		return nil, &store.Error{Code: 40408, Message: "Subject '" + name + "' does not have subject-level compatibility configured"}
	}
	return config, nil
}

// changedConfig is the Config in the response to an update, in which the compatibility level has a
// different field name.
type changedConfig struct {
	*store.Config
	Level  string `json:"compatibility,omitempty"`
	Hidden string `json:"compatibilityLevel,omitempty"`
}

func setConfig(c *call) (any, error) {
	name, err := c.configured()
	if err != nil {
		return nil, err
	}
	change, err := decoded[store.ConfigChange](c)
	if err != nil {
		return nil, err
	}
	var config *store.Config
	err = c.api.Core.Change(c.Context(), func() (records []store.Record, err error) {
		config, records, err = c.api.Store.SetConfig(name, change)
		return records, err
	})
	if err != nil {
		return nil, err
	}
	return changedConfig{Config: config, Level: config.CompatibilityLevel}, nil
}

func deleteConfig(c *call) (any, error) {
	name, err := c.configured()
	if err != nil {
		return nil, err
	}
	var config *store.Config
	err = c.api.Core.Change(c.Context(), func() (records []store.Record, err error) {
		config, records, err = c.api.Store.DeleteConfig(name)
		return records, err
	})
	return config, err
}

type modeEntity struct {
	Mode store.Mode `json:"mode,omitempty"`
}

func getMode(c *call) (any, error) {
	name, err := c.configured()
	if err != nil {
		return nil, err
	}
	mode := c.api.Store.Mode(name)
	if c.on("defaultToGlobal") {
		mode = c.api.Store.ModeInScope(name)
	}
	if mode == "" {
		return nil, &store.Error{Code: 40409, Message: "Subject '" + name + "' does not have subject-level mode configured"}
	}
	return modeEntity{mode}, nil
}

func setMode(c *call) (any, error) {
	name, err := c.configured()
	if err != nil {
		return nil, err
	}
	var wanted modeEntity
	if err := c.into(&wanted); err != nil {
		return nil, err
	}
	err = c.api.Core.Change(c.Context(), func() ([]store.Record, error) { return c.api.Store.SetMode(name, wanted.Mode, c.on("force")) })
	return wanted, err
}

func deleteMode(c *call) (any, error) {
	name, err := c.configured()
	if err != nil {
		return nil, err
	}
	var old store.Mode
	err = c.api.Core.Change(c.Context(), func() (records []store.Record, err error) {
		old, records, err = c.api.Store.DeleteMode(name, c.on("recursive"))
		return records, err
	})
	return modeEntity{old}, err
}

func listContexts(c *call) (any, error) {
	var out []string
	for _, name := range c.api.Store.Contexts() {
		if strings.HasPrefix(name, c.query().Get("contextPrefix")) {
			out = append(out, name)
		}
	}
	return page(c, out, 0)
}

func deleteContext(c *call) (any, error) {
	name, err := c.configured()
	if err != nil {
		return nil, err
	}
	return nil, c.api.Core.Change(c.Context(), func() ([]store.Record, error) {
		return c.api.Store.DeleteContext(contextPrefix(name))
	})
}

func clusterIDs(c *call) (any, error) {
	type scope struct {
		Path     []string          `json:"path"`
		Clusters map[string]string `json:"clusters"`
	}
	return struct {
		ID    string `json:"id"`
		Scope scope  `json:"scope"`
	}{"", scope{[]string{}, map[string]string{"kafka-cluster": c.api.ClusterID, "schema-registry-cluster": c.api.GroupID}}}, nil
}
