package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/protocol/ownership"
)

const (
	// markerPrefix starts the name of a marker. A marker is a custom broker config that the executor
	// sets and deletes in the same request as its rates, so that any run can restore the operator's
	// rates. The name holds those rates, because brokers hide the values of custom configs.
	markerPrefix = ownership.ThrottlePrefix
	// noRate stands for a rate that the operator has not set.
	noRate = "none"
)

// rateNames lists the configs of a broker's rates.
var rateNames = [...]string{"leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second"}

// errOffline matches the error for a throttle that stays on a broker because the broker is offline.
var errOffline = errors.New("is not in service: run \"moldau topic reassign --resume\" when it is back")

// savedRates holds the operator's dynamic rates of a broker, in the order of rateNames.
type savedRates [len(rateNames)]string

// marker returns the name of the marker that holds s.
func (s savedRates) marker() string { return markerPrefix + strings.Join(s[:], ".") }

// setRates sets a broker's rates and its marker.
func (t *throttles) setRates(ctx context.Context, id int32, rates [2]int64) error {
	_, known := t.saved[id]
	if !known {
		saved, _, err := t.operatorRates(ctx, id)
		if err != nil {
			return err
		}
		t.saved[id] = saved
	}
	changes := []kadm.AlterConfig{{Op: kadm.SetConfig, Name: t.saved[id].marker(), Value: kadm.StringPtr("true")}}
	for i, name := range rateNames {
		if rate := rates[i/2]; rate > 0 {
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: kadm.StringPtr(strconv.FormatInt(rate, 10))})
		}
	}
	if err := t.alter(ctx, admin.BrokerResource(id), changes...); err != nil {
		if !known && errors.Is(err, kerr.ClusterAuthorizationFailed) {
			delete(t.saved, id) // restoring the rates would be denied too, and the replicas would stay listed
		}
		return err
	}
	t.rates[id], t.written[id] = rates, rates[0]
	return nil
}

// share sets the rates of a broker that also takes part in the moves of another run. The lower replication
// rate applies, so each run raises only a rate that it has set itself.
func (t *throttles) share(ctx context.Context, id int32, rates [2]int64) error {
	bounded, cancel := t.client.Bound(ctx)
	defer cancel()
	configs, err := t.client.DescribeConfigs(bounded, admin.BrokerResource(id))
	if err != nil {
		return err
	}
	var current int64
	marked := false
	for _, e := range configs {
		marked = marked || strings.HasPrefix(e.Name, markerPrefix)
		if e.Name == rateNames[0] && e.Value != nil && e.Source == kmsg.ConfigSourceDynamicBrokerConfig.String() {
			current, _ = strconv.ParseInt(strings.TrimSpace(*e.Value), 10, 64) // the broker has validated it
		}
	}
	if !marked || current == 0 || rates[0] == 0 || current > rates[0] || current == t.written[id] {
		if marked && (current == rates[0] || rates[0] == 0) && t.rates[id] == rates {
			return nil
		}
		return t.setRates(ctx, id, rates)
	}
	delete(t.rates, id) // it is set when the other moves end
	if current < rates[0] {
		t.yielded = fmt.Sprintf("other moves limit broker %d to %d bytes per second", id, current)
	}
	if rates[1] == 0 {
		return nil
	}
	return t.alter(ctx, admin.BrokerResource(id), kadm.AlterConfig{Op: kadm.SetConfig, Name: rateNames[2], Value: new(strconv.FormatInt(rates[1], 10))})
}

// sharedBrokers returns the brokers of the reassignments that are not in this run's plan.
func (t *throttles) sharedBrokers(o *moves.Observation) map[int32]bool {
	shared := map[int32]bool{}
	for key, p := range o.Partitions { //det:ok builds a set
		if len(p.Adding) > 0 && !t.planned[key] {
			for _, id := range p.Replicas {
				shared[id] = true
			}
		}
	}
	return shared
}

// operatorRates returns the rates in a broker's marker, or its dynamic rates if it has no marker.
func (t *throttles) operatorRates(ctx context.Context, id int32) (saved savedRates, marked bool, err error) {
	ctx, cancel := t.client.Bound(ctx)
	defer cancel()
	configs, err := t.client.DescribeConfigs(ctx, admin.BrokerResource(id))
	saved = savedRates{noRate, noRate, noRate}
	for _, e := range configs {
		if e.Source != kmsg.ConfigSourceDynamicBrokerConfig.String() {
			continue
		}
		if rest, found := strings.CutPrefix(e.Name, markerPrefix); found && strings.Count(rest, ".") == len(saved)-1 {
			return savedRates(strings.Split(rest, ".")), true, err
		}
		if i := slices.Index(rateNames[:], e.Name); i >= 0 && e.Value != nil {
			saved[i] = strings.TrimSpace(*e.Value)
		}
	}
	return saved, false, err
}

// markedBrokers returns the operator's rates of the brokers on which another run has set rates.
// The result is valid, but incomplete, if there is an error.
func (t *throttles) markedBrokers(ctx context.Context, inService []int32) (rates map[int32]savedRates, failed error) {
	rates = map[int32]savedRates{}
	for _, id := range inService {
		if _, own := t.saved[id]; own {
			continue
		}
		saved, marked, err := t.operatorRates(ctx, id)
		if failed = cmp.Or(failed, err); marked {
			rates[id] = saved
		}
	}
	return rates, failed
}

// restoreRates restores the operator's rates and deletes the markers.
func (t *throttles) restoreRates(ctx context.Context, rates map[int32]savedRates, inService []int32) error {
	var offline error
	for _, id := range slices.Sorted(maps.Keys(rates)) {
		changes := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: rates[id].marker()}}
		for i, value := range rates[id] {
			change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: rateNames[i]}
			if value != noRate {
				change.Op, change.Value = kadm.SetConfig, &value
			}
			changes = append(changes, change)
		}
		switch err := t.alter(ctx, admin.BrokerResource(id), changes...); {
		case err == nil || errors.Is(err, admin.ErrNoSuchBroker):
		case !slices.Contains(inService, id): // Kafka changes the configs of running brokers only
			offline = fmt.Errorf("broker %d %w", id, errOffline)
		default:
			return err
		}
	}
	return offline
}
