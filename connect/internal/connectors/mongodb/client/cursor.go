package client

import (
	"bytes"
	"context"
	"time"

	driverbson "go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/event"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/moldau/moldau/connect/internal/bson"
)

// Cursor reads the results of a command.
//
// Change streams also use a Cursor. The driver's own type for them resumes silently, so that the source
// could not verify the server's history, and it loses the token of an invalidation that a pipeline hides.
type Cursor struct {
	// Batch holds the documents of the last response.
	Batch []bson.Doc
	// Token is the resume token of a change stream after Batch, or nil.
	Token bson.Doc

	conn    *Conn
	results *mongo.Cursor
	address string
	reply   driverbson.Raw
	broken  bool
}

// cursorKey is the context key of the Cursor that has sent a command.
type cursorKey struct{}

// noteReply passes a response to its Cursor. The driver calls it on the goroutine of the command.
func noteReply(ctx context.Context, e *event.CommandSucceededEvent) {
	if c, ok := ctx.Value(cursorKey{}).(*Cursor); ok {
		c.reply, c.address = e.Reply, addressOf(e.ConnectionID)
	}
}

// Query runs a command that returns a cursor.
func (c *Conn) Query(ctx context.Context, database string, command bson.Doc) (_ *Cursor, err error) {
	cursor := &Cursor{conn: c}
	ctx, cancel := c.limit(context.WithValue(ctx, cursorKey{}, cursor))
	defer cancel()
	cursor.results, err = c.driver.Database(database).RunCommandCursor(ctx, driverbson.Raw(command), options.RunCmd().SetReadPreference(c.preference))
	if err != nil {
		return nil, convert(err)
	}
	if err := cursor.receive(ctx); err != nil {
		return nil, err
	}
	return cursor, nil
}

// Fetch replaces Batch with at most size documents. A change stream waits for up to wait.
func (c *Cursor) Fetch(ctx context.Context, size int, wait time.Duration) error {
	ctx, cancel := c.conn.limit(context.WithValue(ctx, cursorKey{}, c))
	defer cancel()
	c.results.SetBatchSize(int32(size))
	if wait > 0 {
		c.results.SetMaxAwaitTime(wait)
	}
	return c.receive(ctx)
}

// receive takes one batch from the driver.
func (c *Cursor) receive(ctx context.Context) error {
	c.Batch = nil
	for more := c.results.TryNext(ctx); more; more = c.results.RemainingBatchLength() > 0 && c.results.TryNext(ctx) {
		d := bson.Doc(bytes.Clone(c.results.Current)) // Current is valid only until the next call
		if err := d.Validate(); err != nil {
			return err
		}
		if c.Batch == nil {
			c.Batch = make([]bson.Doc, 0, 1+c.results.RemainingBatchLength())
		}
		c.Batch = append(c.Batch, d)
	}
	if err := c.results.Err(); err != nil {
		c.broken = true
		return convert(err)
	}
	token, found := c.reply.Lookup("cursor", "postBatchResumeToken").DocumentOK()
	c.Token, c.reply = append(bson.Doc(nil), token...), nil // a token must not retain its batch
	if found {
		return c.Token.Validate()
	}
	return nil
}

// Done reports whether the server has no more results.
func (c *Cursor) Done() bool { return c.results == nil || c.results.ID() == 0 }

// Verify returns a transient error if the cursor's server no longer suits the read preference, or has
// lost contact with the primary. A change stream on such a server stalls without an error.
func (c *Cursor) Verify() error {
	m, known := c.conn.members.get(c.address)
	if !known || m.failure != nil || m.Kind == kindRouter || c.conn.options.is("directconnection") || c.conn.suits(m) {
		return nil
	}
	return &Error{Code: Network, Message: "the role of " + c.address + " in the replica set has changed"}
}

// Close releases the cursor in the server. c may be nil.
func (c *Cursor) Close() {
	if c == nil || c.results == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if c.broken { // the server may be frozen
		cancel()
	}
	_ = c.results.Close(ctx) // an idle cursor also expires
	c.results = nil
}
