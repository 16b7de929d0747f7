package timefmt

import (
	"fmt"
	"strings"
	"time"
)

// ISODate returns the days since 1970 of a date such as 2024-05-26, 2024-05 or 2024.
func ISODate(text string) (int64, error) {
	if len(text) <= len(time.DateOnly) {
		if t, err := time.Parse(time.DateOnly[:len(text)], text); err == nil && len(text)%3 == 1 && len(text) > 1 {
			return t.UnixMilli() / millisPerDay, nil
		}
	}
	return 0, fmt.Errorf("%.100q is not a date in the form yyyy-MM-dd", text)
}

// ISOTime returns the milliseconds since midnight of a time such as 13:45, 13:45:20 or 13:45:20.5.
func ISOTime(text string) (int64, error) {
	layout := time.TimeOnly
	if len(text) == len("15:04") {
		layout = "15:04"
	}
	t, err := time.Parse(layout, text)
	if err != nil || text[2] != ':' {
		return 0, fmt.Errorf("%.100q is not a time in the form HH:mm:ss.SSS", text)
	}
	return field('A', t), nil
}

// ISOTimestamp returns the milliseconds since 1970 of a timestamp such as
// 2024-05-26T13:45:20.500+02:00. The text may end after any field, and the default offset is 0. A
// space may separate the date and the time.
func ISOTimestamp(text string) (int64, error) {
	date, clock, _ := strings.Cut(strings.Replace(text, " ", "T", 1), "T")
	clock = strings.TrimSuffix(clock, "Z")
	offset, rest, ok := 0, "", true
	if i := strings.IndexAny(clock, "+-"); i >= 0 {
		offset, rest, ok = cutOffset(clock[i:])
		clock = clock[:i]
	}
	const midnight = "00:00:00.000"
	days, dateErr := ISODate(date)
	if clock += midnight[min(len(clock), len(midnight)):]; clock == "24:00:00.000" { // the end of the day
		clock, days = midnight, days+1
	}
	millis, timeErr := ISOTime(clock)
	if dateErr != nil || timeErr != nil || !ok || rest != "" {
		return 0, fmt.Errorf("%.100q is not a timestamp in the form yyyy-MM-ddTHH:mm:ss.SSS", text)
	}
	return days*millisPerDay + millis - int64(offset)*1000, nil
}
