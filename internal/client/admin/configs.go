package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	// ErrBrokerOffline matches the error for a request that only a specific
	// broker can serve, if that broker is not in service.
	ErrBrokerOffline = errors.New("the broker is not in service")
	// ErrNoSuchBroker matches the error for a broker that has never registered.
	ErrNoSuchBroker = errors.New("the broker does not exist")
)

// ConfigResource identifies a topic, a group, a broker, or the loggers of a broker.
type ConfigResource struct {
	Type kmsg.ConfigResourceType
	Name string // a topic name, a group ID or a broker ID; empty for the cluster-wide broker defaults
}

// String returns the resource in the form "topic orders", "broker 1", "broker" or "logger 1".
func (r ConfigResource) String() string {
	kind := "topic"
	switch r.Type {
	case kmsg.ConfigResourceTypeBroker:
		kind = "broker"
	case kmsg.ConfigResourceTypeGroupConfig:
		kind = "group"
	case kmsg.ConfigResourceTypeClientMetrics:
		kind = "client-metrics"
	case kmsg.ConfigResourceTypeBrokerLogger:
		kind = "logger"
	}
	return strings.TrimSpace(kind + " " + r.Name)
}

// ConfigEntry is one config of a resource.
type ConfigEntry struct {
	Name      string  `json:"name"`
	Value     *string `json:"value"`        // nil if the config is sensitive or has no value
	Source    string  `json:"configSource"` // as in DescribeConfigs, such as DYNAMIC_TOPIC_CONFIG
	Sensitive bool    `json:"isSensitive"`
}

// IsDefault reports whether the config has its built-in default value.
func (e ConfigEntry) IsDefault() bool { return e.Source == kmsg.ConfigSourceDefaultConfig.String() }

// DescribeConfigs returns all configs of a resource, sorted by name. If the
// broker returns an error for the resource, the error is a *PartialError.
func (c *Client) DescribeConfigs(ctx context.Context, r ConfigResource) ([]ConfigEntry, error) {
	resource := kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = r.Type, r.Name
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, c.raw)
	switch {
	case isUnknownBroker(err):
		return nil, detailf(ErrBrokerOffline, "cannot describe broker %s: it is not in service%s", r.Name, c.brokersInService(ctx))
	case err != nil:
		return nil, RequestError(err, "")
	}
	var failed PartialError
	entries := []ConfigEntry{}
	for _, res := range resp.Resources {
		if err := kerr.ErrorForCode(res.ErrorCode); err != nil {
			failed.Add("describe "+res.ResourceName, err, orEmpty(res.ErrorMessage))
			continue
		}
		for _, e := range res.Configs {
			entries = append(entries, ConfigEntry{Name: e.Name, Value: e.Value, Source: e.Source.String(), Sensitive: e.IsSensitive})
		}
	}
	slices.SortFunc(entries, func(x, y ConfigEntry) int { return strings.Compare(x.Name, y.Name) })
	return entries, failed.Err()
}

// AlterConfigs applies incremental changes to the configs of a resource.
//
// The configs of a broker that is not in service are changed through another
// broker, and deferred is true: the controller stores them until the broker
// returns. Log levels can be changed only while the broker is running.
func (c *Client) AlterConfigs(ctx context.Context, r ConfigResource, changes []kadm.AlterConfig) (deferred bool, err error) {
	if err := c.checkOwner(ctx, r, changes); err != nil {
		return false, err
	}
	resp, err := alterConfigsRequest(r, changes).RequestWith(ctx, c.raw)
	if deferred = isUnknownBroker(err); deferred {
		if r.Type == kmsg.ConfigResourceTypeBrokerLogger {
			return false, detailf(ErrBrokerOffline, "cannot change the log levels of broker %s: it is not in service%s", r.Name, c.brokersInService(ctx))
		}
		resp, err = alterConfigsRequest(r, changes).RequestWith(ctx, c.seed)
	}
	if err != nil {
		return false, changeError(err)
	}
	for _, res := range resp.Resources {
		if deferred && strings.HasPrefix(orEmpty(res.ErrorMessage), "No broker with id") {
			return false, detailf(ErrNoSuchBroker, "there is no broker %s in the cluster%s", r.Name, c.brokersInService(ctx))
		}
		if err := codeError(res.ErrorCode, res.ErrorMessage); err != nil {
			return false, fmt.Errorf("alter %s: %w", r, err)
		}
	}
	return deferred, nil
}

// EditConfigs is like AlterConfigs for a resource that is in service. If validateOnly is true, the
// cluster checks the changes without applying them.
func (c *Client) EditConfigs(ctx context.Context, r ConfigResource, changes []kadm.AlterConfig, validateOnly bool) error {
	if err := c.checkOwner(ctx, r, changes); err != nil {
		return err
	}
	req := alterConfigsRequest(r, changes)
	req.ValidateOnly = validateOnly
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return RequestError(err, "")
	}
	for _, res := range resp.Resources {
		if err := codeError(res.ErrorCode, res.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

func alterConfigsRequest(r ConfigResource, changes []kadm.AlterConfig) *kmsg.IncrementalAlterConfigsRequest {
	ops := map[kadm.IncrementalOp]kmsg.IncrementalAlterConfigOp{
		kadm.SetConfig: kmsg.IncrementalAlterConfigOpSet, kadm.DeleteConfig: kmsg.IncrementalAlterConfigOpDelete,
		kadm.AppendConfig: kmsg.IncrementalAlterConfigOpAppend, kadm.SubtractConfig: kmsg.IncrementalAlterConfigOpSubtract,
	}
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = r.Type, r.Name
	for _, change := range changes {
		entry := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		entry.Name, entry.Value, entry.Op = change.Name, change.Value, ops[change.Op]
		resource.Configs = append(resource.Configs, entry)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	return req
}

// isUnknownBroker reports whether the client library has no address for the
// broker that a request must go to. The library exports no error value for this.
func isUnknownBroker(err error) bool {
	return err != nil && strings.Contains(err.Error(), "unknown broker")
}

// brokersInService returns a suffix for an error message that lists the live
// brokers, or "" if they cannot be listed.
func (c *Client) brokersInService(ctx context.Context) string {
	ids, err := c.BrokerIDs(ctx)
	if err != nil {
		return ""
	}
	return " (in service: " + JoinIDs(ids) + ")"
}

// BrokerIDs returns the sorted IDs of the brokers that are in service.
func (c *Client) BrokerIDs(ctx context.Context) ([]int32, error) {
	brokers, err := c.adm.ListBrokers(ctx)
	if err != nil {
		return nil, RequestError(err, "")
	}
	return brokers.NodeIDs(), nil
}

// brokerConfigs returns the config values of a broker. The map is empty if the
// caller is not authorized to describe them.
func (c *Client) brokerConfigs(ctx context.Context, id int32) (map[string]string, error) {
	described, err := c.adm.DescribeBrokerConfigs(ctx, id)
	if err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, RequestError(err, "")
	}
	values := map[string]string{}
	for _, r := range described {
		for _, entry := range r.Configs {
			values[entry.Key] = orEmpty(entry.Value)
		}
	}
	return values, nil
}
