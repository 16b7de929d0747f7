package bigquery

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

// Sink returns the connector that writes records to BigQuery tables.
func Sink() *sdk.Connector {
	return &sdk.Connector{
		Name: "bigquery-sink", Classes: []string{"com.wepay.kafka.connect.bigquery.BigQuerySinkConnector"}, Kind: sdk.Sink,
		Paths: paths, Copy: copyOf,
		About:  "writes records to Google BigQuery tables",
		Config: append(connectionKeys(), tableKeys()...),
		NoEffect: []string{
			"useStorageWriteApi", "enableBatchMode", "commitInterval", "enableBatchLoad", "batchLoadIntervalSec", "gcsBucketName", "gcsFolderName", "autoCreateBucket",
			"schemaRetriever", "schemaRegistryLocation", "schemaRegistryClient.", "avroDataCacheSize", "threadPoolSize", "queueSize", "bufferSize", "maxWriteSize", "tableWriteWait",
			"mergeIntervalMs", "mergeRecordsThreshold", "intermediateTableSuffix", "allowSchemaUnionization", "bigQueryPartitionDecorator", "enableRetries", "max.retries",
			"mediateConcurrentSchemaUpdates", "concurrentSchemaUpdateRetryWaitMs", "concurrentSchemaUpdateMaxRetries", "convertDoubleSpecialValues",
			"convertDebeziumVariableScaleDecimal", "confluent.",
		},
		Always:   map[string]string{"bigQueryMessageTimePartitioning": "false", "trackPutAttempts": "false", "useCredentialsProjectId": "false"},
		Check:    check,
		OpenSink: openSink,
	}
}

func connectionKeys() []sdk.Key {
	const group = "BigQuery"
	return []sdk.Key{
		{Name: "project", Need: true, Group: group, Check: matches(`^[a-z0-9][a-z0-9.:-]*$`, "a project ID"), Doc: "The ID of the Google Cloud project that owns the datasets."},
		{Name: "defaultDataset", Need: true, Group: group, Check: matches(`^\w+$`, "a dataset name, without the project"), Doc: "The dataset to write to. It must already exist."},
		{Name: "keySource", Default: "FILE", OneOf: []string{"FILE", "JSON", "APPLICATION_DEFAULT"}, Group: group, Doc: "Whether keyfile is the path of a key file or the key's JSON text. APPLICATION_DEFAULT uses the worker's GOOGLE_APPLICATION_CREDENTIALS, which may configure federation, or gcloud's login, or the service account of the host or pod."},
		{Name: "keyfile", Type: sdk.Password, Group: group, Doc: "The JSON key of a service account, or its path."},
		{Name: "bigQueryEndpoint", Default: "https://bigquery.googleapis.com", Check: hosted.CheckURL, Group: group, Doc: "The URL of the REST API."},
		{Name: "storageWriteEndpoint", Default: "https://bigquerystorage.googleapis.com", Check: hosted.CheckURL, Group: group, Doc: "The URL of the Storage Write API."},
		{Name: "journalTable", Default: "_moldau_journal", Check: matches(`^\w+$`, "a table name"), Group: group, Doc: "The table in the default dataset in which the connector notes the records that it has written. The connector creates it."},
		{Name: repeatKey, Type: sdk.Bool, Default: "false", Group: "Retries",
			Doc: "Whether to repeat an interrupted request whose write stream has expired, instead of failing."},
		{Name: "bigQueryRetry", Type: sdk.Number, Default: "5", Min: 0, Max: 1 << 20, Group: "Retries", Doc: "The maximum number of times to repeat an append request before the worker retries the batch."},
		{Name: "bigQueryRetryWait", Type: sdk.Long, Default: "1000", Min: 0, Max: 1 << 31, Group: "Retries", Doc: "The time to wait before the first repetition, in milliseconds. The time doubles with each repetition."},
		{Name: "requestTimeoutMs", Type: sdk.Long, Default: "120000", Min: 1, Max: 1 << 31, Group: "Retries", Doc: "The maximum duration of a request, in milliseconds."},
	}
}

func tableKeys() []sdk.Key {
	flag := func(name, value, group, doc string) sdk.Key {
		return sdk.Key{Name: name, Type: sdk.Bool, Default: value, Group: group, Doc: doc}
	}
	column := matches(`^([A-Za-z_]\w*)?$`, "a column name of letters, digits and underscores")
	decimals := []string{"BIGNUMERIC", "NUMERIC", "FLOAT"}
	return []sdk.Key{
		{Name: "topic2TableMap", Type: sdk.List, Group: "Tables", Check: func(v string) error { _, err := parseTableMap(v); return err }, Doc: "The tables for topics, as topic:table pairs. By default a table has the name of its topic."},
		flag("sanitizeTopics", "false", "Tables", "Whether to replace every character other than a letter, a digit or an underscore in a table name with an underscore. Dots are always replaced."),
		flag("autoCreateTables", "true", "Tables", "Whether to create missing tables."),
		flag("allowNewBigQueryFields", "false", "Tables", "Whether to add missing columns."),
		flag("allowBigQueryRequiredFieldRelaxation", "false", "Tables", "Whether to make a required column nullable when a record has no value for it."),
		flag("allBQFieldsNullable", "false", "Tables", "Whether required fields also get nullable columns in a new table."),
		{Name: "timePartitioningType", Default: "DAY", OneOf: []string{"HOUR", "DAY", "MONTH", "YEAR", "NONE"}, Group: "Tables", Doc: "The size of the partitions of a new table."},
		{Name: "timestampPartitionFieldName", Group: "Tables", Check: column, Doc: "The column by which to partition a new table. By default, tables without upserts are partitioned by ingestion time."},
		{Name: "partitionExpirationMs", Type: sdk.Long, Min: 1, Max: 1 << 60, Group: "Tables", Doc: "The age at which BigQuery deletes the partitions of a new table, in milliseconds."},
		{Name: "clusteringPartitionFieldNames", Type: sdk.List, Group: "Tables", Doc: "The columns by which to cluster a new table, at most four. By default, tables with upserts are clustered by their primary key."},
		flag("upsertEnabled", "false", "Rows", "Whether a record replaces the row that has its key. Debezium change events are unwrapped."),
		flag("deleteEnabled", "", "Rows",
			"Whether a tombstone or a Debezium delete event deletes the row that has its key. "+
				"Requires upsertEnabled, with which the sink rejects such a record by default."),
		{Name: "kafkaKeyFieldName", Group: "Rows", Check: column, Doc: "The column that receives the record key. With upserts, the fields of a struct key also become the primary key columns."},
		{Name: "kafkaDataFieldName", Group: "Rows", Check: column, Doc: "The column that receives the topic, the partition, the offset and the insertion time."},
		flag("preserveKafkaTopicPartitionOffset", "false", "Rows", "Whether that column has the topic from which the record was read, instead of the topic after transforms."),
		flag("sanitizeFieldNames", "false", "Rows", "Whether to replace every character other than a letter, a digit or an underscore in a field name with an underscore."),
		flag("ignoreUnknownFields", "false", "Rows", "Whether to drop fields that have no column. By default, the record is rejected."),
		{Name: "decimalHandlingMode", Default: "BIGNUMERIC", OneOf: decimals, Group: "Rows", Doc: "The type of a new column for decimals."},
		{Name: "variableScaleDecimalHandlingMode", Default: "BIGNUMERIC", OneOf: decimals, Group: "Rows", Doc: "The type of a new column for Debezium's VariableScaleDecimal."},
		flag("convertDebeziumTimestampToInteger", "false", "Rows", "Whether a new column for Debezium's Timestamp is an INTEGER."),
	}
}

func matches(pattern, want string) func(string) error {
	return func(value string) error {
		if !regexp.MustCompile(pattern).MatchString(value) {
			return errors.New("must be " + want)
		}
		return nil
	}
}

// parseTableMap parses topic2TableMap.
func parseTableMap(text string) (map[string]string, error) {
	tables := map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		topic, table, _ := strings.Cut(pair, ":")
		switch topic, table = strings.TrimSpace(topic), strings.TrimSpace(table); {
		case strings.TrimSpace(pair) == "":
		case topic == "" || table == "":
			return nil, fmt.Errorf("%q must have the form topic:table", pair)
		case tables[topic] != "":
			return nil, fmt.Errorf("topic %s is listed twice", topic)
		default:
			tables[topic] = table
		}
	}
	return tables, nil
}

// clusteringMax is the maximum number of clustering columns.
const clusteringMax = 4

// check validates the configuration, and verifies that the connector can see the dataset and run
// queries.
func check(ctx context.Context, c *sdk.Config) []sdk.Problem {
	problem := func(key, text string) []sdk.Problem { return []sdk.Problem{{Key: key, Text: text}} }
	switch {
	case c.Bool("deleteEnabled") && !c.Bool("upsertEnabled"):
		return problem("deleteEnabled", "BigQuery deletes rows only by primary key: also set upsertEnabled=true")
	case len(c.List("clusteringPartitionFieldNames")) > clusteringMax:
		return problem("clusteringPartitionFieldNames", fmt.Sprintf("BigQuery allows at most %d clustering columns", clusteringMax))
	case c.Lower("timePartitioningType") == "none" && c.Text("timestampPartitionFieldName")+c.Text("partitionExpirationMs") != "":
		return problem("timePartitioningType", "timestampPartitionFieldName and partitionExpirationMs require a partitioning type other than NONE")
	}
	a, err := newAPI(ctx, c)
	if err != nil {
		return problem("keyfile", err.Error())
	}
	defer a.Close()
	if _, err := a.Token.Get(ctx); err != nil {
		return problem("keyfile", err.Error())
	}
	a.region, err = a.location(ctx)
	switch status := hosted.AsError(err).Status; {
	case status == http.StatusNotFound:
		return problem("defaultDataset", fmt.Sprintf("project %s has no dataset %s: create it", a.project, a.dataset))
	case status == http.StatusForbidden:
		return problem("defaultDataset", err.Error()+": grant the role BigQuery Data Editor on the dataset")
	case err != nil:
		return problem("bigQueryEndpoint", err.Error())
	}
	if _, err := a.query(ctx, "SELECT 1", nil); err != nil {
		return problem("project", err.Error()+": grant the role BigQuery Job User on the project")
	}
	return nil
}
