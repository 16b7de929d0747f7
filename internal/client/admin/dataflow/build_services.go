package dataflow

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/java/regex"
)

// deadLetterProperty names the dead letter topic of a sink connector or a share group.
const deadLetterProperty = "errors.deadletterqueue.topic.name"

// isSink also recognizes a sink whose class the worker cannot load.
func (c *connector) isSink() bool {
	kind := cmp.Or(c.Info.Type, c.Status.Type)
	return kind == "sink" || kind != "source" && c.Info.Config["topics"]+c.Info.Config["topics.regex"] != ""
}

func (b builder) addConnector(c connector) {
	n := b.add("connector:"+c.name, KindSource, c.name)
	n.Health, n.State, n.Error = connectorState(c.Status)
	b.markRejections(n, &c)
	property := func(name string) string {
		value := strings.TrimSpace(c.Info.Config[name])
		if strings.Contains(value, "${") {
			n.Incomplete = "the property " + name + " contains a variable"
			return ""
		}
		return value
	}
	if c.isSink() {
		n.Kind = KindSink
		b.nodes[groupID(cmp.Or(property("consumer.override.group.id"), "connect-"+c.name))] = n
		for topic := range strings.SplitSeq(property("topics"), ",") {
			b.connect(n, Reads, strings.TrimSpace(topic), nil)
		}
		if err := b.connectMatching(n, property("topics.regex")); err != nil {
			n.Incomplete = "cannot evaluate topics.regex"
		}
		n.mayStartAtEnd = cmp.Or(property("consumer.override.auto.offset.reset"), "earliest") != "earliest"
		tolerance := cmp.Or(strings.TrimSpace(c.Info.Config["errors.tolerance"]), "none")
		if !strings.EqualFold(tolerance, "none") { // otherwise an error fails the task
			b.connect(n, DeadLetters, property(deadLetterProperty), nil)
		}
		return
	}
	for _, topic := range c.active {
		if b.exists(topic) {
			b.connect(n, Writes, topic, nil)
		}
	}
	if c.Info.Config["transforms"] == "" { // a transformation can change the topic
		b.connect(n, Writes, cmp.Or(property("kafka.topic"), property("topic")), nil)
	}
	if c.activeErr != nil {
		n.Incomplete = "cannot list its topics: " + reason(c.activeErr)
	} else if len(c.active)+len(n.links) == 0 {
		n.Incomplete = "it has not reported a topic yet"
	}
}

func (b builder) connectMatching(n *Node, pattern string) error {
	if pattern == "" {
		return nil
	}
	re, err := regex.CompileWhole(pattern)
	if err != nil {
		return err
	}
	for topic := range b.facts.Topics { //det:ok Build sorts the edges
		matches, err := re.Match(topic)
		if err != nil {
			return err
		}
		if matches {
			b.connect(n, Reads, topic, nil)
		}
	}
	return nil
}

func connectorState(s connectclient.Status) (health Health, state, trace string) {
	failed, failure := 0, ""
	for _, task := range s.Tasks {
		trace = cmp.Or(trace, task.Trace)
		if task.State == "FAILED" {
			failed++
			failure = cmp.Or(failure, task.Trace)
		}
	}
	state = cmp.Or(strings.ToLower(s.Connector.State), "unknown")
	switch {
	case state == "failed", failed > 0 && failed == len(s.Tasks):
		return Failed, "failed", cmp.Or(s.Connector.Trace, failure)
	case failed > 0:
		return Failed, fmt.Sprintf("%d of %d tasks failed", failed, len(s.Tasks)), failure
	case state == "paused", state == "stopped":
		return Idle, state, ""
	case state != "running":
		return Warning, state, trace
	case len(s.Tasks) == 0, s.RunningTasks() < len(s.Tasks):
		return Warning, fmt.Sprintf("%d of %d tasks running", s.RunningTasks(), len(s.Tasks)), trace
	case trace != "":
		return Warning, "has problems", trace
	}
	return OK, state, ""
}

func (b builder) addQueries() {
	topics := map[string]string{} // by stream or table
	for _, s := range b.facts.catalog.Sources {
		topics[s.Name] = s.Topic
		if t := b.nodes[TopicID(s.Topic)]; t != nil {
			t.SQL = append(t.SQL, strings.ToLower(s.Kind)+" "+s.Name)
		}
	}
	for _, q := range b.facts.catalog.Queries {
		n := b.add("query:"+q.ID, KindQuery, q.ID)
		var newest int64
		for _, e := range q.Errors {
			if e.Timestamp >= newest {
				newest, n.Error = e.Timestamp, e.ErrorMessage
			}
		}
		n.Health, n.State = queryState(q, newest, b.facts.nowMs)
		if n.Health == OK {
			n.Error = ""
		}
		b.nodes[groupID(q.Group)] = n
		for _, name := range q.Sources {
			b.connect(n, Reads, topics[name], nil)
		}
		for _, name := range q.Sinks {
			b.connect(n, Writes, topics[name], nil)
		}
		b.connect(n, DeadLetters, q.DeadLetters, nil)
	}
}

func (b builder) addMirror(m mirrorinfo.Status) {
	if m.State == mirrorinfo.Promoted {
		return
	}
	n := b.add("mirror:"+m.Name, KindMirror, m.Name)
	n.State = string(m.State)
	for _, t := range m.Topics {
		if t.State == mirrorinfo.Promoted {
			continue
		}
		lag := &Lag{Records: t.Records, Ms: t.Ms}
		if t.State != mirrorinfo.Following && t.Records == 0 { // the source may have more records
			lag.Records = -1
		}
		b.connect(n, Writes, t.Topic, lag)
		for _, p := range t.Partitions {
			if b.exists(t.Topic) || b.facts.AllTopics {
				n.Error = cmp.Or(n.Error, p.Reason)
			}
		}
	}
	switch {
	case m.State == mirrorinfo.Stopped:
		n.Health = Failed
	case m.State == mirrorinfo.Unattended:
		n.Health, n.State = Failed, "not reporting"
	case m.State != mirrorinfo.Following:
		n.Health = Warning
	case len(m.Problems) > 0:
		n.Health, n.State = Warning, "has problems"
	}
	if b.facts.AllTopics { // the problems name topics
		n.Error = cmp.Or(n.Error, strings.Join(m.Problems, "; "))
	}
}
