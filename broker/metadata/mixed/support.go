package mixed

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// The values of metadata.version that are tested. No node can be older than the finalized value.
const (
	metadataVersionMin = 30 // 4.3-IV0
	metadataVersionMax = 33 // 4.4-IV2
)

// ErrUnsupported means that a Moldau broker cannot be part of the Kafka cluster.
var ErrUnsupported = errors.New("a Moldau broker cannot run in this Kafka cluster")

// Features returns the ranges that the broker registers. Kafka rejects a change of a feature to a level
// outside the range of any registered broker.
func Features() []kafka.FeatureRange {
	return []kafka.FeatureRange{
		{Name: metaimage.FeatureMetadataVersion, Min: metadataVersionMin, Max: metadataVersionMax},
		// Without this feature, Kafka elects a replica that has lost records as if it were complete.
		{Name: metaimage.FeatureELR, Min: 1, Max: 1},
		// The coordinators write records that Kafka cannot update at a lower level of these two features.
		{Name: metaimage.FeatureGroupVersion, Min: 1, Max: 1},
		{Name: metaimage.FeatureTransactionVersion, Min: 2, Max: 2},
		{Name: metaimage.FeatureShareVersion, Max: 2},
		{Name: metaimage.FeatureStreamsVersion, Max: 1},
		{Name: metaimage.FeatureKRaftVersion, Max: 1},
		{Name: metaimage.FeatureLevels, Max: int16(metaimage.LevelNewest)},
	}
}

// Active reports whether an image comes from Kafka's controllers. enabled is moldau.mixed.cluster.enable, with which
// the broker has started.
func Active(enabled bool, img *metaimage.Image) bool {
	return enabled && img.Switch().Stage == metaimage.NoSwitch
}

// IsKafka reports whether a broker of a mixed cluster runs Apache Kafka. Every Moldau broker in such a
// cluster registers its cluster level. It returns false for a broker that is not registered.
func IsKafka(b *metaimage.Broker) bool {
	return b != nil && metaimage.LevelOf(b.Features) == metaimage.LevelNone
}

// KafkaBrokers returns the brokers among ids that run Apache Kafka.
func KafkaBrokers(img *metaimage.Image, ids []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !IsKafka(img.Broker(id)) })
}

// Problems returns the reasons why a broker must not run with an image. Each includes the remedy.
func Problems(img *metaimage.Image, set *config.Broker) []string {
	problems := featureProblems(img)
	if img.Controller(set.NodeID) != nil {
		problems = append(problems, fmt.Sprintf("node %d is a controller: only a node that is nothing but a "+
			"broker can run Moldau", set.NodeID))
	}
	if !set.Authorize && len(img.Rules()) > 0 {
		problems = append(problems, NoAuthorizer)
	}
	for _, t := range tieredTopics(img) {
		if hosts(t, set.NodeID) {
			problems = append(problems, tieredProblem(t)+": move its replicas to Kafka's brokers")
		}
	}
	return problems
}

// NoAuthorizer is the problem of a broker that would grant what the other brokers deny.
const NoAuthorizer = "the cluster uses ACLs, but this broker would not enforce them: copy " +
	"authorizer.class.name, super.users and allow.everyone.if.no.acl.found from Kafka's brokers"

// JoinProblems is like Problems for a broker that is not in the cluster yet. It adds the conditions that
// must not keep a member from restarting.
func JoinProblems(img *metaimage.Image, set *config.Broker) []string {
	problems := Problems(img, set)
	for _, t := range tieredTopics(img) {
		if !hosts(t, set.NodeID) {
			problems = append(problems, tieredProblem(t)+": use a mirror instead")
		}
	}
	for id, b := range img.Brokers() {
		if isNewer(b.Features) {
			problems = append(problems, untested("broker", id))
		}
	}
	for id, c := range img.Controllers() {
		if isNewer(c.Features) {
			problems = append(problems, untested("controller", id))
		}
	}
	return problems
}

// Reject returns an error that wraps ErrUnsupported and names the problems, or nil if there are none.
func Reject(problems []string) error {
	if len(problems) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrUnsupported, strings.Join(problems, "; "))
}

func featureProblems(img *metaimage.Image) (problems []string) {
	supported := Features()
	for _, f := range supported {
		level := img.Feature(f.Name)
		switch {
		case level >= f.Min:
		case f.Name == metaimage.FeatureMetadataVersion:
			problems = append(problems,
				fmt.Sprintf("metadata.version is %d, which is older than Kafka 4.3: upgrade Kafka, "+
					"and run 'kafka-features.sh upgrade --release-version 4.3'", level))
		default:
			problems = append(problems,
				fmt.Sprintf("%s is %d: run 'kafka-features.sh upgrade --feature %s=%d'", f.Name, level, f.Name, f.Min))
		}
	}
	for name, level := range img.Features() {
		known := func(f kafka.FeatureRange) bool { return f.Name == name && level <= f.Max }
		if !slices.ContainsFunc(supported, known) {
			problems = append(problems,
				fmt.Sprintf("feature %s has the unknown level %d: use a newer version of Moldau", name, level))
		}
	}
	return problems
}

// isNewer reports whether the features of a registration belong to a release after Kafka 4.4.
func isNewer[F metarecord.BrokerFeature | metarecord.ControllerFeature](features []F) bool {
	return slices.ContainsFunc(features, func(listed F) bool {
		f := metarecord.BrokerFeature(listed)
		return f.Name == metaimage.FeatureMetadataVersion && f.MaxSupportedVersion > metadataVersionMax
	})
}

func untested(role string, id int32) string {
	return fmt.Sprintf("%s %d runs a release after Kafka 4.4, which is not tested: use a newer version of Moldau", role,
		id)
}

func tieredTopics(img *metaimage.Image) (topics []*metaimage.Topic) {
	for key, value := range img.ConfigsOfType(metaimage.ResourceTopic) {
		if key.Key != "remote.storage.enable" || !strings.EqualFold(strings.TrimSpace(value.Value), "true") {
			continue
		}
		if t := img.TopicByName(key.Name); t != nil {
			topics = append(topics, t)
		}
	}
	return topics
}

func tieredProblem(t *metaimage.Topic) string {
	return fmt.Sprintf("topic %s uses Kafka's remote storage, which Moldau cannot read", t.Name)
}

func hosts(t *metaimage.Topic, broker int32) bool {
	for _, p := range t.Partitions() {
		if p.HasReplica(broker) {
			return true
		}
	}
	return false
}

// The properties of a Kafka node that name plugins on which the permissions of clients depend.
const (
	AuthorizerProperty = "authorizer.class.name"
	PrincipalProperty  = "principal.builder.class"
)

// PluginProblems returns the problems with the values of AuthorizerProperty and PrincipalProperty on
// Kafka's controller.
func PluginProblems(values map[string]string, set *config.Broker) (problems []string) {
	for _, p := range [...]struct{ name, builtIn string }{
		{AuthorizerProperty, "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
		{PrincipalProperty, "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"},
	} {
		if class := values[p.name]; class != "" && class != p.builtIn {
			problems = append(problems,
				fmt.Sprintf("the cluster uses the Java plugin %s as its %s: use a mirror instead", class, p.name))
		}
	}
	if values[AuthorizerProperty] != "" && !set.Authorize {
		problems = append(problems, NoAuthorizer)
	}
	return problems
}
