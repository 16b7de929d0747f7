package consume

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/kafkaclient/gap"
)

// warnOpenTransactions reports the partitions in which an open transaction ends the output before the
// offsets in written.
func (r *consumer) warnOpenTransactions(written kadm.ListedOffsets) {
	var held []string
	for _, topic := range clikit.SortedKeys(r.assigned) {
		for _, p := range r.assigned[topic] {
			high, _ := written.Lookup(topic, p)
			if high.Err == nil && high.Offset > r.end(topic, p) {
				held = append(held, fmt.Sprintf("%s-%d at offset %d", topic, p, r.end(topic, p)))
			}
		}
	}
	if len(held) == 0 {
		return
	}
	where := held[0]
	if len(held) > 1 {
		where += fmt.Sprintf(", and %d more", len(held)-1)
	}
	fmt.Fprintf(r.app.Err, "moldau: an open transaction ends the output of %s; "+
		"--read-committed=false also prints the records of open and aborted transactions\n", where)
}

// skipAborted advances the positions past aborted records. The client library drops them silently,
// and their marker can come after the end if another transaction is open.
func (r *consumer) skipAborted(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, r.app.Timeout)
	defer cancel()
	for _, topic := range clikit.SortedKeys(r.assigned) {
		for _, p := range r.assigned[topic] {
			from, end := r.position[topic][p], r.end(topic, p)
			if from >= end {
				continue
			}
			next, err := gap.Past(ctx, r.lookup, topic, p, from, end)
			r.advance(topic, p, next)
			if err != nil || next < end { // the command cannot exit yet, and the next empty poll continues
				return
			}
		}
	}
}
