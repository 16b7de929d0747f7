package usergroups

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The properties of brokers and services.
const (
	ClaimProperty     = "moldau.sasl.oauthbearer.groups.claim.name"
	DelimiterProperty = "moldau.sasl.oauthbearer.groups.claim.delimiter"
)

// Tag is the tagged field of ApiVersions that Mark adds. In the principal of an Envelope, the field holds
// the principal's groups.
const Tag = 10105

// Mark adds an empty field to the tags of ApiVersions. In a request, it asks whether the broker assigns
// groups. In the response, it confirms that.
func Mark(tags *kmsg.Tags) { tags.Set(Tag, nil) }

// Marked reports whether the tags have the field of Mark.
func Marked(tags *kmsg.Tags) (found bool) {
	tags.Each(func(key uint32, _ []byte) { found = found || key == Tag })
	return found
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
