package history_test

import (
	"bytes"
	"encoding/json/v2"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/linearizability/history"
)

// TestRecords checks that records with arbitrary keys and numbers survive a round trip.
func TestRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := history.Records(rapid.SliceOf(rapid.Make[history.Record]()).Draw(t, "records"))
		for i := range want {
			want[i].Key = string([]rune(want[i].Key)) // JSON strings must be valid UTF-8
		}
		text, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		var got history.Records
		if err := json.Unmarshal(text, &got); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if len(got) != len(want) || len(got) > 0 && !reflect.DeepEqual(got, want) {
			t.Fatalf("%+v came back as %+v", want, got)
		}
	})
}

// TestAnyBytesAreWritten checks that arbitrary bytes in a broker's response do not make writing
// fail. They are preserved as far as JSON allows.
func TestAnyBytesAreWritten(t *testing.T) {
	h := &history.History{
		Topics: []history.Topic{{ID: "x", Name: "t", Partitions: 1, Durability: history.DurabilitySync, RetentionMs: -1, RetentionBytes: -1}},
		Ops: []history.Op{
			{ID: 1, Client: "c", Kind: history.KindFetch, Outcome: history.OutcomeOK, Topic: "x", Read: &history.Read{Records: history.Records{{Key: "a\xff", Value: 1}}}},
			{ID: 2, Client: "c", Kind: history.KindFetchOffset, Outcome: history.OutcomeOK, Topic: "x", Offset: &history.Offset{Group: "g", Metadata: "b\xfe"}},
		},
	}
	var text bytes.Buffer
	if err := history.Write(&text, h); err != nil {
		t.Fatal(err)
	}
	got, err := history.Load(&text, history.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	if key, metadata := got.Ops[0].Read.Records[0].Key, got.Ops[1].Offset.Metadata; key != "a\ufffd" || metadata != "b\ufffd" {
		t.Errorf("key %q, metadata %q", key, metadata)
	}
}
