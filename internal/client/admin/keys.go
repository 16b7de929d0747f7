package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/encryption"
)

// ErrEncryptionUnsupported is the error for a cluster that has no encryption at rest as a feature.
var ErrEncryptionUnsupported = errors.New("the cluster does not support encryption at rest: it needs a current version of Moldau")

// KeyBroker manages the encryption of a cluster through one broker. A broker shows the effects of
// its own operations immediately.
type KeyBroker struct {
	ID int32
	to kmsg.Requestor
}

// KeyBrokers returns the brokers that are in service, sorted by id.
func (c *Client) KeyBrokers(ctx context.Context) (brokers []KeyBroker, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, RequestError(err, "")
	}
	for _, b := range resp.Brokers {
		brokers = append(brokers, KeyBroker{b.NodeID, c.raw.Broker(int(b.NodeID))})
	}
	if len(brokers) == 0 {
		return nil, errors.New("no broker is in service")
	}
	slices.SortFunc(brokers, func(a, b KeyBroker) int { return int(a.ID - b.ID) })
	return brokers, nil
}

// EncryptionStatus returns the status of the cluster's keys, as any broker reports it.
func (c *Client) EncryptionStatus(ctx context.Context) (encryption.Status, error) {
	return KeyBroker{to: c.raw}.Status(ctx)
}

// Status returns the status of the cluster's keys.
func (b KeyBroker) Status(ctx context.Context) (s encryption.Status, err error) {
	err = b.describe(ctx, encryption.DescribeStatus, &s)
	return s, err
}

// Logs returns the state of the broker's logs. If scan is set, it first starts a scan.
func (b KeyBroker) Logs(ctx context.Context, scan bool) (l encryption.Logs, err error) {
	name := encryption.DescribeLogs
	if scan {
		name = encryption.DescribeScan
	}
	err = b.describe(ctx, name, &l)
	return l, err
}

func (b KeyBroker) describe(ctx context.Context, name string, into any) error {
	resource := kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ConfigNames = encryption.ResourceType, []string{name}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, b.to)
	if err != nil {
		return RequestError(err, "")
	}
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 && r.ErrorCode != kerr.InvalidRequest.Code {
			return fmt.Errorf("describe the encryption keys: %w", codeError(r.ErrorCode, r.ErrorMessage))
		}
		if len(r.Configs) == 1 {
			return json.Unmarshal([]byte(orEmpty(r.Configs[0].Value)), into)
		}
	}
	return ErrEncryptionUnsupported
}

// Start starts an operation of package encryption. If dryRun is set, it only checks the operation.
func (b KeyBroker) Start(ctx context.Context, operation, topic string, dryRun bool) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = dryRun
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: encryption.ResourceType, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: operation, Value: kmsg.StringPtr("true")}},
	}}
	resp, err := req.RequestWith(ctx, b.to)
	if err != nil {
		return changeError(err)
	}
	if len(resp.Resources) != 1 {
		return ErrEncryptionUnsupported
	}
	return codeError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}
