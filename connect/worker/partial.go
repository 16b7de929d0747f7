package worker

import (
	"errors"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
)

var errPartial = errors.New("the update has null for its unchanged fields, which would overwrite their values. " +
	"Set cdc.full.record.on.update=true in the source, and copy its objects again. To skip the earlier updates, set " +
	"errors.tolerance=all. To store their nulls, remove the header " + sdk.PartialHeader + " with DropHeaders")

// checkPartial returns an error if the sink would overwrite values with the nulls of a partial update.
func (s *sinkRun) checkPartial(r *sdk.Record) error {
	if !slices.ContainsFunc(r.Headers, func(h sdk.Header) bool { return h.Name == sdk.PartialHeader }) {
		return nil
	}
	to := s.copyOf(r.From.Topic)
	if (to.Mode == sdk.Upserts || to.Mode == sdk.Mirrors) && !to.AppliesPartial {
		return errPartial
	}
	return nil
}
