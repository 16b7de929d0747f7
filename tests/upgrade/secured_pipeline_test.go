package upgrade

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	paymentInterval  = 100 * time.Millisecond
	paymentCustomers = 7
	// receiptsFile is in a directory that all hosts share, because the sink's task moves between them.
	receiptsFile = "receipts.txt"
)

const revenueQuery = `SET 'auto.offset.reset' = 'earliest';
CREATE STREAM payments (customer STRING, id BIGINT) WITH (KAFKA_TOPIC = 'payments', VALUE_FORMAT = 'JSON');
CREATE TABLE revenue WITH (KAFKA_TOPIC = 'revenue', VALUE_FORMAT = 'DELIMITED') AS
  SELECT customer, COUNT(*) AS payments, SUM(id) AS total FROM payments GROUP BY customer;`

// pipeline is the load on the services of a secured cluster. Numbered payments pass through a query and a sink, and
// each check registers a schema.
type pipeline struct {
	cluster *secured
	// paused is held while no payment may be in flight.
	paused       sync.Mutex
	acknowledged atomic.Int64
	schemas      int
}

func paymentCustomer(id int64) string { return fmt.Sprint("c", id%paymentCustomers) }

func payment(id int64) string { return fmt.Sprintf(`{"customer":%q,"id":%d}`, paymentCustomer(id), id) }

func startPipeline(c *secured, brokers []string) *pipeline {
	c.run("", "topic create payments -p 3")
	c.run("", "user create shop --consume payments --output shop.properties")
	c.run("", "acl add --allow moldau-connect --consumer --topic payments")
	c.createConnector("receipts", `"connector.class":"file-sink","topics":"payments",
		"key.converter":"string","file":"`+filepath.Join(c.dir, receiptsFile)+`",`+asString)
	c.run(revenueQuery, "sql")

	options := []kgo.Opt{kgo.SeedBrokers(brokers...), kgo.AlwaysRetryEOF(), kgo.UnknownTopicRetries(-1)}
	producer, err := kgo.NewClient(append(options, c.security...)...)
	must(c.t, err)
	p := &pipeline{cluster: c}
	var running sync.WaitGroup
	running.Go(func() { p.produce(c.ctx, producer) })
	c.t.Cleanup(func() {
		producer.Close()
		running.Wait()
	})
	return p
}

func (p *pipeline) produce(ctx context.Context, producer *kgo.Client) {
	for ticks := time.Tick(paymentInterval); ctx.Err() == nil; <-ticks {
		p.paused.Lock()
		id := p.acknowledged.Load()
		record := &kgo.Record{Topic: "payments", Key: fmt.Append(nil, id), Value: []byte(payment(id))}
		err := producer.ProduceSync(ctx, record).FirstErr()
		if err == nil {
			p.acknowledged.Add(1)
		}
		p.paused.Unlock()
		if err != nil && ctx.Err() == nil {
			p.cluster.t.Errorf("payment %d: %v", id, err)
			return
		}
	}
}

// awaitProgress waits until a new payment has passed through the query and the sink.
func (p *pipeline) awaitProgress() {
	id := p.acknowledged.Load() + 1
	p.await(func() error {
		if slices.Contains(p.receipts(), payment(id)) {
			return nil
		}
		status, err := p.cluster.try("", "connector status receipts") // its host may be down
		return fmt.Errorf("the sink has not written payment %d: %s %v", id, status, err)
	})
	p.await(func() error {
		_, counted := p.revenue()
		return wait.Expect(counted > id, "the query has counted %d payments, want more than %d", counted, id)
	})
}

func (p *pipeline) await(check func() error) {
	p.cluster.t.Helper()
	must(p.cluster.t, wait.Every(timeout, time.Second, check))
}

// receipts returns the distinct lines of the sink in sorted order. A sink may repeat records.
func (p *pipeline) receipts() []string {
	text, _ := os.ReadFile(receiptsFile) // the sink creates it
	return slices.Compact(slices.Sorted(strings.FieldsSeq(string(text))))
}

// revenue returns the query's newest row of each customer, and the number of payments in those rows.
func (p *pipeline) revenue() (rows map[string]string, counted int64) {
	out, _ := p.cluster.try("", `consume revenue -e --read-committed -f %k=%v\n`) // a failure gives no rows
	rows = map[string]string{}
	for record := range strings.FieldsSeq(out) {
		customer, value, _ := strings.Cut(record, "=")
		rows[customer] = value
	}
	for _, value := range rows {
		var count int64
		_, err := fmt.Sscanf(value, "%d,", &count)
		must(p.cluster.t, err)
		counted += count
	}
	return rows, counted
}

// check compares the topic, the sink and the query with the acknowledged payments, and returns their number.
func (p *pipeline) check() int64 {
	c := p.cluster
	p.paused.Lock()
	defer p.paused.Unlock()
	var payments []string
	counts := map[string]int64{}
	totals := map[string]int64{}
	revenue := map[string]string{}
	for id := range p.acknowledged.Load() {
		payments = append(payments, payment(id))
		customer := paymentCustomer(id)
		counts[customer]++
		totals[customer] += id
		revenue[customer] = fmt.Sprint(counts[customer], ",", totals[customer])
	}
	slices.Sort(payments)

	const asShop = " --command-config shop.properties"
	stored := slices.Sorted(strings.FieldsSeq(c.run("", "consume payments -e"+asShop)))
	if !slices.Equal(stored, payments) {
		c.t.Fatalf("the topic's %d payments differ from the %d acknowledged ones", len(stored), len(payments))
	}
	c.expectFailure("consume revenue -e"+asShop, "TOPIC_AUTHORIZATION_FAILED")
	p.await(func() error {
		got := p.receipts()
		return wait.Expect(slices.Equal(got, payments), "the sink has %d of %d payments", len(got), len(payments))
	})
	p.await(func() error {
		got, _ := p.revenue()
		return wait.Expect(maps.Equal(got, revenue), "the revenue is %v, want %v", got, revenue)
	})
	p.checkSchemas()
	return int64(len(payments))
}

// checkSchemas registers another schema, and reads all schemas from each instance of the registry.
func (p *pipeline) checkSchemas() {
	c := p.cluster
	p.schemas++
	schema := fmt.Sprintf(`{"type":"record","name":"Step%d","fields":[]}`, p.schemas)
	c.run(schema, fmt.Sprintf("schema register step%d-value - --type avro", p.schemas))
	for _, host := range c.hosts {
		for i := 1; i <= p.schemas; i++ {
			const get = "schema get step%d-value --registry https://%s:%d"
			c.await(fmt.Sprintf(get, i, host.Address(), servicePorts["registry"]), fmt.Sprint("Step", i))
		}
	}
}
