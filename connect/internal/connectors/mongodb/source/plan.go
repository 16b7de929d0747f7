package source

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// plan is the compiled configuration of a source.
type plan struct {
	format
	options   *client.Options
	partition map[string]any

	database, collection string       // the scope of the stream; "" means all
	streamOptions        bson.Doc     // for the $changeStream stage
	pipeline             []bson.Doc   // the stages after it
	userPipeline         []bson.Doc   // the user's part of pipeline
	hidesEvents          bool         // the user has stages, which may remove the events of renames
	nameStage            bson.Doc     // the stage that selects the collections by name, or nil
	listed               []listedName // the collections that the user has asked for
	keysHaveShardKey     bool         // the key of a record is the field documentKey of its event
	collation            bson.Value
	startAt              bson.Value // where to start without an offset; missing means now

	copies, copiesAlways, copiesOnly bool
	restartsWhenLost                 bool   // start again if the oplog no longer has the position
	lostRemedy                       string // the property that sets restartsWhenLost
	signalCollection                 string

	batch, chunk    int
	wait, heartbeat time.Duration
}

// format defines the records and offsets of a connector.
type format interface {
	// restore reads an offset. It returns the zero position if the offset has none.
	restore(stored map[string]any) (position, error)
	// offset returns a new offset for a resume token.
	offset(token bson.Doc, copying bool) map[string]any
	// wantsCopy reports whether the initial copy includes a collection.
	wantsCopy(namespace string) bool
	// captures reports whether the connector delivers the changes of a collection.
	captures(namespace string) bool
	// topicOf returns the topic of a collection.
	topicOf(namespace string) string
	// limitsCopy reports whether the initial copy may omit documents that the stream has delivered.
	limitsCopy(namespace string) bool
	// copyStages returns the stages that select and shape the documents of the initial copy.
	copyStages(namespace string, shardKey bson.Doc) []bson.Doc
	// copiedID returns the _id for a result of these stages. It returns the zero Value if the stages may
	// change the order.
	copiedID(result bson.Doc) bson.Value
	// appendCopied appends the record for a result. marker is Debezium's source.snapshot.
	appendCopied(ctx context.Context, out []sdk.Record, namespace string, result bson.Doc, marker string) ([]sdk.Record, error)
	// appendEvent appends the records for a change event.
	appendEvent(ctx context.Context, out []sdk.Record, e *event) ([]sdk.Record, error)
	// heartbeatRecord returns a heartbeat without an offset.
	heartbeatRecord(token bson.Doc) sdk.Record
}

// parsePipeline parses a JSON array of stages. The text may be empty.
func parsePipeline(text string) (stages []bson.Doc, err error) {
	if text == "" {
		return nil, nil
	}
	v, err := bson.Parse(text)
	if err != nil {
		return nil, err
	}
	if v.Type != bson.Array {
		return nil, errors.New(`must be a JSON array of stages, such as [{"$match": {"operationType": "insert"}}]`)
	}
	for i, stage := range v.Docs() {
		if stage.Empty() {
			return nil, fmt.Errorf("stage %d is not a document with an operator", i+1)
		}
		if stage.Get("$out").Type != bson.Missing || stage.Get("$merge").Type != bson.Missing {
			return nil, errors.New("$out and $merge are not allowed, because a source must not write")
		}
	}
	return v.Docs(), nil
}

func checkPipeline(text string) error {
	_, err := parsePipeline(text)
	return err
}

// splitStage is the stage that divides events of more than 16 MB into fragments.
const splitStage = "$changeStreamSplitLargeEvent"
