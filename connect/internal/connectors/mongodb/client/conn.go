package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	driverbson "go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/xoptions"

	"github.com/moldau/moldau/connect/internal/bson"
)

// closeTimeout limits the commands that release cursors and sessions. Both also expire in the server.
const closeTimeout = time.Second

// Conn is a client of one deployment.
type Conn struct {
	driver     *mongo.Client
	options    *Options
	mode       string // the read preference
	preference *readpref.ReadPref
	authSource string
	members    members
}

// limit returns the context of one operation. It has no deadline, because the driver would then repeat a
// failing operation until that deadline, and the task could not report the failure.
func (c *Conn) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	limited, cancel := context.WithCancel(context.WithoutCancel(ctx))
	if ctx.Err() != nil {
		cancel()
	}
	stop, timer := context.AfterFunc(ctx, cancel), time.AfterFunc(c.options.millis("sockettimeoutms", 10*time.Minute), cancel)
	return limited, func() {
		stop()
		timer.Stop()
		cancel()
	}
}

// Run runs a command and returns its response. The command's first field is its name.
func (c *Conn) Run(ctx context.Context, database string, command bson.Doc) (bson.Doc, error) {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	raw, err := c.driver.Database(database).RunCommand(ctx, driverbson.Raw(command), options.RunCmd().SetReadPreference(c.preference)).Raw()
	if err != nil && !errors.As(err, new(mongo.WriteException)) { // the response has the errors of writes
		return nil, convert(err)
	}
	return bson.Doc(raw), bson.Doc(raw).Validate()
}

// Write runs writes in order, as retryable writes unless the connection string disables them. If the
// server rejects one write, Write returns its index and its error. With any other error, the index is -1.
// changed reports whether any write had an effect.
func (c *Conn) Write(ctx context.Context, namespace string, writes []mongo.WriteModel) (changed bool, rejected int, err error) {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	// The driver's own write concern has no timeout that the server enforces.
	bulk, concern := options.BulkWrite(), driverbson.D{{Key: "writeConcern", Value: driverbson.Raw(c.options.WriteConcern())}}
	if err := xoptions.SetInternalBulkWriteOptions(bulk, "addCommandFields", concern); err != nil {
		return false, -1, err
	}
	database, collection := SplitNamespace(namespace)
	result, err := c.driver.Database(database).Collection(collection).BulkWrite(ctx, writes, bulk)
	changed = result != nil && result.InsertedCount+result.ModifiedCount+result.DeletedCount+result.UpsertedCount > 0
	failed, ok := errors.AsType[mongo.BulkWriteException](err)
	switch {
	case ok && failed.WriteConcernError != nil:
		return changed, -1, fmt.Errorf("the write concern is not satisfied: %w", &Error{Code: int64(failed.WriteConcernError.Code), Message: failed.WriteConcernError.Message})
	case ok && len(failed.WriteErrors) > 0:
		first := failed.WriteErrors[0]
		return changed, first.Index, &Error{Code: int64(first.Code), Message: first.Message}
	}
	return changed, -1, convert(err)
}

// Close closes the connections. c may be nil. The driver may wait for a heartbeat that is in flight, so
// Close does not wait for it longer than closeTimeout.
func (c *Conn) Close() {
	if c == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background()) // with a deadline, the driver would poll until then
	defer time.AfterFunc(closeTimeout, cancel).Stop()
	go func() {
		defer cancel()
		_ = c.driver.Disconnect(ctx) // no response is outstanding
	}()
	<-ctx.Done()
}

func (c *Conn) has(kind string) bool {
	return c.members.sorted(func(m member) bool { return m.Kind == kind }) != nil
}

// Router reports whether the deployment is a sharded cluster.
func (c *Conn) Router() bool { return c.has(kindRouter) || c.options.is("loadbalanced") }

// Standalone reports whether the server is neither a member of a replica set nor a router.
func (c *Conn) Standalone() bool {
	return c.has(kindStandalone) && !c.has(kindPrimary) && !c.has(kindSecondary) && !c.Router()
}

// Names returns the hosts of the connection string and the members of the replica set, sorted. Two
// deployments that run at the same time have different names.
func (c *Conn) Names() []string {
	names := slices.Clone(c.options.Hosts)
	for _, address := range c.members.sorted(c.suits) {
		m, _ := c.members.get(address)
		names = slices.Concat(names, m.Hosts, m.Passives)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
