package apiv3

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

func (c *call) withOperations() bool {
	query := c.URL.Query()
	return strings.EqualFold(cmp.Or(query.Get("include_authorized_operations"), query.Get("includeAuthorizedOperations")), "true")
}

// selectedTopics returns the topic in the path, or all topics.
func (c *call) selectedTopics() ([]kmsg.MetadataResponseTopic, error) {
	name := c.PathValue("topic")
	if name == "" {
		return metadata.Topics(c.Context(), c.Client, c.withOperations())
	}
	if !metadata.ValidName(name) {
		return nil, kerr.InvalidTopicException
	}
	req := metadata.Request(name)
	req.IncludeTopicAuthorizedOperations = c.withOperations()
	topic, err := metadata.Only(req.RequestWith(c.Context(), c.Client))
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", name, err)
	}
	return []kmsg.MetadataResponseTopic{*topic}, nil
}

func (c *call) topic(name string, partitions, replicas int) object {
	at := c.topicAt(name)
	return c.resource("KafkaTopic", at, object{
		"topic_name": name, "is_internal": false, "partitions_count": partitions, "replication_factor": replicas, "authorized_operations": []string{},
		"partitions": at.link("/partitions"), "configs": at.link("/configs"), "partition_reassignments": at.link("/partitions/-/reassignment"),
	})
}

func topics(c *call, found func(object)) error {
	selected, err := c.selectedTopics()
	for _, t := range selected {
		if t.IsInternal && c.PathValue("topic") == "" {
			continue
		}
		factor := 0
		if len(t.Partitions) > 0 {
			factor = len(t.Partitions[0].Replicas)
		}
		var operations []string
		for op := acl.Read; op <= acl.TwoPhaseCommit; op++ {
			if t.AuthorizedOperations&(1<<op) != 0 {
				operations = append(operations, op.String())
			}
		}
		fields := c.topic(*t.Topic, len(t.Partitions), factor)
		fields["is_internal"], fields["authorized_operations"] = t.IsInternal, operations
		found(fields)
	}
	return err
}

type createTopicRequest struct {
	Name        string             `json:"topic_name"`
	Partitions  wire.Number[int32] `json:"partitions_count"`
	Replicas    wire.Number[int32] `json:"replication_factor"`
	Assignments jsontext.Value     `json:"replicas_assignments"`
	Configs     []struct {
		Name  string     `json:"name"`
		Value *wire.Text `json:"value"`
	} `json:"configs"`
	ValidateOnly bool `json:"validate_only"`
}

// parseAssignments accepts the list of the OpenAPI description, and the map that Confluent's server reads.
func parseAssignments(text jsontext.Value) (byPartition map[int32][]int32, err error) {
	if formats.IsNull(text) {
		return nil, nil
	}
	byPartition = map[int32][]int32{}
	if text[0] == '{' {
		err = wire.Unmarshal(text, &byPartition)
		return byPartition, err
	}
	var entries []struct {
		Partition int32   `json:"partition_id"`
		Brokers   []int32 `json:"broker_ids"`
	}
	if err := wire.Unmarshal(text, &entries); err != nil {
		return nil, err
	}
	for _, e := range entries {
		byPartition[e.Partition] = e.Brokers
	}
	if len(byPartition) < len(entries) {
		return nil, errors.New("a partition is listed twice")
	}
	return byPartition, nil
}

func createTopic(c *call) error {
	body, err := decode[createTopicRequest](c)
	if err != nil {
		return err
	}
	if !body.ValidateOnly {
		service.Audit(c.Context(), "Topic", body.Name)
	}
	spec := topicadmin.Spec{Name: body.Name, Partitions: body.Partitions.Or(-1), Replicas: int16(body.Replicas.Or(-1)), Configs: map[string]string{}}
	spec.Assignments, err = parseAssignments(body.Assignments)
	switch {
	case err != nil:
		return badRequest("The replicas_assignments are invalid: %v", err)
	case !metadata.ValidName(body.Name):
		return badRequest("The topic_name is empty or too long.")
	case int32(spec.Replicas) != body.Replicas.Or(-1):
		return badRequest("The replication_factor is out of range.")
	}
	for _, config := range body.Configs {
		if config.Value != nil {
			spec.Configs[config.Name] = string(*config.Value)
		}
	}
	results, err := c.Admin().CreateEach(c.Context(), []topicadmin.Spec{spec}, body.ValidateOnly)
	if err != nil {
		return err
	}
	if results[0].Err != nil {
		return results[0].Err
	}
	status := http.StatusOK
	if !body.ValidateOnly {
		status = http.StatusCreated
		c.SetHeader("Location", c.topicAt(body.Name).url)
	}
	// The broker omits both numbers for a caller who may not describe the topic's configs.
	return c.Reply(status, c.topic(body.Name, int(max(results[0].Partitions, spec.Partitions, 0)), int(max(results[0].Replicas, spec.Replicas, 0))))
}

func growTopic(c *call) error {
	name := c.PathValue("topic")
	service.Audit(c.Context(), "Topic", name)
	body, err := decode[struct {
		Partitions wire.Number[int32] `json:"partitions_count"`
	}](c)
	if err != nil {
		return err
	}
	var fields object
	if err := topics(c, func(topic object) { fields = topic }); err != nil {
		return err
	}
	if err := c.Admin().GrowTopic(c.Context(), name, int(body.Partitions.Value), false); err != nil {
		return err
	}
	fields["partitions_count"] = body.Partitions.Value // the brokers' metadata can lag behind the controller
	return c.Reply(http.StatusOK, fields)
}

func deleteTopic(c *call) error {
	service.Audit(c.Context(), "Topic", c.PathValue("topic"))
	_, err := c.Admin().DeleteTopics(c.Context(), false, c.PathValue("topic"))
	return c.Done(err)
}
