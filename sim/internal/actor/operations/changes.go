package operations

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Change is an administrative change of named values. It applies to a topic's settings, a client's quotas,
// the levels of features, or by default to the settings of all brokers.
type Change struct {
	Topic    *actor.Topic
	Client   string
	Features bool
	// Values holds the new values. An empty value deletes a setting or a quota.
	Values map[string]string
	// Downgrade is set if the levels of the features fall.
	Downgrade bool
	// Invalid is set if the change must be rejected. The history has only the valid changes of topics.
	Invalid bool
}

// String returns the change for the trace.
func (c Change) String() string {
	switch {
	case c.Topic != nil:
		return fmt.Sprint("topic ", c.Topic.Spec.Name, " ", c.Values)
	case c.Client != "":
		return fmt.Sprint("quotas of ", c.Client, " ", c.Values)
	case c.Features:
		return fmt.Sprint("features ", c.Values)
	}
	return fmt.Sprint("brokers ", c.Values)
}

// Apply requests a change once. It returns nil if the change was acknowledged.
func (o *Operator) Apply(c Change) (err error) {
	names := slices.Sorted(maps.Keys(c.Values))
	switch {
	case c.Client != "":
		err = o.alterQuotas(c, names)
	case c.Features:
		for _, name := range names {
			err = errors.Join(err, o.setLevel(name, c.Values[name], c.Downgrade))
		}
	default:
		err = o.alterSettings(c, names)
	}
	o.client.Env.Trace(fmt.Sprintf("change %s: %v", c, err))
	return err
}

func (o *Operator) setLevel(feature, text string, downgrade bool) error {
	level, err := strconv.ParseInt(text, 10, 16)
	if err != nil {
		return err
	}
	update := kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: feature, MaxVersionLevel: int16(level), UpgradeType: 1}
	if downgrade {
		update.UpgradeType, update.AllowDowngrade = 2, true
	}
	return o.updateFeature(update)
}

func (o *Operator) alterQuotas(c Change, names []string) error {
	entry := kmsg.AlterClientQuotasRequestEntry{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &c.Client}}}
	for _, name := range names {
		value, err := strconv.ParseFloat(cmp.Or(c.Values[name], "0"), 64)
		if err != nil {
			return err
		}
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: name, Value: value, Remove: c.Values[name] == ""})
	}
	resp, err := ask[*kmsg.AlterClientQuotasResponse](o, &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{entry}})
	if err != nil {
		return err
	}
	result := resp.Entries[0]
	return codeError("alter quotas", result.ErrorCode, result.ErrorMessage)
}

func (o *Operator) alterSettings(c Change, names []string) error {
	l, recorder := o.client.Link(actor.AnyNode), o.client.Env.Recorder
	if l == nil {
		return errNoResponse
	}
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	if c.Topic != nil {
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, c.Topic.Spec.Name
	}
	var ops []*history.Op
	request := recorder.NewRequest()
	for _, name := range names {
		value := c.Values[name]
		one := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value}
		if value == "" {
			one.Op, one.Value = kmsg.IncrementalAlterConfigOpDelete, nil
		}
		resource.Configs = append(resource.Configs, one)
		if c.Topic != nil && !c.Invalid {
			op := actor.AlterOp(o.client, l, c.Topic, name, one.Value)
			op.Request = request
			ops = append(ops, op)
		}
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	o.client.SetVersion(req, actor.AnyVersion)
	call := o.client.Record(l, req, ops...)
	if call.Err != nil {
		return call.Err
	}
	result := call.Resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	for _, op := range ops {
		recorder.Answered(op, result.ErrorCode, call.At)
	}
	return codeError("alter settings", result.ErrorCode, result.ErrorMessage)
}
