package limits

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/wait"
)

func mirrorDimensions() []dimension {
	return []dimension{{"groups", []string{"mirror"}, 150, nil, copyGroups}}
}

// copyGroups starts the mirror only after the source has all groups.
func copyGroups(s *site, groups int) {
	s.must(s.node.Stop())
	commitOffsets(s.source, groups)
	s.cpuBefore = 0
	s.start()
	target := kadm.NewClient(s.client())
	for i := range groups {
		s.await(func() error {
			offsets, err := target.FetchOffsets(s.t.Context(), fmt.Sprint("group", i))
			count := len(offsets.Sorted())
			return wait.Expect(count == groupTopics*groupPartitions, "group %d has %d offsets: %v", i, count, err)
		})
	}
}
