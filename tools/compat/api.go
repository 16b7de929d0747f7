package main

import (
	"errors"
	"fmt"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// compareAPI runs apidiff over every importable package of the root module. The other modules
// cannot be imported, because they require the root module through a replace directive.
func compareAPI(released, current string) ([]string, error) {
	before, err := loadModule(released)
	if err != nil {
		return nil, err
	}
	after, err := loadModule(current)
	if err != nil {
		return nil, err
	}
	var changes []string
	inMovedTypes := followMoves(before, after)
	for _, change := range slices.Concat(inMovedTypes, apidiff.ModuleChanges(before, after).Changes) {
		if !change.Compatible {
			changes = append(changes, "api "+strings.TrimPrefix(strings.ReplaceAll(change.Message, before.Path+"/", ""), "./"))
		}
	}
	slices.Sort(changes)
	return slices.Compact(changes), nil
}

// loadModule returns the type information of the importable packages of the module in dir.
func loadModule(dir string) (*apidiff.Module, error) {
	config := &packages.Config{Dir: dir, Env: environment(), Mode: packages.NeedName | packages.NeedTypes | packages.NeedModule}
	loaded, err := packages.Load(config, "./...")
	if err != nil {
		return nil, err
	}
	module := &apidiff.Module{}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("load %s: %w", p.PkgPath, p.Errors[0])
		}
		if p.Name != "main" && !isInternal(p.PkgPath) {
			module.Path = p.Module.Path
			module.Packages = append(module.Packages, p.Types)
		}
	}
	if len(module.Packages) == 0 {
		return nil, errors.New("no importable packages in " + dir)
	}
	return module, nil
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// findAdditions lists the importable names that the release does not have. Each becomes permanent with
// the next release, so added.txt must list it.
func findAdditions(released, current string) ([]string, error) {
	added, err := removed(current, released, exportedNames)
	for i := range added {
		added[i] = "new name " + strings.TrimSuffix(added[i], removedSuffix)
	}
	return added, err
}

// exportedNames returns the importable names of a module, including fields and methods.
func exportedNames(root string) (set, error) {
	module, err := loadModule(root)
	if err != nil {
		return nil, err
	}
	items := set{}
	for _, p := range module.Packages {
		for _, name := range p.Scope().Names() {
			object := p.Scope().Lookup(name)
			if !object.Exported() {
				continue
			}
			name = strings.TrimPrefix(p.Path(), module.Path+"/") + "." + name
			items[name] = true
			if _, isType := object.(*types.TypeName); isType {
				for _, member := range members(object.Type()) {
					items[name+"."+member.Name()] = true
				}
			}
		}
	}
	return items, nil
}
