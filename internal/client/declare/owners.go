package declare

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/protocol/ownership"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// This file finds the settings that another tool owns. A plan leaves them unchanged, because that tool would
// undo the change (ADR 0087).

const mirrorOwns = "the mirror copies it from the source until the topic is promoted"

func (t *topicState) isMirror() bool {
	return mirrorapi.State(t.own[mirrorapi.StateConfig].value).ReadOnly()
}

// owner explains who owns a property of the topic, or returns "".
func (t *topicState) owner(name string) string {
	switch {
	case strings.HasPrefix(name, mirrorapi.ConfigPrefix):
		return "the commands of moldau mirror own it"
	case t.isMirror() && slices.Contains(mirrorinfo.CopiedConfigs(), name):
		return mirrorOwns
	case t.moving && strings.HasSuffix(name, ".replication.throttled.replicas"):
		return "replica moves own it until they end"
	}
	return ""
}

// owner explains who owns a property of a broker or of the cluster, or returns "".
func (c *configs) owner(name string) string {
	if _, marked := c.own[ownership.OperatorPrefix+name]; marked {
		return "the Kubernetes operator sets it from spec.config of the KafkaCluster"
	}
	if isRate(name) && slices.ContainsFunc(sortedKeys(c.own), func(own string) bool { return strings.HasPrefix(own, ownership.ThrottlePrefix) }) {
		return `replica moves own it until they end, or until "moldau topic reassign --resume" removes their throttle`
	}
	return ""
}

// operatorOwns explains that the Kubernetes operator manages an object, or returns "". A KafkaUser resource
// covers the credentials, the ACLs and the quota of its user.
func (p *planner) operatorOwns(id ID) string {
	kind, name := resource.KindUser, id.Name
	switch id.Kind {
	case Topic:
		kind = resource.KindTopic
	case Connector:
		kind = resource.KindConnector
	case ACL:
		name = strings.TrimPrefix(name, "User:")
	case Quota:
		name = strings.TrimPrefix(name, "user=")
		if unquoted, err := strconv.Unquote(name); err == nil {
			name = unquoted
		}
	}
	if p.opts.Operator || !slices.Contains(objectsOf(&resource.Resource{Name: name, Spec: resource.NewSpec(kind)}), id) {
		return ""
	}
	return p.owners.Operator(kind, name)
}

func isRate(name string) bool {
	return strings.HasSuffix(name, ".replication.throttled.rate") || name == "replica.alter.log.dirs.io.max.bytes.per.second"
}

// readMirroredACLs finds the ACLs that a mirror would create again. A caller that may not read the mirror's
// topic finds none.
func (o *observer) readMirroredACLs(ctx context.Context) error {
	values, err := mirrorinfo.Values(ctx, o.Admin.Kafka())
	if len(values) == 0 {
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			return nil
		}
		return err
	}
	topics, err := kadm.NewClient(o.Admin.Kafka()).ListTopics(ctx)
	if err != nil {
		return err
	}
	following, promoted := map[string][]string{}, map[string]bool{} // by source
	names := []string{mirrorapi.StateConfig, mirrorapi.SourceConfig}
	err = o.describe(ctx, kmsg.ConfigResourceTypeTopic, topics.Names(), names, func(topic string, entries []kmsg.DescribeConfigsResponseResourceConfig) {
		var t topicState
		t.store(entries, kmsg.ConfigSourceDynamicTopicConfig, nil)
		source := mirrorapi.ParseSource(t.own[mirrorapi.SourceConfig].value).ClusterID
		if t.isMirror() {
			following[source] = append(following[source], topic)
		} else {
			promoted[source] = true
		}
	})
	o.mirroredACLs = map[acl.Rule]bool{}
	for _, source := range sortedKeys(following) {
		for r := range mirrorinfo.SeenIn(values, source).ACLs { //det:ok builds a set
			if !promoted[source] || r.Resource == acl.Topic && r.Pattern == acl.Literal && slices.Contains(following[source], r.Name) {
				o.mirroredACLs[acl.Rule(r)] = true
			}
		}
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil
	}
	return err
}

// isServiceUser reports whether a principal is one that a node maintains for a service, such as
// User:moldau-connect-1, or User:moldau-connect if the instances share it.
func isServiceUser(principal string) bool {
	rest, ours := strings.CutPrefix(principal, "User:moldau-")
	shared := []string{"audit", "balancer", "connect", "console", "mirror", "registry", "rest", "sql", topictable.User}
	if ours && slices.Contains(shared, rest) {
		return true
	}
	service := strings.TrimRight(rest, "0123456789")
	return ours && service != rest && len(service) > 1 && strings.HasSuffix(service, "-")
}

func (o *observed) isMirrored(r acl.Rule) bool { return o.mirroredACLs[r] }
