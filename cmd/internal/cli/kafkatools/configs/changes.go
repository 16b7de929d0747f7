package configs

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// changes holds the properties to set and to delete.
type changes struct {
	set     map[string]string
	deleted []string
}

// added returns the sorted names of the properties to set.
func (ch changes) added() []string { return slices.Sorted(maps.Keys(ch.set)) }

func changesOf(c *tool.Call) (changes, error) {
	ch := changes{set: map[string]string{}}
	for _, name := range c.Strings("delete-config") {
		ch.deleted = append(ch.deleted, strings.TrimSpace(name))
	}
	ch.deleted = java.Distinct(ch.deleted)
	validName := regexp.MustCompile(`^[$a-zA-Z0-9._-]*$`)
	if c.Has("add-config-file") {
		list, err := tool.ReadProperties(c.String("add-config-file"))
		if err != nil {
			return ch, err
		}
		for _, p := range list {
			if !validName.MatchString(p.Name) {
				return ch, tool.Failf("%s: Invalid character found for config key: %s", p.Place(), p.Name)
			}
			ch.set[p.Name] = p.Value
		}
	}
	if !c.Has("add-config") {
		return ch, nil
	}
	for _, pair := range splitOutsideBrackets(strings.TrimRight(c.String("add-config"), ","), ',') {
		parts := splitOutsideBrackets(pair, '=')
		if len(parts) != 2 {
			return ch, tool.Failf(`requirement failed: Invalid entity config: all configs to be added must be in the format "key=val" or  "key=[val1,val2]" to group values which contain commas.`)
		}
		name := strings.TrimSpace(parts[0])
		if !validName.MatchString(name) {
			return ch, tool.Failf("Invalid character found for config key: %s", name)
		}
		ch.set[name] = strings.TrimSpace(strings.NewReplacer("[", "", "]", "").Replace(parts[1]))
	}
	return ch, nil
}

// splitOutsideBrackets splits text at each separator, unless the next square bracket is a closing one.
func splitOutsideBrackets(text string, separator byte) (parts []string) {
	end, inside := len(text), false
	for i := len(text) - 1; i >= 0; i-- {
		switch {
		case text[i] == '[' || text[i] == ']':
			inside = text[i] == ']'
		case text[i] == separator && !inside:
			parts, end = append(parts, text[i+1:end]), i
		}
	}
	parts = append(parts, text[:end])
	slices.Reverse(parts)
	return parts
}

// without returns the names for which known is false.
func without(names []string, known func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), known)
}
