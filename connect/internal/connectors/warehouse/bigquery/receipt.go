package bigquery

import (
	"context"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// Verify implements sdk.Verifier. The restore of a table does not affect the journal, so the evidence
// is the creation time of the table.
func (s *sink) Verify(ctx context.Context, receipts []sdk.Receipt) error {
	return s.ledger.Verify(ctx, receipts)
}

// observe tells the ledger that the table of a lane holds the lane's last records.
func (s *sink) observe(l *lane) {
	s.ledger.Observe(tabular.Mark{Route: l.Route, Created: l.name[strings.LastIndexByte(l.name, '@')+1:], Written: s.Now().Unix()})
}

// lookUp implements tabular.Lookup.
func (s *sink) lookUp(ctx context.Context, marks []tabular.Mark) (err error) {
	layouts := map[string]*tabular.Layout{}
	for _, m := range marks {
		layout, ok := layouts[m.Table]
		if !ok {
			layout, err = store{api: s.api}.Describe(ctx, m.Table)
			layouts[m.Table] = layout
		}
		if err != nil {
			return err
		}
		if layout == nil {
			continue
		}
		created := layout.Native.(*resource).CreationTime
		if created != m.Created {
			s.tables.Forget(m.Table)
		}
		s.ledger.Observe(tabular.Mark{Route: m.Route, Created: created})
	}
	return nil
}
