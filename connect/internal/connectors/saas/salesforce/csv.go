package salesforce

import (
	"errors"

	"github.com/moldau/moldau/internal/codec/csvscan"
	"github.com/moldau/moldau/internal/codec/textfile"
)

// parseCSV parses a page of query results.
func parseCSV(text string) (rows [][]string, err error) {
	text, err = textfile.ToUTF8(text)
	if err != nil {
		return nil, err
	}
	dialect := csvscan.Dialect{Separator: ","}
	for text != "" {
		var row []string
		row, text, err = dialect.Row(nil, text)
		if err != nil {
			return nil, err
		}
		if len(rows) > 0 && len(row) != len(rows[0]) {
			return nil, errors.New("a row does not match the header")
		}
		rows = append(rows, row)
	}
	return rows, nil
}
