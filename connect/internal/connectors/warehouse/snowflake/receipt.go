package snowflake

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// channelLifetime is less than the 30 days after which Snowflake deletes an inactive channel.
const channelLifetime = 29 * 24 * time.Hour

// Verify implements sdk.Verifier. A replica has the offset tokens together with the rows. A table that
// was created from a copy has no channels.
func (s *sink) Verify(ctx context.Context, receipts []sdk.Receipt) error {
	return s.ledger.Verify(ctx, receipts)
}

// observe passes the offset token of a channel to the ledger.
func (s *sink) observe(route tabular.Route, pipe, name, token string) {
	position, err := parseToken(token, time.UnixMilli(0))
	if err == nil {
		s.ledger.Observe(tabular.Mark{Route: route, Position: position, Address: []string{pipe, name}})
	}
}

// lookUpMarks implements tabular.Lookup.
func (s *sink) lookUpMarks(ctx context.Context, marks []tabular.Mark) error {
	byPipe := map[string][]tabular.Mark{}
	for _, m := range marks {
		if len(m.Address) == 2 {
			byPipe[m.Address[0]] = append(byPipe[m.Address[0]], m)
		}
	}
	for _, pipe := range sdk.SortedKeys(byPipe) {
		for marks := range slices.Chunk(byPipe[pipe], statusChannelsMax) {
			err := s.lookUpChannels(ctx, pipe, marks)
			if err != nil && hosted.AsError(err).Status != http.StatusNotFound {
				return err
			}
		}
	}
	return nil
}

func (s *sink) lookUpChannels(ctx context.Context, pipe string, marks []tabular.Mark) error {
	var names []string
	for _, m := range marks {
		names = append(names, m.Address[1])
	}
	statuses, err := s.api.statuses(ctx, pipe, names)
	if err != nil {
		return err
	}
	for i, m := range marks {
		switch status := statuses[names[i]]; {
		case status == nil:
			s.observe(m.Route, pipe, names[i], "")
		case status.healthy() || status.Committed != "":
			s.observe(m.Route, pipe, names[i], status.Committed)
		}
	}
	return nil
}
