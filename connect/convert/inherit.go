package convert

import (
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// Inherit returns the properties of the worker's converter, with a connector's changes. If those name another registry
// or proxy, the result omits the worker's credentials, which the connector's author could otherwise collect there.
func Inherit(worker, changes map[string]string) map[string]string {
	values := map[string]string{}
	maps.Copy(values, worker)
	changesRoute := func(name string) bool {
		isRoute := isRegistryURL(name) || strings.Contains(name, "proxy.")
		return isRoute && strings.TrimSpace(changes[name]) != strings.TrimSpace(worker[name])
	}
	if slices.ContainsFunc(sdk.SortedKeys(changes), changesRoute) {
		maps.DeleteFunc(values, isCredential)
	}
	maps.Copy(values, changes)
	return values
}

// UsesWorkersRegistries reports whether the worker's properties name each registry of a converter.
func UsesWorkersRegistries(worker, values map[string]string) bool {
	named := map[string]bool{"": true}
	for _, name := range sdk.SortedKeys(worker) {
		if isRegistryURL(name) {
			named[strings.TrimSpace(worker[name])] = true
		}
	}
	return !slices.ContainsFunc(sdk.SortedKeys(values), func(name string) bool {
		return isRegistryURL(name) && !named[strings.TrimSpace(values[name])]
	})
}

func isRegistryURL(name string) bool { return strings.HasSuffix(name, "schema.registry.url") }

func isCredential(name, value string) bool {
	if isRegistryURL(name) {
		return strings.Contains(value, "@")
	}
	isPassword := func(key sdk.Key) bool {
		return key.Type == sdk.Password && (key.Name == name || slices.Contains(key.Also, name))
	}
	return slices.ContainsFunc(Kinds(), func(k Kind) bool { return slices.ContainsFunc(k.Keys, isPassword) })
}
