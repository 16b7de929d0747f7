package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/records"
)

func TestOrigin(t *testing.T) {
	if got := origin("errors", []kgo.RecordHeader{{Key: "__connect.errors.topic", Value: []byte("orders")}}); got != "orders" {
		t.Error(got)
	}
	if got := origin("orders.dead-letters", nil); got != "orders" {
		t.Error(got)
	}
	if got := origin("orders", nil); got != "" {
		t.Error(got)
	}
}

// TestExportSizeIsCheckedFirst checks that an oversized export is detected before it starts.
func TestExportSizeIsCheckedFirst(t *testing.T) {
	if n := offsetCount([]records.Range{{From: 5, To: exportedMax}, {From: 0, To: 6}, {From: 9, To: 3}}); n <= exportedMax {
		t.Errorf("got %d offsets, want more than the export limit", n)
	}
}
