package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

func (p *plan) dial(ctx context.Context) (*client.Conn, error) {
	conn, err := client.Dial(ctx, p.options, false)
	if err == nil && conn.Standalone() {
		conn.Close()
		return nil, errors.New("a standalone server has no change streams: restart mongod with --replSet, and run rs.initiate()")
	}
	return conn, err
}

// watch opens the change stream after a token, or else at a time. Its first batch is empty, so its token
// is the starting point.
func (p *plan) watch(ctx context.Context, conn *client.Conn, token bson.Doc, since bson.Value) (*client.Cursor, error) {
	options := p.streamOptions.With("startAtOperationTime", since)
	if token != nil { // unlike resumeAfter, startAfter also continues after a collection was dropped
		options = p.streamOptions.With("startAfter", token)
	}
	return p.aggregate(ctx, conn, options, p.pipeline, p.collation)
}

// aggregate opens a change stream on the scope.
func (p *plan) aggregate(ctx context.Context, conn *client.Conn, options bson.Doc, pipeline []bson.Doc, collation bson.Value) (*client.Cursor, error) {
	database, target := p.database, bson.Of(1)
	if database == "" {
		database, options = "admin", options.With("allChangesForCluster", true)
	} else if p.collection != "" {
		target = bson.Of(p.collection)
	}
	stages := append([]bson.Doc{bson.D("$changeStream", options)}, pipeline...)
	return conn.Query(ctx, database, bson.D("aggregate", target, "pipeline", bson.A(stages...), "cursor", bson.D("batchSize", 0), "collation", collation))
}

func clusterTime(ctx context.Context, conn *client.Conn) (int64, error) {
	response, err := conn.Run(ctx, "admin", bson.D("ping", 1))
	return response.Get("operationTime").Int(), err
}

// collections returns the collections in the scope of the stream that satisfy a condition, sorted by
// their full names. Views and time series collections are not included, because they have no change
// events. If describe is not nil, it receives the description of each of these collections.
func (p *plan) collections(ctx context.Context, conn *client.Conn, wanted func(string) bool, describe func(string, bson.Doc)) (names []string, err error) {
	databases, err := p.databases(ctx, conn)
	if err != nil {
		return nil, err
	}
	for _, database := range databases {
		list := bson.D("listCollections", 1, "authorizedCollections", true)
		cursor, err := conn.Query(ctx, database, list.With("nameOnly", describe == nil))
		if client.Code(err) == client.Unauthorized { // names alone need no privilege
			cursor, err = conn.Query(ctx, database, list.With("nameOnly", true))
		}
		for ; err == nil; err = cursor.Fetch(ctx, 1000, 0) {
			for _, info := range cursor.Batch {
				name := info.Get("name").Text()
				full := database + "." + name
				if strings.HasPrefix(name, "system.") || p.collection != "" && name != p.collection || !wanted(full) {
					continue
				}
				if describe != nil {
					describe(full, info)
				}
				if info.Get("type").Text() == "collection" {
					names = append(names, full)
				}
			}
			if cursor.Done() {
				break
			}
		}
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(names)
	return names, nil
}

func (p *plan) databases(ctx context.Context, conn *client.Conn) (names []string, err error) {
	if p.database != "" {
		return []string{p.database}, nil
	}
	response, err := conn.Run(ctx, "admin", bson.D("listDatabases", 1, "nameOnly", true))
	for _, d := range response.Get("databases").Docs() {
		if name := d.Get("name").Text(); name != "admin" && name != "config" && name != "local" {
			names = append(names, name)
		}
	}
	return names, err
}

// define completes a connector. uriKey is the property that holds the connection string.
func define(c *sdk.Connector, uriKey string, compile func(*sdk.Task) (*plan, error)) *sdk.Connector {
	connected := func(ctx context.Context, config *sdk.Config, f func(*plan, *client.Conn) error) []sdk.Problem {
		p, err := compile(&sdk.Task{Config: config})
		if err != nil {
			return client.Problems(uriKey, err)
		}
		conn, err := p.dial(ctx)
		if err == nil {
			defer conn.Close()
			err = f(p, conn)
		}
		return client.Problems(uriKey, p.explain(err))
	}
	c.Kind = sdk.Source
	c.Paths = func(config *sdk.Config) []sdk.Path {
		return append(client.Paths(config, uriKey), debezium.SignalPaths(config)...)
	}
	c.OpenSource = func(ctx context.Context, t *sdk.Task) (sdk.SourceTask, error) { return open(ctx, t, compile) }
	c.Check = func(ctx context.Context, config *sdk.Config) []sdk.Problem {
		return connected(ctx, config, func(p *plan, conn *client.Conn) error {
			stream, err := p.watch(ctx, conn, nil, bson.Value{})
			if stream.Close(); err != nil {
				return fmt.Errorf("cannot open a change stream: %w", err)
			}
			return nil
		})
	}
	c.Warn = func(ctx context.Context, config *sdk.Config) (warnings []sdk.Problem) {
		_ = connected(ctx, config, func(p *plan, conn *client.Conn) error { // Check reports errors
			for _, text := range p.inspect(ctx, conn) {
				warnings = append(warnings, sdk.Problem{Key: uriKey, Text: text})
			}
			return nil
		})
		return warnings
	}
	return c
}

// inspect returns warnings about collections that do not deliver what the configuration requests.
func (p *plan) inspect(ctx context.Context, conn *client.Conn) (warnings []string) {
	after, before := p.streamOptions.Get("fullDocument").Text(), p.streamOptions.Get("fullDocumentBeforeChange").Text()
	images := after == "whenAvailable" || after == "required" || before != "" && before != "off"
	names, err := p.collections(ctx, conn, p.captures, func(name string, info bson.Doc) {
		_, collection := client.SplitNamespace(name)
		switch kind := info.Get("type").Text(); {
		case kind != "collection":
			warnings = append(warnings, fmt.Sprintf("%s is not captured, because MongoDB has no change events for the type %s", name, kind))
		case images && info.Get("options").Type != bson.Missing && !info.Get("options", "changeStreamPreAndPostImages", "enabled").True():
			warnings = append(warnings, fmt.Sprintf("%s records no pre-images and post-images: run db.runCommand({collMod: %q, changeStreamPreAndPostImages: {enabled: true}})", name, collection))
		}
	})
	if err == nil && names == nil {
		warnings = append(warnings, "no collection matches the configuration yet")
	}
	return warnings
}
