package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

// The API keys that need special parsing or handling.
const (
	keyProduce     = 0
	keyFetch       = 1
	keyAPIVersions = 18
)

// advertisedProduceMin is the lowest Produce version that ApiVersions lists. Old versions of
// librdkafka disable compression unless version 0 is listed. Versions 0 to 2 are still rejected.
const advertisedProduceMin = 0

// apiKeys returns the keys and versions that ApiVersions lists.
func (t *ruleTable) apiKeys() []kmsg.ApiVersionsResponseApiKey {
	keys := make([]kmsg.ApiVersionsResponseApiKey, 0, len(t.keys))
	for _, key := range t.keys {
		named := kmsg.NewApiVersionsResponseApiKey()
		named.ApiKey, named.MinVersion, named.MaxVersion = key, t.served[key].min, t.served[key].max
		if key == keyProduce {
			named.MinVersion = advertisedProduceMin
		}
		keys = append(keys, named)
	}
	return keys
}

// unsupported returns the response to an ApiVersions request with an unknown version (KIP-511).
func (t *ruleTable) unsupported() kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = int16(kafka.ErrUnsupportedVersion)
	resp.ApiKeys = t.apiKeys()
	return resp
}

// supportedFeatures lists the supported levels of each feature.
var supportedFeatures = [...]struct {
	name     string
	min, max int16
}{
	{metaimage.FeatureELR, 0, 1},
	{metaimage.FeatureGroupVersion, 0, 1},
	{metaimage.FeatureKRaftVersion, 0, 0},
	{metaimage.FeatureMetadataVersion, 7, 33},
	{metaimage.FeatureShareVersion, 0, 2},
	{metaimage.FeatureStreamsVersion, 0, 1},
	{metaimage.FeatureTransactionVersion, 0, 2},
}

// featuresWithZeroFrom is the first version that lists features whose minimum level is 0. Some
// older clients reject such features (KIP-1022).
const featuresWithZeroFrom = 4

// apiVersions handles ApiVersions (key 18).
//
//   - v3 adds the client's software name and version. A value that does not match Kafka's pattern
//     returns INVALID_REQUEST.
//   - v3 also adds features.
//   - v5 adds the cluster and node IDs that the client expects. A mismatch returns
//     REBOOTSTRAP_REQUIRED (KIP-1242).
func (h *Handler) apiVersions(req *server.Request, r *kmsg.ApiVersionsRequest) kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	if code := bootstrapCheck(r, h.cfg.ClusterID, h.cfg.NodeID); code != kafka.ErrNone {
		resp.ErrorCode = int16(code)
		return resp
	}
	req.Conn.SoftwareName, req.Conn.SoftwareVersion = clientText(r.ClientSoftwareName), clientText(r.ClientSoftwareVersion)
	resp.ApiKeys = h.rules.apiKeys()
	img := h.cfg.Manager.Image()
	h.rules.addFeatures(r, resp, img)
	_, asked := metarecord.Level(resp)
	if asked && h.cfg.Unfinalized != nil && h.cfg.Unfinalized() {
		resp.SupportedFeatures = append(resp.SupportedFeatures,
			kmsg.ApiVersionsResponseSupportedFeature{Name: extension.FeatureUnfinalized, MaxVersion: 1})
	}
	if usergroups.Marked(&r.UnknownTags) && h.cfg.Logins.AssignsGroups() {
		usergroups.Mark(&resp.UnknownTags)
	}
	if backupapi.HasDrill(&r.UnknownTags) && isDrill(img) {
		backupapi.MarkDrill(&resp.UnknownTags)
	}
	return resp
}

// isDrill needs no permission, because every service must be able to recognize a drill.
func isDrill(img *metaimage.Image) bool {
	marked, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceBroker}, backupapi.DrillProperty)
	return strings.EqualFold(strings.TrimSpace(marked.Value), "true")
}

// bootstrapCheck validates the client's software name and version, and the cluster and node IDs
// that it expects.
func bootstrapCheck(r *kmsg.ApiVersionsRequest, clusterID string, nodeID int32) kafka.ErrorCode {
	if r.Version >= 3 && (!validSoftware(r.ClientSoftwareName) || !validSoftware(r.ClientSoftwareVersion)) {
		return kafka.ErrInvalidRequest
	}
	if r.Version < 5 {
		return kafka.ErrNone
	}
	namesCluster, namesNode := r.ClusterID != nil && *r.ClusterID != "", r.NodeID >= 0
	switch {
	case namesCluster != namesNode:
		return kafka.ErrInvalidRequest
	case namesCluster && (*r.ClusterID != clusterID || r.NodeID != nodeID):
		return kafka.ErrRebootstrapRequired
	}
	return kafka.ErrNone
}

func (t *ruleTable) addFeatures(r *kmsg.ApiVersionsRequest, resp *kmsg.ApiVersionsResponse, img *metaimage.Image) {
	if r.Version < 3 {
		return
	}
	for _, f := range supportedFeatures {
		if f.max == 0 || f.min == 0 && r.Version < featuresWithZeroFrom {
			continue
		}
		sf := kmsg.NewApiVersionsResponseSupportedFeature()
		sf.Name, sf.MinVersion, sf.MaxVersion = f.name, f.min, f.max
		resp.SupportedFeatures = append(resp.SupportedFeatures, sf)
	}
	if !mixed.Active(t.mixed, img) { // a Kafka cluster has no level
		metarecord.SetLevel(r, resp, int16(img.Level()))
	}
	if _, asked := metarecord.Level(resp); asked { // Kafka's tools list only Kafka's features
		resp.SupportedFeatures = append(resp.SupportedFeatures,
			kmsg.ApiVersionsResponseSupportedFeature{Name: metaimage.FeatureLevels, MaxVersion: int16(metaimage.LevelNewest)})
	}
	resp.FinalizedFeaturesEpoch = img.Offset()
	for name, level := range img.Features() {
		ff := kmsg.NewApiVersionsResponseFinalizedFeature()
		ff.Name, ff.MinVersionLevel, ff.MaxVersionLevel = name, level, level
		resp.FinalizedFeatures = append(resp.FinalizedFeatures, ff)
	}
}

// validSoftware reports whether a client's software name or version matches the pattern of KIP-511:
// letters, digits, dots and dashes, starting and ending with a letter or digit.
func validSoftware(s string) bool {
	alnum := func(c byte) bool {
		return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
	}
	if s == "" || !alnum(s[0]) || !alnum(s[len(s)-1]) {
		return false
	}
	for i := range len(s) {
		if c := s[i]; !alnum(c) && c != '.' && c != '-' {
			return false
		}
	}
	return true
}
