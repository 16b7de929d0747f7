package managed

import (
	"context"
	"errors"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/protocol/ownership"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

// Markers returns the names of the configs that tell other tools which objects of a cluster the operator manages.
func Markers(ctx context.Context, cache client.Reader, cluster client.ObjectKey) ([]string, error) {
	topics, topicsErr := markers[resource.TopicSpec](ctx, cache, cluster, resource.KindTopic)
	users, usersErr := markers[resource.UserSpec](ctx, cache, cluster, resource.KindUser)
	connectors, connectorsErr := markers[resource.ConnectorSpec](ctx, cache, cluster, resource.KindConnector)
	return slices.Concat(topics, users, connectors), errors.Join(topicsErr, usersErr, connectorsErr)
}

func markers[S any](ctx context.Context, cache client.Reader, cluster client.ObjectKey, kind string) (names []string, err error) {
	var list api.List[S, api.ManagedStatus]
	err = cache.List(ctx, &list, client.InNamespace(cluster.Namespace), client.UnsafeDisableDeepCopy)
	for i := range list.Items {
		o := &list.Items[i]
		r := resource.Resource{Annotations: o.Annotations}
		if o.Status.Cluster == cluster.Name && o.DeletionTimestamp == nil && !r.Unmanaged() {
			names = append(names, ownership.OperatorObject(kind, o.Status.Name))
		}
	}
	return names, err
}
