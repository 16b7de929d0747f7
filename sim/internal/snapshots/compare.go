package snapshots

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"iter"
	"reflect"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// compare returns an error that describes the first difference between an image and the result of the log.
func compare(img, replayed *metaimage.Image) error {
	if replayed.InTransaction() {
		return fmt.Errorf("the log has an open transaction at offset %d", replayed.Offset())
	}
	got, want := contentsOf(img), contentsOf(replayed)
	for i := range min(len(got), len(want)) {
		if reflect.DeepEqual(got[i], want[i]) {
			continue
		}
		gotText, gotErr := json.Marshal(got[i], json.Deterministic(true)) // unlike DeepEqual, it equates nil and empty slices
		wantText, wantErr := json.Marshal(want[i], json.Deterministic(true))
		if gotErr != nil || wantErr != nil {
			return errors.Join(gotErr, wantErr)
		}
		if string(gotText) != string(wantText) {
			return fmt.Errorf("it has %s, where the log up to offset %d gives %s", gotText, img.Offset(), wantText)
		}
	}
	return nil
}

// contentsOf returns everything that a node can read from an image. It does not use the records of a snapshot,
// because those would omit what a snapshot omits. The last element keeps one list from being a prefix of another.
func contentsOf(img *metaimage.Image) []any {
	list := []any{[2]any{"next producer ID", img.NextProducerID()}, [2]any{"cluster level", img.Level()}}
	list = appendPairs(list, img.Features())
	list = appendPairs(list, img.Controllers())
	list = appendPairs(list, img.Brokers())
	for name, t := range img.Topics() {
		list = appendPairs(append(list, [2]any{name, t}), t.Partitions())
	}
	list = appendPairs(list, img.Configs())
	list = appendPairs(list, img.AccessControlEntries())
	list = appendPairs(list, img.Tokens())
	list = appendAll(list, img.Scrams())
	list = appendAll(list, img.Quotas())
	list = appendAll(list, img.Entries(""))
	return append(list, "nothing more")
}

func appendPairs[K, V any](list []any, pairs iter.Seq2[K, V]) []any {
	for key, value := range pairs {
		list = append(list, [2]any{key, value})
	}
	return list
}

func appendAll[V any](list []any, values iter.Seq[V]) []any {
	for value := range values {
		list = append(list, value)
	}
	return list
}
