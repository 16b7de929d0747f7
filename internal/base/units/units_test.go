package units

import (
	"strings"
	"testing"
	"time"
)

func TestPlain(t *testing.T) {
	for given, want := range map[string]string{
		"retention.ms=7d": "604800000", "retention.ms= 7 Days ": "604800000", "segment.ms=1.5h": "5400000", "flush.ms=0s": "0",
		"retention.ms=7": "7", "retention.ms=-1": "-1", "retention.ms=soon": "soon", "retention.ms=": "",
		"retention.ms=unlimited": "-1", "log.local.retention.bytes=Unlimited": "-1", "flush.ms=unlimited": "9223372036854775807",
		"retention.bytes=10GiB": "10737418240", "max.message.bytes=5M": "5000000", "cleanup.policy=7d": "7d",
		"retention.ms=6M": "", "retention.ms=6 months": "", "retention.ms=0.1ms": "",
		"retention.ms=1h30m": "5400000", "retention.ms=1w": "604800000", "retention.ms=1 day 12 hours": "129600000",
		"retention.ms=30m1h": "", "retention.ms=1h1h": "", "retention.ms=1M2d": "", "retention.ms=1h,30m": "",
		"leader.replication.throttled.rate=50MB/s": "50000000", "produce.byte.rate=1 KiB": "1024",
		"log.retention.hours=7d": "168", "offsets.retention.minutes=1w": "10080", "quota.window.size.seconds=1m": "60",
		"log.retention.hours=90m": "", "log.retention.hours=7": "7", "log.retention.hours=unlimited": "-1",
		"log.cleaner.dedupe.buffer.size=1MiB": "1048576", "group.max.size=1k": "1k",
		"metadata.log.max.record.bytes.between.snapshots=20MB": "20000000",
		"retention.ms=1GB": "", "retention.bytes=7d": "", "retention.bytes=9999999PB": "",
	} {
		property, value, _ := strings.Cut(given, "=")
		got, err := Plain(property, value)
		if got != want || (err != nil) != (want == "" && value != "") {
			t.Errorf("%s: got %q and %v, want %q", given, got, err, want)
		}
	}
}

func TestReadable(t *testing.T) {
	for given, want := range map[string]string{
		"retention.ms=604800000": "7 days", "retention.ms=7": "7 milliseconds", "segment.ms=5400000": "90 minutes", "flush.ms=1000": "1 second",
		"retention.ms=-1": "unlimited", "flush.ms=9223372036854775807": "unlimited", "local.retention.ms=-2": "", "flush.ms=0": "",
		"segment.bytes=1073741824": "1 GiB", "retention.bytes=5000000": "5 MB", "max.message.bytes=1048588": "about 1 MiB",
		"retention.ms=90000001": "about 1 day", "min.insync.replicas=2": "",
	} {
		property, value, _ := strings.Cut(given, "=")
		got := Readable(property, value)
		if got != want {
			t.Errorf("%s: got %q, want %q", given, got, want)
		}
		restored, _ := Plain(property, got)
		if got != "" && !strings.HasPrefix(got, "about") && restored != value {
			t.Errorf("%s: %q is read as %q", given, got, restored)
		}
	}
}

func TestDuration(t *testing.T) {
	const day, invalid = 24 * time.Hour, 1
	for text, want := range map[string]time.Duration{
		"0": 0, "500us": 500 * time.Microsecond, "-1h": -time.Hour, "-2d": -2 * day, "1w1d": 8 * day, "7 days": 7 * day,
		"": invalid, "7": invalid, "6M": invalid, "1d2": invalid, "--1d": invalid, "99999w": invalid,
	} {
		if got, err := Duration(text); (err != nil) != (want == invalid) || (err == nil && got != want) {
			t.Errorf("%q: got %v and %v, want %v", text, got, err, want)
		}
	}
}

func TestParseQuota(t *testing.T) {
	for given, want := range map[[2]string]float64{
		{"producer_byte_rate", "10MB"}: 1e7, {"consumer_byte_rate", "1 KiB/s"}: 1024,
		{"request_percentage", "2.5"}: 2.5,
		{"request_percentage", "2k"}:  0, {"producer_byte_rate", "NaN"}: 0, {"producer_byte_rate", "0"}: 0,
	} {
		if got, err := ParseQuota(given[0], given[1]); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %v and %v, want %v", given, got, err, want)
		}
	}
}
