package worker

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// The settings that list what the connectors of a worker may use of its host. Their names have no word
// that version 0.5.0 takes for a security setting, so they can be set before an upgrade.
const (
	PathsSetting     = "moldau.connector.paths"
	VariablesSetting = "moldau.connector.variables"
)

// paths returns the files and directories of the worker that the connector's properties name.
func (p *Plan) paths() (all []sdk.Path) {
	for _, k := range p.Connector.Config {
		if k.Path {
			all = append(all, sdk.Path{Key: k.Name, Name: p.Own.Text(k.Name)})
		}
	}
	if p.Connector.Paths != nil {
		all = append(all, p.Connector.Paths(p.Own)...)
	}
	return slices.DeleteFunc(all, func(path sdk.Path) bool { return path.Name == "" })
}

// pathProblems reports the properties that name a file out of reach.
func (p *Plan) pathProblems() (wrong []sdk.Problem) {
	for _, path := range p.paths() {
		if err := p.Own.Host.Files.Check(path.Name); err != nil {
			wrong = append(wrong, sdk.Problem{Key: path.Key, Text: err.Error()})
		}
	}
	return wrong
}

// Needs returns the entries of PathsSetting and VariablesSetting that a configuration needs. It reads no file,
// so the configuration may be that of another host. A path that starts with a reference is returned as it is.
func (all Connectors) Needs(config map[string]string) (paths, variables []string) {
	for _, name := range sdk.SortedKeys(config) {
		for _, m := range reference.FindAllStringSubmatch(config[name], -1) {
			switch provider, path, key := strings.ToLower(m[1]), m[2], m[3]; {
			case path == "" || key == "":
				variables = append(variables, path+key)
			case provider == "file":
				paths = append(paths, path)
			default: // a directory provider, or a declared one of either class
				paths = append(paths, filepath.Clean(path))
			}
		}
	}
	if plan, _ := NewPlan(all, nil, config); plan != nil { // references make some values invalid
		for _, path := range plan.paths() {
			paths = append(paths, entryFor(path))
		}
	}
	slices.Sort(paths)
	slices.Sort(variables)
	return slices.Compact(paths), slices.Compact(variables)
}

// entryFor returns the narrowest entry that covers a path with its patterns and variables.
func entryFor(path sdk.Path) string {
	switch varies := strings.IndexAny(path.Name, "*?[$"); {
	case varies == 0 && path.Name[0] == '$':
		return path.Name
	case varies >= 0:
		return filepath.Dir(path.Name[:varies])
	case path.Siblings && filepath.Ext(path.Name) != "": // a name without an extension may be a directory
		return filepath.Dir(path.Name)
	}
	return path.Name
}
