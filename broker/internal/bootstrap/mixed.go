package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/mixed"
)

const (
	// describeTimeout is the timeout for the response of a Kafka controller.
	describeTimeout = 5 * time.Second
	// describeRetryAfter is the pause between two rounds of queries to Kafka's controllers.
	describeRetryAfter = 500 * time.Millisecond
	// endpointControllers is the endpoint type with which DescribeCluster addresses a controller (KIP-919).
	endpointControllers = 2
)

// FindKafkaCluster returns the cluster ID of the Apache Kafka controllers at the addresses.
func (f *Finder) FindKafkaCluster(ctx context.Context, addresses []string) (string, error) {
	until := f.Clock.Mono().Add(f.Settings.RegistrationTimeout)
	for reported := ""; ; {
		var reasons []string
		for _, address := range addresses {
			id, err := f.describeCluster(ctx, address)
			if err == nil {
				return id, nil
			}
			if errors.Is(err, mixed.ErrUnsupported) {
				return "", err
			}
			if errors.Is(err, kafka.ErrClusterAuthorizationFailed) {
				return "", fmt.Errorf("the controller at %s does not reveal its cluster ID: %w: allow this "+
					"broker's user to Alter the cluster until the broker has started once", address, err)
			}
			if errors.Is(err, uplink.ErrNotKRaft) {
				err = fmt.Errorf("%w: remove moldau.mixed.cluster.enable if the controllers have been replaced", err)
			}
			reasons = append(reasons, fmt.Sprintf("%s: %v", address, err))
		}
		waits := strings.Join(reasons, "; ")
		if f.Clock.Mono() >= until {
			return "", fmt.Errorf("no Apache Kafka controller was found within "+
				"initial.broker.registration.timeout.ms (%d ms): %s",
				f.Settings.RegistrationTimeout.Milliseconds(), waits)
		}
		reported = ReportWaiting(f.Events, "an Apache Kafka controller: "+waits, reported)
		if !f.Clock.Sleep(describeRetryAfter, ctx.Done()) {
			return "", errors.New("stopped while looking for the cluster")
		}
	}
}

func (f *Finder) describeCluster(ctx context.Context, address string) (string, error) {
	conn, err := f.Network.Dial(address, describeTimeout, ctx.Done())
	if err != nil {
		return "", err
	}
	defer conn.Close()
	client := uplink.NewClient(conn)
	if err := client.CheckKRaft(describeTimeout); err != nil {
		return "", err
	}
	req := kmsg.NewPtrDescribeClusterRequest()
	req.Version, req.EndpointType = 1, endpointControllers
	resp, err := client.RoundTrip(req, describeTimeout)
	if err != nil {
		return "", err
	}
	r := resp.(*kmsg.DescribeClusterResponse)
	if r.ErrorCode != 0 {
		return "", kafka.ErrorCode(r.ErrorCode)
	}
	return r.ClusterID, nil
}
