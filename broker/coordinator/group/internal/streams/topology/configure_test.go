package topology

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestConfigure(t *testing.T) {
	existing := map[string]int{"two": 2, "five": 5, "log": 2}
	internal := func(name string, partitions int32) kmsg.TopicInfo {
		return kmsg.TopicInfo{Topic: name, NumPartitions: partitions}
	}
	writer := func(id, source, sink string) Subtopology {
		return Subtopology{SubtopologyID: id, SourceTopics: []string{source}, RepartitionSinkTopics: []string{sink}}
	}
	join := func(topics ...kmsg.TopicInfo) Subtopology {
		return Subtopology{SubtopologyID: "j", RepartitionSourceTopics: topics, CopartitionGroups: []CopartitionGroup{{RepartitionSourceTopics: []int16{0, 1}}}}
	}
	joinSources := func(sources []string, topics ...kmsg.TopicInfo) Subtopology {
		indexes := []int16{0, 1}
		return Subtopology{SubtopologyID: "j", SourceTopics: sources, RepartitionSourceTopics: topics, CopartitionGroups: []CopartitionGroup{
			{SourceTopics: indexes[:len(sources)], RepartitionSourceTopics: indexes[:len(topics)]},
		}}
	}
	for _, c := range []struct {
		what string
		subs []Subtopology
		want string
	}{
		{"a chain that is listed backward", []Subtopology{
			{SubtopologyID: "0", RepartitionSourceTopics: []kmsg.TopicInfo{internal("b", 0)}, StateChangelogTopics: []kmsg.TopicInfo{internal("c", 0)}},
			{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{internal("a", 0)}, RepartitionSinkTopics: []string{"b"}}, writer("2", "five", "a"),
		}, "map[0:5 1:5 2:5] a=5 b=5 c=5 Internal topics are missing: a, b, c"},
		{"a join of two repartitioned topics", []Subtopology{writer("0", "two", "a"), writer("1", "five", "b"), join(internal("a", 0), internal("b", 0))},
			"map[0:2 1:5 j:5] a=5 b=5 "},
		{"a join with one fixed side", []Subtopology{writer("0", "two", "a"), writer("1", "five", "b"), join(internal("a", 3), internal("b", 0))},
			"map[0:2 1:5 j:3] a=3 b=3 "},
		{"a join with two fixed sides", []Subtopology{join(internal("a", 3), internal("b", 4))}, "same number of partitions: [{a=3, b=4}]"},
		{"a source that is its own changelog", []Subtopology{{SourceTopics: []string{"log"}, StateChangelogTopics: []kmsg.TopicInfo{internal("log", 0)}}}, "map[:2] ready"},
		{"too many tasks", []Subtopology{{RepartitionSourceTopics: []kmsg.TopicInfo{internal("a", 101)}}}, "has 101 tasks, but at most 100"},
		{"an index outside the topics", []Subtopology{join(internal("a", 1))}, "refers to a topic that the subtopology does not read"},
		{"a join with a source topic", []Subtopology{writer("0", "five", "a"), joinSources([]string{"two"}, internal("a", 0))}, "map[0:5 j:2] a=2 "},
		{"a join of equal source topics", []Subtopology{joinSources([]string{"two", "log"})}, "map[j:2] ready"},
		{"a join of unequal source topics", []Subtopology{joinSources([]string{"two", "five"})}, "same number of partitions: [{five=5, two=2}]"},
		{"a fixed side that differs from the source", []Subtopology{joinSources([]string{"two"}, internal("a", 3))},
			"[3] of repartition topic [a] doesn't match number of partitions [2]"},
		{"a merge of unequal source topics", []Subtopology{{SourceTopics: []string{"five", "two"}, StateChangelogTopics: []kmsg.TopicInfo{internal("c", 0)}}}, "map[:5] c=5 "},
		{"missing source topics", []Subtopology{writer("0", "y", "a"), writer("1", "x", "b"), writer("2", "y", "c")}, "map[] Source topics x, y are missing."},
		{"many missing source topics", []Subtopology{{SourceTopics: strings.Split("e d c b a", " ")}}, "a, b, c and 2 additional topics are missing."},
		{"a changelog of another size", []Subtopology{{SourceTopics: []string{"five"}, StateChangelogTopics: []kmsg.TopicInfo{internal("log", 0), internal("c", 0)}}},
			"map[] Existing topic log has different number of partitions: expected 5, found 2"},
		{"a loop", []Subtopology{{RepartitionSourceTopics: []kmsg.TopicInfo{internal("a", 0)}, RepartitionSinkTopics: []string{"a"}}}, "loops in the topology"},
		{"a repartition topic without a writer", []Subtopology{{RepartitionSourceTopics: []kmsg.TopicInfo{internal("a", 0)}}}, "never used as a sink topic"},
		{"no input topics", []Subtopology{{SubtopologyID: "0"}}, "No source topics found for subtopology 0"},
		{"a changelog with a size", []Subtopology{{StateChangelogTopics: []kmsg.TopicInfo{internal("c", 1)}}}, "must have an undefined partition count"},
		{"a negative size", []Subtopology{{RepartitionSourceTopics: []kmsg.TopicInfo{internal("a", -1)}}}, "negative partition count"},
		{"the most tasks", []Subtopology{{RepartitionSourceTopics: []kmsg.TopicInfo{internal("a", 100)}}}, "map[:100] a=100 "},
		{"one ID twice", []Subtopology{writer("0", "two", "a"), writer("0", "two", "b")}, "defined more than once"},
	} {
		if got := describe(c.subs, existing); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.what, got, c.want)
		}
	}
}

// TestCreatedTopicsKeepTheirSettings checks that an internal topic is created with the application's
// settings. Replication factor 0 selects the broker's default, which is -1 in CreateTopics.
func TestCreatedTopicsKeepTheirSettings(t *testing.T) {
	topology, err := New(0, []Subtopology{{SourceTopics: []string{"in"}, StateChangelogTopics: []kmsg.TopicInfo{
		{Topic: "b"}, {Topic: "a", ReplicationFactor: 3, Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	c, err := Configure(topology, func(topic string) int { return map[string]int{"in": 2}[topic] }, 100)
	want := []kmsg.CreateTopicsRequestTopic{
		{Topic: "a", NumPartitions: 2, ReplicationFactor: 3, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "cleanup.policy", Value: new("compact")}}},
		{Topic: "b", NumPartitions: 2, ReplicationFactor: -1},
	}
	if err != nil || !reflect.DeepEqual(c.Create, want) {
		t.Errorf("got %+v and the error %v, want %+v", c, err, want)
	}
}

func describe(subs []Subtopology, existing map[string]int) string {
	t, err := New(0, subs)
	if err != nil {
		return err.Error()
	}
	c, err := Configure(t, func(topic string) int { return existing[topic] }, 100)
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprint(c.Tasks, " ")
	for _, create := range c.Create {
		text += fmt.Sprintf("%s=%d ", create.Topic, create.NumPartitions)
	}
	if c.Ready() {
		return text + "ready"
	}
	return text + c.Problem.StatusDetail
}
