package salesforce

import (
	"errors"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// parseCSV parses a page of query results. Package encoding/csv is not suitable, because it replaces
// CRLF within a value with LF.
func parseCSV(text string) (rows [][]string, err error) {
	text, err = textfile.ToUTF8(text)
	if err != nil {
		return nil, err
	}
	var row []string
	for text != "" {
		var value string
		if value, text, err = cutValue(text); err != nil {
			return nil, err
		}
		row = append(row, value)
		rest, more := strings.CutPrefix(text, ",")
		if more && rest != "" {
			text = rest
			continue
		}
		if more {
			row = append(row, "")
		}
		rest, ended := strings.CutPrefix(strings.TrimPrefix(rest, "\r"), "\n")
		if !ended && rest != "" || len(rows) > 0 && len(row) != len(rows[0]) {
			return nil, errors.New("a row does not match the header")
		}
		rows, row, text = append(rows, row), nil, rest
	}
	return rows, nil
}

// cutValue splits text after its first value.
func cutValue(text string) (value, rest string, err error) {
	if text[0] != '"' {
		if end := strings.IndexAny(text, ",\r\n"); end >= 0 {
			return text[:end], text[end:], nil
		}
		return text, "", nil
	}
	for end := 1; ; end++ {
		i := strings.IndexByte(text[end:], '"')
		if i < 0 {
			return "", "", errors.New("a quoted value does not end")
		}
		if end += i + 1; !strings.HasPrefix(text[end:], `"`) {
			return strings.ReplaceAll(text[1:end-1], `""`, `"`), text[end:], nil
		}
	}
}
