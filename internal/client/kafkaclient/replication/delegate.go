package replication

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/ownership"
)

// delegate asks a Moldau controller to raise the topics, which needs no permission on the cluster. It never
// changes a target that is set. It returns the partitions that the caller must raise itself.
func (r *raiser) delegate(ctx context.Context, partitions []balance.Partition) (rest []balance.Partition, err error) {
	if r.Factor == 1 || len(partitions) == 0 {
		return nil, nil
	}
	state, err := clusterlevel.Require(ctx, r.Client)
	if err != nil || state.Level == nil { // Apache Kafka has no level
		return partitions, err
	}
	var names []string
	for _, p := range partitions {
		names = append(names, p.Topic)
	}
	names = slices.Compact(names)
	configs, err := r.admin.TopicConfigs(ctx, names, ownership.ReplicasProperty)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, err
	}
	delegated := map[string]bool{}
	for _, name := range names {
		var err error
		if len(configs[name]) == 0 {
			target := kadm.AlterConfig{Name: ownership.ReplicasProperty, Value: new(strconv.Itoa(r.Factor))}
			err = r.admin.EditConfigs(ctx, admin.TopicResource(name), []kadm.AlterConfig{target}, false)
		}
		if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return nil, err
		}
		delegated[name] = err == nil
	}
	return slices.DeleteFunc(slices.Clone(partitions), func(p balance.Partition) bool { return delegated[p.Topic] }), nil
}
