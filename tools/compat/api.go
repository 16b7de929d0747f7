package main

import (
	"fmt"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const packagesPage = "docs/go-packages.md"

// compareAPI runs apidiff over the packages that the manual lists.
func compareAPI(released, current string) ([]change, error) {
	before, err := listedPackages(released)
	if err != nil {
		return nil, err
	}
	after, err := listedPackages(current)
	if err != nil {
		return nil, err
	}
	var changes []change
	for _, dir := range before {
		if !slices.Contains(after, dir) {
			changes = append(changes, change{dir, "package " + dir + ": no longer listed in " + packagesPage})
		}
	}
	// A package that the release has is compared even if only the current page lists it.
	dirs := slices.DeleteFunc(slices.Clone(after), func(dir string) bool { return !hasPackage(released, dir) })
	old, err := load(released, dirs)
	if err != nil {
		return nil, err
	}
	now, err := load(current, dirs)
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		changes = append(changes, now.changesFrom(old.packages[dir], now.packages[dir])...)
	}
	return changes, nil
}

// listedPackages returns the directories in the first column of the table of packages.
func listedPackages(root string) ([]string, error) {
	rows, err := tableRows(filepath.Join(root, packagesPage))
	if err != nil {
		return nil, err
	}
	var dirs []string
	for _, row := range rows {
		dirs = append(dirs, codeSpans(row[0])...)
	}
	if len(dirs) == 0 {
		return nil, fmt.Errorf("%s in %s lists no package", packagesPage, root)
	}
	return dirs, nil
}

func hasPackage(root, dir string) bool {
	files, err := filepath.Glob(filepath.Join(root, dir, "*.go"))
	return err == nil && len(files) > 0
}

// An api holds the type information of the listed packages of one source tree.
type api struct {
	module   string
	packages map[string]*types.Package // by directory
}

func load(root string, dirs []string) (api, error) {
	var patterns []string
	for _, dir := range dirs {
		patterns = append(patterns, "./"+dir)
	}
	mode := packages.NeedName | packages.NeedTypes | packages.NeedModule
	loaded, err := packages.Load(&packages.Config{Dir: root, Env: environment(), Mode: mode}, patterns...)
	if err != nil {
		return api{}, err
	}
	a := api{packages: map[string]*types.Package{}}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return api{}, fmt.Errorf("load %s: %w", p.PkgPath, p.Errors[0])
		}
		a.module = p.Module.Path
		a.packages[strings.TrimPrefix(p.PkgPath, a.module+"/")] = p.Types
	}
	return a, nil
}

// changesFrom returns the incompatible changes between two versions of a listed package.
func (a api) changesFrom(old, now *types.Package) []change {
	messages := a.diff(old, now)
	// apidiff does not examine the types of other packages, but an alias makes their members part of this API.
	for _, name := range old.Scope().Names() {
		from := a.unlistedTarget(old.Scope().Lookup(name))
		to := a.unlistedTarget(now.Scope().Lookup(name))
		if from == nil || to == nil {
			continue
		}
		for _, message := range a.diff(from.Pkg(), to.Pkg()) {
			if subject := leadingName.FindString(message); subject == from.Name() {
				messages = append(messages, name+strings.TrimPrefix(message, subject))
			}
		}
	}
	// apidiff repeats the change of a generic type for each of its instances.
	slices.Sort(messages)
	var changes []change
	for _, message := range slices.Compact(messages) {
		text := path.Base(old.Path()) + "." + message
		changes = append(changes, change{dottedName.FindString(text), text})
	}
	return changes
}

// unlistedTarget returns the type of an unlisted package of the module that an exported alias
// denotes. It returns nil for any other object.
func (a api) unlistedTarget(object types.Object) *types.TypeName {
	alias, ok := object.(*types.TypeName)
	if !ok || !alias.Exported() || !alias.IsAlias() {
		return nil
	}
	named, ok := types.Unalias(alias.Type()).(*types.Named)
	if !ok || named.Obj().Pkg() == nil || !a.isUnlisted(named.Obj().Pkg().Path()) {
		return nil
	}
	return named.Obj()
}

func (a api) isUnlisted(importPath string) bool {
	dir, inModule := strings.CutPrefix(importPath, a.module+"/")
	return inModule && a.packages[dir] == nil
}

var (
	leadingName = regexp.MustCompile(`^\w+`)
	dottedName  = regexp.MustCompile(`^[\w.]+`)
	// receiver matches the start of "(*Context[K, V]).Send" and of "Stream[Windowed[K], V].Map".
	receiver   = regexp.MustCompile(`^(?:\(\*)?(\w+)(?:\[[^:]*\])?\)?\.`)
	typeChange = regexp.MustCompile(`: changed from (.*) to (.*)$`)
	qualifier  = regexp.MustCompile(`\w[\w.-]*/[\w./-]*\.`)
)

// diff returns apidiff's messages about incompatible changes. Each starts with a name such as Context.Send.
func (a api) diff(old, now *types.Package) (messages []string) {
	for _, c := range apidiff.Changes(old, now).Changes {
		if !c.Compatible && !a.isOnlyAMove(c.Message) {
			messages = append(messages, receiver.ReplaceAllString(c.Message, "$1."))
		}
	}
	return messages
}

// isOnlyAMove reports whether a message is about two types that differ only in the paths of unlisted
// packages. Such a move breaks only the programs that import those packages.
func (a api) isOnlyAMove(message string) bool {
	match := typeChange.FindStringSubmatch(message)
	return match != nil && a.withoutUnlistedPaths(match[1]) == a.withoutUnlistedPaths(match[2])
}

func (a api) withoutUnlistedPaths(typ string) string {
	return qualifier.ReplaceAllStringFunc(typ, func(q string) string {
		if a.isUnlisted(strings.TrimSuffix(q, ".")) {
			return "unlisted."
		}
		return q
	})
}
