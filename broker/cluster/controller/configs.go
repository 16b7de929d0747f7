package controller

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Limits on a request that alters configs.
const (
	configValueBytesMax     = math.MaxInt16 // per value, as in Kafka
	configChangesPerRequest = 10_000        // settings per request
)

// incrementalAlterConfigs sets, deletes, appends to or subtracts from individual settings
// (KIP-339). Each resource changes atomically.
func (m *Machine) incrementalAlterConfigs(req *kmsg.IncrementalAlterConfigsRequest) ([]metarecord.Record, kmsg.Response) {
	requested := make([]resourceEdits, len(req.Resources))
	for i := range req.Resources {
		r := &req.Resources[i]
		requested[i].resource = resourceOf(r.ResourceType, r.ResourceName)
		for _, c := range r.Configs {
			requested[i].edits = append(requested[i].edits, configEdit{c.Name, c.Op, c.Value})
		}
	}
	reply := kmsg.NewPtrIncrementalAlterConfigsResponse()
	records, done := m.alterResources(requested, req.ValidateOnly, func(i int, code int16, message *string) {
		res := kmsg.NewIncrementalAlterConfigsResponseResource()
		res.ResourceType, res.ResourceName = req.Resources[i].ResourceType, req.Resources[i].ResourceName
		res.ErrorCode, res.ErrorMessage = code, message
		reply.Resources = append(reply.Resources, res)
	})
	if !done {
		return nil, tooManyConfigs(req)
	}
	return records, reply
}

// alterConfigs replaces all settings of each resource (KIP-133). It keeps fixed settings, those of
// mirror topics, and those that the controller derived.
func (m *Machine) alterConfigs(req *kmsg.AlterConfigsRequest) ([]metarecord.Record, kmsg.Response) {
	requested := make([]resourceEdits, len(req.Resources))
	for i := range req.Resources {
		r := &req.Resources[i]
		requested[i].resource, requested[i].whole = resourceOf(r.ResourceType, r.ResourceName), true
		for _, c := range r.Configs {
			requested[i].edits = append(requested[i].edits, configEdit{c.Name, kmsg.IncrementalAlterConfigOpSet, c.Value})
		}
	}
	reply := kmsg.NewPtrAlterConfigsResponse()
	records, done := m.alterResources(requested, req.ValidateOnly, func(i int, code int16, message *string) {
		res := kmsg.NewAlterConfigsResponseResource()
		res.ResourceType, res.ResourceName = req.Resources[i].ResourceType, req.Resources[i].ResourceName
		res.ErrorCode, res.ErrorMessage = code, message
		reply.Resources = append(reply.Resources, res)
	})
	if !done {
		return nil, tooManyConfigs(req)
	}
	return records, reply
}

func tooManyConfigs(req kmsg.Request) kmsg.Response {
	return ErrorReply(req, kafka.ErrPolicyViolation, "Excessively large number of configs per request.")
}

// resourceEdits holds the requested changes to one resource.
type resourceEdits struct {
	resource metaimage.Resource
	edits    []configEdit
	whole    bool // delete the settings that edits does not list
}

// alterResources turns a request into records, or only validates it. It calls respond with the
// result for each resource, in order. If the request has too many settings, done is false and
// respond is not called.
//
// Each resource is validated against the image that results from the preceding resources. Together,
// a topic's settings and the broker defaults may lower a value that neither lowers alone.
func (m *Machine) alterResources(requested []resourceEdits, validateOnly bool, respond func(i int, code int16, message *string)) (records []metarecord.Record, done bool) {
	total := 0
	counts := make(map[metaimage.Resource]int)
	for i := range requested {
		counts[requested[i].resource]++
		total += len(requested[i].edits)
	}
	if total > configChangesPerRequest {
		return nil, false
	}
	img := m.img
	for i := range requested {
		a, x := &requested[i], m.newBuilderOn(img)
		if a.whole {
			x.deleteOthers(a)
		}
		if rejected := x.alterResource(a.resource, counts[a.resource] > 1, a.edits); rejected != nil {
			respond(i, int16(rejected.code), &rejected.message)
		} else {
			respond(i, 0, nil)
		}
		if len(x.records) > 0 {
			img = m.applied(img, x.records)
			records = append(records, x.records...)
		}
	}
	if validateOnly {
		return nil, true
	}
	return records, true
}

// deleteOthers adds a deletion for every setting that the edits do not list.
func (x *decisionBuilder) deleteOthers(a *resourceEdits) {
	named := make(map[string]bool, len(a.edits))
	for _, e := range a.edits {
		named[e.name] = true
	}
	for name, v := range x.img.ConfigsOf(a.resource) {
		if !named[name] && !v.Derived && !strings.HasPrefix(name, mirrorapi.ConfigPrefix) && x.checkChange(a.resource, name) == nil {
			a.edits = append(a.edits, configEdit{name, kmsg.IncrementalAlterConfigOpDelete, nil})
		}
	}
}

func resourceOf(typ kmsg.ConfigResourceType, name string) metaimage.Resource {
	return metaimage.Resource{Type: metaimage.ResourceType(typ), Name: name}
}

// configEdit is a change to one setting.
type configEdit struct {
	name  string
	op    kmsg.IncrementalAlterConfigOp
	value *string
}

// alterResource turns the edits of one resource into records.
func (x *decisionBuilder) alterResource(r metaimage.Resource, duplicate bool, edits []configEdit) *apiError {
	if duplicate {
		return apiErrorf(kafka.ErrInvalidRequest, "Each resource must appear at most once.")
	}
	if r.Type == metaimage.ResourceTenant {
		return x.alterTenant(r.Name, edits)
	}
	if rejected := x.checkResource(r); rejected != nil {
		return rejected
	}
	seen := make(map[string]bool)
	var records []metarecord.Record
	after := x.explicit(r)
	for _, e := range edits {
		if seen[e.name] {
			return apiErrorf(kafka.ErrInvalidRequest, "Error due to duplicate config keys")
		}
		seen[e.name] = true
		if x.keepsFixedValue(r, e) {
			continue
		}
		value, rejected := x.edited(r, e)
		if rejected != nil {
			return rejected
		}
		if value == nil {
			after = after.unset(e.name)
		} else {
			after = after.set(e.name, *value)
		}
		if record := x.configRecord(r, e.name, value); record != nil {
			records = append(records, record)
		}
	}
	consequences, rejected := x.configConsequences(r, after)
	if rejected != nil {
		return rejected
	}
	x.records = append(append(x.records, records...), consequences...)
	return nil
}

// checkResource returns an error if configs cannot be set on the resource.
func (x *decisionBuilder) checkResource(r metaimage.Resource) *apiError {
	switch r.Type {
	case metaimage.ResourceTopic:
		if r.Name == "" {
			return apiErrorf(kafka.ErrInvalidRequest, "Default topic resources are not allowed.")
		}
		if err := checkTopicName(r.Name); err != nil {
			return apiErrorf(kafka.ErrInvalidTopicException, "%v", err)
		}
		if r.Name == kafka.MetadataTopicName || x.img.TopicByName(r.Name) == nil {
			return apiErrorf(kafka.ErrUnknownTopicOrPartition, "The topic '%s' does not exist.", r.Name)
		}
		return nil
	case metaimage.ResourceBroker:
		if r.Name == "" {
			return nil
		}
		id, err := strconv.ParseInt(r.Name, 10, 32)
		if err != nil || r.Name != itoa(int32(id)) {
			return apiErrorf(kafka.ErrInvalidRequest, "Node id must be an integer, but it is: %s", r.Name)
		}
		if x.img.Broker(int32(id)) == nil {
			return apiErrorf(kafka.ErrBrokerIDNotRegistered, "No broker with id %d found.", id)
		}
		return nil
	case metaimage.ResourceGroup:
		return x.checkGroupResource(r.Name)
	case metaimage.ResourceClientMetrics:
		return x.checkSubscription(r.Name)
	}
	return apiErrorf(kafka.ErrInvalidRequest, "Unknown resource type %d", r.Type)
}

// explicit returns the settings of a resource that were set explicitly.
func (x *decisionBuilder) explicit(r metaimage.Resource) namedSettings {
	var list namedSettings
	for name, v := range x.img.ConfigsOf(r) {
		if !v.Derived {
			list = append(list, Setting{name, v.Value})
		}
	}
	return list
}

// checkChange returns an error if the setting cannot be changed on the resource.
func (x *decisionBuilder) checkChange(r metaimage.Resource, name string) error {
	if r.Type == metaimage.ResourceTopic {
		return x.m.cfg.Configs.ValidateTopicChange(name)
	}
	if r.Type != metaimage.ResourceBroker {
		return nil
	}
	if name == configMinInsync && r.Name != "" {
		return &ConfigError{kafka.ErrInvalidConfig, "Broker-level min.insync.replicas cannot be altered while ELR is enabled."}
	}
	return x.m.cfg.Configs.ValidateBrokerChange(name, r.Name == "")
}

// keepsFixedValue reports whether an edit sets an immutable setting to its current value. Clients
// do that when they write back a whole described configuration.
func (x *decisionBuilder) keepsFixedValue(r metaimage.Resource, e configEdit) bool {
	now, ok := x.img.Config(r, e.name)
	return ok && e.op == kmsg.IncrementalAlterConfigOpSet && e.value != nil && *e.value == now.Value && x.checkChange(r, e.name) != nil
}

// edited returns a setting's value after an edit, or nil if it is unset.
func (x *decisionBuilder) edited(r metaimage.Resource, e configEdit) (*string, *apiError) {
	if r.Type == metaimage.ResourceBroker && e.op == kmsg.IncrementalAlterConfigOpDelete && e.name != configMinInsync {
		return nil, nil // deleting needs no validation
	}
	if err := x.checkChange(r, e.name); err != nil {
		return nil, toAPIError(err)
	}
	if e.op == kmsg.IncrementalAlterConfigOpDelete {
		return nil, nil
	}
	if e.value == nil {
		return nil, apiErrorf(kafka.ErrInvalidRequest, "Null value not supported for : %s", e.name)
	}
	var current *string
	if v, ok := x.img.Config(r, e.name); ok && !v.Derived {
		current = &v.Value
	}
	if r.Type == metaimage.ResourceClientMetrics {
		return editedSubscription(e, current)
	}
	value := *e.value
	switch e.op {
	case kmsg.IncrementalAlterConfigOpSet:
	case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
		var err error
		if value, err = x.m.cfg.Configs.Merge(r.Type, e.name, current, e.op, *e.value); err != nil {
			return nil, toAPIError(err)
		}
	default:
		return nil, apiErrorf(kafka.ErrInvalidRequest, "Unknown config operation %d.", e.op)
	}
	if rejected := checkValueSize(value); rejected != nil {
		return nil, rejected
	}
	var err error
	switch r.Type {
	case metaimage.ResourceTopic:
		err = x.m.cfg.Configs.ValidateTopic(e.name, value)
	case metaimage.ResourceGroup:
		err = x.m.cfg.Configs.ValidateGroup(e.name, value)
	default:
		err = x.m.cfg.Configs.ValidateBroker(e.name, value, r.Name == "")
	}
	if err != nil {
		return nil, toAPIError(err)
	}
	return &value, nil
}

func checkValueSize(value string) *apiError {
	if len(value) > configValueBytesMax {
		return apiErrorf(kafka.ErrInvalidRequest, "The configuration value cannot be added because it exceeds the maximum value size of %d bytes.", configValueBytesMax)
	}
	return nil
}

// configRecord returns the record for a setting's new value, or nil if nothing changes.
func (x *decisionBuilder) configRecord(r metaimage.Resource, name string, value *string) metarecord.Record {
	now, ok := x.img.Config(r, name)
	switch {
	case value == nil && (!ok || now.Derived):
		return nil
	case value != nil && ok && !now.Derived && now.Value == *value:
		return nil
	case value == nil && r.Type == metaimage.ResourceTopic && name == configMinInsync:
		return topicConfig(r.Name, x.derivedMinInsync(x.replicasOf(r.Name))[0], true)
	}
	return &metarecord.Config{ResourceType: int8(r.Type), ResourceName: r.Name, Name: name, Value: value}
}

// derivedMinInsync returns the min.insync.replicas to write for a topic without an explicit value.
// It is this node's static property if set, or else the default for the replication factor. Because
// every topic has a value in the metadata, leaders use the same value that determines the ELR,
// regardless of their own properties.
func (x *decisionBuilder) derivedMinInsync(factor int) namedSettings {
	n := x.m.cfg.Configs.TopicPolicy(TopicSettings{Topic: noSettings{}, Derived: noSettings{}, DefaultBroker: noSettings{}}).MinInsync
	if n == 0 {
		n = defaultMinInsync(factor)
	}
	return namedSettings{{configMinInsync, itoa(int32(n))}}
}

// replicasOf returns the smallest replication factor among the topic's partitions.
func (x *decisionBuilder) replicasOf(topic string) int {
	n := 0
	for _, p := range x.img.TopicByName(topic).Partitions() {
		if f := p.Factor(); n == 0 || f < n {
			n = f
		}
	}
	return n
}

func topicConfig(topic string, s Setting, derived bool) *metarecord.Config {
	return &metarecord.Config{ResourceType: int8(metaimage.ResourceTopic), ResourceName: topic, Name: s.Name, Value: &s.Value, Derived: derived}
}

func toAPIError(err error) *apiError {
	var ce *ConfigError
	if errors.As(err, &ce) {
		return &apiError{ce.Code, ce.Message}
	}
	return &apiError{kafka.ErrInvalidConfig, err.Error()}
}
