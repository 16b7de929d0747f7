package config

import (
	"cmp"

	"github.com/moldau/moldau/internal/base/units"
)

// WithoutUnit converts a value such as 7d or 10GiB to the number that Kafka expects. The values of unknown
// properties stay unchanged, because a plugin can have any syntax.
func WithoutUnit(name, value string) (string, error) {
	if cmp.Or(Lookup(ScopeTopic, name), Lookup(ScopeGroup, name), Lookup(ScopeBroker, name)) == nil {
		return value, nil
	}
	return units.Plain(name, value)
}
