package distributed

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/security/privatedir"
	"github.com/moldau/moldau/internal/service"
)

// providerPaths narrows the files of references. Unlike worker.PathsSetting, it does not concern properties.
const providerPaths = "config.providers.allowed.paths"

// reachSettings returns the settings that limit the files and variables of connectors.
func reachSettings() []service.Setting {
	const byDefault = "If this is not set, a worker that authenticates its callers or listens beyond loopback " +
		"allows none, and any other worker allows all."
	return []service.Setting{
		{Name: worker.PathsSetting, Kind: service.List,
			Doc: "Directories and files that connectors and their references may read and write. " +
				"The worker creates a missing directory whose name ends with a slash. " + byDefault},
		{Name: worker.VariablesSetting, Kind: service.List,
			Doc: "Environment variables that the references of connectors may read. * matches any text. " + byDefault},
		{Name: providerPaths, Kind: service.List,
			Doc: "Directories from which ${file:…} and ${dir:…} may read, instead of " + worker.PathsSetting + ". " +
				"The files of MongoDB connection strings must be within both lists."},
	}
}

// Secrets returns the resolver for references in connector configurations, with the limits of the worker. shared is
// true if others than the host's own users can configure connectors. Such a worker allows only what is listed.
func Secrets(h *service.Host, shared bool) *worker.Secrets {
	set := h.Settings
	s := &worker.Secrets{ReadFile: h.ReadFile, Getenv: os.LookupEnv}
	s.HostIdentity = set.Bool("connector.host.identity.enable")
	declaredPaths, declaresVariable := set.ProviderLists()
	if listed := set.List(worker.PathsSetting); shared || set.Given(worker.PathsSetting) {
		createDirectories(h, listed)
		s.Files = sdk.LimitFiles(worker.PathsSetting, listed)
		s.Referenced = sdk.LimitFiles(worker.PathsSetting, slices.Concat(listed, declaredPaths))
	}
	if listed := set.List(providerPaths); listed != nil {
		s.Referenced = sdk.LimitFiles(providerPaths, listed)
	}
	if patterns := set.List(worker.VariablesSetting); shared || set.Given(worker.VariablesSetting) {
		s.CheckVariable = func(name string) error {
			if declaresVariable(name) || matchesAny(patterns, name) {
				return nil
			}
			const text = "the worker does not allow the environment variable %s: add it to %s on each worker"
			return fmt.Errorf(text, name, worker.VariablesSetting)
		}
	}
	s.Declared = set.Providers(s.ReadAllowed, os.LookupEnv, s.CheckVariable)
	return s
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // an invalid pattern allows nothing
		return matches
	})
}

func createDirectories(h *service.Host, listed []string) {
	for _, dir := range listed {
		if !strings.HasSuffix(dir, "/") {
			continue
		}
		if err := privatedir.Create(dir); err != nil {
			h.Logger.Warn("cannot create a directory of "+worker.PathsSetting, "error", err)
		}
	}
}
