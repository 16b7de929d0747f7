package source

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	formatterPrefix = "com.mongodb.kafka.connect.source.json.formatter."
	copyPrefix      = "startup.mode.copy.existing."
	startTimeKey    = "startup.mode.timestamp.start.at.operation.time"
)

// Native returns the connector that produces the records of MongoDB's own connector.
func Native() *sdk.Connector {
	return define(&sdk.Connector{
		Name: "mongodb-changestream-source", Classes: []string{"com.mongodb.kafka.connect.MongoSourceConnector"},
		About:  "captures changes to MongoDB collections as change stream documents",
		Config: client.Keys(nativeKeys()...),
		NoEffect: []string{
			"batch.size", "provider", "mongo.errors.log.enable", "server.api.strict", "server.api.deprecation.errors", copyPrefix + "max.threads", copyPrefix + "queue.size",
			copyPrefix + "allow.disk.use", "copy.existing.max.threads", "copy.existing.queue.size", "copy.existing.allow.disk.use",
		},
		Always: map[string]string{"topic.mapper": "com.mongodb.kafka.connect.source.topic.mapping.DefaultTopicMapper"},
	}, "connection.uri", compileNative)
}

func nativeKeys() []sdk.Key {
	formats := []string{"json", "bson", "schema"}
	return []sdk.Key{
		{Name: "database", Group: "Stream", Doc: "The database to capture. The default is all databases."},
		{Name: "collection", Group: "Stream", Doc: "The collection to capture. The default is all collections."},
		{Name: "pipeline", Check: checkPipeline, Group: "Stream", Doc: "A JSON array of aggregation stages to apply to the events, including those of the initial copy."},
		{Name: "collation", Group: "Stream", Doc: "The collation of the change stream, as JSON."},
		{Name: "change.stream.full.document", OneOf: []string{"default", "updateLookup", "whenAvailable", "required"}, Group: "Stream", Doc: "Whether update events contain the current document (updateLookup) or the post-image."},
		{Name: "change.stream.full.document.before.change", OneOf: []string{"default", "off", "whenAvailable", "required"}, Group: "Stream", Doc: "Whether events contain the pre-image."},
		{Name: "change.stream.show.expanded.events", Type: sdk.Bool, Default: "false", Group: "Stream", Doc: "Whether to include events for collections and indexes."},
		{Name: "poll.max.batch.size", Type: sdk.Number, Default: "1000", Min: 1, Max: 1_000_000, Group: "Stream", Doc: "The maximum number of events per batch."},
		{Name: "poll.await.time.ms", Type: sdk.Number, Default: "5000", Min: 1, Max: 3_600_000, Group: "Stream", Doc: "The maximum time to wait for a change, in milliseconds."},
		{Name: "mongo.errors.tolerance", Default: "none", OneOf: []string{"none", "all"}, Group: "Stream", Doc: "Whether to log an error and start again (all) if the oplog no longer contains the connector's position."},
		{Name: "heartbeat.interval.ms", Type: sdk.Number, Default: "0", Group: "Stream", Doc: "How often to write a heartbeat record, in milliseconds. 0 disables heartbeats. The offset advances without them."},
		{Name: "heartbeat.topic.name", Default: "__mongodb_heartbeats", Group: "Stream", Doc: "The topic for heartbeats."},
		{Name: "offset.partition.name", Group: "Stream", Doc: "The name under which the offset is stored. The default consists of the hosts, the database and the collection."},
		{Name: "startup.mode", OneOf: []string{"latest", "timestamp", "copy_existing"}, Group: "Startup", Doc: "Where a connector without an offset starts. The default is latest."},
		{Name: "copy.existing", Type: sdk.Bool, Default: "false", Group: "Startup", Doc: "The older form of startup.mode=copy_existing."},
		{Name: startTimeKey, Group: "Startup", Doc: `The start for startup.mode=timestamp: seconds since 1970, an ISO 8601 time, or {"$timestamp": {"t": 30, "i": 0}}.`},
		{Name: copyPrefix + "pipeline", Also: []string{"copy.existing.pipeline"}, Check: checkPipeline, Group: "Startup", Doc: "A JSON array of aggregation stages to apply to the documents of the initial copy."},
		{Name: copyPrefix + "namespace.regex", Also: []string{"copy.existing.namespace.regex"}, Check: sdk.IsRegex, Group: "Startup", Doc: "A regular expression that matches a part of the names of the collections to copy."},
		{Name: "topic.prefix", Group: "Topics", Doc: "The prefix for topic names, which have the form prefix.database.collection.suffix."},
		{Name: "topic.suffix", Group: "Topics", Doc: "The suffix for topic names."},
		{Name: "topic.separator", Default: ".", Group: "Topics", Doc: "The separator between the parts of a topic name."},
		{Name: "topic.namespace.map", Group: "Topics", Doc: "A JSON object that maps database.collection, database, /pattern or * to a topic name."},
		{Name: "publish.full.document.only", Type: sdk.Bool, Default: "false", Group: "Records", Doc: "Whether the value is the document instead of the event."},
		{Name: "publish.full.document.only.tombstone.on.delete", Type: sdk.Bool, Default: "false", Group: "Records", Doc: "Whether a delete produces a tombstone when only documents are published."},
		{Name: "change.stream.document.key.as.key", Type: sdk.Bool, Default: "true", Group: "Records", Doc: "Whether the key is the document's key instead of the resume token."},
		{Name: "output.format.key", Default: "json", OneOf: formats, Group: "Records", Doc: "The form of the key: JSON text, BSON bytes, or a struct with a schema."},
		{Name: "output.format.value", Default: "json", OneOf: formats, Group: "Records", Doc: "The form of the value: JSON text, BSON bytes, or a struct with a schema."},
		{Name: "output.json.formatter", Default: formatterPrefix + "DefaultJson", OneOf: []string{formatterPrefix + "DefaultJson", formatterPrefix + "ExtendedJson", formatterPrefix + "SimplifiedJson"}, Group: "Records", Doc: "The variant of JSON."},
		{Name: "output.schema.key", Group: "Records", Doc: "The Avro schema of the key. Its fields are read from the event. The default has the field _id."},
		{Name: "output.schema.value", Group: "Records", Doc: "The Avro schema of the value. The default describes a change event."},
		{Name: "output.schema.infer.value", Type: sdk.Bool, Default: "false", Group: "Records", Doc: "Whether to derive the schema from each value."},
	}
}

func compileNative(t *sdk.Task) (p *plan, err error) {
	c, mode := t.Config, t.Config.Lower("startup.mode")
	p = &plan{
		database: c.Text("database"), collection: c.Text("collection"), copies: mode == "copy_existing" || mode == "" && c.Bool("copy.existing"),
		restartsWhenLost: c.Lower("mongo.errors.tolerance") == "all", lostRemedy: "mongo.errors.tolerance=all", streamOptions: nativeStreamOptions(c),
		batch: int(c.Number("poll.max.batch.size")), chunk: 1, wait: c.Millis("poll.await.time.ms"), heartbeat: c.Millis("heartbeat.interval.ms"),
	}
	if p.database == "" && p.collection != "" {
		return nil, client.Blame("database", errors.New("must be set together with collection"))
	}
	if text := c.Text("collation"); text != "" {
		if p.collation, err = bson.Parse(text); err != nil {
			return nil, client.Blame("collation", err)
		}
	}
	if text := c.Text(startTimeKey); mode == "timestamp" && text != "" {
		if p.startAt, err = parseStart(text); err != nil {
			return nil, client.Blame(startTimeKey, err)
		}
	}
	p.options, err = client.ReadOptions(c)
	if err != nil {
		return nil, err
	}
	p.partition = map[string]any{"ns": p.partitionName(c)}
	p.pipeline, _ = parsePipeline(c.Text("pipeline")) // validated already
	p.hidesEvents = len(p.pipeline) > 0
	p.keysHaveShardKey, p.listed = true, p.listedScope()
	f := &documents{Task: t, pipeline: slices.DeleteFunc(slices.Clone(p.pipeline), func(stage bson.Doc) bool { return stage.Get(splitStage).Type != bson.Missing })}
	if f.copied, err = regexp.Compile(c.Text(copyPrefix + "namespace.regex")); err != nil {
		return nil, client.Blame(copyPrefix+"namespace.regex", err)
	}
	p.format = f
	return p, f.configure()
}

func nativeStreamOptions(c *sdk.Config) (options bson.Doc) {
	spelled := strings.NewReplacer("updatelookup", "updateLookup", "whenavailable", "whenAvailable", "default", "")
	after, before := spelled.Replace(c.Lower("change.stream.full.document")), spelled.Replace(c.Lower("change.stream.full.document.before.change"))
	if after == "" && c.Bool("publish.full.document.only") {
		after = "updateLookup"
	}
	if after != "" {
		options = options.With("fullDocument", after)
	}
	if before != "" {
		options = options.With("fullDocumentBeforeChange", before)
	}
	if c.Bool("change.stream.show.expanded.events") {
		options = options.With("showExpandedEvents", true)
	}
	return options
}

func (p *plan) partitionName(c *sdk.Config) string {
	if name := c.Text("offset.partition.name"); name != "" {
		return name
	}
	scheme := "mongodb://"
	if p.options.SRV {
		scheme = "mongodb+srv://"
	}
	hosts := slices.Sorted(slices.Values(p.options.Hosts)) // as the Java driver lists them
	return scheme + strings.Join(hosts, ",") + "/" + strings.TrimSuffix(p.database+"."+p.collection, ".")
}

func parseStart(text string) (bson.Value, error) {
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		return bson.Of64(bson.Timestamp, int64(seconds)<<32), nil
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil && at.Unix()>>31 == 0 {
		return bson.Of64(bson.Timestamp, at.Unix()<<32), nil
	}
	if v, err := bson.Parse(text); err == nil && v.Type == bson.Timestamp {
		return v, nil
	}
	return bson.Value{}, errors.New(`must be seconds since 1970, a time such as 2024-01-31T12:00:00Z, or {"$timestamp": {"t": 30, "i": 0}}`)
}
