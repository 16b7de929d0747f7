package distributed

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// hasRun reports whether the status topic shows that connectors have run. The worker's other topics then
// existed, and it must not replace a missing one with an empty topic.
func hasRun(ctx context.Context, client *kgo.Client, statusTopic string) (found bool) {
	ends, _ := kadm.NewClient(client).ListEndOffsets(ctx, statusTopic) // the topic is missing at the first start
	ends.Each(func(end kadm.ListedOffset) { found = found || end.Err == nil && end.Offset > 0 })
	return found
}
