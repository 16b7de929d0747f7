// Package drill lets a service find out whether its cluster is a restored copy of a cluster that may
// still be running. The service must then not act on other systems until an operator allows it.
package drill

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// Active reports whether the cluster has backupapi.DrillProperty. It is false for other Kafka clusters,
// and if the client is denied DescribeConfigs on the cluster. After an error, the caller must try again.
func Active(ctx context.Context, client kmsg.Requestor) (bool, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{backupapi.DrillProperty}}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return false, fmt.Errorf("describe %s: %w", backupapi.DrillProperty, err)
	}
	for _, r := range resp.Resources {
		err := kerr.ErrorForCode(r.ErrorCode)
		if kerr.IsRetriable(err) {
			return false, fmt.Errorf("describe %s: %w", backupapi.DrillProperty, err)
		}
		for _, c := range r.Configs {
			if c.Name == backupapi.DrillProperty && c.Value != nil {
				return strings.EqualFold(*c.Value, "true"), nil
			}
		}
	}
	return false, nil
}
