package rest

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/wire"
	"github.com/moldau/moldau/serde"
)

const strategyPackage = "io.confluent.kafka.serializers.subject."

// strategyOf returns the API's name for the class of a subject name strategy.
func strategyOf(class string) string {
	switch strings.TrimPrefix(strings.ToLower(class), strategyPackage) {
	case "recordnamestrategy":
		return formats.RecordName
	case "topicrecordnamestrategy":
		return formats.TopicRecordName
	}
	return formats.TopicName
}

func settings() []service.Setting {
	strategies := []string{strategyPackage + "TopicNameStrategy", strategyPackage + "RecordNameStrategy", strategyPackage + "TopicRecordNameStrategy"}
	sources := []string{"URL", "USER_INFO"}
	all := []service.Setting{
		{Name: "advertised.listeners", Kind: service.List, Doc: "URL that starts base_uri and the links in responses. The default is host.name, or the Host header of the request."},
		{Name: "api.v2.enable", Kind: service.Bool, Default: "true", Doc: "Whether to serve the v2 API."},
		{Name: "api.v3.enable", Kind: service.Bool, Default: "true", Doc: "Whether to serve the v3 API."},
		{Name: "api.endpoints.allowlist", Kind: service.List, Doc: "Endpoints to serve, such as api.v3.topics.list or api.v3.produce.*. The default is all endpoints."},
		{Name: "api.endpoints.blocklist", Kind: service.List, Doc: "Endpoints not to serve."},
		{Name: "api.v3.produce.batch.maximum.entries", Kind: service.Number, Default: "10", Doc: "Maximum number of entries in a request to records:batch."},
		{Name: "confluent.resource.name.authority", Doc: "Authority in the resource names of the v3 API."},

		{Name: "schema.registry.url", Kind: service.List, Doc: "URLs of the schema registry. The default is the registry of this node or host."},
		{Name: "schema.registry.basic.auth.user.info", Doc: "Credentials for the schema registry, as user:password. The default is the caller's credentials."},
		{Name: "schema.registry.basic.auth.credentials.source", Default: "URL", OneOf: sources, Doc: "Source of the credentials for the schema registry. The proxy uses either source."},
		{Name: "basic.auth.user.info", Doc: "Alias of schema.registry.basic.auth.user.info."},
		{Name: "basic.auth.credentials.source", Default: "URL", OneOf: sources, Doc: "Alias of schema.registry.basic.auth.credentials.source."},
		{Name: "key.subject.name.strategy", Default: strategies[0], OneOf: strategies, Doc: "Default subject name strategy for keys."},
		{Name: "value.subject.name.strategy", Default: strategies[0], OneOf: strategies, Doc: "Default subject name strategy for values."},
		{Name: serde.IgnoreRulesProperty, Kind: service.Bool, Default: "false", Doc: "Whether to write with schemas whose data contract rules Moldau cannot run. Conditions are then not checked, and fields that a rule encrypts are written in plaintext."},
		{Name: "moldau.rest.subject.check", Kind: service.Bool, Default: "true", Doc: "Whether a schema ID in a produce request must be registered under the record's subject."},
		{Name: "moldau.rest.json.keys.normalize", Kind: service.Bool, Default: "true",
			Doc: "Whether equal JSON keys get equal bytes, as in Confluent's proxy. " +
				"With false, keys keep their escapes and digits, as in version 0.4."},

		{Name: "producer.compression.type", Default: "none", OneOf: []string{"none", "gzip", "snappy", "lz4", "zstd"}, Doc: "Compression of the batches."},
		{Name: "producer.max.request.size", Kind: service.Number, Default: "1048576", Doc: "Maximum size of a record in bytes."},
		{Name: "producer.delivery.timeout.ms", Kind: service.Millis, Default: "30000", Doc: "How long the proxy retries a record."},

		{Name: "consumer.request.timeout.ms", Kind: service.Millis, Default: "1000", Doc: "How long a poll waits for records by default."},
		{Name: "consumer.request.max.bytes", Kind: service.Number, Default: "67108864", Doc: "Maximum size of the keys and values of a poll in bytes. A response also ends after 8 MiB."},
		{Name: "fetch.min.bytes", Kind: service.Number, Default: "-1", Doc: "Size of the keys and values in bytes for which a poll waits. With -1, a poll returns the first records."},
		{Name: "consumer.instance.timeout.ms", Kind: service.Millis, Default: "300000", Doc: "Idle time after which a consumer instance is deleted."},
		{Name: "consumer.session.timeout.ms", Kind: service.Millis, Default: "45000", Doc: "Time after which a group reassigns the partitions of a proxy that has crashed."},
		{Name: "consumer.max.poll.interval.ms", Kind: service.Millis, Default: "300000",
			Doc: "How long a rebalance waits for an instance to commit or to poll again."},
		{Name: "consumer.auto.offset.reset", Default: "latest", OneOf: []string{"earliest", "latest", "none"}, Doc: "Default auto.offset.reset of an instance."},
		{Name: "consumer.enable.auto.commit", Kind: service.Bool, Default: "true", Doc: "Default auto.commit.enable of an instance."},
		{Name: "consumer.auto.commit.interval.ms", Kind: service.Millis, Default: "5000", Doc: "Minimum time between the automatic commits at the start of polls."},
		{Name: "consumer.isolation.level", Default: "read_committed",
			OneOf: []string{"read_uncommitted", "read_committed"},
			Doc:   "Isolation level of all instances. With read_uncommitted, they also receive aborted records."},

		{Name: "moldau.rest.peers", Kind: service.List, Doc: "URLs of the proxies behind one load balancer. A host name stands for all of its addresses."},
		{Name: "moldau.rest.request.max.bytes", Kind: service.Number, Default: "16777216", Doc: "Maximum size of a request body, or of one record in a stream, in bytes."},
		{Name: "moldau.rest.memory.bytes", Kind: service.Number, Default: "134217728", Doc: "Memory for all running requests and fetches in bytes. One user gets at most three quarters of it. Further requests get status 429."},
		{Name: "moldau.rest.idle.connections.max", Kind: service.Number, Default: "2000", Doc: "Maximum number of HTTP connections without a running request. Above it, the proxy closes the oldest one of the client address that has the most."},
		{Name: "moldau.rest.client.timeout.ms", Kind: service.Millis, Default: "30000", Doc: "How long a client may take to send a request body, or to receive a response."},
		{Name: "moldau.rest.consumers.max", Kind: service.Number, Default: "1000", Doc: "Maximum number of consumer instances."},
		{Name: "moldau.rest.consumers.per.user.max", Kind: service.Number, Default: "200", Doc: "Maximum number of consumer instances of an authenticated user."},

		{Name: "kafka.rest.resource.extension.class", Kind: service.Unsupported, Doc: "Java classes cannot be loaded; with authentication.method, the proxy acts as its callers"},
		{Name: "moldau.rest.decimal.check", Kind: service.Unsupported, OneOf: []string{"true"},
			Doc: "an Avro decimal must fit its precision; correct the producers or the schema, and remove the setting"},
		{Name: "rate.limit.enable", Kind: service.Unsupported, OneOf: []string{"false"}, Doc: "use the cluster's quotas"},
		{Name: "api.v3.produce.rate.limit.enabled", Kind: service.Unsupported, OneOf: []string{"false"}, Doc: "use the cluster's quotas"},
	}
	for _, name := range registryTLSSettings() {
		all = append(all, service.Setting{Name: registryPrefix + name, Doc: "Like " + name + ", for connections to the schema registry."})
	}
	for _, name := range []string{
		"id", "debug", "zookeeper.connect", "producer.threads", "consumer.threads", "consumer.iterator.backoff.ms", "consumer.iterator.timeout.ms",
		"producer.acks", "producer.enable.idempotence", "producer.linger.ms", "producer.batch.size", "producer.retries",
	} {
		all = append(all, service.Setting{Name: name, Kind: service.Ignored})
	}
	return all
}

// checkSettings checks what the kinds of the settings do not.
func checkSettings(s *service.Settings) error {
	for _, row := range settings() {
		mayBeZero := slices.Contains([]string{"fetch.min.bytes", "consumer.auto.commit.interval.ms", "consumer.request.timeout.ms"}, row.Name)
		if !mayBeZero && (row.Kind == service.Number && s.Number(row.Name) <= 0 || row.Kind == service.Millis && s.Millis(row.Name) <= 0) {
			return fmt.Errorf("invalid value for setting %s: must be positive", row.Name)
		}
	}
	for _, text := range s.List("advertised.listeners") {
		if u, err := url.Parse(text); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil {
			return fmt.Errorf("invalid value %q for setting advertised.listeners: must be http://host:port or https://host:port", redact.URL(text))
		}
	}
	return nil
}

// checkEndpoints rejects a name that selects no endpoint, because its operator expects a restriction.
func checkEndpoints(s *service.Settings, routes []wire.Route) error {
	for _, setting := range []string{"api.endpoints.allowlist", "api.endpoints.blocklist"} {
		for _, entry := range s.List(setting) {
			if slices.ContainsFunc(routes, func(r wire.Route) bool { return r.Matches(entry) }) {
				continue
			}
			var names []string
			for _, r := range routes {
				names = append(names, r.Name)
			}
			slices.Sort(names)
			return fmt.Errorf("invalid value %q for setting %s: the endpoints are %s", entry, setting, strings.Join(slices.Compact(names), ", "))
		}
	}
	return nil
}
