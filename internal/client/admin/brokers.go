package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/protocol/ownership"
)

const cordonedConfig = "cordoned.log.dirs"

// BrokerResource returns the config resource of a broker.
func BrokerResource(id int32) ConfigResource {
	return ConfigResource{kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id))}
}

// Brokers returns all registered brokers, including those that are not in service.
func (c *Client) Brokers(ctx context.Context) ([]Broker, error) {
	_, brokers, err := c.Registrations(ctx)
	return brokers, err
}

// Registrations is like Brokers, and also returns the ID of the cluster.
func (c *Client) Registrations(ctx context.Context) (clusterID string, brokers []Broker, err error) {
	resp, err := c.describeBrokers(ctx)
	if err != nil {
		return "", nil, err
	}
	for _, b := range resp.Brokers {
		brokers = append(brokers, Broker{ID: b.NodeID, Host: b.Host, Port: b.Port, Rack: b.Rack, Fenced: b.IsFenced})
	}
	slices.SortFunc(brokers, func(a, b Broker) int { return int(a.ID) - int(b.ID) })
	return resp.ClusterID, brokers, nil
}

// Cordon sets the log directories of a broker that receive no new replicas
// (KIP-1066). The name "*" stands for all directories. An empty list removes the setting.
func (c *Client) Cordon(ctx context.Context, id int32, dirs []string) error {
	return c.setBrokerConfig(ctx, id, cordonedConfig, strings.Join(dirs, ","))
}

// SetMaintenance marks a broker as being in maintenance, or removes the mark.
func (c *Client) SetMaintenance(ctx context.Context, id int32, on bool) error {
	value := ""
	if on {
		value = "true"
	}
	return c.setBrokerConfig(ctx, id, ownership.MaintenanceProperty, value)
}

// setBrokerConfig sets a dynamic config of a broker, or deletes it if value is empty.
func (c *Client) setBrokerConfig(ctx context.Context, id int32, name, value string) error {
	ctx, cancel := c.Bound(ctx)
	defer cancel()
	change := kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value}
	if value == "" {
		change = kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name}
	}
	_, err := c.AlterConfigs(ctx, BrokerResource(id), []kadm.AlterConfig{change})
	return err
}

// BrokersInMaintenance returns the brokers in service that SetMaintenance has
// marked. Only a running broker reports its configs.
func (c *Client) BrokersInMaintenance(ctx context.Context) ([]int32, error) {
	ids, err := c.BrokerIDs(ctx)
	if err != nil {
		return nil, err
	}
	var marked []int32
	for _, id := range ids {
		configs, err := c.brokerConfigs(ctx, id)
		if err != nil {
			return nil, err
		}
		if _, ok := configs[ownership.MaintenanceProperty]; ok { // brokers hide the values of custom configs
			marked = append(marked, id)
		}
	}
	return marked, nil
}

// UnregisterBroker removes a broker's registration from the cluster.
func (c *Client) UnregisterBroker(ctx context.Context, id int32) error {
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = id
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return changeError(err)
	}
	return codeError(resp.ErrorCode, resp.ErrorMessage)
}

// Probe sends a cheap request to a broker and waits for the response, whatever
// its error code. The request reads the end offset of led, a partition that the
// broker leads, and so passes through the same queues as a Produce request.
func (c *Client) Probe(ctx context.Context, broker int32, led moves.Key) error {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	var req kmsg.Request = apiVersionsRequest()
	if led.Topic != "" {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = led.Partition, -1
		list := kmsg.NewPtrListOffsetsRequest()
		list.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: led.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
		req = list
	}
	_, err := c.broker(broker).Request(ctx, req)
	return Cause(err)
}

// anyBroker reports whether a condition holds for at least one broker. Brokers differ during a rolling
// change of their properties. It returns an error if the result depends on a broker that has failed.
func (c *Client) anyBroker(ctx context.Context, holds func(id int32) (bool, error)) (bool, error) {
	ids, failure := c.BrokerIDs(ctx)
	if failure == nil && len(ids) == 0 {
		failure = kerr.BrokerNotAvailable
	}
	for _, id := range ids {
		found, err := holds(id)
		if err != nil {
			failure = fmt.Errorf("broker %d: %w", id, err)
		} else if found {
			return true, nil
		}
	}
	return false, failure
}

// broker returns a requestor for one broker. Unlike the client library's, it repeats a request whose
// connection was rejected because of a limit on the rate of logins.
func (c *Client) broker(id int32) kmsg.Requestor {
	return loginRepeater{c.raw.Broker(int(id)), c.timeout}
}
