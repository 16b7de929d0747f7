package ctlmodel

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

const (
	configValueBytesMax = math.MaxInt16
	configsPerRequest   = 10_000

	opSet      = kmsg.IncrementalAlterConfigOpSet
	opDelete   = kmsg.IncrementalAlterConfigOpDelete
	opAppend   = kmsg.IncrementalAlterConfigOpAppend
	opSubtract = kmsg.IncrementalAlterConfigOpSubtract

	// The properties of a client metrics subscription (KIP-714).
	metrics, interval = "metrics", "interval.ms"
)

var (
	allBrokers = metaimage.Resource{Type: metaimage.ResourceBroker}
	longest    = strings.Repeat("x", configValueBytesMax)
	// configValues lists the values to draw for each property.
	configValues = map[string][]string{
		minInsync: {"1", "2", "3"}, unclean: {"true", "false"}, retention: {"1000", "2000", "3000", "-1"}, cleanup: {"delete", "compact", "compact,delete"},
		tiered: {"true", "false"}, untiering: {"true", "true", "false"}, durability: {"os", "os", "sync"}, low: {"1", "2", "3"}, high: {"1", "2", "3"},
		comment: {"", "a", longest, longest + "x"}, metrics: {"a", "b", "a,b", "b,c", longest, longest + "x"}, interval: {"100", "5000"},
		mirrorapi.StateConfig: {"starting", "following", "stopping", "promoted", "reversing", "other"}, mirrorapi.SourceConfig: {"a/b/1", "a/b/2"},
		mirrorapi.EndsConfig: {"1", "2"}, mirrorapi.RewindConfig: {"0:0:0", "other"},
	}
)

// settings holds the configs of one resource. As a layer, it has only the explicit configs.
type settings map[string]metaimage.ConfigValue

func (s settings) Get(name string) (string, bool) {
	if v, ok := s[name]; ok && !v.Derived {
		return v.Value, true
	}
	return "", false
}

func (s settings) setDefault(name string, value metaimage.ConfigValue) {
	if _, ok := s[name]; !ok {
		s[name] = value
	}
}

// derived is the layer of the configs that the controller has derived.
type derived settings

func (s derived) Get(name string) (string, bool) { return s[name].Value, s[name].Derived }

func topicResource(name string) metaimage.Resource {
	return metaimage.Resource{Type: metaimage.ResourceTopic, Name: name}
}

// configsOf returns a copy of a resource's configs.
func (w *world) configsOf(r metaimage.Resource) settings {
	configs := settings{}
	maps.Copy(configs, w.configs[r])
	return configs
}

func (w *world) layers(topic settings) controller.TopicSettings {
	return controller.TopicSettings{Topic: topic, Derived: derived(topic), DefaultBroker: w.configs[allBrokers]}
}

func (w *world) policyWith(topic settings) controller.TopicPolicy {
	return w.table.TopicPolicy(w.layers(topic))
}

func (w *world) policy(topic string) controller.TopicPolicy {
	return w.policyWith(w.configs[topicResource(topic)])
}

// edit is a change of one config.
type edit struct {
	name  string
	op    kmsg.IncrementalAlterConfigOp
	value *string
}

// resourceEdits holds the changes of one resource.
type resourceEdits struct {
	metaimage.Resource
	edits []edit
}

func (w *world) drawEdit(name string) edit {
	e := edit{name, mostly(w, pick(w, opSet, opSet, opSet, opDelete), opAppend, opSubtract, 4), mostly(w, new(pick(w, configValues[name]...)), nil, new(invalidValue))}
	if (name == cleanup || name == metrics) && w.oneIn(2) {
		e.op = pick(w, opAppend, opSubtract)
	}
	return e
}

func (w *world) drawEdits() resourceEdits {
	r, properties := topicResource(mostly(w, w.anyTopicName(), "", "a b", kafka.MetadataTopicName)), topicConfigs
	switch w.draw.IntN(10) {
	case 0, 1:
		r, properties = allBrokers, []string{minInsync, minInsync, unclean, unclean, low, high, mostly(w, cleanup, comment, durability)}
	case 2:
		r.Type, r.Name = metaimage.ResourceBroker, mostly(w, fmt.Sprint(pick(w, w.peers...).id), "one", "01", fmt.Sprint(unknownBroker))
		properties = []string{low, high, low, high, comment, cleanup, pick(w, minInsync, durability)}
	case 3:
		r.Type, r.Name, properties = mostly(w, metaimage.ResourceGroup, 3), mostly(w, "g", ""), []string{low, high, comment, durability, cleanup}
	case 4:
		r.Type, r.Name, properties = metaimage.ResourceClientMetrics, mostly(w, "m", ""), []string{metrics, metrics, interval}
	}
	return resourceEdits{r, several(w, func() edit { return w.drawEdit(pick(w, properties...)) })}
}

func (w *world) alterConfigs() {
	list := several(w, w.drawEdits)
	list[0].edits = padded(w, list[0].edits, configsPerRequest)
	w.sendEdits(w.oneIn(5), list...)
}

// sendEdits sends IncrementalAlterConfigs, or AlterConfigs if replace is set. Each resource changes
// atomically, and in the order of the request.
func (w *world) sendEdits(replace bool, list ...resourceEdits) {
	defer w.verify()
	validateOnly, total := w.oneIn(10), 0
	incremental, whole := &kmsg.IncrementalAlterConfigsRequest{Version: 1, ValidateOnly: validateOnly}, &kmsg.AlterConfigsRequest{Version: 2, ValidateOnly: validateOnly}
	for _, r := range list {
		a := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceType(r.Type), ResourceName: r.Name}
		b := kmsg.AlterConfigsRequestResource{ResourceType: a.ResourceType, ResourceName: r.Name}
		for _, e := range r.edits {
			a.Configs = append(a.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: e.name, Op: e.op, Value: e.value})
			b.Configs = append(b.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: e.name, Value: e.value})
		}
		incremental.Resources, whole.Resources, total = append(incremental.Resources, a), append(whole.Resources, b), total+len(r.edits)
	}
	req, items := kmsg.Request(incremental), names(list, func(r resourceEdits) string { return r.Name })
	if replace {
		req = whole
	}
	reply := w.request(req, when(total > configsPerRequest, kafka.ErrPolicyViolation), items...)
	if reply == nil {
		return
	}
	changed := false
	for i, code := range codes(reply, items) {
		r := list[i]
		after, found := w.edited(r, replace)
		found = found.or(count(list, func(o resourceEdits) bool { return o.Resource == r.Resource }) > 1, kafka.ErrInvalidRequest)
		if found == nil {
			found = w.conflicts(r.Resource, after)
		}
		if found.accepts(r.Resource, code) {
			changed = changed || !maps.Equal(after, w.configs[r.Resource])
			w.applyConfigs(r.Resource, after)
		}
	}
	w.wroteNothing(validateOnly || !changed)
	if validateOnly {
		w.state, w.unclean = load(w.log), nil
	}
}

func (w *world) resourceCauses(r metaimage.Resource) causes {
	switch r.Type {
	case metaimage.ResourceTopic:
		return when(r.Name == "", kafka.ErrInvalidRequest).or(r.Name != "" && !isTopicName(r.Name), kafka.ErrInvalidTopicException).
			or(isTopicName(r.Name) && w.topic(r.Name) == nil, kafka.ErrUnknownTopicOrPartition)
	case metaimage.ResourceBroker:
		id, err := strconv.Atoi(cmp.Or(r.Name, "0"))
		if err != nil || len(r.Name) > 1 {
			return causes{kafka.ErrInvalidRequest}
		}
		return when(r.Name != "" && !w.brokers[id].registered, kafka.ErrBrokerIDNotRegistered)
	case metaimage.ResourceGroup, metaimage.ResourceClientMetrics:
		return when(r.Name == "", kafka.ErrInvalidRequest)
	case metaimage.ResourceTenant:
		return nil
	}
	return causes{kafka.ErrInvalidRequest}
}

// edited returns the configs of a resource after its edits, and the errors of single edits.
func (w *world) edited(r resourceEdits, replace bool) (after settings, found causes) {
	if found = w.resourceCauses(r.Resource); found != nil {
		return nil, found
	}
	after = w.configsOf(r.Resource)
	maps.DeleteFunc(after, func(name string, v metaimage.ConfigValue) bool {
		return replace && !v.Derived && !strings.HasPrefix(name, mirrorapi.ConfigPrefix) && !w.fixed(r.Resource, name)
	})
	seen := map[string]bool{}
	for _, e := range r.edits {
		if replace {
			e.op = opSet
		}
		if seen[e.name] {
			return nil, append(found, kafka.ErrInvalidRequest)
		}
		seen[e.name] = true
		found = append(found, w.applyEdit(r.Resource, after, e)...)
	}
	if r.Type == metaimage.ResourceTopic {
		after.setDefault(minInsync, w.configs[r.Resource][minInsync])
		if _, explicit := w.configs[r.Resource].Get(minInsync); explicit && (replace && !seen[minInsync] || !replace && deletes(r.edits, minInsync)) {
			after[minInsync] = w.derivedMinInsync(w.topic(r.Name).leastFactor())
		}
	}
	return after, found
}

func deletes(edits []edit, name string) bool {
	return slices.ContainsFunc(edits, func(e edit) bool { return e.name == name && e.op == opDelete })
}

func (w *world) fixed(r metaimage.Resource, name string) bool {
	return r.Type == metaimage.ResourceTopic && name == durability || r.Type == metaimage.ResourceBroker && w.table.ValidateBrokerChange(name, r.Name == "") != nil
}

func (w *world) applyEdit(r metaimage.Resource, configs settings, e edit) causes {
	old, exists := configs[e.name]
	switch fixed := w.fixed(r, e.name); {
	case r.Type == metaimage.ResourceBroker && r.Name != "" && e.name == minInsync: // KIP-966
		return causes{kafka.ErrInvalidConfig}
	case fixed && exists && e.op == opSet && e.value != nil && *e.value == old.Value: // a client writes back what it has read
		return nil
	case e.op == opDelete && (!fixed || r.Type == metaimage.ResourceBroker):
		delete(configs, e.name)
		return nil
	case fixed || e.value == nil:
		return causes{kafka.ErrInvalidRequest}
	}
	value, separator := *e.value, map[string]string{cleanup: ",", metrics: ",", members: ";"}[e.name]
	found := when(len(value) > configValueBytesMax, kafka.ErrInvalidRequest)
	switch {
	case e.op == opSet:
	case e.op != opAppend && e.op != opSubtract:
		return causes{kafka.ErrInvalidRequest, kafka.ErrInvalidConfig}
	case separator == "":
		return append(found, kafka.ErrInvalidConfig)
	default:
		value = merged(old.Value, value, separator, e.op)
	}
	configs[e.name] = metaimage.ConfigValue{Value: value}
	return found.or(len(value) > configValueBytesMax, kafka.ErrInvalidRequest).or(value == invalidValue && e.name != metrics && r.Type != metaimage.ResourceTenant, kafka.ErrInvalidConfig)
}

// initialConfigs returns the explicit configs of a new topic.
func (w *world) initialConfigs(t *newTopic) (configs settings, found causes) {
	configs = settings{}
	for _, c := range t.Configs {
		found = found.or(c.Value == nil || *c.Value == invalidValue, kafka.ErrInvalidConfig).or(len(text(c.Value)) > configValueBytesMax, kafka.ErrInvalidRequest)
		configs[c.Name] = metaimage.ConfigValue{Value: text(c.Value)}
	}
	m := mirrorOf(configs)
	invalid := checkRange(configs) != nil || !w.mayTier(t.Topic, controller.TopicPolicy{}, w.policyWith(configs)) ||
		!w.mayMirror(t.Topic, m.state) || m.ends+m.rewind != "" || m.state.ReadOnly() && m.state != mirrorapi.Starting
	return configs, found.or(invalid, kafka.ErrInvalidConfig).or(!w.retentionAllowed(t.Topic, nil, configs), kafka.ErrPolicyViolation)
}

// conflicts returns the errors of a resource's configs as a whole.
func (w *world) conflicts(r metaimage.Resource, after settings) (found causes) {
	defaults := w.configs[allBrokers]
	switch {
	case r.Type == metaimage.ResourceTenant:
		return when(!w.tenantFits(r.Name, after), kafka.ErrInvalidConfig)
	case r.Type == metaimage.ResourceTopic:
		t := w.topic(r.Name)
		return w.mirrorCauses(t, mirrorOf(w.configs[r]), mirrorOf(after)).or(checkRange(after) != nil || !w.mayAdopt(t, w.policyWith(after)), kafka.ErrInvalidConfig).
			or(!w.retentionAllowed(t.name, w.configs[r], after), kafka.ErrPolicyViolation)
	case r != allBrokers:
		return when(r.Type != metaimage.ResourceClientMetrics && checkRange(after, defaults) != nil, kafka.ErrInvalidConfig)
	}
	for _, id := range w.registered().list() {
		found = found.or(checkRange(w.configs[metaimage.Resource{Type: r.Type, Name: fmt.Sprint(id)}], after) != nil, kafka.ErrInvalidConfig)
	}
	for _, t := range w.topics {
		layers := w.layers(w.configs[topicResource(t.name)])
		layers.DefaultBroker = after
		found = found.or(!w.mayAdopt(t, w.table.TopicPolicy(layers)), kafka.ErrInvalidConfig)
	}
	return found.or(checkRange(after) != nil, kafka.ErrInvalidConfig)
}

// mayAdopt applies C3-short and the rules of tiered storage to a topic's new policy.
func (w *world) mayAdopt(t *topic, next controller.TopicPolicy) bool {
	return w.mayTier(t.name, w.policy(t.name), next) && !slices.ContainsFunc(t.partitions, func(p *partition) bool {
		return next.MinInsync < w.minInsync(p) && p.isr.len() < next.MinInsync
	})
}

// applyConfigs changes the configs of a resource, with their effects on partitions and ACLs.
func (w *world) applyConfigs(r metaimage.Resource, after settings) {
	before := w.configs[r]
	var policies []controller.TopicPolicy
	for _, t := range w.topics {
		policies = append(policies, w.policy(t.name))
	}
	if w.configs[r] = after; len(after) == 0 {
		delete(w.configs, r)
	}
	for i, t := range w.topics {
		was, is := policies[i], w.policy(t.name)
		for _, p := range t.partitions {
			if is.MinInsync < min(was.MinInsync, p.factor()) {
				p.clearELR()
			}
			if is.Unclean && !was.Unclean && p.leader == none {
				w.repair(p, 0)
			}
			if was.Tiered && !is.Tiered {
				p.root = root{epoch: none, sequence: p.root.sequence + 1}
			}
		}
	}
	switch r.Type {
	case metaimage.ResourceTenant:
		w.replaceMembers(r.Name, before, after)
	case metaimage.ResourceTopic:
		for _, rewind := range newRewinds(mirrorOf(before), mirrorOf(after)) {
			w.topic(r.Name).partition(rewind.Partition).newEpoch = true
		}
	}
}
