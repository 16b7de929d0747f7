package connect

import (
	"github.com/moldau/moldau/connect/internal/connectors/file"
	"github.com/moldau/moldau/connect/internal/connectors/http"
	"github.com/moldau/moldau/connect/internal/connectors/iceberg"
	mongosink "github.com/moldau/moldau/connect/internal/connectors/mongodb/sink"
	mongosource "github.com/moldau/moldau/connect/internal/connectors/mongodb/source"
	"github.com/moldau/moldau/connect/internal/connectors/mqtt"
	"github.com/moldau/moldau/connect/internal/connectors/mysql"
	"github.com/moldau/moldau/connect/internal/connectors/opensearch"
	"github.com/moldau/moldau/connect/internal/connectors/postgres"
	"github.com/moldau/moldau/connect/internal/connectors/redis"
	"github.com/moldau/moldau/connect/internal/connectors/s3"
	"github.com/moldau/moldau/connect/internal/connectors/saas/salesforce"
	"github.com/moldau/moldau/connect/internal/connectors/saas/servicenow"
	"github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/internal/connectors/warehouse/bigquery"
	"github.com/moldau/moldau/connect/internal/connectors/warehouse/redshift"
	"github.com/moldau/moldau/connect/internal/connectors/warehouse/snowflake"
	"github.com/moldau/moldau/connect/worker"
)

// Connectors returns the built-in connectors.
func Connectors() worker.Connectors {
	return worker.Connectors{
		file.Source(), file.Sink(), http.Sink(), http.Source(), mysql.Source(), opensearch.Sink(),
		postgres.Source(), s3.Sink(), sql.Source(), sql.Sink(),
		mongosource.Debezium(), mongosource.Native(), mongosink.Connector(),
		mqtt.Source(), mqtt.Sink(), redis.Sink(), iceberg.Sink(), s3.AzureSink(), s3.GCSSink(),
		salesforce.BulkSource(), salesforce.CDCSource(), salesforce.EventSource(),
		salesforce.Sink(), salesforce.EventSink(),
		servicenow.Source(), servicenow.Sink(),
		bigquery.Sink(), snowflake.Sink(), redshift.Sink(),
	}
}
