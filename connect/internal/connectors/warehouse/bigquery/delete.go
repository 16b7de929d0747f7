package bigquery

import (
	"fmt"
	"math/big"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// fillRequired gives the required columns of a delete a value. BigQuery validates a delete like any
// row, although it uses only the key. now keeps a partitioning column within the writable range.
func fillRequired(l *tabular.Layout, values []any, now time.Time) (err error) {
	for i := range l.Columns {
		if c := &l.Columns[i]; c.Required && values[i] == nil && err == nil {
			values[i], err = placeholder(c, now)
		}
	}
	return err
}

// placeholder returns a valid value of a column.
func placeholder(c *tabular.Column, now time.Time) (any, error) {
	switch c.Kind {
	case tabular.Bool:
		return false, nil
	case tabular.Int:
		return int64(0), nil
	case tabular.Float:
		return 0.0, nil
	case tabular.Decimal:
		return sdk.Decimal{Unscaled: new(big.Int)}, nil
	case tabular.String:
		return map[string]string{"GEOGRAPHY": "POINT(0 0)", "INTERVAL": "0-0 0 0:0:0"}[c.Type], nil
	case tabular.Bytes:
		return []byte{}, nil
	case tabular.Date, tabular.Timestamp:
		return now.UTC().Truncate(time.Second), nil
	case tabular.Time:
		return time.Duration(0), nil
	case tabular.JSON:
		return tabular.Document("{}"), nil
	case tabular.Record:
		values := make([]any, len(c.Fields.Columns))
		return values, fillRequired(c.Fields, values, now)
	}
	if c.HasDefault {
		return nil, nil
	}
	return nil, fmt.Errorf("the connector cannot write to the required column %s: make it nullable", c.Name)
}
