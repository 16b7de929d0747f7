package mm2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/ownership"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/protocol/topictable"
	"github.com/moldau/moldau/internal/protocol/usergroups"
	"github.com/moldau/moldau/internal/protocol/zones"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
)

// copyable reports whether a flow may copy a topic property. Schema validation would reject the flow's own
// records, because the remote topic has another name and another registry. The target also has other racks.
func copyable(name string) bool {
	return !ownership.IsLocal(name) && !schemaapi.IsProperty(name) && !zones.IsProperty(name) &&
		!topictable.IsProperty(name)
}

// copiedConfigs returns the properties of a topic that the flow copies. If defaults is true, the
// result includes those that the topic inherits from its brokers.
func (f *flow) copiedConfigs(c kadm.ResourceConfig, defaults bool) (map[string]string, error) {
	out := map[string]string{}
	for _, one := range c.Configs {
		own := one.Source == kmsg.ConfigSourceDynamicTopicConfig
		inherited := defaults && !strings.HasPrefix(one.Key, "moldau.") // the target may not know these properties
		excluded, err := f.ExcludedConfigs.Match(one.Key)
		if err != nil {
			return nil, fmt.Errorf("property %s: %w", one.Key, err)
		}
		if (own || inherited) && one.Value != nil && !one.Sensitive && !excluded && copyable(one.Key) {
			out[one.Key] = *one.Value
		}
	}
	return out, nil
}

// publishConfigs adds the properties that the flow owns to its reports, so that other tools leave them
// unchanged. Any topic serves as the list of properties.
func (f *flow) publishConfigs(topic kadm.ResourceConfig) {
	var names []string
	for _, one := range topic.Configs {
		excluded, err := f.ExcludedConfigs.Match(one.Key) // the copy reports the error
		if err == nil && !excluded && copyable(one.Key) && !strings.HasPrefix(one.Key, "moldau.") {
			names = append(names, one.Key)
		}
	}
	slices.Sort(names)
	f.configs.Store(&names)
}

// copiedTopics returns the source topics whose settings the flow copies.
func (f *flow) copiedTopics() ([]string, error) {
	partitions := f.board.partitions()
	if partitions == nil {
		return nil, errNotReady
	}
	loops := func(topic string) (bool, error) { return f.all.Loops(f.Flow, topic) }
	return regex.Select(topicsOf(partitions), regex.Matcher(regex.All).Except(loops), func(topic string) string { return topic })
}

// syncConfigs gives each remote topic the properties of its source.
func (f *flow) syncConfigs(ctx context.Context) error {
	topics, err := f.copiedTopics()
	if len(topics) == 0 {
		return err
	}
	var remotes []string
	for _, topic := range topics {
		remotes = append(remotes, f.remote(topic))
	}
	sources, sourceErr := f.source.control.Admin.DescribeTopicConfigs(ctx, topics...)
	targets, targetErr := f.target.control.Admin.DescribeTopicConfigs(ctx, remotes...)
	err = cmp.Or(sourceErr, targetErr)
	byName := map[string]kadm.ResourceConfig{}
	for _, c := range targets {
		byName[c.Name] = c
	}
	if i := slices.IndexFunc(targets, func(c kadm.ResourceConfig) bool { return c.Err == nil }); i >= 0 {
		f.publishConfigs(targets[i])
	}
	f.reverts.StartRound()
	for _, source := range sources {
		target, ok := byName[f.remote(source.Name)]
		cause := cmp.Or(source.Err, target.Err)
		if ok && cause == nil {
			cause = f.alterConfigs(ctx, source, target)
		}
		if cause != nil && !errors.Is(cause, kerr.UnknownTopicOrPartition) {
			err = fmt.Errorf("topic %s: %w", source.Name, cause)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot copy topic configurations: %w", err)
	}
	return nil
}

func (f *flow) alterConfigs(ctx context.Context, source, target kadm.ResourceConfig) error {
	remote := target.Name
	want, sourceErr := f.copiedConfigs(source, f.SourceDefaults)
	have, targetErr := f.copiedConfigs(target, false)
	if err := cmp.Or(sourceErr, targetErr); err != nil {
		return err
	}
	var changes []kadm.AlterConfig
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if value, ok := have[name]; !ok || value != want[name] {
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: new(want[name])})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if _, ok := want[name]; !ok && !strings.HasPrefix(name, "moldau.") { // a Kafka source cannot have Moldau's properties
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
		}
	}
	var names []string
	for _, change := range changes {
		names = append(names, change.Name)
	}
	if len(changes) > 0 {
		if err := adminOf(f.target.control).EditConfigs(ctx, admin.TopicResource(remote), changes, false); err != nil {
			return err
		}
		f.logger.Info("copied properties from the source", "topic", remote, "properties", names)
	}
	if revert := f.reverts.Note(f.host.Clock.Mono(), remote, want, names, names); revert != "" {
		f.logger.Warn(revert)
	}
	return nil
}

func adminOf(c *link.Client) *admin.Client { return admin.NewClient(c.Client, time.Minute) }

// syncACLs copies the literal ACLs of the copied topics, as MirrorMaker does. Only the flow may write
// to a remote topic, so it omits the permission Write, and reduces All to Read. It deletes no ACL.
func (f *flow) syncACLs(ctx context.Context) error {
	topics, err := f.copiedTopics()
	if len(topics) == 0 {
		return err
	}
	found, err := adminOf(f.source.control).ListACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot read the ACLs of cluster %s: %w", f.Source, err)
	}
	var rules []acl.Rule
	for _, r := range found {
		_, copied := slices.BinarySearch(topics, r.Name)
		allow := r.Permission == acl.Allow
		if !copied || r.Resource != acl.Topic || r.Pattern != acl.Literal || allow && r.Operation == acl.Write {
			continue
		}
		if allow && r.Operation == acl.All {
			r.Operation = acl.Read
		}
		r.Name = f.remote(r.Name)
		rules = append(rules, r)
	}
	ignored, err := admin.LosesGroupDenials(ctx, adminOf(f.source.control), adminOf(f.target.control), rules)
	if err != nil {
		return err
	}
	restricted := map[string]bool{} // the topics whose grants would allow more in the target
	for _, r := range rules {
		if ignored && r.DeniesGroup() {
			restricted[r.Name] = true
		}
	}
	rules = slices.DeleteFunc(rules, func(r acl.Rule) bool { return restricted[r.Name] && (r.Permission == acl.Allow || r.ForGroup()) })
	if err := adminOf(f.target.control).CreateACLs(ctx, rules); err != nil {
		return fmt.Errorf("cannot create ACLs in cluster %s: %w", f.Target, err)
	}
	if ignored {
		return fmt.Errorf("the grants on %v are not copied, because cluster %s would ignore the denials for user groups: its brokers need %s",
			slices.Sorted(maps.Keys(restricted)), f.Target, usergroups.ClaimProperty)
	}
	return nil
}
