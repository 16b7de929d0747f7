package salesforce

import (
	"encoding/csv"
	"reflect"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// FuzzCSV compares the parser with encoding/csv, which differs for carriage returns and empty lines.
func FuzzCSV(f *testing.F) {
	f.Add("\"Id\",Name\n1,\"a,\"\"b\"\"\nc\"\n2,")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := parseCSV(text)
		want, invalid := csv.NewReader(strings.NewReader(text)).ReadAll()
		if invalid != nil || strings.Contains(text, "\r") || strings.Contains("\n"+text, "\n\n") {
			return
		}
		if textfile.HasMark([]byte(text)) {
			return
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	})
}
