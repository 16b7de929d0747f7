package console

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

// TestUsersAndPermissions creates topics and users as an administrator, and then checks what the pages offer those users.
func TestUsersAndPermissions(t *testing.T) {
	t.Parallel()
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := node.Start(t, node.Options{Flags: append(node.SetFlags(
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "super.users=User:admin;User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "num.partitions=4", "log.retention.hours=48",
		"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
	), "--first-user", "admin", "--first-user-password-file", password)})
	url := node.Service(t, "console", n.Kafka, append(quickConsole(), "moldau.console.sql.url=", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "authentication.method=BASIC",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret";`)...)
	api := consoleapi.Console{T: t, URL: url}
	b := open(t, url)
	b.signInAs("admin")
	b.see("Refreshes automatically")
	b.createTopicWithProperties()
	api.Expect(`admin POST /topics {"name":"invoices"}`, "200", "")
	api.Expect(`admin POST /access/preset {"principal":"moldau-connect-1","consume":["orders"]}`, "200", "")
	api.Expect(`admin POST /access/preset {"principal":"`+strings.ReplaceAll(trap, `"`, `\"`)+`","produce":["shop."],"prefixed":true}`, "200", "")
	b.createUserWithPreset()
	api.Expect("billing POST /topics/invoices/records "+`{"value":"paid"}`, "200", "")
	api.Expect("billing DELETE /topics/orders", "403", "")
	billing := kgo.SASL(plain.Auth{User: "billing", Pass: "secret"}.AsMechanism())
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), billing, kgo.ShareGroup("billing"), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	api.Await("billing GET /permissions?group=billing", `"group:delete"`)

	b.press("Sign out")
	b.see("Use your SASL credentials")
	b.signInAs("billing")
	b.see("invoices")
	b.offers("nav.side > a.item", "Data flow", "Topics", "Consumer groups", "Queues", "Jobs",
		"Schema Registry", "Connectors", "SQL", "Activity", "Manual") // the two services are not configured, not denied
	b.offers("#main button:not(.sort)", "Try a new topic name")
	b.review("limited-topics")
	b.press("Try a new topic name")
	b.fill("Name", "payroll")
	b.see("You may not create a topic with this name.")
	b.visit("topics", "orders")
	b.see("No messages.")
	b.offers(".tabs a:not(:has(.tag))", "Messages", "Producers", "Validation", "Table", "Data flow")
	b.until("no change",
		`!/Produce message|Topic actions|Import|Delete|Add partitions|Change/.test(document.body.innerText)`)
	b.visit("topics", "invoices")
	b.see("In-sync replicas")
	b.press("Topic actions")
	b.offers(".topic-actions button", "Produce message", "Import messages")
	b.until("no denial", `!document.body.innerText.includes('denied')`)
	b.review("limited-topic")
	api.Expect("billing GET /permissions?group=other", "200", `"group:read"`)
	b.visit("groups", "billing")
	b.offers(".actions button", "Reset offsets")
	b.offers(".tabs a", "Status")
	b.visit("schemas")
	b.offers(".actions button, .note-below button", "Try a new subject name")
	b.redriveWithLimitedACLs(n.Kafka)
	b.checkNoErrors()
}

// redriveWithLimitedACLs checks that a redrive is offered only if the user may write to a destination.
func (b *tab) redriveWithLimitedACLs(brokers string) {
	b.t.Helper()
	admin, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()))
	if err != nil {
		b.t.Fatal(err)
	}
	defer admin.Close()
	openDeadLetter := func(origin string) {
		letter := &kgo.Record{Topic: "orders", Value: []byte("from " + origin), Headers: []kgo.RecordHeader{{Key: "__connect.errors.topic", Value: []byte(origin)}}}
		err := admin.ProduceSync(b.t.Context(), letter).FirstErr()
		if err != nil {
			b.t.Fatal(err)
		}
		b.visit("topics", "orders")
		b.see("from " + origin)
		b.until("open the letter", fmt.Sprintf(`([...document.querySelectorAll('.record tbody tr')].find((e) => e.textContent.includes(%q)).click(), true)`, letter.Value))
		b.see("Copy as JSON")
	}
	openDeadLetter("payroll")
	b.until("the permission", `performance.getEntriesByType('resource').some((e) => e.name.endsWith('/permissions?topic=payroll'))`)
	b.until("no redrive", `!document.body.innerText.includes('Redrive')`)
	openDeadLetter("invoices")
	b.see("Redrive dead letters")
	b.see("Redrive message")
}

func (b *tab) signInAs(user string) {
	b.t.Helper()
	b.do(chromedp.Navigate(b.base))
	b.fill("Username", user)
	b.fill("Password", "secret")
	b.press("Sign in")
	b.see("Signed in as " + user)
}

// offers waits until the visible elements that match a selector have exactly the given texts.
func (b *tab) offers(selector string, texts ...string) {
	b.t.Helper()
	want := strings.Join(texts, "|")
	b.until(selector+" is "+want, fmt.Sprintf(`[...document.querySelectorAll(%q)].filter((e) => e.checkVisibility()).map((e) => e.textContent).join('|') === %q`, selector, want))
}

func (b *tab) createTopicWithProperties() {
	b.t.Helper()
	b.visit("topics")
	b.press("Create topic")
	b.until("the defaults", `[...document.querySelectorAll('dialog .field-pairs input')].map((e) => e.placeholder).join() === '4 (default),1 (default),2 days (default)'`)
	b.fill("Name", "orders")
	b.fill("Retention", "7")
	b.press("Add property")
	b.fill("Property", "max.message.bytes")
	b.fill("Value", "2 MiB")
	b.press("Create")
	b.see("The retention needs a unit")
	b.screenshot("create-topic")
	b.fill("Retention", "12h")
	b.press("Create")
	b.press("Configuration")
	b.see("43200000")
	b.see("2097152")
	b.visit("nodes", "1", "settings")
	b.see("max.connections")
	b.until("names that wrap only after periods", `[...document.querySelectorAll('td.property > span')].every((name) => [...name.childNodes].every((part) => {
		const range = new Range();
		range.selectNodeContents(part);
		return range.getClientRects().length < 2;
	}))`)
	b.review("broker-configuration")
}

func (b *tab) createUserWithPreset() {
	b.t.Helper()
	b.visit("access")
	b.press("Create user")
	b.fill("Username", "billing")
	b.fill("Password", "secret")
	b.fill("Consumes from", "orders*")
	b.see("invalid topic name")
	b.fill("Consumes from", "orders")
	b.see("Grants 4 ACLs")
	b.screenshot("create-user")
	b.press("Create")
	b.see("Change password")
	b.see("subject orders-value")
	b.see("group billing")
	b.press("Grant access")
	b.fill("Produces to", "invoices")
	b.press("Grant")
	b.dialogClosed()
	b.see("subject invoices-key")
	b.review("user")

	b.press("All users")
	b.see("1 user of nodes and services, with 4 ACLs")
	b.offers("td:first-child", trap, "admin", "ANONYMOUS", "billing")
	b.review("security")
	b.fill("Filter by user or resource", "shop.carts")
	b.see("ACLs of matching resources")
	b.offers("[aria-label=Users] td:first-child", trap)
	b.press("Create user")
	b.fill("Username", "billing")
	b.fill("Password", "another secret")
	b.press("Create")
	b.see("already exists")
	b.press("Cancel")
	b.dialogClosed()
}
