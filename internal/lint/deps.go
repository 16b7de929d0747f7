package lint

import (
	"slices"
	"strings"
)

// Modules returns the sorted list of third-party modules that the given packages depend on when
// built for Linux.
func Modules(dir string, patterns ...string) ([]string, error) {
	args := append([]string{"list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}"}, patterns...)
	out, err := goCommand(dir, []string{"GOOS=linux", "GOARCH=amd64", "CGO_ENABLED=0"}, args...)
	if err != nil {
		return nil, err
	}
	modules := strings.Fields(string(out))
	slices.Sort(modules)
	modules = slices.Compact(modules)
	return slices.DeleteFunc(modules, func(m string) bool { return strings.HasPrefix(m, ModulePath) }), nil
}
