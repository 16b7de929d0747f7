package conntest

import (
	"github.com/moldau/moldau/connect/internal/horizon"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// Poll polls a change capture source and stores its horizon, as the worker does before it sends the records.
func Poll(s *sdktest.Source) ([]sdk.Record, error) {
	records, err := s.Task.Poll(s.T.Context())
	if len(records) == 0 {
		return nil, err
	}
	if update := s.Task.(horizon.Source).Horizon().Take(); update != nil {
		s.Store(&update.Record)
	}
	return records, err
}
