package api

import (
	"log/slog"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/encryption"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// NodeConfig is the configuration of one node. Broker and controller listeners both describe it, and
// change its log level.
type NodeConfig struct {
	NodeID   int32
	Settings *config.Broker
	LogLevel *slog.LevelVar
	// Layers returns the layers of a topic, or those of the node if topic is empty.
	Layers func(img *metaimage.Image, topic string) config.Layers
}

func (h *Handler) node() NodeConfig {
	return NodeConfig{NodeID: h.cfg.NodeID, Settings: h.cfg.Settings, LogLevel: h.cfg.LogLevel, Layers: h.cfg.Layers}
}

// describeFunc describes the named properties of a resource, or all of them if names is nil.
type describeFunc func(
	img *metaimage.Image, res kmsg.DescribeConfigsRequestResource, names []string,
) ([]config.Description, kafka.ErrorCode, string)

// describeConfigs handles DescribeConfigs (key 32, KIP-133). v1 adds synonyms (KIP-226), and v3
// adds types and documentation (KIP-569).
func (h *Handler) describeConfigs(_ *server.Request, r *kmsg.DescribeConfigsRequest) kmsg.Response {
	return h.node().describeAll(h.cfg.Manager.Image(), r, h.describeResource)
}

// describeResource is the describeFunc of a broker, which also knows the keys and the tenants' usage.
func (h *Handler) describeResource(
	img *metaimage.Image, res kmsg.DescribeConfigsRequestResource, names []string,
) ([]config.Description, kafka.ErrorCode, string) {
	switch res.ResourceType {
	case encryption.ResourceType:
		return h.describeKeys(names)
	case tenant.ResourceType:
		return h.describeTenant(img, res.ResourceName, names)
	}
	return h.node().describeResource(img, res, names)
}

func (n NodeConfig) describeAll(img *metaimage.Image, r *kmsg.DescribeConfigsRequest, one describeFunc) kmsg.Response {
	resp := kmsg.NewPtrDescribeConfigsResponse()
	for _, res := range dedupe(r.Resources, resourceNameOf) {
		out := kmsg.NewDescribeConfigsResponseResource()
		out.ResourceType, out.ResourceName = res.ResourceType, res.ResourceName
		names := res.ConfigNames
		if len(names) == 0 {
			names = nil // all
		}
		list, code, text := one(img, res, names)
		out.ErrorCode, out.ErrorMessage = int16(code), ptr(text)
		if res.ResourceType == kmsg.ConfigResourceTypeBrokerLogger && code == kafka.ErrNone {
			out.Configs = n.describeLoggers(res.ConfigNames)
		}
		for i := range list {
			out.Configs = append(out.Configs, describedConfig(&list[i], r))
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}

// describeResource is the describeFunc for Kafka's resource types.
func (n NodeConfig) describeResource(
	img *metaimage.Image, res kmsg.DescribeConfigsRequestResource, names []string,
) ([]config.Description, kafka.ErrorCode, string) {
	switch res.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		switch {
		case !validTopicName(res.ResourceName):
			return nil, kafka.ErrInvalidTopicException, "topic name " + strconv.Quote(res.ResourceName) + " is not valid"
		case img.TopicByName(res.ResourceName) == nil:
			return nil, kafka.ErrUnknownTopicOrPartition, "topic " + res.ResourceName + " does not exist"
		}
		return config.DescribeTopic(n.Layers(img, res.ResourceName), names), kafka.ErrNone, ""
	case kmsg.ConfigResourceTypeBroker:
		l := n.Layers(img, "")
		if res.ResourceName == "" {
			return config.DescribeDefaultBroker(l.DefaultBroker, names), kafka.ErrNone, ""
		}
		wrong := n.checkID(res.ResourceName)
		if wrong != "" {
			return nil, kafka.ErrInvalidRequest, wrong
		}
		l.Brokers = img.NumBrokers()
		return config.DescribeBroker(l, names), kafka.ErrNone, ""
	case kmsg.ConfigResourceTypeBrokerLogger:
		wrong := n.checkID(res.ResourceName)
		if wrong != "" {
			return nil, kafka.ErrInvalidRequest, wrong
		}
		return nil, kafka.ErrNone, ""
	case kmsg.ConfigResourceTypeGroupConfig:
		if res.ResourceName == "" {
			return nil, kafka.ErrInvalidRequest, "the resource name is empty"
		}
		l := n.Layers(img, "")
		l.Group = img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceGroup, Name: res.ResourceName})
		return config.DescribeGroup(l, names), kafka.ErrNone, ""
	case kmsg.ConfigResourceTypeClientMetrics:
		if res.ResourceName == "" {
			return nil, kafka.ErrInvalidRequest, "the resource name is empty"
		}
		return describeSubscription(img, res.ResourceName, names), kafka.ErrNone, ""
	}
	return nil, kafka.ErrInvalidRequest, "resources of type " + res.ResourceType.String() + " have no configuration"
}

func describedConfig(d *config.Description, r *kmsg.DescribeConfigsRequest) kmsg.DescribeConfigsResponseResourceConfig {
	out := kmsg.NewDescribeConfigsResponseResourceConfig()
	out.Name, out.ReadOnly, out.IsSensitive = d.Name, d.ReadOnly, d.Sensitive
	if !d.Null {
		out.Value = ptr(d.Value)
	}
	out.Source = kmsg.ConfigSource(d.Origin)
	out.IsDefault = d.Origin == config.OriginDefault
	out.ConfigType = kmsg.ConfigType(d.Type)
	if r.IncludeSynonyms {
		for _, s := range d.Synonyms {
			syn := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
			syn.Name, syn.Source = s.Name, kmsg.ConfigSource(s.Origin)
			if !s.Null {
				syn.Value = ptr(s.Value)
			}
			out.ConfigSynonyms = append(out.ConfigSynonyms, syn)
		}
	}
	if r.IncludeDocumentation {
		out.Documentation = ptr(d.Doc)
	}
	return out
}
