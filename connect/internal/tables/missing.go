package tables

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The properties that only the table of a topic has.
const (
	// FormatProperty tells whether the columns come from schemas.
	FormatProperty = ownPrefix + "format"
	// FirstEndsProperty lists the end offset of each partition when an append table began.
	FirstEndsProperty = ownPrefix + "first-end-offsets"
	// ComparedProperty names the cluster and the topic with which the table was last compared.
	ComparedProperty = ownPrefix + "compared-with"
	// MissingPrefix continues with a partition. The value lists the offsets that were deleted before they were read.
	MissingPrefix = ownPrefix + "missing-offsets."
	// MissingTimeProperty is the time at which the last missing offsets were noticed.
	MissingTimeProperty = ownPrefix + "missing-ms"
)

// isOfTopicTable reports whether the task of a topic's table may set a property.
func isOfTopicTable(property string) bool {
	return strings.HasPrefix(property, MissingPrefix) ||
		slices.Contains([]string{FormatProperty, FirstEndsProperty, ComparedProperty, MissingTimeProperty}, property)
}

// rangesMax is the number of ranges in a property. The oldest range then also covers the next one.
const rangesMax = 100

// Range is a range of offsets.
type Range struct{ First, Last int64 }

// AddRanges returns the sorted union of ranges.
func AddRanges(ranges []Range, more ...Range) (union []Range) {
	all := slices.Concat(ranges, more)
	slices.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	for _, r := range all {
		if last := len(union) - 1; last >= 0 && r.First <= union[last].Last+1 {
			union[last].Last = max(union[last].Last, r.Last)
		} else {
			union = append(union, r)
		}
	}
	if excess := len(union) - rangesMax; excess > 0 {
		union[excess].First = union[0].First
		union = union[excess:]
	}
	return union
}

// FormatRanges returns ranges as in 10-19,30-39.
func FormatRanges(ranges []Range) string {
	var parts []string
	for _, r := range ranges {
		parts = append(parts, fmt.Sprintf("%d-%d", r.First, r.Last))
	}
	return strings.Join(parts, ",")
}

// ParseRanges is the inverse of FormatRanges.
func ParseRanges(text string) (ranges []Range) {
	for part := range strings.SplitSeq(text, ",") {
		var r Range
		if _, err := fmt.Sscanf(part, "%d-%d", &r.First, &r.Last); err == nil {
			ranges = append(ranges, r)
		}
	}
	return ranges
}

// missingOffsets returns the number of offsets that the table's properties list as missing.
func (m *metadata) missingOffsets() (n int64) {
	for name, value := range m.Properties { //det:ok computes a sum
		if strings.HasPrefix(name, MissingPrefix) {
			for _, r := range ParseRanges(value) {
				n += r.Last - r.First + 1
			}
		}
	}
	return n
}
