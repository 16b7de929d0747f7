package worker

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/capture"
	"github.com/moldau/moldau/internal/protocol/streamsinfo"
)

// A receipt is due when its age has doubled, within these intervals.
const verifyIntervalMin, verifyIntervalMax = 2 * time.Second, 10 * time.Minute

// ChosenOffsetMetadata is the metadata of a sink's offset that a user has set. It keeps the offset from expiring.
const ChosenOffsetMetadata = streamsinfo.SinkPrefix + "{}"

// storedReceipt is the metadata of a committed offset.
type storedReceipt struct {
	Text string `json:"text,omitempty"`
	// Loss remains until the user changes the offset, which replaces the metadata.
	Loss string `json:"loss,omitempty"`
	// Before is the offset before which records may be missing. Without a Loss, it is the offset before which the sink
	// has handled all truncates. Version 0.5.0 commits it unchanged, unlike a new field, so it reveals a rollback.
	Before int64 `json:"before,omitempty"`
	// Unchecked is the offset up to which version 0.5.0 has passed the records from Before, or 0.
	Unchecked int64 `json:"unchecked,omitempty"`

	capture.Progress
	KeyFormat uint32 `json:"keys,omitempty"`
	// FromStart means that the sink has read the partition from its start, with a version that applies truncates.
	FromStart bool `json:"fromStart,omitempty"`
	// Unseen is the text of reading.unseen.
	Unseen string `json:"unseen,omitempty"`
}

// parseReceipt returns the zero value for the metadata of other programs and releases.
func parseReceipt(metadata *string) (r storedReceipt) {
	if metadata == nil {
		return r
	}
	text, ok := strings.CutPrefix(*metadata, streamsinfo.SinkPrefix)
	if !ok || json.Unmarshal([]byte(text), &r) != nil {
		return storedReceipt{}
	}
	return r
}

func (r storedReceipt) metadata() *string {
	text, _ := json.Marshal(r) // strings and a number
	return new(streamsinfo.SinkPrefix + string(text))
}

// problem returns the text for the status, or "" if there is no loss.
func (r storedReceipt) problem(tp sdk.TopicPartition) string {
	if r.Loss == "" {
		return ""
	}
	return fmt.Sprintf("The destination may lack records of %s-%d before offset %d: %s. "+
		"Stop the connector and reset its offsets to write the records again, or set the same offsets to accept the loss.", tp.Topic, tp.Partition, r.Before, r.Loss)
}

// receipt is the state of the verification of a partition.
type receipt struct {
	storedReceipt
	committed storedReceipt
	written   bool       // the sink has not seen sdk.Receipt.Written yet
	renewed   clock.Mono // when Text last changed
	due       clock.Mono
}

// update applies the result of Verify. next is the offset after the records that the sink has received.
func (r *receipt) update(result sdk.Receipt, next int64, now clock.Mono) {
	if result.Loss != "" {
		r.Loss, r.Before = result.Loss, max(r.Before, next)
		if result.Text == r.Text { // the same evidence must not extend the loss to later records
			result.Text = ""
		}
	}
	if result.Text != r.Text {
		r.Text, r.renewed, r.due = result.Text, now, now.Add(verifyIntervalMin)
	} else if result.Due {
		r.due = now.Add(min(max(now.Sub(r.renewed), verifyIntervalMin), verifyIntervalMax))
	}
	r.written = false
}
