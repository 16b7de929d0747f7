package soak

import (
	"fmt"
	"slices"
	"strings"
)

// queries quotes names with ~, because a Go string cannot contain back quotes.
const queries = `SET 'auto.offset.reset' = 'earliest';
CREATE TABLE customers (id BIGINT PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC = 'shop.public.customers', FORMAT = 'AVRO');
CREATE TABLE orders (id BIGINT PRIMARY KEY, customer BIGINT, item STRING) WITH (KAFKA_TOPIC = 'shop.public.orders', FORMAT = 'AVRO');
CREATE STREAM payments (method STRING, cents BIGINT, paid_ms BIGINT) WITH (KAFKA_TOPIC = 'shop.public.payments', VALUE_FORMAT = 'AVRO', TIMESTAMP = 'paid_ms');
CREATE TABLE named_orders WITH (KAFKA_TOPIC = 'report.orders') AS
	SELECT o.id, AS_VALUE(o.id) AS ~order_id~, item AS ~item~, name AS ~name~ FROM orders o JOIN customers c ON o.customer = c.id;
CREATE TABLE revenue WITH (KAFKA_TOPIC = 'report.revenue') AS
	SELECT method, AS_VALUE(method) AS ~channel~, WINDOWSTART AS ~start_ms~, COUNT(*) AS ~payments~,
		CAST(SUM(cents) AS BIGINT) AS ~total~
	FROM payments WINDOW TUMBLING (SIZE 30 SECONDS) GROUP BY method;`

// startPipeline starts the services, the connectors, the queries, the queue's worker and the mirror.
func (c *company) startPipeline() {
	c.say("starting the pipeline")
	p := c.primary
	c.run(p, "moldau topic create shop.public.payments -p 3 -c remote.storage.enable=true -c segment.ms=10000 -c local.retention.ms=5000")
	c.run(p, "moldau topic create shop.public.customers shop.public.orders -p 2 -c cleanup.policy=compact -c segment.ms=20000")
	c.run(p, "moldau config alter group receipts --config share.auto.offset.reset=earliest --config share.isolation.level=read_committed")

	if !c.onHosts() {
		c.awaitReady(
			c.startService(p, "registry", "registry"),
			c.startService(p, "connect", "connect", workerProperties(p.urls["registry"])...),
			c.startService(p, "sql", "sql server", append(sqlProperties(c.path("sql")), "moldau.sql.postgres.listener=none",
				"ksql.connect.url="+p.urls["connect"], "ksql.schema.registry.url="+p.urls["registry"],
				"ksql.schema.registry.basic.auth.credentials.source=USER_INFO", "ksql.schema.registry.basic.auth.user.info=sql:"+password("sql"))...))
	}
	c.awaitChildren()

	c.createConnector("capture", "connector.class=postgres-source", "database.hostname="+c.serverAddress(), fmt.Sprint("database.port=", c.databasePort),
		"database.dbname=shop", "database.user=capture", "topic.prefix=shop", "slot.name=shop",
		"transforms=row,id", "transforms.row.type=ExtractNewRecordState", "transforms.id.type=ExtractField$Key", "transforms.id.field=id")
	for _, t := range tables[:3] {
		c.run(p, "moldau consume -n 1 --read-committed "+t.topic)
	}
	if *plant {
		c.say("losing the first payment of partition 0 before any consumer has read it")
		c.run(p, "moldau topic purge shop.public.payments --partition 0 --before 1")
	}

	c.writeFile("queries.sql", strings.ReplaceAll(queries, "~", "`"))
	c.run(p, "moldau sql -f queries.sql")
	c.createSink("tables", `topics.regex=shop\\.public\\..*`, "pk.mode=record_key", "pk.fields=id", "delete.enabled=true")
	c.createSink("join", "topics=report.orders", "pk.mode=record_key", "pk.fields=order_id", "delete.enabled=true")
	c.createSink("window", "topics=report.revenue", "key.converter=bytes", "pk.mode=record_value", "pk.fields=channel,start_ms")

	c.add("worker", "", "env "+strings.Join(p.env("worker"), " ")+" moldau consume "+payments.topic+" --share --group receipts --format json >>receipts.jsonl")
	c.awaitReady(c.startService(c.standby, "mirror", "mirror run", append(p.clientProperties("source.", "mirror"), `topics=(shop|report)\\..*`)...))
	// A mirror does not copy the tiering. Without it, the standby would keep each small segment.
	c.await("the standby's topic", func() error {
		_, err := c.try(c.standby, "moldau topic alter shop.public.payments -c remote.storage.enable=true -c local.retention.ms=5000")
		return err
	})
}

func workerProperties(registry string) []string {
	lines := []string{"exactly.once.source.support=enabled", "offset.storage.partitions=2", "status.storage.partitions=2"}
	for _, converter := range []string{"key.converter", "value.converter"} {
		lines = append(lines, converter+"=avro", converter+".schema.registry.url="+registry,
			converter+".basic.auth.credentials.source=USER_INFO", converter+".basic.auth.user.info=connect:"+password("connect"))
	}
	return lines
}

func sqlProperties(stateDir string) []string {
	return []string{"ksql.service.id=shop", "ksql.streams.state.dir=" + stateDir, "ksql.streams.commit.interval.ms=1000"}
}

func (c *company) createConnector(name string, properties ...string) {
	file := "connector-" + name + ".properties"
	c.writeFile(file, append(properties, "name="+name)...)
	c.run(c.primary, "moldau connector create "+file)
}

func (c *company) createSink(name string, properties ...string) {
	c.createConnector(name, slices.Concat(properties, []string{
		"connector.class=sql-sink", fmt.Sprintf("connection.url=jdbc:postgresql://%s:%d/reports", c.serverAddress(), c.databasePort), "connection.user=sink",
		"insert.mode=upsert", "auto.create=true", "transforms=shop,report",
		"transforms.shop.type=RegexRouter", `transforms.shop.regex=shop\\.public\\.(.*)`, "transforms.shop.replacement=shop_public_$1",
		"transforms.report.type=RegexRouter", `transforms.report.regex=report\\.(.*)`, "transforms.report.replacement=report_$1",
	})...)
}
