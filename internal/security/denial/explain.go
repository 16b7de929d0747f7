package denial

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// ExplainCodes replaces the protocol's descriptions of common errors in a message, which name neither the
// user nor a remedy. The names of the codes and the words "Not authorized" stay, because scripts search for them.
// needs lists the permissions that the failed operation requires.
func ExplainCodes(message, user string, needs []Permission) string {
	const unknownTopic = "the topic or partition does not exist; 'moldau topic list' shows the topics"
	message = strings.ReplaceAll(message, kerr.UnknownTopicOrPartition.Description, unknownTopic)
	for _, denied := range []struct {
		code     *kerr.Error
		resource acl.ResourceType
		texts    []string // of brokers
	}{
		{kerr.TopicAuthorizationFailed, acl.Topic, []string{"Topic authorization failed.", "Authorization failed."}},
		{kerr.GroupAuthorizationFailed, acl.Group, []string{"Group authorization failed."}},
		{kerr.ClusterAuthorizationFailed, acl.Cluster, nil},
	} {
		code, original := denied.code.Message, message
		for _, text := range append([]string{denied.code.Description}, denied.texts...) {
			message = strings.ReplaceAll(message, code+": "+text, code)
		}
		if message != original {
			message += ": Not authorized: " + missing(user, needs, denied.resource, original)
		}
	}
	return message
}

// missingShownMax limits the permissions in an error.
const missingShownMax = 3

// missing describes the permissions on a type of resource whose absence can explain an error message.
func missing(user string, needs []Permission, resource acl.ResourceType, message string) string {
	candidates := slices.DeleteFunc(slices.Clone(needs), func(p Permission) bool { return p.Resource != resource })
	named := slices.DeleteFunc(slices.Clone(candidates), func(p Permission) bool {
		return !strings.Contains(message, " "+p.Name+": ")
	})
	if len(named) > 0 {
		candidates = named
	}
	isUncertain := len(named) == 0 && len(candidates) > 1
	for _, p := range candidates {
		source, copies := shareapi.DeadLetterSource(p.Name)
		if copies && resource == acl.Topic && p.Operation == acl.Read { // see acl.Authorizer.Allowed
			p.Name, isUncertain = source, true
			candidates = append(candidates, p)
		}
	}
	prefix := ""
	switch {
	case len(candidates) == 0:
		const remedy = "an administrator can grant it with 'moldau acl add'"
		return strings.TrimSpace("the user "+user) + " is missing a permission; " + remedy
	case isUncertain:
		prefix = "at least one of these applies: "
	}
	var sentences []string
	for _, p := range candidates[:min(len(candidates), missingShownMax)] {
		p.User = user
		sentences = append(sentences, p.Missing())
	}
	if len(candidates) > missingShownMax {
		sentences = append(sentences, fmt.Sprintf("and %d more", len(candidates)-missingShownMax))
	}
	return prefix + strings.Join(sentences, "; ")
}
