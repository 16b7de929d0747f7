package streams

import (
	"context"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// addRoutes replaces the declared topology by the one with routes (see route.go). It has an effect only once, before
// the first session.
func (a *App) addRoutes(ctx context.Context, cl *kgo.Client, given map[string]int32) error {
	if a.built.Router == nil {
		return nil
	}
	existing, err := existingTopics(ctx, cl, a.built.Router.Topics(a.built))
	if err != nil {
		return fmt.Errorf("cannot list the internal topics: %w", err)
	}
	maps.Copy(existing, given)
	plan, err := a.built.Routed(existing)
	if err != nil {
		return err
	}
	if len(plan.Subs) > len(a.built.Subs) {
		a.fingerprint, a.layouts = fingerprint(plan), layouts(plan)
	}
	a.built, a.routedBy = plan, existing
	return nil
}

// existingTopics returns a positive number for each of the topics that exists, even if it is unavailable.
func existingTopics(ctx context.Context, cl *kgo.Client, names []string) (map[string]int32, error) {
	existing := map[string]int32{}
	if len(names) == 0 {
		return existing, nil
	}
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		// The application cannot have used a topic that it may not describe.
		missing := t.ErrorCode == kerr.UnknownTopicOrPartition.Code || t.ErrorCode == kerr.TopicAuthorizationFailed.Code
		if !missing && t.Topic != nil {
			existing[*t.Topic] = 1
		}
	}
	return existing, nil
}
