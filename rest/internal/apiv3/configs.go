package apiv3

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
)

// resourcesPerRequest limits the size of a DescribeConfigs response.
const resourcesPerRequest = 200

// configResource returns the topic or the broker in the path, or else the cluster-wide defaults.
func (c *call) configResource() (r admin.ConfigResource, err error) {
	if topic := c.PathValue("topic"); topic != "" {
		return admin.TopicResource(topic), nil
	}
	r = admin.ConfigResource{Type: kmsg.ConfigResourceTypeBroker, Name: c.PathValue("broker_id")}
	if r.Name != "" {
		_, err = c.selectedBrokers()
	}
	return r, err
}

func (c *call) config(of admin.ConfigResource, e *kmsg.DescribeConfigsResponseResourceConfig) object {
	var synonyms []object
	for _, s := range e.ConfigSynonyms {
		synonyms = append(synonyms, object{"name": s.Name, "value": s.Value, "source": s.Source.String()})
	}
	fields := object{
		"name": e.Name, "value": e.Value, "source": e.Source.String(), "synonyms": synonyms,
		"is_default": e.Source == kmsg.ConfigSourceDefaultConfig, "is_read_only": e.ReadOnly, "is_sensitive": e.IsSensitive,
	}
	switch {
	case of.Type == kmsg.ConfigResourceTypeTopic:
		fields["topic_name"] = of.Name
		return c.resource("KafkaTopicConfig", c.topicAt(of.Name).child("configs", "config", e.Name), fields)
	case of.Name != "":
		fields["broker_id"] = jsontext.Value(of.Name)
		return c.resource("KafkaBrokerConfig", c.brokerAt(of.Name).child("configs", "config", e.Name), fields)
	}
	fields["config_type"] = "BROKER"
	return c.resource("KafkaClusterConfig", c.root().child("broker-configs", "broker-config", e.Name), fields)
}

// describe finds the configs of resources with their synonyms, which package admin does not request.
func (c *call) describe(kind kmsg.ConfigResourceType, names []string, found func(object)) error {
	for some := range slices.Chunk(names, resourcesPerRequest) {
		req := &kmsg.DescribeConfigsRequest{IncludeSynonyms: true}
		for _, name := range some {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name})
		}
		resp, err := req.RequestWith(c.Context(), c.Client)
		if err != nil {
			return err
		}
		slices.SortFunc(resp.Resources, func(a, b kmsg.DescribeConfigsResponseResource) int {
			return cmp.Compare(a.ResourceName, b.ResourceName)
		})
		for _, r := range resp.Resources {
			err := topicadmin.CodeError(r.ErrorCode, r.ErrorMessage)
			if deleted := c.PathValue("topic") == "" && errors.Is(err, kerr.UnknownTopicOrPartition); err != nil && !deleted {
				return err
			}
			slices.SortFunc(r.Configs, func(a, b kmsg.DescribeConfigsResponseResourceConfig) int { return cmp.Compare(a.Name, b.Name) })
			for i := range r.Configs {
				if c.selects("config", r.Configs[i].Name) {
					found(c.config(admin.ConfigResource{Type: kind, Name: r.ResourceName}, &r.Configs[i]))
				}
			}
		}
	}
	return nil
}

func configs(c *call, found func(object)) error {
	r, err := c.configResource()
	if err != nil {
		return err
	}
	return c.describe(r.Type, []string{r.Name}, found)
}

func allBrokerConfigs(c *call, found func(object)) error {
	all, err := c.selectedBrokers()
	if err != nil {
		return err
	}
	var ids []string
	for _, b := range all {
		ids = append(ids, fmt.Sprint(b.NodeID))
	}
	return c.describe(kmsg.ConfigResourceTypeBroker, ids, found)
}

func allTopicConfigs(c *call, found func(object)) error {
	all, err := c.selectedTopics()
	if err != nil {
		return err
	}
	var names []string
	for _, t := range all {
		if !t.IsInternal {
			names = append(names, *t.Topic)
		}
	}
	return c.describe(kmsg.ConfigResourceTypeTopic, names, found)
}

// defaultConfigs finds the configs that a new topic would have, by validating its creation.
func defaultConfigs(c *call, found func(object)) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly = true
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: c.PathValue("topic"), NumPartitions: -1, ReplicationFactor: -1}}
	resp, err := req.RequestWith(c.Context(), c.Client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if err := topicadmin.CodeError(cmp.Or(t.ErrorCode, t.ConfigErrorCode), t.ErrorMessage); err != nil {
			return err
		}
		for _, e := range t.Configs {
			found(c.config(admin.TopicResource(t.Topic), &kmsg.DescribeConfigsResponseResourceConfig{
				Name: e.Name, Value: e.Value, ReadOnly: e.ReadOnly, Source: kmsg.ConfigSource(e.Source), IsSensitive: e.IsSensitive,
			}))
		}
	}
	return nil
}
