// Package violation finds out why schema validation has rejected a client's record. The producer of
// franz-go discards the broker's message, so the package reads it from the broker's report.
package violation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// lookupTimeout limits the delay of the error that is explained.
const lookupTimeout = 2 * time.Second

// Explain adds the client's most recent schema violation in a topic to an INVALID_RECORD. It returns err
// unchanged if that is another error, if there is no violation, or if the client may not read the topic.
func Explain(ctx context.Context, client *kgo.Client, topic string, err error) error {
	if !errors.Is(err, kerr.InvalidRecord) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	clientID, _ := client.OptValue(kgo.ClientID).(string)
	var newest schemaapi.Violations
	for _, leader := range leaders(ctx, client, topic) {
		for _, v := range violations(ctx, client.Broker(int(leader)), topic) {
			if v.ID == clientID && v.Rejected > 0 && v.LastMs > newest.LastMs {
				newest = v
			}
		}
	}
	if newest.Reason == "" {
		return err
	}
	return fmt.Errorf("%w The most recent schema violation of client %s is: %s", err, clientID, newest.Reason)
}

// leaders returns the leaders of a topic's partitions, or nil after an error.
func leaders(ctx context.Context, client *kgo.Client, topic string) (ids []int32) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Topics) != 1 {
		return nil
	}
	for _, p := range resp.Topics[0].Partitions {
		if p.Leader >= 0 && !slices.Contains(ids, p.Leader) {
			ids = append(ids, p.Leader)
		}
	}
	return ids
}

// violations returns the violations that a broker has found in a topic, or nil after an error.
func violations(ctx context.Context, broker kmsg.Requestor, topic string) []schemaapi.Violations {
	resp, err := schemaapi.Request{Topic: topic}.Encode().RequestWith(ctx, broker)
	if err != nil || resp.ErrorCode != 0 {
		return nil
	}
	report, err := schemaapi.ParseResponse[schemaapi.Report](resp)
	if err != nil {
		return nil
	}
	return report.Clients
}
