package broker_test

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/net/tcp"
)

// tests/differential starts Apache Kafka and runs TestResponsesMatchKafka with these flags.
var (
	peerKafka      = flag.String("kafka", "", "host:port of an Apache Kafka broker to compare responses with; the test modifies the cluster")
	peerController = flag.String("kafka-controller", "", "host:port of its controller listener")
)

// differencesFile lists where responses may differ from Kafka's, and why. The reasons are included
// in docs/reference/protocol.md.
const differencesFile = "request/api/testdata/differences.txt"

// TestResponsesMatchKafka sends the valid and invalid requests of the golden scripts to a node and to
// Apache Kafka, and compares the responses field by field. A new API key needs only a script.
func TestResponsesMatchKafka(t *testing.T) {
	if *peerKafka == "" {
		t.Skip("runs with -kafka only: tests/differential starts one")
	}
	allowed := readDifferences(t)
	servedLocally := []kmsg.Key{kmsg.Fetch, kmsg.DescribeConfigs}
	for _, l := range []struct {
		name, theirs string
		ours         func(*node) *client
		scripts      map[int16]script
	}{
		{"broker", *peerKafka, func(n *node) *client { return n.client() }, brokerScripts},
		{"controller", *peerController, func(n *node) *client { return n.clientAt(controllerAddr) }, controllerScripts},
	} {
		if l.theirs == "" {
			continue
		}
		n := goldenNode(t)
		ranges := advertised(l.ours(n))
		n.stop()
		for _, r := range ranges {
			forwarded := brokerScripts[r.ApiKey] != nil && !slices.Contains(servedLocally, kmsg.Key(r.ApiKey))
			if l.name == "controller" && forwarded {
				continue // brokers forward these, so they are already compared
			}
			name := kmsg.NameForKey(r.ApiKey)
			t.Run(l.name+"/"+name, func(t *testing.T) {
				n := goldenNode(t)
				defer n.stop()
				ours := play(t, l.ours(n), n.client(), func() *client { return n.clientAt(controllerAddr) }, r, l.scripts[r.ApiKey])
				broker := dialKafka(t, *peerKafka)
				clean(broker)
				theirs := play(t, dialKafka(t, l.theirs), broker, func() *client { return dialKafka(t, *peerController) }, r, l.scripts[r.ApiKey])
				if diff := unexplained(allowed, l.name+" "+name, differences(ours, theirs)); diff != "" {
					t.Errorf("Kafka responds differently; fix the response or give the reason in broker/%s (- Moldau, + Kafka):\n%s", differencesFile, diff)
				}
			})
		}
	}
	some := strings.Contains(flag.Lookup("test.run").Value.String(), "/") // only some requests are selected
	for _, d := range allowed {
		if !d.seen && !some && !t.Failed() && *peerController != "" {
			t.Errorf("%s: nothing differs there any more: %s", differencesFile, d)
		}
	}
}

func dialKafka(t *testing.T, addr string) *client {
	conn, err := tcp.New().Dial(addr, time.Second, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &client{t: t, conn: conn}
}

// difference allows a response field to differ. The request, script section and field may be
// patterns.
type difference struct {
	request, section, field string
	seen                    bool
}

func (d *difference) String() string { return d.request + " / " + d.section + " / " + d.field }

// readDifferences parses the lines that start with a tab. The other lines are the reasons.
func readDifferences(t *testing.T) (all []*difference) {
	b, err := os.ReadFile(differencesFile)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		if line[0] != '\t' {
			continue
		}
		parts := strings.Split(strings.TrimSpace(line), " / ")
		if len(parts) != 3 {
			t.Fatalf("%s: want request / section / field: %s", differencesFile, line)
		}
		all = append(all, &difference{request: parts[0], section: parts[1], field: parts[2]})
	}
	return all
}

// unexplained removes from a diff the allowed differences and those that repeat the previous
// version's.
func unexplained(allowed []*difference, request, diff string) string {
	var out strings.Builder
	seen := map[string]string{}
	all := sections(diff)
	for _, key := range all.order {
		_, what, _ := strings.Cut(strings.TrimPrefix(key, "== "), " ")
		var left []string
		for _, line := range all.text[key] {
			if !allows(allowed, request, what, line) {
				left = append(left, line)
			}
		}
		text := strings.Join(left, "\n")
		if len(left) > 0 && seen[what] != text {
			fmt.Fprintf(&out, "%s\n%s\n", key, text)
		}
		seen[what] = text
	}
	return out.String()
}

func allows(allowed []*difference, request, section, line string) bool {
	field, _, _ := strings.Cut(strings.TrimLeft(line, " +-"), ": ")
	for _, d := range allowed {
		if matches(d.request, request) && matches(d.section, section) && matches(d.field, field) {
			d.seen = true
			return true
		}
	}
	return false
}

// matches is like path.Match, but supports only "*", which matches any text.
func matches(pattern, s string) bool {
	parts := strings.Split(pattern, "*")
	if len(parts) == 1 {
		return pattern == s
	}
	if !strings.HasPrefix(s, parts[0]) {
		return false
	}
	s = s[len(parts[0]):]
	for _, part := range parts[1 : len(parts)-1] {
		i := strings.Index(s, part)
		if i < 0 {
			return false
		}
		s = s[i+len(part):]
	}
	return strings.HasSuffix(s, parts[len(parts)-1])
}

// printResponse prints a response as a sorted list of paths and values. List entries are identified
// by name, because their order is not significant.
func (s *session) printResponse(resp kmsg.Response) {
	a := responseText{topics: map[string]string{unusedUUID: "none"}}
	for name, id := range s.ids { //det:ok keyed by ID
		a.topics[fmt.Sprintf("uuid:%x", id)] = name
	}
	a.flatten("", reflect.ValueOf(resp).Elem())
	slices.Sort(a.lines)
	for _, line := range a.lines {
		fmt.Fprintln(&s.out, line)
	}
}

// responseText is a response flattened to text.
type responseText struct {
	lines  []string
	topics map[string]string // names by ID
}

// notCompared lists the fields that are human-readable text or specific to the responding process.
var notCompared = map[string]bool{
	"ErrorMessage": true, "AcknowledgeErrorMessage": true, "Documentation": true, "ClusterID": true, "Port": true, "Dir": true, "Version": true, "UnknownTags": true,
	"ProducerID": true, "SessionID": true, "FinalizedFeaturesEpoch": true,
}

func (a *responseText) flatten(at string, v reflect.Value) {
	for i := range v.NumField() {
		name, f := v.Type().Field(i).Name, v.Field(i)
		if notCompared[name] {
			continue
		}
		if f.Kind() == reflect.Pointer && !f.IsNil() {
			f = f.Elem()
		}
		switch {
		case f.Kind() == reflect.Struct:
			a.flatten(at+name+".", f)
		case f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct:
			seen := map[string]int{}
			entries := make([]reflect.Value, f.Len())
			for j := range entries {
				entries[j] = f.Index(j)
			}
			slices.SortStableFunc(entries, func(x, y reflect.Value) int { return strings.Compare(a.text(x), a.text(y)) })
			for _, entry := range entries {
				about := a.nameOf(entry)
				if strings.HasPrefix(about, "__") || name == "ConfigResources" && len(about) == 3 {
					continue // an internal topic or a broker left by an earlier script (see offlineBroker)
				}
				if seen[about]++; seen[about] > 1 {
					about += fmt.Sprint("#", seen[about])
				}
				a.lines = append(a.lines, at+name+"["+about+"]: there")
				a.flatten(at+name+"["+about+"].", entry)
			}
		default:
			var text strings.Builder
			printValue(&text, "", name, f)
			a.lines = append(a.lines, at+a.nameIDs(strings.TrimSuffix(text.String(), "\n")))
		}
	}
}

// text formats an entry, to distinguish entries with the same name.
func (a *responseText) text(entry reflect.Value) string {
	b := responseText{topics: a.topics}
	b.flatten("", entry)
	return normalise(strings.Join(b.lines, "\n"))
}

// nameIDs replaces topic IDs with topic names, and other IDs with a placeholder.
func (a *responseText) nameIDs(text string) string {
	return uuidPattern.ReplaceAllStringFunc(text, func(id string) string {
		if name := a.topics[id]; name != "" {
			return name
		}
		return "some"
	})
}

// nameOf returns the first field that identifies an entry.
func (a *responseText) nameOf(entry reflect.Value) string {
	for _, name := range []string{"Name", "Topic", "TopicID", "Group", "MemberID", "ResourceName", "Partition", "ApiKey", "NodeID", "BrokerID", "ReplicaID", "User", "Key", "Mechanism", "Host"} {
		f := entry.FieldByName(name)
		if f.IsValid() && f.Kind() == reflect.Pointer {
			f = f.Elem()
		}
		if f.IsValid() && (!f.IsZero() || f.CanInt()) {
			var text strings.Builder
			printValue(&text, "", "", f)
			return strings.Trim(normalise(a.nameIDs(text.String())), ": \"\n")
		}
	}
	return ""
}

// settled waits until a new topic is usable. Kafka responds to the creation before its broker knows
// the topic.
func settled(c *client, topic string) {
	if *peerKafka == "" {
		return
	}
	for {
		meta := &kmsg.MetadataRequest{Version: 8, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
		if topics := c.roundTrip(meta).(*kmsg.MetadataResponse).Topics; topics[0].ErrorCode == 0 && topics[0].Partitions[0].ErrorCode == 0 {
			return
		}
	}
}

// applied waits until Kafka's broker has applied a change that its controller acknowledged. The
// broker applies metadata in order, so a topic created afterwards serves as a barrier.
func (s *session) applied(key int16) {
	const barrier = "__barrier"
	if *peerKafka == "" || !slices.Contains([]int16{30, 31, 33, 44, 49, 51, 57}, key) {
		return
	}
	s.barriers++
	settled(s.broker, s.broker.createdAs(fmt.Sprint(barrier, s.barriers)))
}

// createdAs creates a topic and returns its name.
func (c *client) createdAs(name string) string {
	c.createTopic(name, 1)
	return name
}

// abortTransactions ends the open transactions. Kafka addresses markers by topic name, so a transaction
// that timed out later would append its marker to another script's topic.
func abortTransactions(c *client) {
	c.eventually("the end of all transactions", func() bool {
		list := &kmsg.ListTransactionsRequest{StateFilters: []string{"Ongoing"}}
		open := c.roundTrip(list).(*kmsg.ListTransactionsResponse).TransactionStates
		for _, txn := range open {
			c.roundTrip(&kmsg.InitProducerIDRequest{
				Version: 4, TransactionalID: &txn.TransactionalID, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1,
			})
		}
		return len(open) == 0
	})
}

// clean removes the transactions, groups, broker settings and topics left by the previous script.
func clean(c *client) {
	abortTransactions(c)
	groups := c.roundTrip(&kmsg.ListGroupsRequest{Version: 4}).(*kmsg.ListGroupsResponse).Groups
	for _, g := range groups {
		described := c.roundTrip(&kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{g.Group}}).(*kmsg.DescribeGroupsResponse)
		leave := &kmsg.LeaveGroupRequest{Version: 3, Group: g.Group}
		for _, m := range described.Groups[0].Members {
			leave.Members = append(leave.Members, kmsg.LeaveGroupRequestMember{MemberID: m.MemberID, InstanceID: m.InstanceID})
		}
		if len(leave.Members) > 0 {
			c.roundTrip(leave)
		}
		c.roundTrip(&kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{g.Group}})
	}
	c.roundTrip(&kmsg.AlterConfigsRequest{Version: 2, Resources: []kmsg.AlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, Configs: []kmsg.AlterConfigsRequestResourceConfig{
			{Name: "min.insync.replicas", Value: str("1")}, // Kafka requires this to be set
		}},
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
	}})
	deleteTopics(c)
}

func deleteTopics(c *client) {
	meta := kmsg.NewPtrMetadataRequest()
	meta.Version = 12
	del := kmsg.NewPtrDeleteTopicsRequest()
	del.Version, del.TimeoutMillis = 6, 10_000
	for _, t := range c.roundTrip(meta).(*kmsg.MetadataResponse).Topics {
		if !t.IsInternal {
			d := kmsg.NewDeleteTopicsRequestTopic()
			d.Topic = t.Topic
			del.Topics = append(del.Topics, d)
		}
	}
	c.roundTrip(del)
	for left := true; left; {
		left = slices.ContainsFunc(c.roundTrip(meta).(*kmsg.MetadataResponse).Topics, func(t kmsg.MetadataResponseTopic) bool { return !t.IsInternal })
	}
}
