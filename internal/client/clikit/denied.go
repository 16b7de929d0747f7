package clikit

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/security/denial"
)

// Needs declares that the command performs an operation on resources. If a broker denies it, the error
// names the permission and the command that grants it.
func (a *App) Needs(operation acl.Operation, resource acl.ResourceType, names ...string) {
	for _, name := range names {
		a.needs = append(a.needs, denial.Permission{Operation: operation, Resource: resource, Name: name})
	}
}

// explainCodes replaces the protocol's descriptions of common errors in a message, which name neither the
// user nor a remedy. The names of the codes and the words "Not authorized" stay, because scripts search for them.
func (a *App) explainCodes(message string) string {
	message = strings.ReplaceAll(message, kerr.UnknownTopicOrPartition.Description, "the topic or partition does not exist; 'moldau topic list' shows the topics")
	for _, denied := range []struct {
		code     *kerr.Error
		resource acl.ResourceType
		texts    []string // of the client library and of brokers
	}{
		{kerr.TopicAuthorizationFailed, acl.Topic, []string{kerr.TopicAuthorizationFailed.Description, "Topic authorization failed.", "Authorization failed."}},
		{kerr.GroupAuthorizationFailed, acl.Group, []string{kerr.GroupAuthorizationFailed.Description, "Group authorization failed."}},
		{kerr.ClusterAuthorizationFailed, acl.Cluster, []string{kerr.ClusterAuthorizationFailed.Description}},
	} {
		code, original := denied.code.Message, message
		for _, text := range denied.texts {
			message = strings.ReplaceAll(message, code+": "+text, code)
		}
		if message != original {
			message += ": Not authorized: " + a.missing(denied.resource, original)
		}
	}
	return message
}

// missingShownMax limits the permissions in an error.
const missingShownMax = 3

// missing describes the permissions on a type of resource whose absence can explain an error message.
func (a *App) missing(resource acl.ResourceType, message string) string {
	user := strings.TrimPrefix(a.connector.Principal(), "User:")
	candidates := slices.DeleteFunc(slices.Clone(a.needs), func(p denial.Permission) bool { return p.Resource != resource })
	named := slices.DeleteFunc(slices.Clone(candidates), func(p denial.Permission) bool { return !strings.Contains(message, " "+p.Name+": ") })
	prefix := ""
	switch {
	case len(candidates) == 0:
		return strings.TrimSpace("the user "+user) + " is missing a permission; an administrator can grant it with 'moldau acl add'"
	case len(named) > 0:
		candidates = named
	case len(candidates) > 1:
		prefix = "at least one of these applies: "
	}
	var sentences []string
	for _, p := range candidates[:min(len(candidates), missingShownMax)] {
		p.User = user
		sentences = append(sentences, p.Missing())
	}
	if len(candidates) > missingShownMax {
		sentences = append(sentences, "and "+Itoa(len(candidates)-missingShownMax)+" more")
	}
	return prefix + strings.Join(sentences, "; ")
}
