package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	receiptFormat = "oplog %q %q %d %d"
	// searchWait is how long one request waits for the events of a receipt, and searchesMax is the number
	// of those requests.
	searchWait, searchesMax = 200 * time.Millisecond, 25
)

// receipt states that the oplog has a change of a collection after one time, and up to another. Times alone
// prove nothing, because a restored server continues with the time of day.
type receipt struct {
	primary     string // the process and the term of the server that is known to have the change
	namespace   string
	after, upTo int64
}

// Verify implements sdk.Verifier. It searches the oplog only if the primary has changed or restarted.
func (t *task) Verify(ctx context.Context, receipts []sdk.Receipt) error {
	err := t.verify(ctx, receipts)
	if sdk.IsRetriable(client.Classify(err)) {
		t.conn.Close()
		t.conn = nil
	}
	return client.Classify(err)
}

func (t *task) verify(ctx context.Context, receipts []sdk.Receipt) error {
	err := t.dial(ctx)
	if err != nil {
		return err
	}
	hello, err := t.conn.Run(ctx, "admin", bson.D("isMaster", 1))
	if err != nil {
		return err
	}
	if !hello.Get("ismaster").True() { // a member that has just started reports no times
		return &client.Error{Code: client.Network, Message: "the server is not the primary"}
	}
	t.applied = hello.Get("operationTime").Int()
	if t.applied == 0 {
		return errors.New("the server has no oplog")
	}
	process := hello.Get("topologyVersion", "processId").Data
	primary := fmt.Sprintf("%x/%x", process, hello.Get("electionId").Data)
	if t.conn.Router() { // the shards can change without notice
		primary, process = "", nil
	}
	results := map[receipt]bool{}
	for i := range receipts {
		r := &receipts[i]
		var old receipt
		_, invalid := fmt.Sscanf(r.Text, receiptFormat, &old.primary, &old.namespace, &old.after, &old.upTo)
		if invalid == nil && (old.primary != primary || r.Due && len(process) == 0) {
			lost, known := results[old]
			if !known {
				lost, err = t.lacks(ctx, old)
				if err != nil {
					return err
				}
				results[old] = lost
			}
			r.Text = fmt.Sprintf(receiptFormat, primary, old.namespace, old.after, old.upTo)
			if lost {
				r.Text, r.Loss = "", fmt.Sprintf("the oplog does not have the sink's write to %s at %s", old.namespace, time.Unix(old.upTo>>32, 0).UTC().Format(time.RFC3339))
			}
		}
		change, ok := t.changes[r.From]
		if ok && change.after != 0 {
			r.Text = fmt.Sprintf(receiptFormat, primary, change.namespace, change.after, max(t.applied, hello.Get("$clusterTime", "clusterTime").Int()))
		}
	}
	clear(t.changes)
	return nil
}

// lacks reports whether the oplog covers the time of a receipt without having its change.
func (t *task) lacks(ctx context.Context, r receipt) (bool, error) {
	database, collection := client.SplitNamespace(r.namespace)
	pipeline := bson.A(bson.D("$changeStream", bson.D("startAtOperationTime", bson.Of64(bson.Timestamp, r.after+1))), bson.D("$project", bson.D("clusterTime", 1)))
	stream, err := t.conn.Query(ctx, database, bson.D("aggregate", collection, "pipeline", pipeline, "cursor", bson.D("batchSize", 1)))
	if err == nil {
		defer stream.Close()
	}
	for try := 0; err == nil && try < searchesMax; try++ {
		if len(stream.Batch) > 0 {
			return stream.Batch[0].Get("clusterTime").Int() > r.upTo, nil
		}
		if client.TokenTime(stream.Token) > r.upTo {
			return true, nil
		}
		err = stream.Fetch(ctx, 1, searchWait)
	}
	if client.IsTruncated(err) {
		return false, nil
	}
	return false, cmp.Or(err, errors.New("the oplog has not reached the time of the sink's last write"))
}
