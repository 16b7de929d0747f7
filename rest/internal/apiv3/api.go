package apiv3

import (
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/producer"
	"github.com/moldau/moldau/rest/internal/wire"
)

// API holds the dependencies of the handlers.
type API struct {
	Producer *producer.Producer
	Registry *formats.Registry
	Encoder  *formats.Encoder
	// ClusterID returns the last known ID of the cluster.
	ClusterID func() string
	// Authority is the authority in resource names.
	Authority       string
	BatchEntriesMax int
}

// Routes returns the endpoints.
func (a *API) Routes() (routes []wire.Route) {
	stream := func(pattern, name string, handle func(*call) error) {
		routes = append(routes, wire.Route{Pattern: pattern, Name: "api.v3." + name, Handle: func(r *wire.Request) error {
			c := &call{Request: r, api: a, cluster: a.ClusterID()}
			if given := r.PathValue("cluster_id"); given != "" && given != c.cluster {
				return notFound("cluster", given)
			}
			return handle(c)
		}})
	}
	add := func(pattern, name string, handle func(*call) error) {
		stream(pattern, name, func(c *call) error {
			defer c.Bound()()
			return handle(c)
		})
	}
	add("GET /v3/clusters", "clusters.list", list("KafkaCluster", clusters))
	add("GET /v3/clusters/{cluster_id}", "clusters.get", one(clusters))
	add("GET /v3/clusters/{cluster_id}/brokers", "brokers.list", list("KafkaBroker", brokers))
	add("GET /v3/clusters/{cluster_id}/brokers/{broker_id}", "brokers.get", one(brokers))
	add("GET /v3/clusters/{cluster_id}/brokers/{broker_id}/partition-replicas", "replicas.search-by-broker", list("KafkaReplica", brokerReplicas))

	add("GET /v3/clusters/{cluster_id}/acls", "acls.list", list("KafkaAcl", searchACLs))
	add("POST /v3/clusters/{cluster_id}/acls", "acls.create", createACL)
	add("POST /v3/clusters/{cluster_id}/acls:batch", "acls.batch-create", createACLs)
	add("DELETE /v3/clusters/{cluster_id}/acls", "acls.delete", deleteACLs)

	add("GET /v3/clusters/{cluster_id}/broker-configs", "cluster-configs.list", list("KafkaClusterConfig", configs))
	add("POST /v3/clusters/{cluster_id}/broker-configs:alter", "cluster-configs.alter", alterConfigs)
	add("GET /v3/clusters/{cluster_id}/broker-configs/{config}", "cluster-configs.get", one(configs))
	add("PUT /v3/clusters/{cluster_id}/broker-configs/{config}", "cluster-configs.update", setConfig)
	add("DELETE /v3/clusters/{cluster_id}/broker-configs/{config}", "cluster-configs.delete", resetConfig)
	add("GET /v3/clusters/{cluster_id}/brokers/-/configs", "brokers-configs.list", list("KafkaBrokerConfig", allBrokerConfigs))
	add("GET /v3/clusters/{cluster_id}/brokers/{broker_id}/configs", "broker-configs.list", list("KafkaBrokerConfig", configs))
	add("POST /v3/clusters/{cluster_id}/brokers/{broker_id}/configs:alter", "broker-configs.alter", alterConfigs)
	add("GET /v3/clusters/{cluster_id}/brokers/{broker_id}/configs/{config}", "broker-configs.get", one(configs))
	add("PUT /v3/clusters/{cluster_id}/brokers/{broker_id}/configs/{config}", "broker-configs.update", setConfig)
	add("DELETE /v3/clusters/{cluster_id}/brokers/{broker_id}/configs/{config}", "broker-configs.delete", resetConfig)
	add("GET /v3/clusters/{cluster_id}/topics/-/configs", "topic-configs.list", list("KafkaTopicConfig", allTopicConfigs))
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/configs", "topic-configs.list", list("KafkaTopicConfig", configs))
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/default-configs", "topic-configs.list", list("KafkaTopicConfig", defaultConfigs))
	add("POST /v3/clusters/{cluster_id}/topics/-/configs:alter", "topic-configs.alter-multi", alterTopicsConfigs)
	add("POST /v3/clusters/{cluster_id}/topics/{topic}/configs:alter", "topic-configs.alter", alterConfigs)
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/configs/{config}", "topic-configs.get", one(configs))
	add("PUT /v3/clusters/{cluster_id}/topics/{topic}/configs/{config}", "topic-configs.update", setConfig)
	add("DELETE /v3/clusters/{cluster_id}/topics/{topic}/configs/{config}", "topic-configs.delete", resetConfig)

	add("GET /v3/clusters/{cluster_id}/consumer-groups", "consumer-groups.list", list("KafkaConsumerGroup", groups))
	add("GET /v3/clusters/{cluster_id}/consumer-groups/{group}", "consumer-groups.get", one(groups))
	add("GET /v3/clusters/{cluster_id}/consumer-groups/{group}/consumers", "consumers.list", list("KafkaConsumer", consumers))
	add("GET /v3/clusters/{cluster_id}/consumer-groups/{group}/consumers/{consumer}", "consumers.get", one(consumers))
	add("GET /v3/clusters/{cluster_id}/consumer-groups/{group}/consumers/{consumer}/assignments", "consumer-assignments.list", list("KafkaConsumerAssignment", assignments))
	add("GET /v3/clusters/{cluster_id}/consumer-groups/{group}/consumers/{consumer}/assignments/{topic}/partitions/{partition_id}", "consumer-assignments.get", one(assignments))
	add("GET /v3/clusters/{cluster_id}/consumer-groups/{group}/lag-summary", "consumer-group-lag-summary.get", one(lagSummary))
	add("GET /v3/clusters/{cluster_id}/consumer-groups/{group}/lags", "consumer-lags.list", list("KafkaConsumerLag", lags))
	add("GET /v3/clusters/{cluster_id}/consumer-groups/{group}/lags/{topic}/partitions/{partition_id}", "consumer-lags.get", one(lags))

	add("GET /v3/clusters/{cluster_id}/topics", "topics.list", list("KafkaTopic", topics))
	add("POST /v3/clusters/{cluster_id}/topics", "topics.create", createTopic)
	add("GET /v3/clusters/{cluster_id}/topics/{topic}", "topics.get", one(topics))
	add("PATCH /v3/clusters/{cluster_id}/topics/{topic}", "topics.partitions", growTopic)
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/partitions", "partitions.list", list("KafkaPartition", partitions))
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/partitions/{partition_id}", "partitions.get", one(partitions))
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/partitions/{partition_id}/offset", "partition-offsets.*", one(partitionOffsets))
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/partitions/{partition_id}/replicas", "replicas.list", list("KafkaReplica", replicas))
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/partitions/{partition_id}/replicas/{broker_id}", "replicas.get", one(replicas))
	add("GET /v3/clusters/{cluster_id}/topics/-/partitions/-/reassignment", "partition-reassignments.list", list("KafkaReassignment", reassignments))
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/partitions/-/reassignment", "partition-reassignments.search-by-topic", list("KafkaReassignment", reassignments))
	add("GET /v3/clusters/{cluster_id}/topics/{topic}/partitions/{partition_id}/reassignment", "partition-reassignments.get", one(reassignments))
	stream("POST /v3/clusters/{cluster_id}/topics/{topic}/records", "produce.produce-to-topic", produceStream)
	stream("POST /v3/clusters/{cluster_id}/topics/{topic}/records:batch", "batch-produce.produce-to-topic", produceBatch)
	add("DELETE /v3/clusters/{cluster_id}/topics/{topic}", "topics.delete", deleteTopic)
	return routes
}
