package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/console/watch"
)

// describableTopics returns the topics that the caller may describe. kadm would try only four brokers, which may all
// be down.
func (r *request) describableTopics(ctx context.Context) (map[string]bool, error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, r.client)
	if err != nil {
		return nil, err
	}
	allowed := map[string]bool{}
	for _, t := range resp.Topics {
		if t.Topic != nil && t.ErrorCode != kerr.TopicAuthorizationFailed.Code {
			allowed[*t.Topic] = true
		}
	}
	return allowed, nil
}

// describableGroups returns the groups that the caller may describe. ListGroups returns all groups to a user
// who may describe the cluster, whereas FindCoordinator checks each group.
func (r *request) describableGroups(p *watch.Picture) (map[string]bool, error) {
	listed, listErr := r.reader.ListGroups(r.Context())
	names := listed.Groups()
	for name, g := range p.Groups { //det:ok the result is a set
		_, isListed := listed[name]
		if !isListed && (listErr != nil || g.Error != "") { // its coordinator may be down
			names = append(names, name)
		}
	}
	allowed := map[string]bool{}
	if len(names) == 0 {
		return allowed, nil
	}
	for _, found := range r.reader.FindGroupCoordinators(r.Context(), names...).Sorted() {
		switch {
		case found.Err == nil, errors.Is(found.Err, kerr.CoordinatorNotAvailable): // brokers authorize first
			allowed[found.Name] = true
		case !errors.Is(found.Err, kerr.GroupAuthorizationFailed):
			return nil, found.Err
		}
	}
	return allowed, nil
}
