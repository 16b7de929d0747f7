package api

import (
	"slices"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// mirrors returns the mirrors that write to the cluster. The caller needs Read on the topic of their
// reports. Of the partitions, the result has only those with a reason for their state.
func mirrors(r *request) (any, error) {
	all, err := mirrorinfo.Read(r.Context(), r.client, r.api.Clock.Wall())
	if err != nil {
		return nil, err
	}
	for _, mirror := range all {
		for i := range mirror.Topics {
			t := &mirror.Topics[i]
			t.Partitions = slices.DeleteFunc(t.Partitions, func(p mirrorinfo.PartitionStatus) bool { return p.Reason == "" })
		}
	}
	return map[string]any{"mirrors": all}, nil
}
