package units

import (
	"errors"
	"math"
	"regexp"
	"strings"
	"time"
)

// week is accepted, but never shown, because Kafka's users count retention in days.
var week = unit{"week", []string{"w", "weeks"}, 7 * 86_400_000}

// parseMillis converts one or more amounts with decreasing units, such as 7d or "1h 30m".
func parseMillis(s string) (ms int64, ok bool) {
	s = strings.TrimSpace(s)
	if strings.HasSuffix(s, "M") { // a user who means six months by 6M must not get six minutes
		return 0, false
	}
	units := append([]unit{week}, durationUnits[:]...)
	if ms, ok = parse(s, units); ok || s == "" {
		return ms, ok
	}
	first := regexp.MustCompile(`^\s*[\d.]+\s*([a-zA-Z]+)`)
	for s != "" {
		amount := first.FindStringSubmatch(s)
		if amount == nil || amount[1] == "M" {
			return 0, false
		}
		for len(units) > 0 && !units[0].isSpelled(strings.ToLower(amount[1])) {
			units = units[1:]
		}
		n, ok := parse(amount[0], units)
		if !ok || n > math.MaxInt64-ms {
			return 0, false
		}
		s, ms, units = s[len(amount[0]):], ms+n, units[1:]
	}
	return ms, true
}

// ParseDuration returns a positive number of milliseconds. It requires a unit, because "7" is more
// likely days than milliseconds.
func ParseDuration(s string) (int64, error) {
	ms, _ := parseMillis(s)
	if ms == 0 {
		return 0, errors.New("must be a positive duration with a unit, such as 30m, 12h or 7d")
	}
	return ms, nil
}

// Duration is like ParseDuration, but also accepts everything that time.ParseDuration does, such as 0 and a sign.
func Duration(s string) (time.Duration, error) {
	if d, err := time.ParseDuration(s); err == nil {
		return d, nil
	}
	s, negative := strings.CutPrefix(strings.TrimSpace(s), "-")
	ms, ok := parseMillis(s)
	if !ok || ms > math.MaxInt64/int64(time.Millisecond) {
		return 0, errors.New("must be a duration with a unit, such as 10s, 1h30m or 7d")
	}
	if negative {
		ms = -ms
	}
	return time.Duration(ms) * time.Millisecond, nil
}
