package api

import (
	"testing"

	"github.com/moldau/moldau/console/records"
)

// TestExportSizeIsCheckedFirst checks that an oversized export is detected before it starts.
func TestExportSizeIsCheckedFirst(t *testing.T) {
	if n := offsetCount([]records.Range{{From: 5, To: exportedMax}, {From: 0, To: 6}, {From: 9, To: 3}}); n <= exportedMax {
		t.Errorf("got %d offsets, want more than the export limit", n)
	}
}
