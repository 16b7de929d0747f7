package connect

import (
	"github.com/moldau/moldau/connect/connectors/file"
	"github.com/moldau/moldau/connect/connectors/http"
	"github.com/moldau/moldau/connect/connectors/iceberg"
	"github.com/moldau/moldau/connect/connectors/mongodb"
	"github.com/moldau/moldau/connect/connectors/mqtt"
	"github.com/moldau/moldau/connect/connectors/mysql"
	"github.com/moldau/moldau/connect/connectors/opensearch"
	"github.com/moldau/moldau/connect/connectors/postgres"
	"github.com/moldau/moldau/connect/connectors/redis"
	"github.com/moldau/moldau/connect/connectors/s3"
	"github.com/moldau/moldau/connect/connectors/saas"
	"github.com/moldau/moldau/connect/connectors/sql"
	"github.com/moldau/moldau/connect/connectors/warehouse"
	"github.com/moldau/moldau/connect/worker"
)

// Connectors returns the built-in connectors.
func Connectors() worker.Connectors {
	return worker.Connectors{file.Source(), file.Sink(), http.Sink(), http.Source(), mysql.Source(), opensearch.Sink(), postgres.Source(), s3.Sink(), sql.Source(), sql.Sink(),
		mongodb.Source(), mongodb.ChangeStreamSource(), mongodb.Sink(),
		mqtt.Source(), mqtt.Sink(), redis.Sink(), iceberg.Sink(), s3.AzureSink(), s3.GCSSink(),
		saas.SalesforceBulkSource(), saas.SalesforceCDCSource(), saas.SalesforceEventSource(), saas.SalesforceSink(), saas.SalesforceEventSink(),
		saas.ServiceNowSource(), saas.ServiceNowSink(),
		warehouse.BigQuerySink(), warehouse.SnowflakeSink(), warehouse.RedshiftSink()}
}
