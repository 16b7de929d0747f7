package consume

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/records"
)

func TestFilterStopsAtAnUndecodedRecord(t *testing.T) {
	r := &kgo.Record{Topic: "orders", Offset: 7, Value: []byte("\x00\x00\x00\x00\x01\x02\x04")}
	for text, want := range map[string]string{
		"value.total > 5":      "topic orders, partition 0, offset 7: the data is binary",
		"value.total != 5":     "add --schema",
		"try(value.total > 5)": errFiltered.Error(),
	} {
		filter, err := records.ParseFilter(text, time.UTC)
		if err == nil {
			err = (&output{filter: filter}).checkFilter(r)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
