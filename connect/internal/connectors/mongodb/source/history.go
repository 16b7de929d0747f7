package source

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
)

// The token of an idle stream is only a time, which any deployment accepts. A position therefore also
// keeps a witness: an event that the server must still have.

const (
	// probeWait is how long one request of a probe waits for events.
	probeWait = 50 * time.Millisecond
	// probeEvents is the number of events that one request of a probe returns at most.
	probeEvents = 10_000
	// searchTime limits the search for a first witness, and verifyTime the search for a known one.
	searchTime, verifyTime = 10 * time.Second, 2 * time.Minute
)

var errOtherHistory = errors.New("the server does not have a change that the connector has read, so it was restored from an older copy, has rolled back, or belongs to another deployment")

// probe opens a stream that returns the token and the type of every event in the scope from a time on.
func (t *task) probe(ctx context.Context, since int64) (*client.Cursor, error) {
	options := bson.D("startAtOperationTime", bson.Of64(bson.Timestamp, since), "showExpandedEvents", t.streamOptions.Get("showExpandedEvents"))
	return t.aggregate(ctx, t.conn, options, []bson.Doc{bson.D("$project", bson.D("_id", 1, "operationType", 1))}, bson.Value{})
}

// verifyHistory returns errOtherHistory unless the server has the witness, or its oplog begins later. If
// the deployment has other names, it may be a copy that ran beside the original, and its changes after the
// last event would precede the token. The stream then starts at that event.
func (t *task) verifyHistory(ctx context.Context) error {
	t.names = hex.EncodeToString(hash([]byte(strings.Join(t.conn.Names(), ",")))[:4])
	t.at.rewinds = t.at.names != "" && t.at.names != t.names && follows(t.at.token, t.at.quiet)
	if !t.at.rewinds {
		t.at.names = t.names
	}
	witness := t.at.witness
	if follows(t.at.latest, witness) {
		witness = t.at.latest
	}
	at := client.TokenTime(witness)
	if at == 0 {
		return nil
	}
	stream, err := t.probe(ctx, at)
	if client.IsTruncated(err) {
		return nil
	} else if err != nil {
		return err
	}
	defer stream.Close()
	for began := t.Now(); err == nil; err = stream.Fetch(ctx, 100, probeWait) {
		for _, d := range stream.Batch {
			if sameEvent(witness, d.Get("_id").Doc()) {
				return nil
			}
		}
		if client.TokenTime(stream.Token) > at || stream.Done() {
			return fmt.Errorf("%w (the change has the time %s)", errOtherHistory, time.Unix(at>>32, 0).UTC().Format(time.RFC3339))
		}
		if t.Now().Sub(began) > verifyTime {
			return &client.Error{Code: client.Network, Message: "the server has not reached the connector's position"}
		}
	}
	if client.IsTruncated(err) {
		return nil
	}
	return err
}

// findWitness looks for a recent event before the token, in growing windows. It is the witness of a copy
// that no event has followed yet. A scope without recent events has none.
func (t *task) findWitness(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	end := client.TokenTime(t.at.token)
	for seconds := int64(1); seconds <= 1<<16 && seconds < end>>32 && t.at.witness == nil; seconds *= 16 {
		if err := t.searchWindow(limited, end-seconds<<32, end); client.IsTruncated(err) || limited.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (t *task) searchWindow(ctx context.Context, begin, end int64) error {
	stream, err := t.probe(ctx, begin)
	if err != nil {
		return err
	}
	defer stream.Close()
	for !stream.Done() {
		if err := stream.Fetch(ctx, probeEvents, probeWait); err != nil {
			return err
		}
		for _, d := range stream.Batch {
			if changesDocument(d.Get("operationType").Text()) {
				t.at.witness = bson.D("_data", d.Get("_id", "_data"))
			}
		}
		if len(stream.Batch) == 0 || client.TokenTime(stream.Token) >= end {
			break
		}
	}
	return nil
}

func changesDocument(operation string) bool {
	return operation == "insert" || operation == "update" || operation == "replace" || operation == "delete"
}

// isTokenMissing reports whether a stream has passed the event of its token without seeing it. That also
// happens if the pipeline now removes the event. A pipeline that changes the _id causes the same code.
func isTokenMissing(err error) bool {
	return client.Code(err) == client.StreamFatal && strings.Contains(err.Error(), "resume token was not found")
}

// isLost reports whether the server cannot continue from the position.
func isLost(err error) bool {
	return client.IsTruncated(err) || isTokenMissing(err) || errors.Is(err, errOtherHistory)
}
