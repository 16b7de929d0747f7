package api

import (
	"errors"
	"net/http"
	"slices"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/protocol/topictable"
	"github.com/moldau/moldau/internal/protocol/zones"
)

// topicFeatures lists the features that apply to a topic.
type topicFeatures struct {
	Tiered      bool     `json:"tiered,omitempty"`
	Mirror      string   `json:"mirror,omitempty"` // the state of a read-only mirror topic
	Restoring   bool     `json:"restoring,omitempty"`
	Flow        string   `json:"flow,omitempty"` // the MirrorMaker flow that writes the topic
	Tenant      string   `json:"tenant,omitempty"`
	LeaderRacks []string `json:"leaderRacks,omitempty"`
	StorePath   bool     `json:"storePath,omitempty"`
	Table       bool     `json:"table,omitempty"`
	Error       string   `json:"error,omitempty"` // the reason why the other fields are incomplete
}

// featuresOfTopic returns the features of a topic. It omits those that the caller may not see.
func featuresOfTopic(r *request) (any, error) {
	t, p, err := r.findTopic()
	if err != nil {
		return nil, err
	}
	r, cancel := r.optional()
	defer cancel()
	configs, configErr := r.configValues(admin.TopicResource(t.Name))
	f := topicFeatures{Tiered: configs["remote.storage.enable"] == "true", LeaderRacks: zones.ParseRacks(configs[zones.LeaderRacksProperty])}
	f.StorePath = zones.IsStore(configs[zones.PathProperty])
	f.Table = topictable.IsTrue(configs[topictable.EnableProperty])
	var flowErr, tenantErr error
	switch state := mirrorapi.State(configs[mirrorapi.StateConfig]); {
	case mirrorapi.Restoring(state, configs[mirrorapi.SourceConfig]):
		f.Restoring = true
	case state.ReadOnly():
		f.Mirror = string(state)
	case state == mirrorapi.None && configErr == nil && p.Topics[mirrorinfo.Topic] != nil:
		f.Flow, flowErr = r.flowInto(t.Name)
	}
	f.Tenant, tenantErr = r.tenantOf(t.Name)
	f.Error = errorText(errors.Join(unlessDenied(configErr), unlessDenied(flowErr), unlessDenied(tenantErr)))
	return f, nil
}

// flowInto returns the name of the running MirrorMaker flow that writes an ordinary topic, or "".
func (r *request) flowInto(topic string) (string, error) {
	ctx, cancel := r.bounded()
	defer cancel()
	reports, err := mirrorinfo.Reports(ctx, r.client)
	for _, report := range reports {
		if report.Running(r.api.Clock.Wall()) && slices.ContainsFunc(report.Topics, func(t mirrorinfo.TopicReport) bool { return t.Topic == topic }) {
			return report.Name, nil
		}
	}
	return "", err
}

// tenantOf returns the name of the tenant that owns a topic, or "".
func (r *request) tenantOf(topic string) (string, error) {
	all, err := r.admin().ListTenants(r.Context())
	if errors.Is(err, admin.ErrTenantsUnsupported) || admin.IsUnsupported(err) {
		return "", nil
	}
	for _, t := range all {
		if t.Owns(topic) {
			return t.Name, nil
		}
	}
	return "", err
}

// unlessDenied returns nil for an authorization error, and err otherwise.
func unlessDenied(err error) error {
	if err == nil || status(err) == http.StatusForbidden {
		return nil
	}
	return err
}
