// Readable names for connectors, converters and properties, and the properties that most users set.
// Anything that is not listed here, such as a plugin, gets a name that is derived from its identifier.
/** @import { Plugin, PropertyDefinition } from './types.js' */

/** The spelling of words that are not ordinary lower case. */
const spellings = new Map([
  ...'API AWS ADLS BQ CDC CSV GCS GTID HTTP IAM ID JAAS JSON JWT KMS MQTT OAuth OAuth2 QoS S3 SAS SASL SQL SSE SSL TLS TTL URI URL UUID'.split(' '),
  ...'Avro BigQuery Iceberg Kafka MongoDB MySQL OpenSearch Parquet Redis Redshift Salesforce ServiceNow Snowflake'.split(' '),
].map((word) => [word.toLowerCase(), word]));
spellings.set('postgres', 'PostgreSQL').set('ms', '(ms)').set('millis', '(ms)').set('pk', 'primary key').set('db', 'database');

/** The connectors whose identifier does not name their system well, without -source or -sink. */
const systems = new Map(Object.entries({
  sql: 'SQL database', s3: 'Amazon S3', gcs: 'Google Cloud Storage', 'azure-blob': 'Azure Blob Storage', iceberg: 'Apache Iceberg',
  mysql: 'MySQL and MariaDB', 'mongodb-changestream': 'MongoDB change stream', redshift: 'Amazon Redshift', bigquery: 'Google BigQuery',
}));

const converters = new Map(Object.entries({
  json: 'JSON', string: 'Text', avro: 'Avro (Schema Registry)', protobuf: 'Protobuf (Schema Registry)', jsonschema: 'JSON Schema (Schema Registry)',
  bytes: 'Raw bytes', cloudevents: 'CloudEvents',
}));

/** The properties that the form always shows if a connector has them, by section, with their labels. */
export const mainProperties = {
  Connection: new Map(Object.entries({
    'database.hostname': 'Host', 'database.port': 'Port', 'database.dbname': 'Database', 'database.user': 'User', 'database.password': 'Password',
    'connection.url': 'URL', 'connection.uri': 'Connection string', 'http.api.url': 'URL', 'http.request.url': 'URL', 'auth.type': 'Authentication',
    'connection.user': 'User', 'connection.username': 'User', 'connection.password': 'Password',
    'mongodb.connection.string': 'Connection string', 'mongodb.user': 'User', 'mongodb.password': 'Password',
    'mqtt.server.uri': 'Broker URI', 'mqtt.username': 'User', 'mqtt.password': 'Password',
    'redis.host': 'Host', 'redis.port': 'Port', 'redis.username': 'User', 'redis.password': 'Password',
    'aws.redshift.domain': 'Host', 'aws.redshift.port': 'Port', 'aws.redshift.database': 'Database', 'aws.redshift.user': 'User', 'aws.redshift.password': 'Password',
    's3.bucket.name': 'S3 bucket', 's3.region': 'S3 region', 'store.url': 'S3 endpoint', 'aws.access.key.id': 'Access key ID', 'aws.secret.access.key': 'Secret access key',
    'azblob.container.name': 'Container', 'azblob.account.name': 'Account', 'azblob.account.key': 'Account key',
    'gcs.bucket.name': 'Bucket', 'gcs.credentials.json': 'Credentials (JSON)',
    'iceberg.catalog.uri': 'Catalog URI', 'iceberg.catalog.warehouse': 'Warehouse', 'iceberg.catalog.token': 'Token',
    'salesforce.instance': 'Instance URL', 'salesforce.grant.type': 'Grant type', 'salesforce.consumer.key': 'Consumer key', 'salesforce.consumer.secret': 'Consumer secret',
    'salesforce.username': 'User', 'salesforce.password': 'Password',
    'servicenow.url': 'Instance URL', 'servicenow.user': 'User', 'servicenow.password': 'Password',
    project: 'Project', keySource: 'Source of the key', keyfile: 'Service account key',
    'snowflake.url.name': 'Account URL', 'snowflake.user.name': 'User', 'snowflake.private.key': 'Private key', 'snowflake.role.name': 'Role',
  })),
  Data: new Map(Object.entries({
    topics: 'Topics', file: 'File', format: 'File format', database: 'Database', collection: 'Collection', defaultDataset: 'Dataset',
    'database.include.list': 'Databases', 'collection.include.list': 'Collections', 'table.include.list': 'Tables', 'table.whitelist': 'Tables', 'iceberg.tables': 'Tables',
    'snowflake.database.name': 'Database', 'snowflake.schema.name': 'Schema', 'servicenow.table': 'Table', 'table.name.format': 'Table', 'index.name.format': 'Index',
    'salesforce.object': 'Object', 'salesforce.cdc.name': 'Change event channel', 'salesforce.platform.event.name': 'Platform event',
    'mqtt.topics': 'MQTT topics', 'mqtt.topic': 'MQTT topic', 'redis.type': 'Redis data type', 'redis.keyspace': 'Key prefix',
    topic: 'Topic', 'kafka.topic': 'Kafka topic', 'topic.prefix': 'Topic prefix', 'snapshot.mode': 'Snapshot',
    mode: 'Polling mode', 'incrementing.column.name': 'Incrementing column', 'timestamp.column.name': 'Timestamp column',
    'insert.mode': 'Insert mode', 'pk.mode': 'Source of the primary key', 'pk.fields': 'Primary key fields', 'auto.create': 'Create missing tables',
    'format.class': 'Object format', 'flush.size': 'Records per object',
  })),
};

const otherLabels = new Map(Object.entries({
  'key.converter': 'Key format', 'key.converter.schemas.enable': 'Keys include their schema', 'key.converter.schema.registry.url': 'Schema Registry URL for keys',
  'value.converter': 'Value format', 'value.converter.schemas.enable': 'Values include their schema', 'value.converter.schema.registry.url': 'Schema Registry URL for values',
  'header.converter': 'Header format', 'tasks.max': 'Maximum number of tasks', 'topics.regex': 'Topic pattern', 'errors.deadletterqueue.topic.name': 'Dead letter topic',
  'database.sslmode': 'SSL mode', 'database.sslrootcert': 'CA certificate', 'database.sslcert': 'Client certificate', 'database.sslkey': 'Client key',
  'database.sslpassword': 'Password of the client key',
}));

/** @param {string} text */
export const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {string} identifier */
function words(identifier) {
  const parts = identifier.replace(/([a-z\d])([A-Z])/g, '$1 $2').toLowerCase().split(/[\s._-]+/);
  return capitalize(parts.map((word) => spellings.get(word) ?? word).join(' ').trim());
}

/** @param {PropertyDefinition} definition */
export function propertyLabel({ name, display_name }) {
  const listed = [...Object.values(mainProperties), otherLabels].find((labels) => labels.has(name))?.get(name);
  return listed ?? (display_name && display_name !== name ? display_name : words(name));
}

/** @param {Plugin} plugin */
export function pluginTitle(plugin) {
  const name = plugin.class.replace(/^.*\./, '').replace(/-(source|sink)$|(Source|Sink)?Connector$/, '');
  return systems.get(name) ?? (words(name) || plugin.class);
}

/**
 * Returns the short name of a converter, such as avro.
 * @param {string} value The value of a converter property.
 */
export const converterKind = (value) => value.trim().replace(/^.*\.|Converter$/g, '').toLowerCase().replace('bytearray', 'bytes');

/**
 * Returns the values and the labels of a worker's converters. The usual ones come first.
 * @param {Plugin[]} plugins
 * @returns {[string, string][]}
 */
export function converterChoices(plugins) {
  const order = [...converters.keys()].reverse(), rank = (/** @type {string} */ value) => order.indexOf(converterKind(value));
  return plugins.filter((p) => p.type === 'converter').map((p) => p.also?.[0] ?? p.class).sort((a, b) => rank(b) - rank(a))
    .map((value) => [value, converters.get(converterKind(value)) ?? words(converterKind(value))]);
}
