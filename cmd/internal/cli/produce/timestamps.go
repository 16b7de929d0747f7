package produce

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/admin"
)

// timestampCheck warns once if the topic does not keep a copied record, or its timestamp.
type timestampCheck struct {
	configs map[string]string // nil until the first timestamp; empty if the user may not describe them
	warned  bool
}

// checkTimestamp must be called before the record is sent, because the client library sets missing timestamps.
func (w *writer) checkTimestamp(ctx context.Context, o *outgoing) {
	c := &w.timestamps
	if c.warned || o.record.Timestamp.IsZero() {
		return
	}
	if c.configs == nil {
		c.configs = w.topicConfigs(ctx)
	}
	retention := c.configs["retention.ms"]
	ms, err := strconv.ParseInt(retention, 10, 64)
	deletes := err == nil && ms >= 0 && strings.Contains(c.configs["cleanup.policy"], "delete")
	switch {
	case c.configs["message.timestamp.type"] == "LogAppendTime":
		fmt.Fprintf(w.app.Err, "warning: topic %s replaces the timestamps, because its message.timestamp.type is LogAppendTime\n", w.p.topic)
	case deletes && time.Since(o.record.Timestamp).Milliseconds() > ms:
		fmt.Fprintf(w.app.Err, "warning: line %d is older than the retention.ms of topic %s (%s), so the brokers may delete it within minutes: raise retention.ms, or remove the field \"timestamp\"\n",
			o.line, w.p.topic, cmp.Or(units.Readable("retention.ms", retention), retention))
	default:
		return
	}
	c.warned = true
}

// topicConfigs returns the configs of the topic that the cluster reports.
func (w *writer) topicConfigs(ctx context.Context) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, admin.BrokerTimeout(w.app.Timeout))
	defer cancel()
	described, _ := kadm.NewClient(w.client).DescribeTopicConfigs(ctx, w.p.topic) // producers need no DescribeConfigs
	configs := map[string]string{}
	for _, r := range described {
		for _, c := range r.Configs {
			configs[c.Key] = c.MaybeValue()
		}
	}
	return configs
}
