package conntest

import (
	"context"
	"slices"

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

// Drain polls a source until it is at its end. It stores all offsets, and returns the records that have a topic.
func Drain(s *sdktest.Source) (out []sdk.Record) {
	s.T.Helper()
	const pollsMax = 1000
	for range pollsMax {
		records, err := Poll(s)
		Check(s.T, err)
		for i := range records {
			s.Store(&records[i])
			if records[i].Topic != "" {
				out = append(out, records[i])
			}
		}
		ended, err := s.Task.(sdk.Ending).AtEnd(s.T.Context())
		Check(s.T, err)
		if ended {
			return out
		}
	}
	s.T.Fatal("the source did not reach its end")
	return nil
}

// EarlierRecords returns a Task.EarlierRecords for a cluster that has the delivered records.
func EarlierRecords(delivered *[]sdk.Record) func(context.Context, string) (sdk.Writer, error) {
	return func(_ context.Context, topic string) (sdk.Writer, error) {
		if slices.ContainsFunc(*delivered, func(r sdk.Record) bool { return r.Topic == topic }) {
			return sdk.OwnWriter, nil
		}
		return sdk.NoWriter, nil
	}
}

// UsedTopics returns a Task.UsedTopics for a cluster that has the delivered records.
func UsedTopics(delivered *[]sdk.Record) func() []string {
	return func() (topics []string) {
		for _, r := range *delivered {
			topics = append(topics, r.Topic)
		}
		slices.Sort(topics)
		return slices.Compact(topics)
	}
}
