package herder

import (
	"maps"
	"testing"

	"github.com/moldau/moldau/connect/worker"
)

// FuzzMember checks that the metadata of a member survives its encoding.
func FuzzMember(f *testing.F) {
	f.Add(encodeMember("http://a:8083", 9, []worker.TaskID{{Connector: "a"}, {Connector: "b", Task: 2}, {Connector: "a", Task: 1}}))
	f.Add([]byte{0, 1, 0xff, 0xff})
	count := func(m Member) map[worker.TaskID]int {
		tasks := map[worker.TaskID]int{}
		for _, id := range m.Tasks {
			tasks[id]++
		}
		return tasks
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeMember("id", b)
		if err != nil {
			return
		}
		again, err := decodeMember("id", encodeMember(m.URL, 0, m.Tasks))
		if err != nil || again.URL != m.URL || !maps.Equal(count(again), count(m)) {
			t.Errorf("decoded %+v, and then %+v, %v", m, again, err)
		}
	})
}
