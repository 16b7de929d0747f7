package timefmt

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // the host may have no time zone database
)

// Zone returns the time zone with a name such as Europe/Prague, UTC, Z, +02:00 or GMT-8.
func Zone(name string) (*time.Location, error) {
	if name == "Z" || name == "UT" {
		return time.FixedZone(name, 0), nil
	}
	prefix := offsetPrefix(name)
	if seconds, rest, ok := cutOffset(name[len(prefix):]); ok && rest == "" {
		return fixedZone(prefix, seconds), nil
	}
	if name != "" && name != "Local" && name[0] >= 'A' && name[0] <= 'Z' && !strings.Contains(name, ".") && !strings.Contains(name, "//") {
		name = strings.Clone(name)
		if zone, err := time.LoadLocation(name); err == nil {
			return zone, nil
		}
	}
	return nil, fmt.Errorf("unknown time zone %.50q: use a name such as Europe/Prague or an offset such as +02:00", name)
}

func offsetPrefix(name string) string {
	for _, prefix := range [...]string{"UTC", "GMT", "UT"} {
		if strings.HasPrefix(name, prefix) {
			return prefix
		}
	}
	return ""
}

func fixedZone(prefix string, seconds int) *time.Location {
	name := prefix
	if seconds != 0 {
		name = string(appendOffset([]byte(prefix), seconds, ":", true))
	} else if prefix == "" {
		name = "Z"
	}
	return time.FixedZone(name, seconds)
}

func countDigits(s string) int { return len(s) - len(strings.TrimLeft(s, "0123456789")) }

// cutOffset parses an offset such as +2, +02, +0230 or -02:30:15 at the start of s.
func cutOffset(s string) (seconds int, rest string, ok bool) {
	if s == "" || s[0] != '+' && s[0] != '-' || countDigits(s[1:]) == 0 {
		return 0, s, false
	}
	width := min(countDigits(s[1:]), 2)
	hours, _ := strconv.Atoi(s[1 : 1+width])
	seconds, rest = hours*3600, s[1+width:]
	for unit := 60; unit > 0; unit /= 60 {
		next := strings.TrimPrefix(rest, ":")
		if countDigits(next) < 2 || next[0] > '5' {
			break
		}
		n, _ := strconv.Atoi(next[:2])
		seconds, rest = seconds+n*unit, next[2:]
	}
	ok = seconds <= 18*3600
	if s[0] == '-' {
		seconds = -seconds
	}
	return seconds, rest, ok
}

// appendOffset appends the sign, the hours, and the minutes if they are required or not 0.
func appendOffset(dst []byte, seconds int, separator string, minutes bool) []byte {
	sign := byte('+')
	if seconds < 0 {
		sign, seconds = '-', -seconds
	}
	dst = appendPadded(append(dst, sign), int64(seconds/3600), 2)
	if minutes || seconds/60%60 != 0 {
		dst = appendPadded(append(dst, separator...), int64(seconds/60%60), 2)
	}
	return dst
}

func (it item) appendZone(dst []byte, t time.Time) []byte {
	abbreviation, offset := t.Zone()
	switch {
	case it.letter == 'V':
		return append(dst, t.Location().String()...)
	case it.letter == 'z' || it.letter == 'v':
		for _, z := range zoneNames {
			if it.count == 4 && z.short == abbreviation && z.minutes*60 == offset {
				return append(dst, z.long...)
			}
		}
		return append(dst, abbreviation...)
	case it.letter == 'O' || it.letter == 'Z' && it.count == 4:
		if dst = append(dst, "GMT"...); offset == 0 {
			return dst
		}
		text := appendOffset(nil, offset, ":", it.count == 4)
		if it.count < 4 && text[1] == '0' {
			text = append(text[:1], text[2:]...)
		}
		return append(dst, text...)
	case offset == 0 && (it.letter == 'X' || it.letter == 'Z' && it.count == 5):
		return append(dst, 'Z')
	case it.simple && it.letter == 'X' && it.count == 1:
		return appendOffset(dst, offset, "", false)[:len(dst)+len("+01")]
	case it.count == 5 || it.count == 3 && it.letter != 'Z':
		return appendOffset(dst, offset, ":", true)
	}
	return appendOffset(dst, offset, "", it.count > 1 || it.letter == 'Z')
}

// zone returns the zone with a name, or nil. It loads each zone once.
func (l *Layout) zone(name string) *time.Location {
	if zone, ok := l.zones.Load(name); ok {
		return zone.(*time.Location)
	}
	zone, err := Zone(name)
	if err == nil {
		l.zones.Store(strings.Clone(name), zone)
	}
	return zone
}

// cutZone parses the zone or offset at the start of s. It returns nil if there is none.
func (l *Layout) cutZone(it item, s string) (zone *time.Location, rest string) {
	prefix := offsetPrefix(s)
	if seconds, rest, ok := cutOffset(s[len(prefix):]); ok {
		return fixedZone("", seconds), rest
	}
	if strings.IndexByte("Vvz", it.letter) >= 0 {
		return l.cutZoneName(it, s)
	}
	if prefix != "" {
		return time.UTC, s[len(prefix):]
	}
	if rest, ok := cutFold(s, "Z"); ok {
		return time.UTC, rest
	}
	return nil, s
}

// cutZoneName parses a name of zoneNames or a region. In SimpleDateFormat, a name selects an offset. In
// DateTimeFormatter, it selects a region, and the date decides whether daylight saving time applies.
func (l *Layout) cutZoneName(it item, s string) (zone *time.Location, rest string) {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	afterWord, afterRegion := strings.TrimLeft(s, letters), strings.TrimLeft(s, letters+"0123456789/_+-")
	if !it.simple {
		afterWord = afterRegion
	}
	for _, z := range zoneNames {
		rest, ok := cutFold(s, z.long)
		// IST is also the time of Israel and Ireland, and SimpleDateFormat does not choose India.
		if !ok && !(it.simple && z.short == "IST") {
			rest, ok = afterWord, strings.EqualFold(s[:len(s)-len(afterWord)], z.short)
		}
		switch {
		case ok && it.simple:
			return fixedZone("", z.minutes*60), rest
		case ok:
			return l.zone(z.region), rest
		}
	}
	return l.zone(s[:len(s)-len(afterRegion)]), afterRegion
}

// zoneNames lists the names of common zones.
var zoneNames = [...]struct {
	short, long string
	minutes     int
	region      string
}{
	{"UTC", "Coordinated Universal Time", 0, "UTC"},
	{"GMT", "Greenwich Mean Time", 0, "GMT"},
	{"BST", "British Summer Time", 60, "Europe/London"},
	{"WET", "Western European Standard Time", 0, "Europe/Lisbon"},
	{"WEST", "Western European Summer Time", 60, "Europe/Lisbon"},
	{"CET", "Central European Standard Time", 60, "Europe/Paris"},
	{"CEST", "Central European Summer Time", 120, "Europe/Paris"},
	{"EET", "Eastern European Standard Time", 120, "Europe/Bucharest"},
	{"EEST", "Eastern European Summer Time", 180, "Europe/Bucharest"},
	{"MSK", "Moscow Standard Time", 180, "Europe/Moscow"},
	{"SAST", "South Africa Standard Time", 120, "Africa/Johannesburg"},
	{"IST", "India Standard Time", 330, "Asia/Kolkata"},
	{"SGT", "Singapore Standard Time", 480, "Asia/Singapore"},
	{"HKT", "Hong Kong Standard Time", 480, "Asia/Hong_Kong"},
	{"JST", "Japan Standard Time", 540, "Asia/Tokyo"},
	{"KST", "Korean Standard Time", 540, "Asia/Seoul"},
	{"AEST", "Australian Eastern Standard Time", 600, "Australia/Sydney"},
	{"AEDT", "Australian Eastern Daylight Time", 660, "Australia/Sydney"},
	{"NZST", "New Zealand Standard Time", 720, "Pacific/Auckland"},
	{"NZDT", "New Zealand Daylight Time", 780, "Pacific/Auckland"},
	{"EST", "Eastern Standard Time", -300, "America/New_York"},
	{"EDT", "Eastern Daylight Time", -240, "America/New_York"},
	{"CST", "Central Standard Time", -360, "America/Chicago"},
	{"CDT", "Central Daylight Time", -300, "America/Chicago"},
	{"MST", "Mountain Standard Time", -420, "America/Denver"},
	{"MDT", "Mountain Daylight Time", -360, "America/Denver"},
	{"PST", "Pacific Standard Time", -480, "America/Los_Angeles"},
	{"PDT", "Pacific Daylight Time", -420, "America/Los_Angeles"},
	{"AKST", "Alaska Standard Time", -540, "America/Anchorage"},
	{"AKDT", "Alaska Daylight Time", -480, "America/Anchorage"},
	{"HST", "Hawaii-Aleutian Standard Time", -600, "Pacific/Honolulu"},
}

// instant returns the milliseconds since 1970 at which the clocks in zone show the time that local
// shows in UTC. In a gap or an overlap, it uses the offset before the transition.
func instant(local time.Time, zone *time.Location) int64 {
	offsetAt := func(t time.Time) time.Duration {
		_, seconds := t.In(zone).Zone()
		return time.Duration(seconds) * time.Second
	}
	offset, after := offsetAt(local.Add(-24*time.Hour)), offsetAt(local.Add(24*time.Hour))
	if offset != after && offsetAt(local.Add(-offset)) != offset && offsetAt(local.Add(-after)) == after {
		offset = after
	}
	return local.Add(-offset).UnixMilli()
}
