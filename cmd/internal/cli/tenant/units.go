package tenant

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/clikit"
)

// unit converts between a flag's value and the integer in a property.
type unit struct {
	parse  func(string) (int64, error)
	format func(int64) string
}

var (
	count    = unit{parseCount, func(n int64) string { return strconv.FormatInt(n, 10) }}
	size     = unit{clikit.ParseSize, clikit.FormatSize}
	byteRate = unit{
		func(s string) (int64, error) { return clikit.ParseSize(strings.TrimSuffix(s, "/s")) },
		func(n int64) string { return clikit.FormatSize(n) + "/s" },
	}
	countRate = unit{
		func(s string) (int64, error) { return parseCount(strings.TrimSuffix(s, "/s")) },
		func(n int64) string { return count.format(n) + "/s" },
	}
	duration = unit{parseDuration, formatDuration}
)

func parseCount(s string) (int64, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 64)
	if err != nil || n <= 0 {
		return 0, errors.New("must be a positive integer")
	}
	return n, nil
}

var timeUnits = [...]struct {
	suffix string
	length time.Duration
}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}, {"ms", time.Millisecond}}

// parseDuration returns milliseconds. It requires a unit, because "7" is more likely days than
// milliseconds.
func parseDuration(s string) (int64, error) {
	scales := map[string]float64{}
	for _, u := range timeUnits {
		scales[u.suffix] = float64(u.length.Milliseconds())
	}
	if n, ok := clikit.ParseScaled(s, scales); ok {
		return n, nil
	}
	return 0, errors.New("must be a positive duration with a unit, such as 30m, 12h or 7d")
}

func formatDuration(ms int64) string {
	i := 0
	for ms%timeUnits[i].length.Milliseconds() != 0 {
		i++
	}
	return strconv.FormatInt(ms/timeUnits[i].length.Milliseconds(), 10) + timeUnits[i].suffix
}
