package units

import (
	"strings"
	"testing"
)

func TestPlain(t *testing.T) {
	for given, want := range map[string]string{
		"retention.ms=7d": "604800000", "retention.ms= 7 Days ": "604800000", "segment.ms=1.5h": "5400000", "flush.ms=0s": "0",
		"retention.ms=7": "7", "retention.ms=-1": "-1", "retention.ms=soon": "soon", "retention.ms=": "",
		"retention.ms=unlimited": "-1", "log.local.retention.bytes=Unlimited": "-1", "flush.ms=unlimited": "9223372036854775807",
		"retention.bytes=10GiB": "10737418240", "max.message.bytes=5M": "5000000", "cleanup.policy=7d": "7d",
		"retention.ms=6M": "", "retention.ms=6 months": "", "retention.ms=1h30m": "", "retention.ms=0.1ms": "",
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
