package limits

import (
	"fmt"
	"slices"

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
	// The mirror copies the groups in the order of their names. It repeats that every few seconds, so a check of
	// all groups would add further rounds to the CPU time.
	var names []string
	for i := range groups {
		names = append(names, fmt.Sprint("group", i))
	}
	for _, group := range []string{slices.Min(names), slices.Max(names)} {
		s.await(func() error {
			offsets, err := target.FetchOffsets(s.t.Context(), group)
			count := len(offsets.Sorted())
			return wait.Expect(count == groupTopics*groupPartitions, "%s has %d offsets: %v", group, count, err)
		})
	}
}
