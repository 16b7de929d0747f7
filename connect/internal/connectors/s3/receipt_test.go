package s3

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	objectstore "github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// listing is a bucket that has the objects with some names.
type listing struct {
	blob.Writer
	names []string
}

func (l listing) Origin(_ context.Context, name string) (string, error) {
	if slices.Contains(l.names, name) {
		return "", nil
	}
	return "", objectstore.ErrNotFound
}

func TestVerify(t *testing.T) {
	const day = 24 * 60 * 60
	config, _ := sdk.NewConfig(Sink().Config, nil)
	for name, c := range map[string]struct {
		names       []string
		lastAt, now int64 // the first object has the time 0
		lost        bool
	}{
		"intact":                  {[]string{"first", "last"}, 10, 20, false},
		"restored":                {[]string{"first"}, 10, 20, true},
		"restored after a pause":  {[]string{"first"}, 5 * day, 9 * day, true},
		"expired in order":        {[]string{"last"}, 5 * day, 9 * day, false},
		"expired on the same day": {[]string{"first"}, 10, 9 * day, false},
		"emptied":                 {nil, 10, 20, false},
	} {
		task := &sdk.Task{Config: config, Now: func() time.Time { return time.Unix(c.now, 0) }}
		s := &sink{Task: task, to: listing{names: c.names}, vendor: vendor{timeoutKey: "s3.request.timeout.ms"}}
		receipts := []sdk.Receipt{{Text: fmt.Sprintf(receiptFormat, "first", 0, "last", c.lastAt), Due: true}}
		err := s.Verify(t.Context(), receipts)
		if err != nil || (receipts[0].Loss != "") != c.lost {
			t.Errorf("%s: the loss is %q, and the error is %v", name, receipts[0].Loss, err)
		}
	}
}
