package topology

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLookups(t *testing.T) {
	subs := []Subtopology{
		{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "moved"}}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "log"}}},
		{SubtopologyID: "0", SourceTopics: []string{"in"}, RepartitionSinkTopics: []string{"moved", "unread"}},
	}
	topology, err := New(0, subs)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(Topics(subs)); got != "[moved log in unread]" {
		t.Errorf("topics %s", got)
	}
	for topic, want := range map[string]string{"in": "0", "moved": "1", "log": "", "unread": ""} {
		id, ok := topology.Reader(topic)
		if s := topology.Find(id); id != want || ok != (want != "") || (s != nil) != ok || ok && s.SubtopologyID != id {
			t.Errorf("the reader of %s is %q (%+v), want %q", topic, id, s, want)
		}
	}
}

func TestLimits(t *testing.T) {
	numbered := func(n int) (subs []Subtopology) {
		for i := range n {
			subs = append(subs, Subtopology{SubtopologyID: fmt.Sprint(i)})
		}
		return subs
	}
	longID := Subtopology{SubtopologyID: strings.Repeat("x", idBytesMax-1)}
	for name, c := range map[string]struct {
		epoch int32
		subs  []Subtopology
		valid bool
	}{
		"negative epoch":         {-1, numbered(1), false},
		"the most subtopologies": {0, numbered(SubtopologiesMax), true},
		"too many subtopologies": {0, numbered(SubtopologiesMax + 1), false},
		"the longest IDs":        {0, append(numbered(1), longID), true},
		"too long IDs":           {0, append(numbered(2), longID), false},
	} {
		if _, err := New(c.epoch, c.subs); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
