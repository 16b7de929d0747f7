package topicrestore

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// Options describes a restore.
type Options struct {
	// Topic is the name in the backup, and As is the name of the new topic.
	Topic, As string
	// At is the operator's text for AtMs, which limits the time of the restore point unless it is 0.
	At   string
	AtMs int64
	// Replicas, unless it is 0, and Configs replace the values in the backup.
	Replicas int
	Configs  map[string]string
	Groups   bool
	DryRun   bool
}

// Restore is a planned restore.
type Restore struct {
	backupapi.Plan
	Topic string `json:"topic"`
	As    string `json:"as"`
	// Resumed reports that an earlier attempt has created the topic.
	Resumed bool `json:"resumed"`

	cluster   *mirroring.Cluster
	source    string
	target    *mirroring.Topic
	overrides map[string]string
}

// Prepare plans a restore, or the rest of an unfinished one. It changes nothing. The plan is not Done
// if the topic is complete, and only the properties of the restore remain to be removed.
func Prepare(ctx context.Context, c *mirroring.Cluster, entropy clock.Entropy, o Options) (*Restore, error) {
	target, err := c.Lookup(ctx, o.As)
	if err != nil {
		return nil, fmt.Errorf("describe topic %s: %w", o.As, err)
	}
	r := &Restore{Topic: o.Topic, As: o.As, Resumed: target != nil, cluster: c, target: target}
	var id [8]byte
	entropy.Read(id[:])
	request := backupapi.PlanRequest{ID: binary.BigEndian.Uint64(id[:]), Start: true, Topic: o.Topic, AtMs: o.AtMs, Groups: o.Groups, As: o.As, DryRun: o.DryRun}
	var earlier backupapi.TopicRestore
	if r.Resumed {
		earlier, err = resumable(target, o)
		r.Point, r.source, request.Point = earlier.Point, earlier.Source(), &earlier.Point
		if err != nil || !target.State().ReadOnly() {
			return r, err
		}
	}
	err = r.requestPlan(ctx, request)
	if err != nil {
		return nil, err
	}
	r.Replicas = cmp.Or(o.Replicas, r.Replicas)
	maps.Copy(r.Configs, o.Configs)
	switch {
	case !r.Resumed:
		r.source = backupapi.TopicRestore{TopicID: r.TopicID, Point: r.Point, At: o.At}.Source()
		err = r.create(ctx, true)
	case earlier.TopicID != r.TopicID:
		err = fmt.Errorf("topic %s is the unfinished restore of another topic: select another name with --as", o.As)
	case len(target.Partitions) != len(r.Partitions):
		err = fmt.Errorf("the unfinished topic %s has gained partitions: delete it, and restore it again", o.As)
	default:
		r.Replicas = cmp.Or(o.Replicas, target.Replicas)
		if r.Replicas != target.Replicas {
			err = fmt.Errorf("the unfinished topic %s has the replication factor %d: omit --replicas to finish its restore", o.As, target.Replicas)
		}
	}
	if err != nil {
		return nil, err
	}
	r.overrides = o.Configs
	return r, r.checkGroups(ctx)
}

// resumable returns the restore that has created an existing topic, if the options continue it.
func resumable(t *mirroring.Topic, o Options) (backupapi.TopicRestore, error) {
	earlier, ok := backupapi.ParseTopicRestore(t.Configs[mirrorapi.SourceConfig].Value)
	switch {
	case !ok:
		return earlier, fmt.Errorf("topic %s already exists, and a restore never overwrites a topic: select another name with --as", t.Name)
	case o.At != "" && o.At != earlier.At && o.AtMs != earlier.Point.TimeMs:
		return earlier, fmt.Errorf("topic %s is the unfinished restore of the restore point at %s: omit --at to finish it, or select another name with --as",
			t.Name, earlier.Point.Time())
	}
	return earlier, nil
}

// requestPlan polls one broker, because no other knows the request.
func (r *Restore) requestPlan(ctx context.Context, request backupapi.PlanRequest) error {
	brokers := r.cluster.Client.DiscoveredBrokers()
	if len(brokers) == 0 {
		return errors.New("the cluster has no available broker")
	}
	for ; !r.Done; request.Start = false {
		err := send(ctx, brokers[0], backupapi.OpPlan, request, &r.Plan)
		if err != nil {
			return err
		}
	}
	return nil
}

func send(ctx context.Context, to kmsg.Requestor, op operation.Op, body, result any) error {
	resp, err := operation.NewRequest(op, body).RequestWith(ctx, to)
	switch {
	case err != nil:
		return err
	case resp.ErrorCode == kerr.UnknownServerError.Code && resp.ErrorMessage != nil:
		return brokerError(*resp.ErrorMessage)
	case resp.ErrorCode != 0:
		return mirroring.Error(resp.ErrorCode, resp.ErrorMessage)
	}
	return operation.ParseResponse(resp, result)
}

// brokerError is the failure of a request that the broker has already retried.
type brokerError string

func (e brokerError) Error() string { return string(e) }
func (e brokerError) Unwrap() error { return kerr.UnknownServerError }

// create creates the topic, which fails if another client was faster.
func (r *Restore) create(ctx context.Context, validateOnly bool) error {
	spec := topicadmin.Spec{Name: r.As, Partitions: int32(len(r.Partitions)), Replicas: int16(r.Replicas), Configs: maps.Clone(r.Configs)}
	spec.Configs[mirrorapi.StateConfig], spec.Configs[mirrorapi.SourceConfig] = string(mirrorapi.Starting), r.source
	results, err := topicadmin.CreateAll(ctx, r.cluster.Client, topicadmin.Options{Timeout: r.cluster.Timeout, ValidateOnly: validateOnly}, []topicadmin.Spec{spec})
	if err == nil {
		err = results[0].Err
	}
	if err != nil {
		return fmt.Errorf("cannot create topic %s: %w", r.As, err)
	}
	return nil
}

// Groups returns the names of the groups whose offsets are restored, in order.
func (r *Restore) Groups() (names []string) {
	for _, o := range r.Offsets {
		names = append(names, o.Group)
	}
	return slices.Compact(names)
}

// checkGroups returns an error if a group has members, because it would reject the offsets.
func (r *Restore) checkGroups(ctx context.Context) error {
	names := r.Groups()
	if len(names) == 0 {
		return nil
	}
	groups, err := r.cluster.Groups(ctx, func(name string) (bool, error) {
		_, found := slices.BinarySearch(names, name)
		return found, nil
	})
	var active []string
	for _, g := range groups {
		if g.Active {
			active = append(active, g.Name)
		}
	}
	if len(active) > 0 {
		return fmt.Errorf("the offsets of groups with members cannot be restored: stop the consumers of %s, or omit --groups", strings.Join(active, ", "))
	}
	return err
}
