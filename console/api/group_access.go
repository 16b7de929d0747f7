package api

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// describableGroups lists the groups that the caller may describe. ListGroups returns all groups to a user
// who may describe the cluster, whereas FindCoordinator checks each group.
func (r *request) describableGroups() (kadm.ListedGroups, error) {
	groups, listErr := r.reader.ListGroups(r.Context())
	if len(groups) == 0 {
		return groups, listErr
	}
	allowed := kadm.ListedGroups{}
	for _, found := range r.reader.FindGroupCoordinators(r.Context(), groups.Groups()...).Sorted() {
		switch {
		case found.Err == nil, errors.Is(found.Err, kerr.CoordinatorNotAvailable): // brokers authorize first
			allowed[found.Name] = groups[found.Name]
		case !errors.Is(found.Err, kerr.GroupAuthorizationFailed):
			return nil, found.Err
		}
	}
	return allowed, listErr
}
