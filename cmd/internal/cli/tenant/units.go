package tenant

import (
	"errors"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/clikit"
)

// unit converts between a flag's value and the integer in a property.
type unit struct {
	parse  func(string) (int64, error)
	format func(int64) string
}

var (
	count    = unit{parseCount, func(n int64) string { return strconv.FormatInt(n, 10) }}
	size     = unit{units.ParseSize, clikit.FormatSize}
	byteRate = unit{
		units.ParseRate,
		func(n int64) string { return clikit.FormatSize(n) + "/s" },
	}
	countRate = unit{
		func(s string) (int64, error) { return parseCount(strings.TrimSuffix(s, "/s")) },
		func(n int64) string { return count.format(n) + "/s" },
	}
	duration = unit{units.ParseDuration, units.FormatDuration}
)

func parseCount(s string) (int64, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 64)
	if err != nil || n <= 0 {
		return 0, errors.New("must be a positive integer")
	}
	return n, nil
}
