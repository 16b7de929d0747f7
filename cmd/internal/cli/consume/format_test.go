package consume

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/schema"
)

func TestParseStart(t *testing.T) {
	now := time.Date(2026, 5, 6, 7, 8, 9, 0, time.UTC)
	for text, want := range map[string]startPoint{
		"start": {fromStart, 0}, "earliest": {fromStart, 0}, "end": {fromEnd, 0}, "latest": {fromEnd, 0},
		"0": {fromOffset, 0}, "42": {fromOffset, 42}, "-3": {fromLast, 3},
		"@1700000000000":        {fromTime, 1700000000000},
		"@-1h":                  {fromTime, now.Add(-time.Hour).UnixMilli()},
		"@90m":                  {fromTime, now.Add(-90 * time.Minute).UnixMilli()},
		"@2026-01-02":           {fromTime, time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC).UnixMilli()},
		"@2026-01-02T03:04:05":  {fromTime, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC).UnixMilli()},
		"@2026-01-02T03:04:05Z": {fromTime, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC).UnixMilli()},
	} {
		if got, err := parseStart(text, now); err != nil || got != want {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "x", "@", "@x", "1.5", "99999999999999999999"} {
		if got, err := parseStart(text, now); err == nil {
			t.Errorf("%q was read as %v", text, got)
		}
	}
}

func TestFormat(t *testing.T) {
	record := &kgo.Record{
		Topic: "t", Partition: 3, Offset: 9, LeaderEpoch: 2, Key: nil, Value: []byte{},
		Timestamp: time.UnixMilli(1_700_000_000_123), Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "b"}},
	}
	for format, want := range map[string]string{
		`%t/%p/%o/%e`: "t/3/9/2", `%k(%K) %v(%V) %s(%S)`: "(-1) (0) (0)", `%T %d`: "1700000000123 2023-11-14T22:13:20.123Z",
		`%h`: "a=1,b=", `100%%\n\t\r\\`: "100%\n\t\r\\", ``: "", `%`: "%", `\`: `\`,
	} {
		parsed, err := parseFormat(format)
		if err != nil {
			t.Errorf("%s: %v", format, err)
			continue
		}
		var got []byte
		for _, part := range parsed {
			got = part(got, record)
		}
		if string(got) != want {
			t.Errorf("%s: got %q, want %q", format, got, want)
		}
	}
}

func FuzzFormat(f *testing.F) {
	f.Add(`%t %p\n`)
	f.Fuzz(func(t *testing.T, format string) {
		parsed, err := parseFormat(format)
		if err != nil {
			return
		}
		for _, part := range parsed {
			part(nil, &kgo.Record{})
		}
	})
}

func TestRawBytes(t *testing.T) {
	for _, c := range []struct {
		in   []byte
		want string
	}{
		{nil, "null"}, {[]byte{}, `""`}, {[]byte("é\n"), `"é\n"`}, {[]byte{0xff, 1}, `{"base64":"/wE="}`},
		{[]byte("€\u2028\u2029"), `"€\u2028\u2029"`},
	} {
		if got := string(appendRaw([]byte("x"), c.in)); got != "x"+c.want {
			t.Errorf("got %s, want x%s", got, c.want)
		}
	}
}

func TestRecordAsJSON(t *testing.T) {
	r := &kgo.Record{
		Topic: "t", Partition: 1, Offset: 2, LeaderEpoch: 3, Timestamp: time.UnixMilli(4), Value: []byte(`{"a": 1}`),
		Headers: []kgo.RecordHeader{{Key: "h"}, {Key: "\xff", Value: []byte("v")}},
	}
	const start = `{"topic":"t","partition":1,"offset":2,"leaderEpoch":3,"timestamp":4,"timestampType":"CreateTime",` +
		`"headers":[{"key":"h","value":null},{"key":"` + "\ufffd" + `","value":"v","keyBase64":"/w=="}],"key":null,`
	if got := string(appendRecord(nil, r, appendRaw)); got != start+`"value":"{\"a\": 1}"` {
		t.Errorf("got %s", got)
	}
	want := start + `"value":{"a":1},"valueBase64":"AA==","valueChecksum":"` + schema.Checksum(r.Value) + `"`
	if got := string(appendDecodedRecord(nil, r, nil, []byte{0})); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
