package registry

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/tenant"
	"github.com/moldau/moldau/internal/service"
)

// permittedSubjects implements api.Config.Permitted. Kafka has no ACL resource type for subjects, so
// a subject has the ACLs of a topic name that no real topic can have.
func permittedSubjects(ctx context.Context, change bool, subjects []string) (permitted []string, err error) {
	operation := kmsg.ACLOperationRead
	if change {
		operation = kmsg.ACLOperationWrite
	}
	names := make([]string, len(subjects))
	for i, subject := range subjects {
		names[i] = tenant.SubjectTopicPrefix + subject
	}
	allowed, err := service.CallerOf(ctx).MayEach(ctx, operation, names)
	if err != nil {
		return nil, fmt.Errorf("check the caller's permissions: %w", err)
	}
	for i, subject := range subjects {
		if allowed[i] {
			permitted = append(permitted, subject)
		}
	}
	return permitted, nil
}
