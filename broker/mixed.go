package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/internal/convert"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/disk/vfs"
)

// This file starts and supervises a broker in an Apache Kafka cluster. Package mixed has the conditions.

// errAddsUser is the error of a feature that would create a user or an ACL in a Kafka cluster.
var errAddsUser = errors.New("a broker adds no user to an Apache Kafka cluster: create the user with Kafka's tools, " +
	"and run services as separate processes")

// withStoredMode adds moldau.mixed.cluster.enable to the properties of a broker whose directories record that mode.
// An explicit value takes precedence.
func withStoredMode(fsys vfs.FS, set *config.Broker, properties []config.Property) (_ []config.Property, stored bool) {
	if set.Mixed || !identity.IsMixed(fsys, allDirs(set)...) {
		return properties, false
	}
	return slices.Insert(slices.Clone(properties), 0, config.Property{Name: config.MixedProperty, Value: "true"}), true
}

// allDirs returns a node's log directories and its metadata directory.
func allDirs(set *config.Broker) []string { return append(slices.Clone(set.LogDirs), set.MetadataDir) }

// underKafka reports whether the newest metadata comes from Kafka's controllers.
func (b *Broker) underKafka() bool { return mixed.Active(b.cfg.Settings.Mixed, b.holder.Load()) }

// adaptUplink prepares the uplink for Kafka's controllers.
func (b *Broker) adaptUplink(cfg *uplink.Config) {
	cfg.Mixed = true
	cfg.OnSwitch = b.markSwitched
	cfg.PreviousEpoch = b.previousEpoch
	for i := range cfg.Listeners {
		for _, l := range b.clientListens {
			if l.Name == cfg.Listeners[i].Name {
				cfg.Listeners[i].SecurityProtocol = mixed.SecurityProtocol(l.Protocol)
			}
		}
	}
}

// previousEpoch returns the broker epoch of the last run if that has left all replicas complete, and otherwise -1.
func (b *Broker) previousEpoch() int64 {
	var stopped []int64
	for _, d := range b.identity.Directories {
		dir := b.dirByPath(d.Path)
		if dir == nil {
			return -1
		}
		stopped = append(stopped, dir.PreviousBrokerEpoch())
	}
	proof := b.proof()
	return mixed.PreviousBrokerEpoch(stopped, &proof)
}

// joinKafka checks the cluster before the broker registers.
func (b *Broker) joinKafka(ctx context.Context) error {
	set, img := b.cfg.Settings, b.holder.Load()
	if len(b.cfg.InitialUsers) > 0 {
		return errAddsUser
	}
	problems := mixed.Problems(img, set)
	if mixed.IsKafka(img.Broker(set.NodeID)) || img.Broker(set.NodeID) == nil {
		plugins, err := b.awaitControllerPlugins(ctx)
		if err != nil {
			return err
		}
		problems = slices.Concat(convert.JoinProblems(img, set), mixed.PluginProblems(plugins, set))
		slices.Sort(problems)
	}
	return mixed.Reject(slices.Compact(problems))
}

// pluginsRetry is the pause before the broker requests the plugins of Kafka's controller again.
const pluginsRetry = 500 * time.Millisecond

// awaitControllerPlugins is like controllerPlugins, but waits for the registration of a
// controller that has just started.
func (b *Broker) awaitControllerPlugins(ctx context.Context) (map[string]string, error) {
	deadline := b.cfg.Clock.Mono().Add(b.cfg.Settings.RegistrationTimeout)
	timer := b.cfg.Clock.NewTimer(pluginsRetry)
	defer timer.Stop()
	for {
		values, err := b.controllerPlugins()
		if !errors.Is(err, errControllerUnregistered) || b.cfg.Clock.Mono() > deadline {
			return values, err
		}
		select {
		case <-timer.C():
			timer.Reset(pluginsRetry)
		case err := <-b.failed:
			return nil, err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

var errControllerUnregistered = errors.New("cannot check the plugins of Kafka's active controller, because " +
	"it has not registered")

// controllerPlugins returns the classes that decide on permissions in Kafka's active controller.
func (b *Broker) controllerPlugins() (map[string]string, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Version = 4
	for id := range b.holder.Load().Controllers() { // each controller describes only itself
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id)),
			ConfigNames: []string{mixed.AuthorizerProperty, mixed.PrincipalProperty},
		})
	}
	resp, err := b.uplink.Forward(req, b.cfg.Settings.RegistrationTimeout)
	if err != nil {
		return nil, fmt.Errorf("cannot check the plugins of Kafka's controller: %w", err)
	}
	for _, r := range resp.(*kmsg.DescribeConfigsResponse).Resources {
		code := kafka.ErrorCode(r.ErrorCode)
		if code == kafka.ErrClusterAuthorizationFailed {
			return nil, fmt.Errorf("cannot check the plugins of Kafka's controller: %w: this broker's user "+
				"must be allowed to DescribeConfigs on the cluster until the broker has started once", code)
		}
		if code != kafka.ErrNone {
			continue
		}
		values := map[string]string{}
		for _, c := range r.Configs {
			if c.Value != nil {
				values[c.Name] = *c.Value
			}
		}
		return values, nil
	}
	return nil, errControllerUnregistered
}

// checkKafkaChange returns an error if the broker must not apply an image of Kafka's controllers.
func (b *Broker) checkKafkaChange(old, img *metaimage.Image) error {
	d := img.Since(old)
	if !d.Features && len(d.Configs) == 0 && len(d.Partitions) == 0 {
		return nil
	}
	return mixed.Reject(mixed.Problems(img, b.cfg.Settings))
}

// mayHoldLeadership reports whether the broker may be the only electable replica of a partition in which others have
// more records (rule K3). Its shutdown then does not count as clean, so that the directories cannot be converted.
// Neither Kafka nor Moldau's controllers would know that the replica is incomplete.
func (b *Broker) mayHoldLeadership() bool {
	if b.manager.Load() == nil || !b.underKafka() {
		return false
	}
	self := b.cfg.Settings.NodeID
	for _, t := range b.holder.Load().Topics() {
		for _, p := range t.Partitions() {
			if p.Recovery == metaimage.Recovering && len(p.Replicas) > 1 && (p.InISR(self) || p.InELR(self)) {
				return true
			}
		}
	}
	return false
}

// leavesCleanly reports whether a failure leaves the broker able to hand over its leaderships. All Moldau brokers of
// a Kafka cluster stop at the same unsupported change.
func (b *Broker) leavesCleanly(err error) bool {
	return b.cfg.Settings.Mixed && (errors.Is(err, mixed.ErrUnsupported) || errors.Is(err, metarecord.ErrTooNew))
}
