package tenant

import "testing"

func TestUnits(t *testing.T) {
	for _, c := range []struct {
		unit      unit
		text      string
		want      int64 // 0 if the text is invalid
		formatted string
	}{
		{size, "100GB", 100e9, "100GB"}, {size, " 1.5 gb ", 1.5e9, "1.5GB"}, {size, "1MiB", 1 << 20, "1.05MB"}, {size, "999600", 999600, "1MB"},
		{size, "17", 17, "17B"}, {size, "0", 0, ""}, {size, "-1GB", 0, ""}, {size, "1,5GB", 0, ""}, {size, "5XB", 0, ""}, {size, "NaN", 0, ""},
		{size, "99999PB", 0, ""}, {byteRate, "20MB/s", 20e6, "20MB/s"}, {byteRate, "20M", 20e6, "20MB/s"},
		{duration, "7d", 604_800_000, "7d"}, {duration, "1.5h", 5_400_000, "90m"}, {duration, "7", 0, ""}, {count, "1e3", 0, ""},
	} {
		got, err := c.unit.parse(c.text)
		if got != c.want || (err == nil) != (c.want != 0) || err == nil && c.unit.format(got) != c.formatted {
			t.Errorf("%q: got %d (%v), want %d, formatted as %q", c.text, got, err, c.want, c.formatted)
		}
	}
}
