package engine

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/kafkaclient/replication"
	"github.com/moldau/moldau/sql/internal/setting"
)

// replicas returns the replication factor for a new topic of the service.
func (e *Engine) replicas(ctx context.Context) (int16, error) {
	cluster, err := kadm.NewClient(e.client).BrokerMetadata(ctx)
	if err != nil {
		return 0, fmt.Errorf("cannot reach the cluster: %w", err)
	}
	configured := int16(e.settings.Number(setting.Replicas))
	if configured > 0 {
		return configured, nil
	}
	return int16(min(replication.DefaultFactor, max(1, len(cluster.Brokers)))), nil
}

// raiseReplicas adds replicas to the service's topics as brokers join, unless their replication factor
// is configured.
func (e *Engine) raiseReplicas() (stop func()) {
	if e.settings.Number(setting.Replicas) > 0 {
		return func() {}
	}
	commands := e.prefix + "_commands"
	topics := []string{commands}
	if e.settings.Bool(setting.LogStreamCreate) || e.settings.Bool(setting.LogTopicCreate) {
		topics = append(topics, LogTopic(e.settings))
	}
	return replication.Start(e.life, replication.Config{
		Client: e.client, Clock: e.host.Clock, Logger: e.host.Logger, Topics: topics, Prefix: e.prefix + queryInfix, Majority: commands,
	})
}
