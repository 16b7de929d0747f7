package connect

import (
	"github.com/moldau/moldau/connect/connectors/file"
	"github.com/moldau/moldau/connect/connectors/http"
	"github.com/moldau/moldau/connect/connectors/internal/bigquery"
	"github.com/moldau/moldau/connect/connectors/internal/iceberg"
	mongosink "github.com/moldau/moldau/connect/connectors/internal/mongodb/sink"
	mongosource "github.com/moldau/moldau/connect/connectors/internal/mongodb/source"
	"github.com/moldau/moldau/connect/connectors/internal/mqtt"
	"github.com/moldau/moldau/connect/connectors/internal/mysql"
	"github.com/moldau/moldau/connect/connectors/internal/redis"
	"github.com/moldau/moldau/connect/connectors/internal/redshift"
	"github.com/moldau/moldau/connect/connectors/internal/salesforce"
	"github.com/moldau/moldau/connect/connectors/internal/servicenow"
	"github.com/moldau/moldau/connect/connectors/internal/snowflake"
	"github.com/moldau/moldau/connect/connectors/opensearch"
	"github.com/moldau/moldau/connect/connectors/postgres"
	"github.com/moldau/moldau/connect/connectors/s3"
	"github.com/moldau/moldau/connect/connectors/sql"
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
