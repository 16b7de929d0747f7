package connect_test

import (
	"bytes"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/connect/worker"
)

// Configurations that the Java connectors require are accepted.
func TestRequiredJavaProperties(t *testing.T) {
	for _, c := range []string{
		"connector.class=io.confluent.connect.s3.S3SinkConnector topics=t s3.bucket.name=b flush.size=1 partitioner.class=io.confluent.connect.storage.partitioner.TimeBasedPartitioner path.format='y'=YYYY locale=en-US timezone=UTC",
		"connector.class=io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector topics=t aws.s3.bucket.name=b",
		"connector.class=io.aiven.kafka.connect.gcs.GcsSinkConnector topics=t gcs.bucket.name=b gcs.credentials.default=true format.output.type=json",
		"connector.class=io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector topics=t flush.size=3 azblob.account.name=a azblob.account.key=k azblob.container.name=c az.compression.type=gzip",
		"connector.class=io.confluent.connect.mqtt.MqttSourceConnector mqtt.server.uri=tcp://h mqtt.topics=a/+ kafka.topic=t mqtt.clean.session.enabled=true mqtt.qos=0 confluent.topic.bootstrap.servers=b",
		"connector.class=io.confluent.connect.mqtt.MqttSinkConnector topics=t mqtt.server.uri=ssl://h mqtt.qos=2 mqtt.ssl.trust.store.path=t.jks confluent.license=",
		"connector.class=com.redis.kafka.connect.RedisSinkConnector topics=t redis.uri=redis://h redis.command=HSET redis.type=HASH",
		"connector.class=com.github.jcustenborder.kafka.connect.redis.RedisSinkConnector topics=t redis.hosts=h:1 redis.client.mode=Standalone",
		"connector.class=org.apache.iceberg.connect.IcebergSinkConnector topics=t iceberg.tables=a.b iceberg.catalog.type=rest iceberg.catalog.uri=http://h iceberg.catalog.io-impl=x iceberg.table.a.b.partition-by=c iceberg.control.topic=c",
		"connector.class=io.confluent.connect.elasticsearch.ElasticsearchSinkConnector topics=t connection.url=http://a schema.ignore=true",
		"connector.class=io.debezium.connector.postgresql.PostgresConnector database.hostname=h database.user=u database.dbname=d topic.prefix=p schema.name.adjustment.mode=avro",
		"connector.class=io.debezium.connector.mysql.MySqlConnector database.hostname=h database.user=u database.server.id=184054 topic.prefix=p schema.name.adjustment.mode=avro schema.history.internal.kafka.topic=t",
		"connector.class=io.confluent.connect.jdbc.JdbcSourceConnector connection.url=jdbc:mysql://h/d mode=bulk topic.prefix=p db.timezone=UTC",
	} {
		values := map[string]string{"name": "n"}
		for _, one := range strings.Fields(c) {
			name, value, _ := strings.Cut(one, "=")
			values[name] = value
		}
		if _, wrong := worker.NewPlan(connect.Connectors(), nil, values); len(wrong) > 0 {
			t.Errorf("%s: %v", values["connector.class"], wrong)
		}
	}
}

// Numbers need no quotes. Settings that the worker cannot honor are rejected, and settings without
// effect are reported.
func TestPropertyValidation(t *testing.T) {
	brokers, dir := fakeCluster(t), t.TempDir()
	o := start(t, brokers)
	config := map[string]any{"connector.class": "file-source", "file": filepath.Join(dir, "in"), "topic": "t", "tasks.max": 1, "errors.log.enable": true}
	o.must("POST", "/connectors", map[string]any{"name": "r", "config": config})
	config["exactly.once.support"] = "required"
	if status, reply := o.call("PUT", "/connectors/r/config", config); status != http.StatusBadRequest || !strings.Contains(reply, "exactly.once.source.support=enabled") {
		t.Errorf("without exactly-once support, the worker returned %d %s", status, reply)
	}
	var log bytes.Buffer
	err := runStandaloneTo(t, &log, brokers, &connect.Standalone{Idle: time.Millisecond, Configs: []map[string]string{
		{"name": "r", "connector.class": "file-source", "file": filepath.Join(dir, "in"), "topic": "t", "config.action.reload": "none"},
	}})
	if !errors.Is(err, connect.ErrIdle) || !strings.Contains(log.String(), "config.action.reload") {
		t.Errorf("it ended with %v, and the log has %s", err, log.String())
	}
}
