package mongodb_test

import (
	"strings"
	"testing"

	mongosink "github.com/moldau/moldau/connect/internal/connectors/mongodb/sink"
	mongosource "github.com/moldau/moldau/connect/internal/connectors/mongodb/source"
	"github.com/moldau/moldau/connect/sdk"
)

// TestInvalidConfigurations covers the errors that are found before a connector dials.
func TestInvalidConfigurations(t *testing.T) {
	const uri = "mongodb://127.0.0.1:1/"
	source, native, sink := mongosource.Debezium(), mongosource.Native(), mongosink.Connector()
	for _, c := range []struct {
		connector      *sdk.Connector
		property, want string
	}{
		{sink, "connection.uri=127.0.0.1:1", "must start with mongodb://"},
		{sink, "connection.uri=mongodb://u:hunter2@x@127.0.0.1:1", "percent-encoded"},
		{sink, "connection.uri=mongodb://u:hunter2/x@127.0.0.1:1", "percent-encoded"},
		{sink, "connection.uri=mongodb://u:12?hunter2@127.0.0.1:1", "percent-encoded"},
		{sink, "connection.uri=" + uri + "?w=0", "would not report failed writes"},
		{sink, "connection.uri=" + uri + "?tls=yes", "must be true or false"},
		{sink, "connection.uri=" + uri + "?tsl=true", "option tsl is invalid"},
		{sink, "connection.uri=" + uri + "?authMechanism=GSSAPI", "use SCRAM-SHA-256"},
		{sink, "connection.uri=" + uri + "?tlsPrivateKeyFile=/missing", "not supported"},
		{sink, "connection.ssl.truststore=/missing", "/missing"},
		{sink, "database=a.b", "not a valid name"},
		{sink, "delete.on.null.values=true", "must be FullKeyStrategy"},
		{sink, "document.id.strategy=PartialKeyStrategy", "must name fields"},
		{sink, "post.processor.chain=com.example.Mine", "use a transform"},
		{sink, "post.processor.chain=BlockListValueProjector", "value.projection.type"},
		{sink, "topic.override.a.b.writemodel.strategy=Mine", "topic.override.a.b.writemodel.strategy"},
		{source, "collection.include.list=shop.(", "invalid regular expression"},
		{source, "field.exclude.list=secret", "database.collection.field"},
		{source, "field.exclude.list=shop.cards.number # personal", "comment"},
		{source, "capture.scope=database", "capture.target"},
		{source, "cursor.pipeline={$match: {}}", "JSON array of stages"},
		{source, "cursor.oversize.handling.mode=skip", "must be positive"},
		{native, `copy.existing.pipeline=[{$out: "x"}]`, "must not write"},
		{native, `topic.namespace.map={"/.*": "{table}"}`, "only variables"},
	} {
		got := problems(t, c.connector, "connection.uri="+uri, "mongodb.connection.string="+uri, "topic.prefix=db", "database=shop", c.property)
		if !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %q and no password", c.property, got, c.want)
		}
	}
}
