package units

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const (
	unlimited = "unlimited"
	// amountMax is the largest number that is shown with a unit, if a larger unit exists.
	amountMax = 9999
)

// unitsOf returns the units of a Kafka property, which follow from its name, or nil.
func unitsOf(property string) (units []unit, example string) {
	switch {
	case strings.HasSuffix(property, ".ms"):
		return durationUnits[:], "a duration such as 7d, 12h, 30m or 10s, or a number of milliseconds"
	case hasSuffix(property, ".bytes", ".buffer.size", ".receive.size", ".bytes.between.snapshots"):
		return sizeUnits[:], "a size such as 500MB or 10GiB, or a number of bytes"
	}
	return nil, ""
}

func hasSuffix(property string, suffixes ...string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(property, suffix) })
}

// coarseUnitOf returns the unit of a property that counts hours, minutes or seconds.
func coarseUnitOf(property string) (u unit, ok bool) {
	for _, u := range durationUnits[1:4] {
		if strings.HasSuffix(property, "."+u.name+"s") {
			return u, true
		}
	}
	return unit{}, false
}

// isRate reports whether a property is in bytes per second.
func isRate(property string) bool {
	return hasSuffix(property, ".byte.rate", ".throttled.rate", ".bytes.per.second")
}

// unlimitedOf returns the value that disables the limit in a property.
func unlimitedOf(property string) int64 {
	switch strings.TrimPrefix(strings.TrimPrefix(property, "log."), "local.") {
	case "retention.ms", "retention.minutes", "retention.hours", "retention.bytes":
		return -1
	}
	return math.MaxInt64
}

// Plain converts the value of a property from a form such as "7 days", "10GiB" or "unlimited" to the
// number that a broker expects. It returns all other values unchanged, and the broker validates them.
func Plain(property, value string) (string, error) {
	units, example := unitsOf(property)
	text := strings.TrimSpace(value)
	if isRate(property) {
		units, example = sizeUnits[:], "a rate such as 50MB/s, or a number of bytes per second"
		text = strings.TrimSuffix(text, "/s")
	}
	coarse, isCoarse := coarseUnitOf(property)
	if isCoarse {
		units, example = durationUnits[:], "a duration such as 7d in whole "+coarse.name+"s, or their number"
	}
	switch {
	case units == nil || text == "":
		return value, nil
	case strings.EqualFold(text, unlimited):
		return strconv.FormatInt(unlimitedOf(property), 10), nil
	case !unicode.IsDigit(rune(text[0])) || !unicode.IsLetter(rune(text[len(text)-1])):
		return value, nil
	}
	n, ok := parse(text, units)
	if isCoarse || strings.HasSuffix(property, ".ms") {
		n, ok = parseMillis(text)
	}
	if isCoarse {
		n, ok = n/coarse.size, ok && n%coarse.size == 0
	}
	if !ok {
		return "", fmt.Errorf("invalid value %q for %s: must be %s", value, property, example)
	}
	return strconv.FormatInt(n, 10), nil
}

// Readable returns the value of a property with a unit, as in "7 days", or "" if it has no unit. Plain
// restores the value, unless the result starts with "about".
func Readable(property, value string) string {
	units, _ := unitsOf(property)
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	switch {
	case units == nil || err != nil:
		return ""
	case n == unlimitedOf(property):
		return unlimited
	case n <= 0:
		return ""
	}
	for i, u := range units {
		if n%u.size == 0 && (n/u.size <= amountMax || i == 0) {
			return u.format(float64(n / u.size))
		}
	}
	i := 0
	for units[i].size > n {
		i++
	}
	return "about " + units[i].format(math.Round(float64(n)/float64(units[i].size)*10)/10)
}

func (u unit) format(amount float64) string {
	text := strconv.FormatFloat(amount, 'f', -1, 64) + " " + u.name
	if amount != 1 && !strings.HasSuffix(u.name, "B") {
		return text + "s"
	}
	return text
}
