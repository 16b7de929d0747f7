package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/client/admin/hazard"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
)

type setting struct {
	Name      string `json:"name"`
	Value     string `json:"value"`
	Readable  string `json:"readable,omitempty"` // the value with a unit
	Source    string `json:"source"`
	Own       bool   `json:"own"` // set on this resource, not inherited
	Sensitive bool   `json:"sensitive,omitempty"`
	ReadOnly  bool   `json:"readOnly,omitempty"`
	Default   string `json:"default,omitempty"` // the value without the override
	Doc       string `json:"doc,omitempty"`

	ReadableDefault string `json:"readableDefault,omitempty"`
}

type settingList struct {
	Settings []setting `json:"settings"`
}

// describeConfigs returns the configuration of a resource, with the documentation of each
// property.
func describeConfigs(r *request, of kmsg.ConfigResourceType, name string, own kmsg.ConfigSource, only ...string) (*settingList, error) {
	req, resource := kmsg.NewPtrDescribeConfigsRequest(), kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName, resource.ConfigNames = of, name, only
	req.Resources, req.IncludeSynonyms, req.IncludeDocumentation = append(req.Resources, resource), true, true
	resp, err := req.RequestWith(r.Context(), r.client)
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != 1 {
		return nil, fmt.Errorf("the cluster returned no configuration for %s", name)
	}
	one := resp.Resources[0]
	if err := topicadmin.CodeError(one.ErrorCode, one.ErrorMessage); err != nil {
		return nil, err
	}
	out := []setting{}
	for _, c := range one.Configs {
		s := setting{Name: c.Name, Value: textOr(c.Value), Source: strings.ToLower(strings.ReplaceAll(c.Source.String(), "_", " ")), Own: c.Source == own, Sensitive: c.IsSensitive, ReadOnly: c.ReadOnly, Doc: textOr(c.Documentation)}
		s.Readable = units.Readable(s.Name, s.Value)
		for _, syn := range c.ConfigSynonyms {
			if syn.Source != c.Source && syn.Value != nil {
				s.Default = *syn.Value
				s.ReadableDefault = units.Readable(s.Name, hazard.InMilliseconds(syn.Name, *syn.Value))
				break
			}
		}
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b setting) int { return strings.Compare(a.Name, b.Name) })
	return &settingList{out}, nil
}

// configValues returns the values of a resource's properties.
func (r *request) configValues(of admin.ConfigResource) (map[string]string, error) {
	entries, err := r.admin().DescribeConfigs(r.Context(), of)
	values := map[string]string{}
	for _, e := range entries {
		values[e.Name] = textOr(e.Value)
	}
	return values, admin.FirstFailure(err)
}

// namedValues returns the values of some properties. Brokers list some of them only on request, unless they are set.
func (r *request) namedValues(of admin.ConfigResource, names []string) (state, error) {
	values, err := r.configValues(of)
	maps.DeleteFunc(values, func(name, _ string) bool { return !slices.Contains(names, name) })
	if err != nil || len(values) == len(names) {
		return values, err
	}
	named, err := describeConfigs(r, of.Type, of.Name, kmsg.ConfigSourceUnknown, names...)
	if err != nil {
		return nil, err
	}
	for _, s := range named.Settings {
		values[s.Name] = s.Value
	}
	return values, nil
}

func textOr(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}

func topicSettings(r *request) (any, error) {
	return describeConfigs(r, kmsg.ConfigResourceTypeTopic, r.PathValue("topic"), kmsg.ConfigSourceDynamicTopicConfig)
}

type settingsChange struct {
	Set   map[string]string `json:"set"`
	Reset []string          `json:"reset"`
	Seen  state             `json:"seen"`
}

func (c *settingsChange) alter() (out []kadm.AlterConfig) {
	for _, name := range slices.Sorted(maps.Keys(c.Set)) {
		value := c.Set[name]
		out = append(out, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value})
	}
	for _, name := range c.Reset {
		out = append(out, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	return out
}

func changeTopicSettings(r *request) (any, error) {
	return changeSettings(r, admin.TopicResource(r.PathValue("topic")))
}

// settingsPreview is the response to a dry run.
type settingsPreview struct {
	Readable map[string]string `json:"readable"` // the new values with their units
	Losses   []admin.Loss      `json:"losses"`
}

// removeUnits replaces durations and sizes that have units with the numbers that brokers expect.
func removeUnits(values map[string]string) (err error) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		values[name], err = units.Plain(name, values[name])
		if err != nil {
			return badRequest(err.Error())
		}
	}
	return nil
}

// changeSettings applies a change, whose durations and sizes can have units.
func changeSettings(r *request, of admin.ConfigResource) (result any, err error) {
	var params settingsChange
	if err := body(r, &params); err != nil {
		return nil, err
	}
	if err := removeUnits(params.Set); err != nil {
		return nil, err
	}
	preview := settingsPreview{Readable: map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(params.Set)) {
		preview.Readable[name] = cmp.Or(units.Readable(name, params.Set[name]), params.Set[name])
	}
	if err := r.admin().CheckOwners(r.Context(), params.alter(), of); err != nil {
		return nil, badRequest(err.Error())
	}
	err = params.Seen.checkWith(r, "the configuration", func(r *request) (state, error) {
		return r.namedValues(of, slices.Sorted(maps.Keys(params.Seen)))
	})
	if err != nil {
		return nil, err
	}
	r.noteValues(of, params.alter()) // the defaults of all brokers list only the properties that are set
	if of.Type == kmsg.ConfigResourceTypeBroker && r.confirms("all-brokers") {
		of.Name, r.about = "", "defaults"
	}
	dry := r.URL.Query().Get("dry") != ""
	if err := r.admin().EditConfigs(r.Context(), of, params.alter(), dry); err != nil || !dry {
		return nil, err
	}
	ctx, cancel := timeout.Context(r.Context(), r.api.Clock, checkTimeout)
	defer cancel()
	preview.Losses = r.admin().Losses(ctx, of, params.alter(), time.UnixMilli(r.api.Clock.Wall()))
	return preview, nil
}

func groupResource(name string) admin.ConfigResource {
	return admin.ConfigResource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: name}
}

// groupSettings returns the properties that apply to the type of a group, and all that are overridden.
func groupSettings(r *request) (any, error) {
	name := r.URL.Query().Get("name")
	list, err := describeConfigs(r, kmsg.ConfigResourceTypeGroupConfig, name, kmsg.ConfigSourceGroupConfig)
	if g := r.cluster.Watch.Await(r.Context()).Groups[name]; err == nil && g != nil {
		list.Settings = slices.DeleteFunc(list.Settings, func(s setting) bool { return !s.Own && !appliesToGroup(s.Name, g.Type) })
	}
	return list, err
}

// appliesToGroup reports whether a property is relevant to a type of group. A classic group has no
// properties, but it can become a consumer group or a streams group.
func appliesToGroup(property, groupType string) bool {
	switch family, _, _ := strings.Cut(strings.TrimPrefix(property, "moldau."), "."); family {
	case groupinfo.Share, "errors":
		return groupType == "" || groupType == groupinfo.Share
	case groupinfo.Consumer, groupinfo.Streams:
		return groupType == "" || groupType == family || groupType == groupinfo.Classic
	}
	return true
}

func changeGroupSettings(r *request) (any, error) {
	r.about = r.URL.Query().Get("name")
	return changeSettings(r, groupResource(r.about))
}
