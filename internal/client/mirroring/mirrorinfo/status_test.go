package mirrorinfo

import (
	"fmt"
	"testing"
)

func TestMerge(t *testing.T) {
	report := func(url string, timeMs int64, generation string, partition int32, lag Lag) Report {
		return Report{Name: "m", URL: url, TimeMs: timeMs, Topics: []TopicReport{
			{Topic: "t", Generation: generation, Count: 2, Partitions: []PartitionStatus{{Partition: partition, Lag: lag}}},
		}}
	}
	const now = 100_000
	current := report("a", now, "g", 0, Lag{Following, 3, 10})
	for name, c := range map[string]struct {
		other Report
		want  string
	}{
		"two instances":        {report("b", now-1, "g", 1, Lag{Retrying, 4, 20}), "{retrying 7 20} [a b]"},
		"a moved partition":    {report("b", now-1, "g", 0, Lag{Stopped, 4, 20}), "{unattended 3 10} [a b]"},
		"a dead instance":      {report("b", now-StaleMs, "g", 1, Lag{Following, 4, 20}), "{unattended 7 30020} [a]"},
		"a stop outlives it":   {report("b", now-StaleMs, "g", 1, Lag{Stopped, 0, 0}), "{stopped 3 30000} [a]"},
		"a recreated topic":    {report("b", now-1, "old", 1, Lag{Stopped, 4, 20}), "{unattended 3 10} [a b]"},
		"an invalid partition": {report("b", now-1, "g", 2, Lag{Stopped, 4, 20}), "{unattended 3 10} [a b]"},
	} {
		all := Merge([]Report{c.other, current}, now)
		if got := fmt.Sprint(all[0].Lag, " ", all[0].Instances); len(all) != 1 || got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// Only the leader reports an uncopied topic, and another instance may have the newest report.
func TestMergeUncopied(t *testing.T) {
	promoted := []TopicReport{{Topic: "t", Generation: "g", Count: 1, Partitions: []PartitionStatus{{Lag: Lag{State: Promoted}}}}}
	want := Lag{State: Stopped, Records: 7, Ms: 5}
	s := Merge([]Report{
		{TimeMs: 2, Topics: promoted},
		{TimeMs: 1, Topics: promoted, Uncopied: []TopicReport{{Topic: "t", Count: 1, Partitions: []PartitionStatus{{Lag: want}}}}},
	}, 3)[0]
	s.MarkPromoted(func(string) bool { return true })
	if s.Lag != want || len(s.Topics) != 1 {
		t.Errorf("got %+v, want one topic with %+v", s, want)
	}
}
