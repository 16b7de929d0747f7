package iceberg

import (
	"fmt"
	"strings"
)

// metricsPrefix starts the table properties that limit what manifests reveal about a column.
const metricsPrefix = "write.metadata.metrics."

// limitMetrics removes the statistics of a layout's leaves that the table's properties exclude. A bound
// that would have to be truncated is omitted, which readers always allow.
func limitMetrics(columns []stats, l *layout, properties map[string]string) {
	for i := range columns {
		s := &columns[i]
		column := l.leaves[i]
		if !s.limit(column.Type, properties[metricsPrefix+"column."+column.path]) {
			s.limit(column.Type, properties[metricsPrefix+"default"])
		}
	}
}

// limit applies a metrics mode, and reports whether the mode is valid.
func (s *stats) limit(t *dataType, mode string) bool {
	keepsBounds := true
	mode = strings.ToLower(strings.TrimSpace(mode))
	switch mode {
	case "full":
	case "none":
		s.omitted = true
	case "counts":
		keepsBounds = false
	default:
		var length int
		_, err := fmt.Sscanf(mode, "truncate(%d)", &length)
		if err != nil || length < 1 {
			return false
		}
		keepsBounds = (t.kind != kindString && t.kind != kindBinary) || max(len(s.lower), len(s.upper)) <= length
	}
	if !keepsBounds {
		s.lower = nil
		s.upper = nil
	}
	return true
}
