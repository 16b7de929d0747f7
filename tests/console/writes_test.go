package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

const changed = "changed in the meantime"

// colleague is another user, who prepares and changes resources while the tab is open. In its paths and bodies,
// NAME stands for the name of the trial.
type colleague struct {
	b     *tab
	admin *kadm.Client
}

func newColleague(t *testing.T, brokers string, settings ...string) colleague {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(brokers, ",")...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	b := open(t, node.Service(t, "console", brokers, append(quickConsole(), settings...)...))
	return colleague{b, kadm.NewClient(client)}
}

func (o colleague) call(request, name string) (int, string) {
	parts := append(strings.SplitN(strings.ReplaceAll(request, "NAME", name), " ", 3), "")
	return call(o.b.t, o.b.base, parts[0], parts[1], parts[2])
}

// does returns a function that sends requests. It repeats each until it succeeds.
func (o colleague) does(requests ...string) func(name string) {
	return func(name string) {
		for _, request := range requests {
			wait.Contains(o.b.t, waitTimeout, "succeeded: true", func() string {
				status, body := o.call(request, name)
				return fmt.Sprint(request, " succeeded: ", status < http.StatusMultipleChoices, " ", body)
			})
		}
	}
}

func (o colleague) finds(path, text string) func(name string) bool {
	return func(name string) bool {
		_, body := o.call("GET "+path, name)
		return strings.Contains(body, strings.ReplaceAll(text, "NAME", name))
	}
}

func (o colleague) misses(path, text string) func(name string) bool {
	return func(name string) bool { return !o.finds(path, text)(name) }
}

// opens returns a function that prepares a resource, visits a page, presses a button and fills pairs of label and text.
func (o colleague) opens(prepare func(string), page, button string, fields ...string) func(*tab, string) {
	return func(b *tab, name string) {
		prepare(name)
		b.visit(strings.Split(strings.ReplaceAll(page, "NAME", name), "/")...)
		b.press(button)
		b.until("the dialog", `!!document.querySelector('dialog[open]')`)
		for i := 0; i < len(fields); i += 2 {
			b.fill(fields[i], strings.ReplaceAll(fields[i+1], "NAME", name))
		}
	}
}

// then adds a wait for a JavaScript expression.
func then(open func(*tab, string), expression string) func(*tab, string) {
	return func(b *tab, name string) {
		open(b, name)
		b.until(expression, expression)
	}
}

const (
	hasState    = `performance.getEntriesByType('resource').some((e) => e.name.includes('/state'))`
	createTopic = `POST /topics {"name":"NAME","partitions":1,"replicas":1}`
	addRecord   = `POST /topics/NAME/records {"value":"v"}`
)

func shows(text string) string { return fmt.Sprintf("document.body.innerText.includes(%q)", text) }

// TestWrites takes the dialogs for topics, groups, brokers and security through Back, a double click, a retry and a
// concurrent change.
func TestWrites(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{Flags: append(consoleapi.AuthorizerFlags(), flowFlags()...)})
	o := newColleague(t, n.Kafka)
	o.b.tryWrites([]writeCase{o.shareCase(newLedger(t, n.Kafka, o.b.base))})
	o.b.tryWrites(o.topicCases())
	o.b.tryWrites(o.groupCases())
	o.b.tryWrites(o.securityCases())
}

// setting returns the case of a configuration table.
func (o colleague) setting(c writeCase, prepare func(string), page, path, property string) writeCase {
	c.submit, c.conflict = "Save", "55000"
	c.applied = o.finds(path, `"name":"`+property+`","value":"50000"`)
	set := func(value string) func(string) {
		return func(name string) {
			o.does(fmt.Sprintf(`POST %s {"set":{%q:%q}}`, path, property, value))(name)
			isSet := o.finds(path, `"name":"`+property+`","value":"`+value)
			wait.Contains(o.b.t, waitTimeout, "true", func() string { return fmt.Sprint(isSet(name)) })
		}
	}
	c.interfere = set("55000")
	c.open = func(b *tab, name string) {
		prepare(name)
		set("60000")(name)
		b.visit(strings.Split(strings.ReplaceAll(page, "NAME", name), "/")...)
		b.until("edit it", fmt.Sprintf(`(document.querySelector('[data-key="set-%s"]').click(), true)`, property))
		b.fill("Value", "50000")
	}
	return c
}

func (o colleague) topicCases() []writeCase {
	topic, recreate := o.does(createTopic, addRecord), o.does("DELETE /topics/NAME", createTopic)
	canDelete := hasState + ` && !document.querySelector('dialog [type=submit]').disabled`
	return []writeCase{{
		name: "create topic", routes: []string{"POST /topics"}, submit: "Create",
		open:    o.opens(o.does(), "topics", "Create topic", "Name", "NAME", "Partitions", "2"),
		applied: o.finds("/topics/NAME/state", `"partitions":"2"`), interfere: topic, conflict: "another name",
	}, {
		name: "delete topic", routes: []string{"DELETE /topics/{topic}"}, submit: "Delete topic",
		open:    then(o.opens(topic, "topics/NAME", "Delete topic", "Type", "NAME"), canDelete),
		applied: o.misses("/topics/NAME/state", "topic ID"), interfere: recreate, conflict: "topic ID",
	}, {
		name: "empty topic", routes: []string{"POST /topics/{topic}/empty"}, submit: "Delete messages",
		open: then(o.opens(topic, "topics/NAME", "Delete all messages", "Type", "NAME"), hasState),
		applied: func(name string) bool {
			starts, _ := o.admin.ListStartOffsets(o.b.t.Context(), name)
			return starts[name][0].Offset == 1
		},
		interfere: recreate, conflict: "topic ID",
	}, {
		name: "add partitions", routes: []string{"POST /topics/{topic}/partitions"}, submit: "Add partitions",
		open:      then(o.opens(topic, "topics/NAME", "Add partitions", "Total", "3"), hasState),
		applied:   o.finds("/topics/NAME/state", `"partitions":"3"`),
		interfere: o.does(`POST /topics/NAME/partitions {"count":2}`), conflict: changed,
	},
		o.setting(writeCase{name: "topic config", routes: []string{"POST /topics/{topic}/settings"}},
			topic, "topics/NAME/settings", "/topics/NAME/settings", "file.delete.delay.ms"),
		o.validationCase(topic),
		o.repeatable(writeCase{name: "election", routes: []string{"POST /elections"}, submit: "Elect preferred"},
			o.does(), "nodes", "elected preferred leaders", topic),
		o.setting(writeCase{name: "broker config", routes: []string{"POST /nodes/{node}/settings"}},
			o.does(), "nodes/1/settings", "/nodes/1/settings", "log.segment.delete.delay.ms"),
	}
}

func (o colleague) validationCase(topic func(string)) writeCase {
	const path, mode = "/topics/NAME/validation/settings", "moldau.schema.validation.mode"
	const property = "confluent.value.schema.validation"
	return writeCase{
		name: "validation", routes: []string{"POST /topics/{topic}/validation/settings"}, submit: "Save",
		open: func(b *tab, name string) {
			topic(name)
			b.visit("topics", name, "validation")
			b.until("edit it", `(document.querySelector('[data-key="set-`+property+`"]').click(), true)`)
			b.fill("Value", "true")
		},
		applied:   o.finds(path, `"name":"`+property+`","value":"true"`),
		interfere: o.does("POST " + path + ` {"set":{"` + mode + `":"count"}}`),
	}
}

// repeatable returns the case of a button whose effect leaves no state. The console's activity counts its writes.
func (o colleague) repeatable(c writeCase, prepare func(string), page, did string, interfere func(string)) writeCase {
	count := func() int {
		_, body := o.call("GET /activity", "")
		return strings.Count(body, did)
	}
	var before int
	c.open = func(b *tab, name string) {
		prepare(name)
		before = count()
		b.visit(strings.Split(strings.ReplaceAll(page, "NAME", name), "/")...)
	}
	c.applied, c.interfere = func(string) bool { return count() == before+1 }, interfere
	return c
}

// shareCase shifts a share group, whose offsets have their own requests.
func (o colleague) shareCase(l *ledger) writeCase {
	const state = "/group/state?name=NAME"
	group := func(name string) {
		o.does(createTopic, addRecord, addRecord, addRecord, addRecord)(name)
		l.runCommand("consume", name, "--share", "--group", name, "-n", "1")
		o.does(`POST /group/offsets?name=NAME {"to":"offset","offset":1}`)(name)
		l.awaitAPI("/group?name="+name, `"committed":1`)
	}
	shift := o.opens(group, "queues/NAME", "Reset offsets", "Reset to", "by", "Number of messages", "1")
	return writeCase{
		name: "shift queue", routes: []string{"POST /group/offsets"}, submit: "Reset offsets",
		open: then(shift, shows("1 message will be skipped")), applied: o.finds(state, `"NAME-0":"2"`),
		interfere: o.does(`POST /group/offsets?name=NAME {"to":"offset","offset":3}`), conflict: changed,
	}
}

func (o colleague) groupCases() []writeCase {
	commit := func(offset int64) func(string) {
		return func(name string) {
			offsets := kadm.Offsets{}
			offsets.AddOffset(name, 0, offset, -1)
			err := o.admin.CommitAllOffsets(o.b.t.Context(), name, offsets)
			if err != nil {
				o.b.t.Fatal(err)
			}
		}
	}
	group := func(name string) {
		o.does(createTopic, addRecord, addRecord, addRecord, addRecord)(name)
		commit(1)(name)
		isListed := o.finds("/group?name=NAME", `"committed":1`)
		wait.Contains(o.b.t, waitTimeout, "true", func() string { return fmt.Sprint(isListed(name)) })
	}
	const state = "/group/state?name=NAME"
	choose := o.opens(group, "groups/NAME", "Reset offsets", "Reset to", "by")
	shift := func(b *tab, name string) {
		choose(b, name)
		b.see("Enter a number.") // an empty field is not 0
		b.fill("Number of messages", "1")
	}
	return []writeCase{{
		name: "shift", routes: []string{"POST /group/offsets"}, submit: "Reset offsets",
		open:    then(shift, shows("1 message will be skipped")),
		applied: o.finds(state, `"NAME-0":"2"`), interfere: commit(3), conflict: changed,
	}, {
		name: "delete offsets", routes: []string{"DELETE /group/offsets"}, submit: "Delete offsets",
		open:    then(o.opens(group, "groups/NAME", "Delete offsets"), hasState),
		applied: o.misses(state, "NAME-0"), interfere: commit(3), conflict: changed,
	}, {
		name: "delete group", routes: []string{"DELETE /group"}, submit: "Delete group",
		open:    then(o.opens(group, "groups/NAME", "Delete group", "Type", "NAME"), hasState),
		applied: o.misses(state, "NAME-0"), interfere: commit(3), conflict: changed,
	}, o.setting(writeCase{name: "group config", routes: []string{"POST /group/settings"}},
		group, "groups/NAME/settings", "/group/settings?name=NAME", "consumer.session.timeout.ms"),
	}
}

func (o colleague) securityCases() []writeCase {
	const rule = `/access {"principal":"NAME","resource":"topic","name":"NAME",` +
		`"pattern":"literal","operation":"read","permission":"allow"}`
	const access, user = "/users/access?name=NAME", `POST /users {"name":"NAME","password":"secret"}`
	quota := func(rate string) func(string) {
		return o.does(`POST /quotas {"user":"NAME","values":{"producer_byte_rate":` + rate + `}}`)
	}
	hasRule, hasUser := o.finds("/access", `"principal":"User:NAME"`), o.finds("/access", `"name":"NAME","mech`)
	hasQuota := o.finds("/access", `{"user":"NAME"},"values":{"producer_byte_rate":2000000}`)
	return []writeCase{{
		name: "create acl", routes: []string{"POST /access"}, submit: "Create",
		open:    o.opens(o.does(), "access", "Create ACL", "Principal", "NAME", "Resource name", "NAME"),
		applied: hasRule, interfere: o.does("POST " + rule),
	}, {
		name: "delete acl", routes: []string{"DELETE /access"}, submit: "Delete ACL",
		open:    o.opens(o.does("POST "+rule), "access/NAME", "Delete"),
		applied: o.misses(access, "NAME"), interfere: quota("5"),
	}, {
		name: "grant", routes: []string{"POST /access/preset"}, submit: "Grant",
		open:    then(o.opens(o.does(), "access/NAME", "Grant access", "Consumes from", "NAME"), shows("Grants")),
		applied: o.finds("/access", `"resource":"group","name":"NAME"`), interfere: o.does("POST " + rule),
	}, {
		name: "create user", routes: []string{"POST /users"}, submit: "Create",
		open:    o.opens(o.does(), "access", "Create user", "Username", "NAME"),
		applied: hasUser, interfere: o.does("POST " + rule), conflict: "already has access",
	}, {
		name: "delete user", routes: []string{"DELETE /users"}, submit: "Delete user",
		open:    o.opens(o.does(user), "access/NAME", "Delete user", "Type", "NAME"),
		applied: o.misses("/access", `"name":"NAME","mech`), interfere: o.does("POST " + rule), conflict: changed,
	}, {
		name: "create quota", routes: []string{"POST /quotas"}, submit: "Create",
		open:    o.opens(o.does(), "access/NAME", "Create quota", "Producer byte rate", "2 MB/s"),
		applied: hasQuota, interfere: quota("777"), conflict: "777",
	}, {
		name: "edit quota", routes: []string{"POST /quotas"}, submit: "Save",
		open:    o.opens(quota("5"), "access/NAME", "Edit quota", "Producer byte rate", "2000000"),
		applied: hasQuota, interfere: quota("777"), conflict: "777",
	}, {
		name: "delete quota", routes: []string{"POST /quotas"}, submit: "Delete quota",
		open:    o.opens(quota("5"), "access/NAME", "Delete quota"),
		applied: o.misses("/access", `{"user":"NAME"}`), interfere: quota("777"), conflict: "777",
	}}
}

// TestQuotasOfAllKinds edits the quotas that are no whole byte rates.
func TestQuotasOfAllKinds(t *testing.T) {
	peer.Heavy(t)
	o := newColleague(t, node.Start(t, node.Options{Flags: consoleapi.AuthorizerFlags()}).Kafka)
	for _, c := range []struct{ entity, key, label, value string }{
		{`"ip":"127.0.0.9"`, "connection_creation_rate", "New connections", "7"},
		{`"user":"ann"`, "controller_mutation_rate", "Created and deleted", "2.5"},
		{`"client":"batch"`, "request_percentage", "Request percentage", "0.5"},
	} {
		o.does(fmt.Sprintf(`POST /quotas {%s,"values":{%q:100}}`, c.entity, c.key))("")
		o.opens(o.does(), "access", "Edit quota", c.label, c.value)(o.b, "")
		o.b.click("Save")
		o.b.dialogClosed()
		o.b.visit("access")
		o.b.see(strings.ReplaceAll(c.key, "_", " ") + " " + c.value)
		o.opens(o.does(), "access", "Delete quota")(o.b, "")
		o.b.click("Delete quota")
		o.b.until("no quota", `!document.body.innerText.includes('Edit quota')`)
	}
}

// TestReplicaWrites lowers the replication factor to 1, which needs a confirmation. It also sets a property
// for all brokers.
func TestReplicaWrites(t *testing.T) {
	peer.Heavy(t)
	o := newColleague(t, node.StartCluster(t, "--set", "broker.session.timeout.ms=120000").Seeds())
	topic := o.does(`POST /topics {"name":"NAME","partitions":1,"replicas":2}`)
	lower := o.opens(topic, "topics/NAME", "Change replication factor", "Replication factor", "1")
	confirm := `(document.querySelector('dialog [type=checkbox]:required').checked = true)`
	o.b.tryWrites([]writeCase{{
		name: "replicas", routes: []string{"POST /topics/{topic}/replicas"}, submit: "Reassign",
		open:    then(then(lower, shows("1 partition will be reassigned")), confirm),
		applied: o.finds("/topics/NAME", `"replicas":1,`), interfere: o.does("DELETE /topics/NAME"), conflict: " ",
	}})

	const property = "log.segment.delete.delay.ms"
	o.b.visit("nodes", "1", "settings")
	o.b.until("edit it", `(document.querySelector('[data-key="set-`+property+`"]').click(), true)`)
	o.b.fill("Value", "50000")
	o.b.until("for all brokers", `(document.querySelector('dialog [type=checkbox]').click(), true)`)
	o.b.click("Save")
	for _, id := range []string{"1", "2", "3"} {
		wait.Contains(t, waitTimeout, `"`+property+`","value":"50000"`, func() string {
			_, body := o.call("GET /nodes/NAME/settings", id)
			return body
		})
	}
	o.b.visit("activity")
	o.b.see(property + "=50000")
}
