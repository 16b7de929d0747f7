package distributed

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/internal/tablemanager"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/client/kafkaclient/drill"
	"github.com/moldau/moldau/internal/service"
)

// attachCatalog connects the catalog to the cluster, and returns its topic, which the caller must run. A missing
// topic is created again, because the catalog notices that, and the warehouse has all that a recovery needs.
func attachCatalog(
	ctx context.Context, h *service.Host, manager *tablemanager.Manager, clusterID string, fail func(error),
) (*journal.Journal, error) {
	catalog, herd := manager.Catalog, manager.Herder
	log, err := journal.Open(ctx, journal.Config{
		Topic: catalog.Topic, Partitions: 1, Replicas: int16(h.Settings.Number("config.storage.replication.factor")),
		Client: h.Client, CloseClient: h.CloseClient, Clock: h.Clock, Logger: herd.Logger, Health: h,
		Replaced: fail, Take: catalog.Take,
	})
	if err != nil {
		return nil, err
	}
	if log.Partitions != 1 {
		return nil, fmt.Errorf("topic %s has %d partitions, but the catalog needs one", log.Topic, log.Partitions)
	}
	catalog.Attach(tables.Cluster{
		ID: clusterID, Log: log, Access: service.ConnectorsOf(herd.Configs.Topic), Tasks: manager,
		TopicIDs: func(ctx context.Context, names []string) (map[string][16]byte, error) {
			return topicIDs(ctx, manager.Client, names)
		},
		IsDrill: func(ctx context.Context) (bool, error) { return drill.Active(ctx, herd.Client) },
		IsActive: func(ctx context.Context, name string) (bool, error) {
			err := herd.Configs.CatchUp(ctx)
			c := herd.Connector(name)
			return c != nil && c.Target != worker.Stopped, err
		},
	})
	return log, nil
}

// topicIDs omits the topics that do not exist, or that the worker may not describe. It uses no cache.
func topicIDs(ctx context.Context, client *kgo.Client, names []string) (map[string][16]byte, error) {
	ids := map[string][16]byte{}
	if len(names) == 0 {
		return ids, nil
	}
	request := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, fmt.Errorf("describe the topics of the tables: %w", err)
	}
	for _, t := range response.Topics {
		switch err := kerr.ErrorForCode(t.ErrorCode); {
		case err == nil && t.Topic != nil:
			ids[*t.Topic] = t.TopicID
		case !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.TopicAuthorizationFailed):
			return nil, fmt.Errorf("describe the topics of the tables: %w", err)
		}
	}
	return ids, nil
}
