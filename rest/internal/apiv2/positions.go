package apiv2

import (
	"cmp"
	"encoding/json/jsontext"
	"math"
	"net/http"

	"github.com/moldau/moldau/rest/internal/consumer"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

// entry is a partition in a request. Each request uses some of the fields.
type entry struct {
	Topic     string             `json:"topic"`
	Partition wire.Number[int32] `json:"partition"`
	Offset    wire.Number[int64] `json:"offset"`
	Metadata  string             `json:"metadata"`
	Timestamp wire.Text          `json:"timestamp"`
	// Key and Value are ignored. They let a client commit the records of a poll as they are.
	Key   jsontext.Value `json:"key"`
	Value jsontext.Value `json:"value"`
}

func (e *entry) key() metadata.Key { return metadata.Key{Topic: e.Topic, Partition: e.Partition.Value} }

func checkEntries(entries []entry, withOffsets bool) error {
	for i, e := range entries {
		switch {
		case !metadata.ValidName(e.Topic) || e.Partition.Or(-1) < 0:
			return wire.Errorf(http.StatusUnprocessableEntity, "Entry %d needs a valid topic and partition.", i)
		case withOffsets && (e.Offset.Or(-2) < -1 || e.Offset.Value == math.MaxInt64):
			return wire.Errorf(http.StatusUnprocessableEntity, "Entry %d needs a valid offset.", i)
		}
	}
	return nil
}

func readPartitions(r *wire.Request) (keys []metadata.Key, err error) {
	var body struct {
		Partitions []entry `json:"partitions"`
	}
	if err := r.Decode(&body); err != nil {
		return nil, err
	}
	for _, e := range body.Partitions {
		keys = append(keys, e.key())
	}
	return keys, checkEntries(body.Partitions, false)
}

func subscribe(r *wire.Request, in *consumer.Instance) error {
	var body struct {
		Topics  []string `json:"topics"`
		Pattern string   `json:"topic_pattern"`
	}
	switch err := r.Decode(&body); {
	case err != nil && wire.ErrorOf(err).Code == http.StatusBadRequest:
		return wire.Errorf(http.StatusUnprocessableEntity, "%v", err)
	case err != nil:
		return err
	case body.Topics == nil && body.Pattern == "":
		return wire.Errorf(http.StatusUnprocessableEntity, "A subscription needs topics or a topic_pattern.")
	}
	return r.Done(in.Subscribe(r.Context(), body.Topics, body.Pattern))
}

func getSubscription(r *wire.Request, in *consumer.Instance) error {
	topics, err := in.Topics(r.Context())
	if err != nil {
		return err
	}
	return r.Reply(http.StatusOK, object{"topics": topics})
}

func unsubscribe(r *wire.Request, in *consumer.Instance) error {
	return r.Done(in.Unsubscribe(r.Context()))
}

func assign(r *wire.Request, in *consumer.Instance) error {
	keys, err := readPartitions(r)
	if err != nil {
		return err
	}
	return r.Done(in.Assign(r.Context(), keys))
}

func getAssignments(r *wire.Request, in *consumer.Instance) error {
	return r.Reply(http.StatusOK, object{"partitions": in.Assignment()})
}

// commit stores the given offsets plus one, because the caller names the last records that it has processed.
func commit(r *wire.Request, in *consumer.Instance) error {
	var body struct {
		Offsets []entry `json:"offsets"`
	}
	if err := r.Decode(&body); err != nil {
		return err
	}
	if err := checkEntries(body.Offsets, true); err != nil {
		return err
	}
	var offsets map[metadata.Key]consumer.Offset
	if body.Offsets != nil { // an empty list commits nothing
		offsets = map[metadata.Key]consumer.Offset{}
	}
	for _, e := range body.Offsets {
		offsets[e.key()] = consumer.Offset{Offset: e.Offset.Value + 1, Metadata: e.Metadata}
	}
	if err := in.Commit(r.Context(), offsets); err != nil {
		return err
	}
	return r.Reply(http.StatusOK, []object{})
}

func getCommitted(r *wire.Request, in *consumer.Instance) error {
	keys, err := readPartitions(r)
	if err != nil {
		return err
	}
	if keys == nil { // many HTTP clients cannot send a body with GET
		keys = in.Assignment()
	}
	committed, err := in.Committed(r.Context(), keys)
	if err != nil {
		return err
	}
	var offsets []object
	for _, key := range metadata.Sorted(committed) {
		offsets = append(offsets, object{"topic": key.Topic, "partition": key.Partition, "offset": committed[key].Offset, "metadata": committed[key].Metadata})
	}
	return r.Reply(http.StatusOK, object{"offsets": offsets})
}

func seek(r *wire.Request, in *consumer.Instance) error {
	var body struct {
		Offsets    []entry `json:"offsets"`
		Timestamps []entry `json:"timestamps"`
	}
	if err := r.Decode(&body); err != nil {
		return err
	}
	if err := cmp.Or(checkEntries(body.Offsets, true), checkEntries(body.Timestamps, false)); err != nil {
		return err
	}
	timestamps := map[metadata.Key]int64{}
	for _, e := range body.Timestamps {
		ms, err := e.Timestamp.Millis()
		if err != nil {
			return err
		}
		timestamps[e.key()] = ms
	}
	offsets, err := in.OffsetsAt(r.Context(), timestamps)
	if err != nil {
		return err
	}
	for _, e := range body.Offsets {
		if e.Offset.Value < 0 {
			return wire.Errorf(http.StatusUnprocessableEntity, "The position in %s must not be negative.", e.key())
		}
		offsets[e.key()] = e.Offset.Value
	}
	return r.Done(in.SeekTo(r.Context(), offsets))
}

func seekEnds(end int64) instanceHandler {
	return func(r *wire.Request, in *consumer.Instance) error {
		keys, err := readPartitions(r)
		if err != nil {
			return err
		}
		return r.Done(in.SeekEnds(r.Context(), keys, end))
	}
}
