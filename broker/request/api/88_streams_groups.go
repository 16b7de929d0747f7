package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
)

// streamsEnabled reports whether the broker serves streams groups (KIP-1071).
func (h *Handler) streamsEnabled() bool {
	img := h.cfg.Manager.Image()
	return img.Feature(metaimage.FeatureStreamsVersion) >= 1 && config.ListsProtocol(h.cfg.Layers(img, ""), "streams")
}

// streamsHeartbeat handles StreamsGroupHeartbeat (key 88). If the group's internal topics are
// missing, it creates them with the member's permissions.
func (h *Handler) streamsHeartbeat(req *server.Request, r *kmsg.StreamsGroupHeartbeatRequest) kmsg.Response {
	if !h.streamsEnabled() {
		return group.Refuse(r, kafka.ErrUnsupportedVersion)
	}
	if message := checkTopologyNames(group.StreamsTopics(r)); message != "" {
		resp := group.Refuse(r, kafka.ErrStreamsInvalidTopology).(*kmsg.StreamsGroupHeartbeatResponse)
		resp.ErrorMessage = &message
		return resp
	}
	if resp := group.CheckStreamsHeartbeat(r); resp != nil {
		return resp
	}
	resp := h.callGroup(req, r, r.Group)
	missing, ok := resp.(*group.StreamsTopicsMissing)
	if !ok {
		return resp
	}
	if problem := h.createStreamsTopics(req, missing.Create, missing.HeartbeatIntervalMillis); problem != "" {
		missing.AddDetail(problem)
	}
	return missing.StreamsGroupHeartbeatResponse
}

// checkTopologyNames returns the reason why a topology may not use the topics, or "".
func checkTopologyNames(topics []string) string {
	if internal := slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return !metaimage.IsInternal(name) }); len(internal) > 0 {
		return "Use of Kafka internal topics " + strings.Join(internal, ",") + " in a Kafka Streams topology is prohibited."
	}
	if invalid := slices.DeleteFunc(slices.Clone(topics), validTopicName); len(invalid) > 0 {
		return fmt.Sprintf("Topic names %.4000s are not valid topic names.", strings.Join(invalid, ","))
	}
	return ""
}

// createStreamsTopics creates the internal topics of a streams group. It returns the reason why it
// could not, or "". The next heartbeat repeats a failed creation.
func (h *Handler) createStreamsTopics(req *server.Request, topics []kmsg.CreateTopicsRequestTopic, timeoutMs int32) string {
	may := h.accessFor(req)
	var denied []string
	for _, t := range topics {
		if !may.MayCluster(acl.Create) && !may.May(acl.Create, acl.Topic, t.Topic) {
			may.AuditDenied(kmsg.CreateTopics.Int16())
			denied = append(denied, t.Topic)
		}
	}
	if len(denied) > 0 {
		return fmt.Sprintf("Unauthorized to CREATE on topics %.4000s.", strings.Join(denied, ", "))
	}
	create := &kmsg.CreateTopicsRequest{Version: 7, Topics: slices.Clone(topics), TimeoutMillis: timeoutMs}
	resp := h.forwardFor(req, create).(*kmsg.CreateTopicsResponse)
	may.AuditChange(create, resp)
	var failures []string
	for _, t := range resp.Topics {
		if code := kafka.ErrorCode(t.ErrorCode); code != kafka.ErrNone && code != kafka.ErrTopicAlreadyExists {
			failures = append(failures, fmt.Sprintf("%s (%.1000s)", t.Topic, cmp.Or(deref(t.ErrorMessage), code.Error())))
		}
	}
	const shownMax = 3
	switch {
	case len(failures) == 0:
		return ""
	case len(failures) > shownMax:
		return fmt.Sprintf("Creation failed: %s and %d more.", strings.Join(failures[:shownMax], ", "), len(failures)-shownMax)
	}
	return "Creation failed: " + strings.Join(failures, ", ") + "."
}

// streamsDescription handles StreamsGroupTopologyDescriptionUpdate (key 93).
func (h *Handler) streamsDescription(req *server.Request, r *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) kmsg.Response {
	if !h.streamsEnabled() {
		return group.Refuse(r, kafka.ErrUnsupportedVersion)
	}
	return h.callGroup(req, r, r.Group)
}

// describeStreamsGroups handles StreamsGroupDescribe (key 89). The caller must be allowed to describe
// the group and every topic of its topology.
func (h *Handler) describeStreamsGroups(req *server.Request, r *kmsg.StreamsGroupDescribeRequest) kmsg.Response {
	if !h.streamsEnabled() {
		return group.Refuse(r, kafka.ErrUnsupportedVersion)
	}
	resp := kmsg.NewPtrStreamsGroupDescribeResponse()
	may := h.accessFor(req)
	for _, id := range dedupe(r.Groups, func(id *string) string { return *id }) {
		one := *r
		one.Groups = []string{id}
		denied := func(code kafka.ErrorCode) kmsg.StreamsGroupDescribeResponseGroup {
			may.AuditDenied(r.Key())
			return group.Refuse(&one, code).(*kmsg.StreamsGroupDescribeResponse).Groups[0]
		}
		if !may.May(acl.Describe, acl.Group, id) {
			resp.Groups = append(resp.Groups, denied(kafka.ErrGroupAuthorizationFailed))
			continue
		}
		part, _ := h.callGroup(req, &one, id).(*kmsg.StreamsGroupDescribeResponse)
		if part == nil {
			return nil
		}
		described := part.Groups[0]
		switch {
		case described.Topology != nil && !mayDescribeTopology(&may, described.Topology):
			described = denied(kafka.ErrTopicAuthorizationFailed)
			described.ErrorMessage = ptr("The described group uses topics that the client is not authorized to describe.")
		case described.ErrorCode == 0 && r.IncludeAuthorizedOperations:
			described.AuthorizedOperations = may.Operations(acl.Group, id)
		}
		resp.Groups = append(resp.Groups, described)
	}
	return resp
}

func mayDescribeTopology(may *access.Permissions, t *kmsg.StreamsGroupDescribeResponseGroupTopology) bool {
	for _, s := range t.Subtopologies {
		names := slices.Concat(s.SourceTopics, s.RepartitionSinkTopics)
		for _, internal := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			names = append(names, internal.Topic)
		}
		if slices.ContainsFunc(names, func(name string) bool { return !may.May(acl.Describe, acl.Topic, name) }) {
			return false
		}
	}
	return true
}
