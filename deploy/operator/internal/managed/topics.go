package managed

import (
	"context"
	"encoding/base64"
	"math"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

// reasonTopicDeleted is the reason of a KafkaTopic whose topic someone else has deleted.
const reasonTopicDeleted = "TopicDeleted"

// followTopic compares a KafkaTopic with its topic in the cluster. It ignores other kinds.
func (i *item) followTopic(ctx context.Context, cluster *admin.Client) error {
	if i.Spec.Kind() != resource.KindTopic {
		return nil
	}
	request := kmsg.NewPtrMetadataRequest() // the client's own metadata is cached
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: new(i.Target())}}
	response, err := request.RequestWith(ctx, cluster.Kafka())
	if err != nil {
		return err
	}
	for _, topic := range response.Topics {
		switch topic.ErrorCode {
		case 0:
			return i.recordTopic(base64.RawURLEncoding.EncodeToString(topic.TopicID[:]))
		case kerr.UnknownTopicOrPartition.Code:
			return i.recordTopic("")
		}
		err = kerr.ErrorForCode(topic.ErrorCode)
	}
	return err
}

// recordTopic stores the ID of the topic, which is empty if the topic does not exist. It returns an error if the
// recorded topic is gone, because an empty topic with the same name would hide the loss.
func (i *item) recordTopic(id string) error {
	known := i.status.TopicID
	if known == "" || known == id || known == i.Annotations[api.AnnotationDeletedTopic] {
		i.status.TopicID = id
		return nil
	}
	const format = "the topic %s was deleted with its records, and %s: restore it if you need them, " +
		"and then annotate this resource with %s=%s"
	state := "the operator does not create it again"
	if id != "" {
		state = "another topic has its name"
	}
	return rejectf(reasonTopicDeleted, format, i.Target(), state, api.AnnotationDeletedTopic, known)
}

// deletedTopics returns the metric that counts the resources with reasonTopicDeleted. It has no labels, because the
// metrics need no credentials.
func deletedTopics(ctx context.Context, cache client.Reader) prometheus.Collector {
	options := prometheus.GaugeOpts{
		Name: "moldau_operator_deleted_topics", Help: "KafkaTopic resources whose topic was deleted by someone else.",
	}
	return prometheus.NewGaugeFunc(options, func() (count float64) {
		var list api.List[resource.TopicSpec, api.ManagedStatus]
		if cache.List(ctx, &list, client.UnsafeDisableDeepCopy) != nil {
			return math.NaN()
		}
		for i := range list.Items {
			ready := meta.FindStatusCondition(list.Items[i].Status.Conditions, api.ConditionReady)
			if ready != nil && ready.Reason == reasonTopicDeleted {
				count++
			}
		}
		return count
	})
}
