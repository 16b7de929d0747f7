package executor

import (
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
)

// A throttle consists of rates, which are broker configs, and of lists of replicas, which are topic
// configs (KIP-73). The executor lists replicas before it sets a rate, and restores the operator's
// rates before it removes the last listed replica.
const (
	leaderReplicas   = "leader.replication.throttled.replicas"
	followerReplicas = "follower.replication.throttled.replicas"
)

// list identifies one of the two replica lists of a topic.
type list struct{ topic, name string }

func compareLists(a, b list) int { return strings.Compare(a.topic+" "+a.name, b.topic+" "+b.name) }

// throttles sets and removes the throttles of one run.
type throttles struct {
	client *admin.Client
	began  bool
	// foreign is set if replicas were listed before this run set a throttle.
	foreign  bool
	wildcard map[list]bool        // lists that the operator has set to *
	listed   map[list][]string    // the entries that this run may have added
	saved    map[int32]savedRates // the operator's rates, for each broker whose rates this run may have set
	rates    map[int32][2]int64   // the replication rate and the disk rate that are known to be set
	written  map[int32]int64      // the replication rate that this run has set last
	planned  map[moves.Key]bool
	// yielded describes a lower rate of another run that applied in the last step.
	yielded string
}

func newThrottles(client *admin.Client, plan []moves.Move) throttles {
	planned := map[moves.Key]bool{}
	for _, m := range plan {
		planned[m.Key()] = true
	}
	return throttles{
		client: client, wildcard: map[list]bool{}, listed: map[list][]string{},
		saved: map[int32]savedRates{}, rates: map[int32][2]int64{}, written: map[int32]int64{}, planned: planned,
	}
}

// read returns the entries of all replica lists in the cluster, except wildcards. It skips the
// topics whose configs the caller may not describe.
func (t *throttles) read(ctx context.Context, partitions map[moves.Key]moves.Partition) (map[list][]string, error) {
	topics := map[string]bool{}
	for key := range partitions { //det:ok builds a set
		topics[key.Topic] = true
	}
	names := slices.Sorted(maps.Keys(topics))
	configs, err := t.client.TopicConfigs(ctx, names, leaderReplicas, followerReplicas)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, err
	}
	found := map[list][]string{}
	for _, topic := range names {
		for _, e := range configs[topic] {
			if e.Value == nil || e.Source != kmsg.ConfigSourceDynamicTopicConfig.String() {
				continue
			}
			l, entries := list{topic, e.Name}, strings.FieldsFunc(*e.Value, func(r rune) bool { return r == ',' || r == ' ' })
			if t.wildcard[l] = slices.Contains(entries, "*"); !t.wildcard[l] {
				found[l] = entries
			}
		}
	}
	return found, nil
}

// apply makes the cluster's throttles match want. If no move needs a throttle, it changes nothing.
func (t *throttles) apply(ctx context.Context, want moves.Throttles, o *moves.Observation) error {
	t.yielded = ""
	if len(want.Receivers) == 0 {
		return nil
	}
	if !t.began {
		found, err := t.read(ctx, o.Partitions)
		if err != nil {
			return err
		}
		t.began, t.foreign = true, slices.ContainsFunc(slices.Collect(maps.Values(found)), func(e []string) bool { return len(e) > 0 })
	}
	wanted, brokers := t.entries(want)
	for _, l := range slices.SortedFunc(maps.Keys(wanted), compareLists) {
		if added := except(wanted[l], t.listed[l]); len(added) > 0 {
			if err := t.alterList(ctx, l, kadm.AppendConfig, added); err != nil {
				return err
			}
			t.listed[l] = append(t.listed[l], added...)
			clear(t.rates) // another run may have removed the rates while no replica was moving
		}
	}
	shared, rates := t.sharedBrokers(o), [2]int64{want.Rate, want.DiskRate}
	for _, id := range o.Brokers {
		var err error
		switch {
		case !brokers[id] || o.Latency[id] <= 0:
		case shared[id]:
			err = t.share(ctx, id, rates)
		case t.rates[id] != rates:
			err = t.setRates(ctx, id, rates)
		}
		if err != nil {
			return err
		}
	}
	for _, l := range slices.SortedFunc(maps.Keys(t.listed), compareLists) {
		if stale := except(t.listed[l], wanted[l]); len(stale) > 0 {
			if err := t.alterList(ctx, l, kadm.SubtractConfig, stale); err != nil {
				return err
			}
			t.listed[l] = except(t.listed[l], stale)
		}
	}
	return nil
}

// entries returns the list entries of the throttled replicas, and their brokers.
func (t *throttles) entries(want moves.Throttles) (map[list][]string, map[int32]bool) {
	entries, brokers := map[list][]string{}, map[int32]bool{}
	add := func(name string, replicas map[moves.Key][]int32) {
		for _, key := range slices.SortedFunc(maps.Keys(replicas), moves.Key.Compare) {
			for _, id := range replicas[key] {
				if brokers[id] = true; !t.wildcard[list{key.Topic, name}] {
					entries[list{key.Topic, name}] = append(entries[list{key.Topic, name}], fmt.Sprintf("%d:%d", key.Partition, id))
				}
			}
		}
	}
	add(leaderReplicas, want.Senders)
	add(followerReplicas, want.Receivers)
	return entries, brokers
}

func except(entries, others []string) []string {
	return slices.DeleteFunc(slices.Clone(entries), func(e string) bool { return slices.Contains(others, e) })
}

func (t *throttles) alterList(ctx context.Context, l list, op kadm.IncrementalOp, entries []string) error {
	change := kadm.AlterConfig{Op: op, Name: l.name}
	if op != kadm.DeleteConfig {
		change.Value = kadm.StringPtr(strings.Join(entries, ","))
	}
	err := t.alter(ctx, admin.ConfigResource{Type: kmsg.ConfigResourceTypeTopic, Name: l.topic}, change)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return err
}

func (t *throttles) alter(ctx context.Context, r admin.ConfigResource, changes ...kadm.AlterConfig) error {
	ctx, cancel := t.client.Bound(ctx)
	defer cancel()
	_, err := t.client.AlterConfigs(ctx, r, changes)
	return err
}

// remove removes the listed replicas of all partitions that are not moving. If no listed replica
// remains, it also restores the operator's rates.
func (t *throttles) remove(ctx context.Context) (done bool, err error) {
	brokers, partitions, err := t.client.Placement(ctx)
	if err != nil {
		return false, err
	}
	found, err := t.read(ctx, partitions)
	if err != nil {
		return false, err
	}
	leftover := false
	for l, entries := range found { //det:ok order does not matter
		leftover = leftover || len(entries) > 0 && (!t.began || t.foreign || t.listed[l] == nil)
	}
	for l, entries := range t.listed { //det:ok builds a map
		found[l] = append(except(found[l], entries), entries...) // a broker may not report them yet
	}
	marked, err := t.markedBrokers(ctx, brokers)
	if err != nil && leftover { // otherwise an unreachable broker would block every run
		return false, err
	}
	if len(found)+len(t.saved)+len(marked) == 0 {
		return true, nil
	}
	active, err := Active(ctx, t.client)
	if err != nil {
		return false, err
	}
	needed := stillMoving(found, active)
	if len(needed) == 0 {
		if slices.ContainsFunc(active, t.hasWildcard) { // the move may need the rates of another run
			clear(marked)
		}
		maps.Copy(marked, t.saved)
		if err := t.restoreRates(ctx, marked, brokers); err != nil {
			return false, err
		}
	}
	for _, l := range slices.SortedFunc(maps.Keys(found), compareLists) {
		if stale := except(found[l], needed[l]); len(needed[l]) == 0 {
			err = t.alterList(ctx, l, kadm.DeleteConfig, nil)
		} else if len(stale) > 0 {
			err = t.alterList(ctx, l, kadm.SubtractConfig, stale)
		}
		if err != nil {
			return false, err
		}
	}
	return true, nil
}

// hasWildcard reports whether the operator has throttled all replicas of a move's topic.
func (t *throttles) hasWildcard(m moves.Move) bool {
	return t.wildcard[list{m.Topic, leaderReplicas}] || t.wildcard[list{m.Topic, followerReplicas}]
}

// stillMoving returns the entries of the partitions that are moving.
func stillMoving(lists map[list][]string, active []moves.Move) map[list][]string {
	needed := map[list][]string{}
	for _, m := range active {
		for _, l := range [...]list{{m.Topic, leaderReplicas}, {m.Topic, followerReplicas}} {
			for _, entry := range lists[l] {
				if strings.HasPrefix(entry, strconv.Itoa(int(m.Partition))+":") {
					needed[l] = append(needed[l], entry)
				}
			}
		}
	}
	return needed
}
