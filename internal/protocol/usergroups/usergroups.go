package usergroups

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// The properties of brokers and services.
const (
	ClaimProperty     = "moldau.sasl.oauthbearer.groups.claim.name"
	DelimiterProperty = "moldau.sasl.oauthbearer.groups.claim.delimiter"
)

// Tag is the tagged field that holds the groups of the principal in an Envelope.
const Tag = extension.TagUserGroups

// Mark adds an empty field to the tags of ApiVersions. In a request, it asks whether the broker assigns
// groups. In the response, it confirms that.
func Mark(tags *kmsg.Tags) { tags.Set(extension.TagAssignsGroups, nil) }

// Marked reports whether the tags have the field of Mark.
func Marked(tags *kmsg.Tags) bool {
	return extension.Has(tags, extension.TagAssignsGroups)
}

// Assigned reports whether a broker reads groups from the tokens of a listener. It needs no permission.
func Assigned(ctx context.Context, broker kmsg.Requestor) (bool, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "moldau", "1"
	Mark(&req.UnknownTags)
	resp, err := req.RequestWith(ctx, broker)
	if err == nil && resp.ErrorCode != 0 {
		err = fmt.Errorf("ApiVersions returned error code %d", resp.ErrorCode)
	}
	if err != nil {
		return false, fmt.Errorf("ask whether the cluster assigns user groups: %w", err)
	}
	return Marked(&resp.UnknownTags), nil
}
