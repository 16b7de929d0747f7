package deadletter

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestDestination(t *testing.T) {
	prefixes := strings.NewReplacer("C.", connect, "S.", streams, "Q.", share, "K.", spring)
	for _, c := range []struct{ value, headers, target, want string }{
		{"v", "own=1", "", string(NoOrigin)},
		{"v", "own=1", "b", "b -1 false 1"},
		{"v", "own=1 C.topic=a C.partition=2 C.offset=3", "", "a 2 false 1"},
		{"", "C.topic=a C.partition=2 C.offset=3", "", "a 2 false 0"},
		{"v", "C.topic=a C.partition=2 C.topic=b C.partition=x", "", "b -1 false 2"},
		{"v", "C.topic=a S.exception=e S.message=m S.topic=b S.partition=1 S.offset=0", "", "b 1 false 1"},
		{"", "S.topic=a S.omitted=value S.exception=e S.topic=b S.partition=1 S.offset=0", "", "b 1 false 2"},
		{"v", "S.topic=a S.partition=1 S.offset=0 S.omitted=message", "", "a 1 false 0"},
		{"", "S.topic=a S.partition=1 S.offset=0 S.omitted=message,value", "", "a 1 true 0"},
		{"v", "S.topic=a S.partition=1 S.offset=-1", "a", string(NoInput)},
		{"", "S.topic=punctuation S.partition=1 S.offset=0", "a", string(NoInput)},
		{"v", "S.topic=a-b-repartition S.offset=4", "", string(Repartitioned)},
		{"v", "S.topic=a-b-subscription-response-topic S.offset=4", "a", string(Repartitioned)},
		{"v", "S.topic=a-b-repartition S.partition=1 S.offset=4", "a-b-repartition", "a-b-repartition 1 false 0"},
		{"v", "Q.topic=a Q.partition=0 Q.offset=4 Q.group=g", "", "a 0 false 0"},
		{"", "Q.topic=a Q.partition=0 Q.offset=4 Q.moldau.topic.id=x", "", "a 0 true 0"},
		{"", "Q.topic=a Q.partition=0 Q.offset=4 Q.group=g", "", string(Unidentified)},
		{"", "Q.topic=a Q.partition=0 Q.offset=4 Q.group=g", "b", string(Unidentified)},
		{"", "Q.topic=a Q.partition=0 Q.offset=4 Q.group=g", "a", "a 0 true 0"},
		{"", "Q.topic=a", "b", string(NoPosition)},
		{"v", "K.exception-fqcn=e K.original-topic=a K.original-topic=a-retry", "", "a -1 false 0"},
	} {
		r := &kgo.Record{Topic: "a.dlq", Value: append([]byte(nil), c.value...)}
		for _, header := range strings.Fields(prefixes.Replace(c.headers)) {
			name, value, _ := strings.Cut(header, "=")
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
		}
		l := Parse(r)
		to, why := l.Destination(c.target)
		if got := cmp.Or(string(why), fmt.Sprintf("%s %d %t %d", to, l.Partition, l.Incomplete, len(l.Headers))); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestRecreatedTopic(t *testing.T) {
	record := func(key string, seconds int64) *kgo.Record {
		return &kgo.Record{Key: []byte(key), Timestamp: time.Unix(seconds, 0)}
	}
	l := Parse(record("k", 100))
	describes := func(key string, seconds int64) bool { return l.Describes([16]byte{}, record(key, seconds)) }
	if !describes("k", 90) || describes("k", 110) || describes("other", 90) {
		t.Error("a dead letter must describe only an earlier record with its key")
	}
}

// A producer chooses its timestamps, so they can be ahead of the broker's clock, or old in a recreated topic.
func TestShareLetterIdentifiesRecord(t *testing.T) {
	l := Parse(&kgo.Record{Timestamp: time.UnixMilli(1000), Headers: []kgo.RecordHeader{
		{Key: share + "topic", Value: []byte("a")}, {Key: share + "moldau.timestamp", Value: []byte("60000")},
		{Key: share + "moldau.topic.id", Value: []byte("_wAAAAAAAAAAAAAAAAAAAA")},
	}})
	if l.Describes([16]byte{1}, &kgo.Record{Timestamp: time.UnixMilli(60000)}) {
		t.Error("the letter describes a record of another topic with the same name")
	}
	for ms, want := range map[int64]bool{60000: true, 60001: false, 500: false} {
		if got := l.Describes([16]byte{255}, &kgo.Record{Timestamp: time.UnixMilli(ms)}); got != want {
			t.Errorf("the letter describes a record with the timestamp %d: %t", ms, got)
		}
	}
}
