package console

import (
	"context"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// `make console-pictures` retakes the README's screenshots, which show a simulated online shop.
var (
	pictures = flag.String("pictures", "", "directory for the README's screenshots")
	selling  = flag.Duration("selling", 4*time.Minute, "how long the shop produces orders before the screenshots are taken")
)

func TestReadmePictures(t *testing.T) {
	if *pictures == "" {
		t.Skip("takes pictures: see make console-pictures")
	}
	n := node.Start(t, node.Options{})
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	for topic, partitions := range map[string]int32{"orders": 6, "payments": 6, "shipments": 3, "customers": 3, "orders.dlq": 1} {
		if _, err := admin.CreateTopic(t.Context(), partitions, 1, nil, topic); err != nil {
			t.Fatal(err)
		}
	}
	reader := func(group string) (read func()) {
		c, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.ClientID(group+"-1"), kgo.DisableAutoCommit())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return func() {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			c.PollFetches(ctx)
			_ = c.CommitUncommittedOffsets(t.Context()) // the next call retries
			<-ctx.Done()                                // limits the commit rate
		}
	}
	shipping, billing := reader("shipping"), reader("billing")
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.name=shop-eu", "moldau.console.refresh.ms=2000"))
	b.cluster = "shop-eu"
	ctx, stop := context.WithCancel(t.Context())
	var shop sync.WaitGroup
	defer shop.Wait()
	defer stop()
	shop.Go(func() { sell(ctx, client) })
	shop.Go(func() {
		for ctx.Err() == nil {
			shipping()
			billing()
		}
	})
	time.Sleep(*selling) // the console collects the history for its chart
	picture := func(name string, height int64) {
		t.Helper()
		b.do(chromedp.EmulateViewport(1280, height))
		image, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		if err == nil {
			err = os.WriteFile(filepath.Join(*pictures, name), image, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	b.visit("overview")
	b.see("Healthy. No issues found.")
	picture("overview.png", 600)
	b.visit("topics", "orders")
	b.fill("Filter", `value.total > 1500 and value.country = "CZ"`)
	b.press("Search")
	b.see("100 found")
	b.until("open the second", `(document.querySelectorAll('.record tbody tr')[1].click(), true)`)
	b.see("Copy as JSON")
	picture("records.png", 860)
}

// sell produces orders and payments at a varying rate until ctx is done. The rate depends only
// on the elapsed time, so a busy host does not distort the chart.
func sell(ctx context.Context, client *kgo.Client) {
	countries, goods := []string{"CZ", "DE", "AT", "PL", "SK"}, []string{"tea-07", "pot-01", "cup-12", "sieve-3"}
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	began := time.Now()
	for id, due, last := 0, 0.0, began; ctx.Err() == nil; {
		now := <-tick.C
		day := now.Sub(began).Seconds() / selling.Seconds()
		due += now.Sub(last).Seconds() * (500 + 600*math.Sin(day*2) + 100*math.Sin(day*25))
		for last = now; float64(id) < due; id++ {
			country := countries[id*7%len(countries)]
			order := fmt.Sprintf(`{"id":%d,"country":%q,"total":%d.%02d,"items":[{"sku":%q,"n":%d}],"paid":%t}`, id, country, id*37%2000, id%100, goods[id%len(goods)], 1+id%14, id%9 > 0)
			client.Produce(ctx, &kgo.Record{Topic: "orders", Key: fmt.Appendf(nil, "%s-%d", country, id), Value: []byte(order)}, nil)
			if id%9 > 0 {
				client.Produce(ctx, &kgo.Record{Topic: "payments", Key: fmt.Appendf(nil, "%d", id), Value: fmt.Appendf(nil, `{"order":%d}`, id)}, nil)
			}
		}
	}
}
