package controller

import (
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// fits reports whether the records fit in one batch.
func fits(records []metarecord.Record) bool {
	if len(records) > bound.Of("quorum.batch-records", metarecord.BatchRecordsMax, 1, 6) {
		return false
	}
	size := 0
	var sizer metarecord.Sizer
	for _, r := range records {
		if size += sizer.SizeOf(r); size > metarecord.BatchBytesMax {
			return false
		}
	}
	return true
}

// wrapInTransaction wraps a change that is too large for one batch in a metadata transaction, which
// keeps it atomic.
func wrapInTransaction(records []metarecord.Record) []metarecord.Record {
	if _, ok := records[0].(*metarecord.BeginTransaction); ok || fits(records) {
		return records
	}
	mark.Hit("controller.metadata-transaction")
	name := records[len(records)-1].Type().String()
	all := make([]metarecord.Record, 0, len(records)+2)
	all = append(all, &metarecord.BeginTransaction{Name: &name})
	all = append(all, records...)
	return append(all, &metarecord.EndTransaction{})
}
