package api

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
)

// unnamedTopic stands for a topic whose name the user has not entered yet.
const unnamedTopic = "moldau-console-topic-defaults"

// topicDefaults returns the values that a new topic would get. The controller reports them when it validates
// a creation, so the request fails if the caller may not create the topic, or if the topic exists.
func topicDefaults(r *request) (any, error) {
	ctx, cancel := r.bounded()
	defer cancel()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = cmp.Or(r.URL.Query().Get("name"), unnamedTopic), -1, -1
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.ValidateOnly = append(req.Topics, topic), true
	resp, err := req.RequestWith(ctx, r.client)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, errors.New("the cluster returned no result for the topic")
	}
	result := resp.Topics[0]
	if err := topicadmin.CodeError(result.ErrorCode, result.ErrorMessage); err != nil {
		return nil, err
	}
	denied, err := deniedOperations(ctx, acl.Topic, topic.Topic) // the request may have used the console's own user
	configs := map[string]string{}
	for _, c := range result.Configs {
		if !c.ReadOnly && !slices.Contains(denied, acl.DescribeConfigs) {
			configs[c.Name] = cmp.Or(units.Readable(c.Name, textOr(c.Value)), textOr(c.Value))
		}
	}
	return map[string]any{"partitions": result.NumPartitions, "replicas": result.ReplicationFactor, "configs": configs}, err
}
