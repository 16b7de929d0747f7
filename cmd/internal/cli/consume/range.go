package consume

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/clikit"
)

// outOfRangeShownMax is the maximum number of partitions that a warning lists.
const outOfRangeShownMax = 8

// warnOutOfRange warns about partitions that do not contain the requested start offset. Otherwise
// an offset after the end would silently print nothing. Partitions whose offsets cannot be listed
// are skipped.
func (r *consumer) warnOutOfRange(ctx context.Context, offset int64) {
	starts, _ := r.admin.ListStartOffsets(ctx, r.topics...)
	ends, _ := r.admin.ListEndOffsets(ctx, r.topics...)
	var committed kadm.OffsetResponses
	if r.group != "" { // the group resumes from its committed offsets
		committed, _ = r.admin.FetchOffsets(ctx, r.group)
	}
	var before, after []string
	for _, topic := range clikit.SortedKeys(r.assigned) {
		for _, p := range r.assigned[topic] {
			start, known := starts.Lookup(topic, p)
			end, alsoKnown := ends.Lookup(topic, p)
			if at, ok := committed.Lookup(topic, p); !known || !alsoKnown || start.Err != nil || end.Err != nil || ok && at.Err == nil && at.At >= 0 {
				continue
			}
			text := fmt.Sprintf("%s-%d (start offset %d, end offset %d)", topic, p, start.Offset, end.Offset)
			if offset < start.Offset {
				before = append(before, text)
			} else if offset > end.Offset {
				after = append(after, text)
			}
		}
	}
	warn := func(partitions []string, where, then string) {
		if len(partitions) == 0 {
			return
		}
		more := ""
		if n := len(partitions) - outOfRangeShownMax; n > 0 {
			partitions, more = partitions[:outOfRangeShownMax], fmt.Sprintf("; and %d more", n)
		}
		fmt.Fprintf(r.app.Err, "moldau: offset %d is %s of %s%s: %s\n", offset, where, strings.Join(partitions, "; "), more, then)
	}
	warn(before, "before the start", "reading from the start")
	if r.exitAtEnd {
		warn(after, "after the end", "there is nothing to read")
	} else {
		warn(after, "after the end", "waiting for new records")
	}
}
