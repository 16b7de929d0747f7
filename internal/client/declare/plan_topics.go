package declare

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

func (p *planner) planTopics() {
	for _, name := range p.declared(Topic) {
		o := p.want.objects[Topic][name]
		if have := p.have.topics[name]; have == nil {
			p.createTopic(name, o)
		} else {
			p.updateTopic(name, o, have)
		}
	}
	for _, name := range orphans(p, Topic, p.have.topics) {
		have := p.have.topics[name]
		if p.have.isServiceTopic(name) {
			continue
		}
		if flow := p.owners.Flows[name]; flow != nil {
			p.keep(ID{Topic, name}, "the MirrorMaker flow "+flow.Name+" would create it again")
			continue
		}
		if reason := probableOwner(name, have); reason != "" {
			p.keep(ID{Topic, name}, reason)
			continue
		}
		p.add(&Change{Action: Delete, ID: ID{Topic, name}, Loss: "all records of the topic are deleted", stage: stageDeleteTopic, op: deleteTopic{name}})
	}
}

func number(n int32) *string { return new(strconv.Itoa(int(n))) }

func (p *planner) createTopic(name string, o *object) {
	spec := o.from.Spec.(*resource.TopicSpec)
	op := createTopic{name: name, partitions: -1, replicas: -1}
	var fields []Field
	if spec.Partitions != nil {
		op.partitions = *spec.Partitions
		fields = append(fields, Field{Name: "partitions", New: number(op.partitions)})
	}
	if spec.Replicas != nil {
		op.replicas = *spec.Replicas
		fields = append(fields, Field{Name: "replicas", New: number(op.replicas)})
	}
	edits, added := p.diff(o, nil, comparison{})
	op.configs = edits
	p.add(&Change{Action: Create, ID: ID{Topic, name}, Fields: append(fields, added...), from: o.from, stage: stageTopicCreate, op: op})
}

func (p *planner) updateTopic(name string, o *object, have *topicState) {
	spec := o.from.Spec.(*resource.TopicSpec)
	op := updateTopic{name: name}
	var fields []Field
	var losses []string
	switch n := spec.Partitions; {
	case n == nil || *n == have.partitions:
	case have.isMirror():
		p.warnf(o.from, "spec.partitions", "left the number of partitions unchanged, because %s", mirrorOwns)
	case *n < have.partitions:
		p.failf(o.from, "spec.partitions", "cannot reduce the partitions from %d to %d: Kafka can only add partitions", have.partitions, *n)
	default:
		op.partitions = *n
		fields = append(fields, Field{Name: "partitions", Old: number(have.partitions), New: number(*n)})
		p.warnf(o.from, "spec.partitions", "with more partitions, producers map keys to different partitions")
		if p.have.isServiceTopic(name) || probableOwner(name, have) != "" {
			losses = append(losses, "the owner of the topic looks for its state in other partitions")
		}
	}
	switch n := spec.Replicas; {
	case n == nil || *n == have.replicasMin && *n == have.replicasMax:
	case have.moving:
		p.failf(o.from, "spec.replicas", "cannot change the replicas while partitions of the topic are being reassigned")
	case int(*n) > len(p.have.brokers) && *n > have.replicasMin:
		p.failf(o.from, "spec.replicas", "cannot have %d replicas: the number of brokers in service is %d", *n, len(p.have.brokers))
	default:
		op.replicas, op.shrinks = *n, *n < have.replicasMax
		old := number(have.replicasMax)
		if have.replicasMin < have.replicasMax {
			old = new(fmt.Sprintf("%d to %d", have.replicasMin, have.replicasMax))
		}
		fields = append(fields, Field{Name: "replicas", Old: old, New: number(*n)})
		if op.shrinks {
			losses = append(losses, "replicas are deleted, so the topic survives fewer failures")
		}
	}
	owner := func(property string) string { return cmp.Or(have.owner(property), p.owners.Flow(name, property)) }
	edits, changed := p.diff(o, have.own, comparison{equal: sameConfig, kept: staysWithTopic, owner: owner})
	if op.configs, fields = edits, append(fields, changed...); len(fields) == 0 {
		return
	}
	if loss := lossOf(&have.configs, edits, true); loss != "" {
		losses = append(losses, loss)
	}
	p.add(&Change{Action: Update, ID: ID{Topic, name}, Fields: fields, Loss: strings.Join(losses, "; "), from: o.from, stage: stageTopicUpdate, op: op})
}

// staysWithTopic reports whether a topic keeps a config that its resource does not list. The cluster
// rejects the removal of moldau.durability, which internal and imported topics have.
func staysWithTopic(name string) bool { return isOperational(name) || name == "moldau.durability" }

// isServiceTopic reports whether the brokers or a service create and own a topic. Such a topic is
// neither pruned nor exported.
func (o *observed) isServiceTopic(name string) bool {
	return o.topics[name].internal || name == o.auditTopic || admin.IsReservedTopic(name)
}

// probableOwner returns the reason why a topic seems to hold the state of a service or an application, or "".
// Such a topic is exported, but it is not pruned.
func probableOwner(name string, t *topicState) string {
	has := func(test func(string, string) bool, parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return test(strings.ToLower(name), part) })
	}
	_, mirrored := t.own[mirrorapi.StateConfig]
	compacted := strings.Contains(t.own["cleanup.policy"].value, "compact")
	switch {
	case strings.HasPrefix(name, "_"):
		return "the names of internal topics start with an underscore"
	case mirrored:
		return "a mirror manages it"
	case has(strings.HasSuffix, "-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"):
		return "it seems to belong to a Streams application"
	case has(strings.HasSuffix, shareapi.DeadLetterSuffix):
		return "it holds the dead letters of share groups"
	case has(strings.HasSuffix, ".internal", ".heartbeats") || name == "heartbeats":
		return "it seems to belong to MirrorMaker"
	case compacted && has(strings.Contains, "config", "offset", "status"), has(strings.Contains, "schema-history", "schemahistory", "schema-changes", "dbhistory"):
		return "it seems to hold the state of Kafka Connect"
	case compacted && has(strings.HasSuffix, "schemas"):
		return "it seems to belong to a Schema Registry"
	}
	return ""
}
