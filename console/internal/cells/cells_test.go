package cells

import "testing"

func TestCellsAsSpreadsheetsWriteThem(t *testing.T) {
	columns := Columns{
		"count": {scalar: true}, "price": {scalar: true, fraction: true}, "at": {structure: true, timestamp: true},
		"id": {scalar: true}, "ID": {text: true},
	}
	columns.addLowerCase()
	for row, want := range map[string]string{
		`{"Count":"3.0","PRICE":"3.0"}`: `{"count":3,"price":3.0}`,
		`{"count":"3.5"}`:               `{"count":3.5}`,
		`{"at":"2027-01-04 10:00:00Z"}`: `{"at":"2027-01-04T10:00:00Z"}`,
		`{"id":"1","ID":"2","Id":"3"}`:  `{"id":1,"ID":"2","Id":"3"}`,
	} {
		got := string(columns.Convert([]byte(row)))
		if got != want {
			t.Errorf("%s: got %s, want %s", row, got, want)
		}
	}
}
